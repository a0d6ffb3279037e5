import { createTwoFilesPatch } from 'diff';
import { groupBy } from '../base/group.ts';
import { sh, type Shell } from '../base/quote.ts';
import type { Runner } from '../remote/runner.ts';
import type { Plan } from './plan.ts';
import { VAR } from './state.ts';
import type { FileAction, Step } from './step.ts';

/** Unified diffs by step id. They cover only files whose new text is in the plan; keys and certificates are never read back. */
export type Diffs = Readonly<Record<string, string>>;

const LARGEST = 64 * 1024;

/** Reads the current content of the files that the plan changes, in one round trip per host. For display only: no digest depends on it. */
export async function readDiffs(plan: Plan, runner: (host: string) => Promise<Runner>): Promise<Diffs> {
  const changed = plan.steps.filter(isChangedText);
  const read = await Promise.all(
    [...groupBy(changed, ({ host }) => host)].map(async ([host, steps]) => {
      const { stdout } = await (await runner(host)).run(steps.map(look).join('\n'));
      const lines = stdout.split('\n');
      return steps.map((step, i) => {
        const text = Buffer.from(lines[i] ?? '', 'base64').toString();
        return [step.id, diffOf(step.action, text)] as const;
      });
    }),
  );
  return Object.fromEntries(read.flat());
}

/** Shell text that prints the file as one line of base64. */
const look = ({ action }: ChangedText): Shell => sh`cat ${action.path} 2>/dev/null | head -c ${LARGEST} | base64 | tr -d '\\n'; echo`;

type ChangedText = Step & { action: FileAction & { content: { text: string } } };

/** Excludes Slipway's own records, which are derived from everything else. */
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

/** Masks the restart digest, which is derived from everything else and means nothing to the user. */
function withoutDigest(text: string): string {
  return text.replace(/^Environment=SLIPWAY_INPUTS=.*$/m, 'Environment=SLIPWAY_INPUTS=...');
}
