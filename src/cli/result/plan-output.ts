import { writeFile } from 'node:fs/promises';
import type { Planned } from '../../verbs/apply.ts';
import type { PlanToWrite } from '../../verbs/plan-document.ts';
import type { GlobalOptions } from '../commands/options.ts';
import type { Io } from '../io.ts';
import { painter } from '../style.ts';
import { escaped } from '../writer.ts';
import { partsOf, printLong, type LongDocument } from './formatted.ts';
import { planText } from './plan-text.ts';

interface Printing {
  io: Io;
  options: Pick<GlobalOptions, 'output' | 'verbose'>;
  /** The command that applies the plan. */
  next: string;
  /** Printed above the plan in text output. */
  note?: string | undefined;
}

/** Prints the result of a dry run in the requested output format. */
export async function printPlan({ plan, diffs, document }: Planned, { io, options, next, note }: Printing): Promise<void> {
  if (options.output !== 'text') return printLong(io.stdout, options.output, long(document));
  const text = planText(plan, { paint: painter(io.color.stdout), details: options.verbose, diffs, next });
  io.stdout.write(`${note === undefined ? '' : `${note}\n\n`}${text}\n`);
}

/** Saves the plan in the format that readSavedPlan reads. */
export async function savePlan(path: string, { document }: Planned): Promise<void> {
  await writeFile(path, text());

  async function* text(): AsyncGenerator<string> {
    for await (const part of partsOf('json', long(document))) yield escaped(part);
  }
}

const long = ({ steps, ...head }: PlanToWrite): LongDocument => ({ head, field: 'steps', items: steps, exact: true });
