import { mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { lookAt } from '../../helpers/browser.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';

let lab: TestLab;
let screenshots: string;
beforeAll(async () => {
  screenshots = await mkdtemp(join(tmpdir(), 'slipway-screenshots-'));
  process.stderr.write(`screenshots of the reports: ${screenshots}\n`);
  lab = await testLab('soak-reports', { hosts: 2 });
  // The last run is that of this lab, whoever else is at work on the machine.
  lab.env['XDG_STATE_HOME'] = lab.directory;
  await lab.ok('apply', '--yes');
  await lab.ok('logs', '--report', 'run.html');
  await lab.ok('verify', '--report', 'verify.html');
});
afterAll(() => lab?.down());

test.each([
  ['run.html', 360],
  ['run.html', 800],
  ['run.html', 1280],
  ['verify.html', 360],
  ['verify.html', 800],
  ['verify.html', 1280],
])('%s fits a window of %i pixels, light and dark, and asks for nothing', async (name, width) => {
  const page = await readFile(join(lab.directory, name), 'utf8');
  const seen = { light: await lookAt(page, width, 'light'), dark: await lookAt(page, width, 'dark') };
  for (const [scheme, { screenshot, ...rest }] of Object.entries(seen)) {
    await writeFile(join(screenshots, `${name}-${width}-${scheme}.png`), screenshot);
    expect(rest).toEqual({ beyond: 0, requests: [] });
  }
  expect(seen.dark.screenshot.equals(seen.light.screenshot)).toBe(false);
});
