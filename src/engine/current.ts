import { createTwoFilesPatch } from 'diff';
import { groupBy } from '../base/group.ts';
import { sh, type Shell } from '../base/quote.ts';
import type { Runner } from '../remote/runner.ts';
import type { Plan } from './plan.ts';
import { VAR } from './state.ts';
import type { FileAction, Step } from './step.ts';

/**
 * What changes in files and in the cluster, by step id: unified diffs. Only for files whose new text is in the plan; keys and certificates are never read
 * back.
 */
export type Diffs = Readonly<Record<string, string>>;

const LARGEST = 64 * 1024;

/** Reads what is there now of what the plan changes: one round trip for each host concerned. For a reader only; no digest depends on it. */
export async function readDiffs(plan: Plan, runner: (host: string) => Promise<Runner>): Promise<Diffs> {
  const changed = plan.steps.filter((step) => isChangedText(step) || step.preview !== undefined);
  const read = await Promise.all(
    [...groupBy(changed, ({ host }) => host)].map(async ([host, steps]) => {
      const { stdout } = await (await runner(host)).run(steps.map(look).join('\n'));
      const lines = stdout.split('\n');
      return steps.map((step, i) => {
        const text = Buffer.from(lines[i] ?? '', 'base64').toString();
        return [step.id, isChangedText(step) ? diffOf(step.action, text) : objectDiffs(text)] as const;
      });
    }),
  );
  return Object.fromEntries(read.flat());
}

/** Shell text that prints one line. */
function look(step: Step): string {
  const shown: Shell = isChangedText(step) ? sh`cat ${step.action.path}` : step.preview!;
  return `{ ${shown}\n} 2>/dev/null | head -c ${LARGEST} | base64 | tr -d '\\n'; echo`;
}

/** What `kubectl diff` prints, without its temporary files, and without what the API server counts by itself. */
export function objectDiffs(text: string): string {
  return text
    .split(/^diff .*\/(?=[^/]+$)/m)
    .flatMap((one) => {
      const [name, ...rest] = one.split('\n');
      const [, ...hunks] = rest.join('\n').split(/^(?=@@ )/m);
      const telling = hunks
        .map((hunk) => hunk.replaceAll(/^[-+] {2}(generation|resourceVersion): .*\n/gm, ''))
        .filter((hunk) => /^[-+]/m.test(hunk));
      return telling.length === 0 ? [] : [`${name}\n${telling.join('').trimEnd()}`];
    })
    .join('\n');
}

type ChangedText = Step & { action: FileAction & { content: { text: string } } };

/** Not what we note for ourselves: that follows from all else. */
function isChangedText(step: Step): step is ChangedText {
  const { action, reason } = step;
  if (action.kind !== 'file' || action.path.startsWith(`${VAR}/`)) return false;
  return !action.secret && 'text' in action.content && reason === 'content differs';
}

function diffOf({ path, content }: ChangedText['action'], before: string): string {
  const patch = createTwoFilesPatch(path, path, withoutDigest(before), withoutDigest(content.text), 'now', 'then', { context: 1 });
  const lines = patch.split('\n').slice(2);
  return lines.length > 3 ? lines.join('\n').trimEnd() : '';
}

/** The restart digest follows from everything else; a reader learns nothing from it. */
function withoutDigest(text: string): string {
  return text.replace(/^Environment=SLIPWAY_INPUTS=.*$/m, 'Environment=SLIPWAY_INPUTS=...');
}
