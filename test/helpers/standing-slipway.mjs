// The built command line in a process that stays: it runs one command line after the other, as messages ask for them. What starting the program costs
// each time, its modules and a cold compiler, is more than half of a short run.
import { Readable, Writable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { load } from '../../bin/load.js';

const { main } = load('./main.js');

process.on('message', async ({ directory, args }) => {
  process.chdir(directory);
  const [stdout, stderr] = [sink(), sink()];
  const io = {
    ...{ stdout, stderr, stdin: Readable.from([]), env: process.env, secrets: {} },
    ...{ interactive: false, animated: false, color: { stderr: false, stdout: false } },
    onInterrupt: () => () => {},
  };
  const before = held();
  const exitCode = await main(args, io);
  await settled(before);
  process.send({ exitCode, stdout: stdout.text(), stderr: stderr.text() });
});
// They are opened when they are first asked for; from then on they count as held.
void [process.stdin, process.stdout, process.stderr];
process.send('ready');

function sink() {
  const parts = [];
  const stream = new Writable({
    write(chunk, _encoding, done) {
      parts.push(Buffer.from(chunk));
      done();
    },
  });
  // Without its last line end, as what reads a process of its own has it.
  return Object.assign(stream, { text: () => Buffer.concat(parts).toString().replace(/\n$/, '') });
}

/** What would keep a process from its end. */
function held() {
  return process.getActiveResourcesInfo().length;
}

/** A process of its own would end when nothing is left to wait for. One that would not end is a fault: it is said by ending this one. */
async function settled(before) {
  for (let looks = 0; held() > before; looks++) {
    if (looks === 6000) throw new Error(`it would not end: ${process.getActiveResourcesInfo().join(', ')}`);
    await delay(10);
  }
}
