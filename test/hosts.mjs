// What tests on hosts need beside the program, as a process of its own: `npm test` gives it the processor time that other tests leave.
// With `later` as its argument: what only suites need that come late.
import { makeRoomHere } from './room.mjs';
import { fetchBinaries, makeLabImage } from './setup.mjs';

try {
  if (process.argv[2] === 'later') {
    await fetchBinaries({ optional: true });
    await fetchBinaries({ before: true });
  } else {
    await Promise.all([fetchBinaries(), makeLabImage()]);
    await makeRoomHere();
  }
} catch (error) {
  console.error(error.message);
  for (let cause = error.cause; cause !== undefined; cause = cause.cause) console.error(`  because: ${cause.message}`);
  if (error.evidence) console.error(error.evidence);
  if (error.hint) console.error(error.hint);
  process.exitCode = 1;
}
