import { finding, isOurs, perHost, type PreflightCheck } from './preflight.ts';

/** @see https://www.sudo.ws/docs/man/sudoers.man/#I/O_LOGGING */
export const sudo: PreflightCheck = {
  id: 'sudo',
  title: 'sudo does not log secrets',
  run: (context) =>
    perHost(context, ({ name }, facts) => [
      facts.sudoRecords
        ? finding(isOurs(facts) ? 'warning' : 'error', name, {
            what: 'sudo logs all input (log_input), which exposes private keys to anyone who can read that log',
            hint: 'Exempt Slipway’s SSH user with visudo: Defaults:USER !log_input. Or pass --skip-check sudo if that log is as well protected as the keys.',
          })
        : undefined,
    ]),
};
