import { readFileSync } from 'node:fs';
import { isAbort, isSlipwayError, isSystemError, messageOf, SlipwayError, type SlipwayErrors } from '../../base/errors.ts';
import { redact } from '../../base/secrets.ts';
import { exitCodeOf } from './exit-code.ts';
import type { Paint } from '../style.ts';
import { continued } from '../writer.ts';

/** Wraps interrupts and unexpected operating system errors in a SlipwayError, so that they are not reported as bugs. */
export function told(error: unknown): unknown {
  if (isAbort(error))
    return new SlipwayError('interrupted', { code: 'ABORTED', category: 'aborted', cause: error, hint: 'run the same command again' });
  if (isSlipwayError(error) || !isSystemError(error)) return error;
  return new SlipwayError(`system error on this machine: ${messageOf(error)}`, {
    code: 'SYSTEM_REFUSED',
    category: 'failed',
    where: error.path === undefined ? {} : { file: error.path },
    cause: error,
    hint: 'fix that, and run the same command again',
  });
}

/**
 * Formats an error for a terminal of the given width: what happened, where, why, and what to do next. Identical errors from several hosts
 * are grouped.
 */
export function errorText(error: unknown, paint: Paint, columns = Infinity): string {
  if (!isSlipwayError(error)) {
    const stack =
      error instanceof Error || (typeof error === 'object' && error !== null && 'stack' in error)
        ? String((error as Error).stack)
        : messageOf(error);
    return `${paint('red', 'error')} [BUG] ${continued(stack)}\n  This is a bug in Slipway: please report it with the log file.`;
  }
  if (!('errors' in error)) return one(error, [], { paint, columns });
  const { errors } = error as SlipwayErrors;
  const groups = new Map<string, { first: SlipwayError; hosts: string[] }>();
  for (const inner of errors) {
    const key = JSON.stringify([inner.code, withoutHost(inner), inner.evidence, inner.where.file, inner.where.line, inner.where.column]);
    const group = groups.get(key) ?? { first: inner, hosts: [] };
    if (inner.where.host && !group.hosts.includes(inner.where.host)) group.hosts.push(inner.where.host);
    groups.set(key, group);
  }
  const parts = [...groups.values()].map(({ first, hosts }) => one(first, hosts, { paint, columns }));
  const hint = error.hint ? `  ${paint('cyan', 'next:')} ${continued(error.hint)}` : '';
  return [...parts, `${paint('red', 'error')} ${continued(error.message)}`, hint].filter((part) => part !== '').join('\n');
}

function withoutHost(error: SlipwayError): string {
  return error.where.host ? error.message.replaceAll(error.where.host, '*') : error.message;
}

/** The `HOST: ` prefix for a message; empty if the message already names the host. */
export const hostPrefix = (message: string, host: string | undefined): string => (host && !message.includes(host) ? `${host}: ` : '');

function one(error: SlipwayError, hosts: readonly string[], { paint, columns }: { paint: Paint; columns: number }): string {
  const { file, line, column, host } = error.where;
  const place = line === undefined ? '' : `:${line}${column === undefined ? '' : `:${column}`}`;
  const position = file === undefined || (place === '' && error.message.includes(file)) ? '' : `${file}${place}: `;
  const named =
    hosts.length > 1
      ? `${hosts.length} hosts (${hosts.slice(0, 8).join(', ')}${hosts.length > 8 ? ', ...' : ''}): `
      : hostPrefix(error.message, host);
  const lines = [`${paint('red', 'error')} ${position}${named}${continued(error.message)} ${paint('dim', `[${error.code}]`)}`];
  lines.push(...excerpt(error, Math.min(WIDEST, columns - margin.length)).map((text) => paint('dim', `${margin}${text}`)));
  if (error.evidence) lines.push(...error.evidence.split('\n').map((text) => paint('dim', `${margin}${text}`)));
  if (error.hint) lines.push(`  ${paint('cyan', 'next:')} ${continued(error.hint)}`);
  return lines.join('\n');
}

/** How much of a long line is shown. */
const WIDEST = 100;
const margin = '    | ';

/**
 * The source line of an error, with a caret below its column. Empty if the file no longer has that line or is missing, and for manifests,
 * in which any line may be a secret.
 */
function excerpt({ code, where: { file, line, column = 1 } }: SlipwayError, room: number): string[] {
  if (file === undefined || line === undefined || code === 'MANIFEST_INVALID' || code === 'MANIFEST_TOO_LARGE') return [];
  try {
    const text = readFileSync(file, 'utf8').split(/\r?\n/)[line - 1];
    if (text === undefined || text.trim() === '') return [];
    // Truncating the line could split a secret, which redaction would then miss.
    if (text.length > room && redact(text) !== text) return [];
    const from = Math.max(0, Math.min(column - Math.trunc(room / 2), text.length - room));
    return [text.slice(from, from + room).replaceAll('\t', ' '), `${' '.repeat(column - 1 - from)}^`];
  } catch {
    return [];
  }
}

export function exitCodeFor(error: unknown): number {
  return isSlipwayError(error) ? exitCodeOf(error.category) : 1;
}
