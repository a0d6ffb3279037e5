import { finding, isOurs, perHost, type PreflightCheck } from './preflight.ts';

/** @see https://www.sudo.ws/docs/man/sudoers.man/#I/O_LOGGING */
export const sudo: PreflightCheck = {
  id: 'sudo',
  title: 'sudo does not log secrets',
  run: (context) =>
    perHost(context, ({ name }, facts) => [
      facts.sudoRecords
        ? finding(isOurs(facts) ? 'warning' : 'error', name, {
            what: 'sudo writes down all that it is sent (log_input): private keys too, for whoever reads that log',
            hint: 'Exempt the user of Slipway with visudo: Defaults:USER !log_input. Or say --skip-check sudo, where that log is as safe as the keys.',
          })
        : undefined,
    ]),
};
