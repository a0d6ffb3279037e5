import { checkCode } from '../../checks/check.ts';
import { preflightChecks } from '../../checks/preflight/index.ts';
import { upgradeChecks } from '../../checks/upgrade/index.ts';
import { verifyChecks } from '../../providers/index.ts';
import { codeCell } from './error-code.ts';

/** The tables of docs/errors.md that are generated from the checks, by name. */
export function checkTables(): Record<'preflight' | 'upgrade' | 'verify', string> {
  return {
    preflight: table('PREFLIGHT', preflightChecks),
    upgrade: table('UPGRADE', upgradeChecks),
    verify: table('VERIFY', verifyChecks),
  };
}

function table(stage: Parameters<typeof checkCode>[0], checks: readonly { id: string; title: string }[]): string {
  return ['| code | check |', '|---|---|', ...checks.map(({ id, title }) => `| ${codeCell(checkCode(stage, id))} | ${title} |`), ''].join(
    '\n',
  );
}
