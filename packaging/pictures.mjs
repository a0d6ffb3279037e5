// npm run pictures: what README and docs show of Slipway, from a real installation on lab hosts of this machine. Writes docs/pictures/.
import { execFile } from 'node:child_process';
import { mkdtempSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { prepareLab, root, step } from '../test/setup.mjs';
import { filmOf, pagePicture, screenPicture } from './screen.mjs';

const run = promisify(execFile);
const size = { columns: 104, rows: 30 };
const lab = 'pictures';
/** GitHub shows what is larger late, and some readers never. */
const LIMIT = 200_000;

await prepareLab(['core']);
const scratch = mkdtempSync(join(tmpdir(), 'slipway-pictures-'));
const [directory, bin] = [join(scratch, 'prod'), join(scratch, 'bin')];
mkdirSync(directory);
mkdirSync(bin);
symlinkSync(join(root, 'bin/slipway.js'), join(bin, 'slipway'));
const slipway = (...args) => run(join(bin, 'slipway'), args, { cwd: directory, maxBuffer: 2 ** 26 });

await slipway('lab', 'down', '--name', lab);
try {
  await step('three hosts', () => slipway('lab', 'up', '--name', lab, '--hosts', '3', '--directory', directory));
  const file = join(directory, 'cluster.yaml');
  writeFileSync(file, readFileSync(file, 'utf8').replace(`name: ${lab} `, 'name: prod '));
  await step('an installation, recorded', () => film());
  await step('the report', () => report());
} finally {
  await slipway('lab', 'down', '--name', lab);
  rmSync(scratch, { recursive: true });
}

async function film() {
  const tmux = async (...words) => (await run('tmux', ['-L', `slipway-${process.pid}`, '-f', '/dev/null', ...words])).stdout;
  const variables = [`PATH=${bin}:${process.env.PATH}`, 'PS1=$ ', 'TERM=screen-256color', 'ENV='];
  const shell = ['env', '-u', 'CI', '-u', 'NO_COLOR', ...variables, 'sh'].map((word) => `'${word}'`).join(' ');
  await tmux('new-session', '-d', '-c', directory, '-x', String(size.columns), '-y', String(size.rows), shell);
  const seen = [];
  let ended = false;
  const camera = (async () => {
    while (!ended) {
      const lines = (await tmux('capture-pane', '-e', '-p')).split('\n').slice(0, size.rows);
      seen.push({ at: performance.now(), lines });
      await delay(150);
    }
  })();
  const plain = () =>
    (seen.at(-1)?.lines ?? [])
      .join('\n')
      .replaceAll(/\x1b\[[\d;]*m/g, '')
      .trimEnd();
  const until = async (pattern) => {
    const deadline = performance.now() + 10 * 60_000;
    while (!pattern.test(plain())) {
      if (performance.now() > deadline) throw new Error(`the screen never showed ${pattern}:\n${plain()}`);
      await delay(50);
    }
  };
  const type = async (text) => {
    for (const key of text) {
      await tmux('send-keys', '-l', key);
      await delay(70);
    }
    await tmux('send-keys', 'Enter');
  };
  try {
    await until(/^\$$/m);
    await type('slipway apply');
    await until(/^\? .*\?.*$/m);
    // Long enough to be read.
    await delay(3000);
    await type('y');
    await until(/\n\$$/);
    await delay(3000);
    await type('slipway status');
    await until(/\$ slipway status\n[^]*cp-1[^]*\n\$$/);
    await delay(500);
  } finally {
    ended = true;
    await camera;
    await tmux('kill-server');
  }
  const about = 'slipway apply shows its plan, asks, and installs a cluster on three hosts; slipway status shows it';
  for (const theme of ['light', 'dark']) write(`session-${theme}.svg`, screenPicture(filmOf(seen), { ...size, theme, about }));
}

async function report() {
  await slipway('verify', '--deep', '--report', 'report.html');
  const page = readFileSync(join(directory, 'report.html'), 'utf8');
  const about = 'The HTML report of slipway verify, with all checks passed';
  for (const theme of ['light', 'dark']) write(`report-${theme}.svg`, pagePicture(page, { width: 1000, height: 900, theme, about }));
}

function write(name, picture) {
  if (picture.length > LIMIT) throw new Error(`${name} has ${picture.length} bytes, more than ${LIMIT}`);
  writeFileSync(join(root, 'docs/pictures', name), picture);
  console.log(`   docs/pictures/${name}: ${(picture.length / 1000).toFixed(0)} kB`);
}
