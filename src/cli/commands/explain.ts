import { API_VERSION } from '../../base/api-version.ts';
import { explainField } from '../../config/explain.ts';
import { explainText } from '../../config/explain-text.ts';
import { jsonSchemaText } from '../../config/generated.ts';
import { explainCode } from '../result/error-code.ts';
import { exitCodes } from '../result/exit-code.ts';
import { formatted, type Result } from '../result/formatted.ts';
import { document, screen } from '../writer.ts';
import type { Handler } from './command.ts';

/** Wider lines are hard to read. */
const WIDEST = 100;

/** Explains a cluster file field or an error code. */
export const explain: Handler = async ({ args: [what = ''], options }, io) => {
  if (options['schema'] === true) {
    io.stdout.write(document(jsonSchemaText()));
    return exitCodes.ok;
  }
  const width = Math.min(screen(io.stdout).columns ?? 80, WIDEST);
  io.stdout.write(formatted(options['output'] as 'text', /^[A-Z_]+$/.test(what) ? codeHelp(what) : fieldHelp(what, width)));
  return exitCodes.ok;
};

function fieldHelp(path: string, width: number): Result {
  const help = explainField(path);
  return { data: { apiVersion: API_VERSION, kind: 'Field', ...help }, text: () => explainText(help, width).trimEnd() };
}

function codeHelp(code: string): Result {
  const data = explainCode(code);
  const { exit, means, next } = data;
  const lines = [
    `${code}${exit === undefined ? '' : ` (exit code ${exit})`}`,
    `  ${means}`,
    ...(next === undefined ? [] : [`  next: ${next}`]),
  ];
  return { data, text: () => lines.join('\n') };
}
