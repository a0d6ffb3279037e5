import { connect, type Socket } from 'node:net';
import { addressAttemptOptions } from '../base/address-attempts.ts';
import type { Target } from './target.ts';

/** A TCP connection to the target's SSH port. It emits `connect` or `error`. */
export function socketTo({ address, port, connectTimeoutMs }: Pick<Target, 'address' | 'port' | 'connectTimeoutMs'>): Socket {
  // Without noDelay every small command waits about 40 ms for the other side's delayed acknowledgement.
  return connect({ host: address, port, noDelay: true, keepAlive: true, ...addressAttemptOptions(connectTimeoutMs) });
}
