import { API_VERSION } from '../../base/api-version.ts';
import { isSlipwayError, messageOf, SlipwayErrors, type SlipwayError } from '../../base/errors.ts';
import type { Document } from './documents.ts';
import { exitCodeFor } from './error-text.ts';

export type ErrorDocument = Extract<Document, { kind: 'Error' }>;

/** The machine-readable equivalent of errorText. */
export function errorDocument(error: unknown, log: string | undefined): ErrorDocument {
  const errors = error instanceof SlipwayErrors ? error.errors.map(described) : undefined;
  const about = isSlipwayError(error) ? described(error) : { code: 'BUG', message: messageOf(error), where: {} };
  return { apiVersion: API_VERSION, kind: 'Error', error: { ...about, exitCode: exitCodeFor(error), log, errors } };
}

const described = ({ code, message, where, hint, evidence }: SlipwayError): Omit<ErrorDocument['error'], 'exitCode'> => ({
  ...{ code, message, where, hint, evidence },
});
