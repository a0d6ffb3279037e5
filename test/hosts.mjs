// node test/hosts.mjs [NEED...]: prepares the binaries and images of a default cluster, and the needs that test/areas.mjs names.
// It is a process of its own so that test/run.mjs can give it a low priority.
import { makeRoomHere } from './room.mjs';
import { fetchBinaries, makeLabImages, tellFailure } from './setup.mjs';

const needs = new Set(process.argv.slice(2));

async function binaries() {
  await fetchBinaries({
    optional: [...(needs.has('metrics-server') ? ['image-metrics-server'] : []), ...(needs.has('helm') ? ['helm'] : [])],
  });
  if (needs.has('previous-minor')) await fetchBinaries({ before: true });
}

try {
  await Promise.all([binaries(), makeLabImages({ releases: needs.has('debian-releases'), vm: needs.has('virtual-machine') })]);
  await makeRoomHere();
} catch (error) {
  tellFailure(error);
  process.exitCode = 1;
}
