import type { VerifyReport } from '../../verbs/verify.ts';
import { checkMarks, seconds, type Paint } from '../style.ts';
import { continued } from '../writer.ts';

const colors = { pass: 'green', warn: 'yellow', fail: 'red', untried: 'magenta' } as const;

/** One line for each check. Checks that did not pass also get their evidence and hint. */
export function reportText(report: VerifyReport, paint: Paint): string {
  const width = Math.max(...report.checks.map(({ title }) => title.length));
  const lines = report.checks.flatMap(({ ok, title, message, hint, evidence }) => [
    ok === 'pass'
      ? `${paint(colors[ok], checkMarks[ok])}  ${title.padEnd(width)}  ${paint('dim', continued(message))}`.trimEnd()
      : `${paint(colors[ok], checkMarks[ok])}  ${title}\n      ${continued(message)}`,
    ...(ok === 'pass' || evidence === undefined ? [] : evidence.split('\n').map((line) => paint('dim', `      | ${line}`))),
    ...(ok === 'pass' || hint === undefined ? [] : [`      ${paint('cyan', 'next:')} ${continued(hint)}`]),
  ]);
  return `${lines.join('\n')}\n\n${report.cluster}: ${summaryText(report, paint)} (${seconds(report.seconds * 1000)})`;
}

/** `26 passed, 1 failed`. */
export function summaryText({ summary: { pass, warn, fail, untried } }: VerifyReport, paint: Paint = (_, text) => text): string {
  return [
    `${pass} passed`,
    ...(warn > 0 ? [`${warn} with warnings`] : []),
    ...(fail > 0 ? [paint('red', `${fail} failed`)] : []),
    ...(untried > 0 ? [`${untried} skipped`] : []),
  ].join(', ');
}

/**
 * JUnit XML for CI systems, with one test case for each check. A warning is a passed case with output, and a check that could not run is
 * skipped.
 */
export function junit(report: VerifyReport): string {
  const cases = report.checks.map(({ id, title, ok, message, hint, evidence }) => {
    const details = [evidence, hint === undefined ? undefined : `next: ${hint}`].filter((part) => part !== undefined).join('\n');
    const inner =
      ok === 'fail'
        ? `<failure message="${xml(message)}">${xml(details)}</failure>`
        : ok === 'untried'
          ? `<skipped message="${xml(message)}"/>`
          : `<system-out>${xml([...(ok === 'warn' ? ['warning:'] : []), message, details].join(' ').trim())}</system-out>`;
    return `    <testcase classname="slipway.verify.${id}" name="${xml(title)}">${inner}</testcase>`;
  });
  const { fail, untried } = report.summary;
  const counts = `tests="${report.checks.length}" failures="${fail}" errors="0" time="${report.seconds}"`;
  return `<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="slipway verify" ${counts}>
  <testsuite name="${xml(report.cluster)}" ${counts} skipped="${untried}" timestamp="${report.time.replace(/\.\d+Z$/, '')}">
${cases.join('\n')}
  </testsuite>
</testsuites>
`;
}

/** Escapes text for XML, and drops the characters that XML 1.0 cannot represent. */
function xml(text: string): string {
  return text
    .replace(/[\u0000-\u0008\u000b\u000c\u000e-\u001f\ufffe\uffff]/g, '')
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;')
    .replaceAll('\n', '&#10;');
}
