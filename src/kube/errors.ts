import { isSlipwayError, SlipwayError } from '../base/errors.ts';

/** A request that the Kubernetes API refused or did not respond to. */
export class KubeError extends SlipwayError {
  /** The API's StatusReason, such as `NotFound`, `Conflict` or `TooManyRequests`. Undefined when kubectl reports none, as for a connection error. */
  readonly reason: string | undefined;

  constructor(request: string, { host, stderr }: { host: string; stderr: string }) {
    super(`the Kubernetes API could not ${request}`, {
      code: 'API_REQUEST_FAILED',
      category: 'failed',
      where: { host },
      evidence: stderr.trim().slice(-4000),
      hint: 'check the control plane with slipway status, then run the command again',
    });
    // kubectl prints the reason, a constant of the API, in parentheses before the message.
    this.reason = /^[\w ]+\((\w+)\):/m.exec(stderr)?.[1];
  }
}

export const isKubeError = (error: unknown): error is KubeError => isSlipwayError(error) && error.code === 'API_REQUEST_FAILED';

/** The result of a request, or undefined if the object does not exist. */
export const unlessMissing = <T>(request: Promise<T>): Promise<T | undefined> =>
  request.catch((error: unknown) => {
    if (isKubeError(error) && error.reason === 'NotFound') return undefined;
    throw error;
  });

/** The result of a request, or undefined if the API refused it or did not respond. */
export const orUnavailable = <T>(request: Promise<T>): Promise<T | undefined> =>
  request.catch((error: unknown) => {
    if (isKubeError(error)) return undefined;
    throw error;
  });
