// What tests on hosts need beside the program, as a process of its own: `npm test` gives it the processor time that other tests leave.
// Without an argument: what all suites need. `early`: also the image of a virtual machine. `late`: what the late suites need, which is metrics-server and the
// minor before. `ahead`: the same while suites are running, on a machine where it takes nothing from them.
import { inSpareTime } from './pace.mjs';
import { makeRoomHere } from './room.mjs';
import { fetchBinaries, makeLabImage, tellFailure } from './setup.mjs';

const early = ({ vm }) => Promise.all([fetchBinaries(), makeLabImage({ vm })]);

async function late() {
  await fetchBinaries({ optional: true });
  await fetchBinaries({ before: true });
}

try {
  const part = process.argv[2];
  if (part === 'ahead') await inSpareTime(late);
  else {
    await (part === 'late' ? late() : early({ vm: part === 'early' && process.arch === 'x64' }));
    await makeRoomHere();
  }
} catch (error) {
  tellFailure(error);
  process.exitCode = 1;
}
