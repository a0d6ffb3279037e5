import { createServer } from 'node:http';
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';

const QUIET = ['--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync', '--disable-quic'];

export interface Looked {
  /** Pixels that the page wants beyond the width of the window: somebody would have to scroll sideways. */
  beyond: number;
  /** What it asked its server for, beside itself. */
  requests: string[];
  /** The window, as PNG. */
  screenshot: Buffer;
}

/** Opens a page in Chromium, as wide as this many pixels, for somebody who likes it light or dark. */
export async function lookAt(page: string, width: number, scheme: 'light' | 'dark'): Promise<Looked> {
  // The page itself may run no script, so another one measures it.
  const frame = `<!doctype html><iframe src="/page" style="position:absolute;inset:0;width:${width}px;height:1000px;border:0;color-scheme:${scheme}"></iframe>
<script>addEventListener('load', () => { const root = frames[0].document.documentElement; document.title = 'beyond ' + (root.scrollWidth - root.clientWidth); });</script>`;
  const requests: string[] = [];
  const server = createServer(({ url = '' }, response) => {
    if (url !== '/' && url !== '/page' && url !== '/favicon.ico') requests.push(url);
    response.writeHead(200, { 'content-type': 'text/html; charset=utf-8' }).end(url === '/page' ? page : url === '/' ? frame : '');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const profile = await mkdtemp(join(tmpdir(), 'slipway-browser-'));
  try {
    const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const own = process.getuid?.() === 0 ? ['--no-sandbox'] : [];
    const flags = ['--headless', '--disable-gpu', `--user-data-dir=${profile}`, ...QUIET, ...own];
    const picture = join(profile, 'window.png');
    const window = [
      `--window-size=${width},1000`,
      `--blink-settings=preferredColorScheme=${scheme === 'dark' ? 0 : 1}`,
      `--screenshot=${picture}`,
    ];
    const { stdout } = await execa('chromium', [...flags, ...window, '--dump-dom', `${address}/`]);
    return { beyond: Number(/<title>beyond (\d+)/.exec(stdout)?.[1]), requests, screenshot: await readFile(picture) };
  } finally {
    server.close();
    server.closeAllConnections();
    await rm(profile, { recursive: true, force: true });
  }
}
