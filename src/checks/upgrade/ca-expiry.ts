import { DAY } from '../../base/time.ts';
import { age } from '../../base/words.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/** The lifetime that certificates signed by a CA should have. */
const YEAR = 365 * DAY;

/** No certificate outlives its CA, and an upgrade does not rotate CAs. */
export const caExpiry: UpgradeCheck = {
  id: 'authorities',
  title: 'No CA expires within a year',
  run: ({ inventory, now }) =>
    Object.entries(inventory.authorities).flatMap(([name, { notAfter }]) =>
      notAfter - now > YEAR
        ? []
        : [finding('warning', `the CA ${name} expires in ${age(notAfter - now)}`, 'certificates that it signs expire no later than that')],
    ),
};
