// What tests on hosts need beside the program, as a process of its own: `npm test` gives it the processor time that other tests leave.
import { fetchBinaries, makeLabImage } from './setup.mjs';

try {
  await Promise.all([fetchBinaries({ optional: true }).then(() => fetchBinaries({ before: true })), makeLabImage()]);
} catch (error) {
  console.error(error.message);
  for (let cause = error.cause; cause !== undefined; cause = cause.cause) console.error(`  because: ${cause.message}`);
  if (error.evidence) console.error(error.evidence);
  if (error.hint) console.error(error.hint);
  process.exitCode = 1;
}
