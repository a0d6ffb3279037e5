// What every lab that is not offline may reach: the package mirror and the name servers.
import { lookup } from 'node:dns/promises';
import { readFile } from 'node:fs/promises';
import { isIPv4 } from 'node:net';
import { run } from './command.ts';
import type { Service } from './firewall.ts';
import { labSources, parseAptOptions } from './sources.ts';

/** Name servers that a host can reach: this machine's, from systemd-resolved's list where resolv.conf names only its stub on loopback. */
export async function resolvConf(): Promise<string> {
  for (const file of ['/etc/resolv.conf', '/run/systemd/resolve/resolv.conf']) {
    const text = await readFile(file, 'utf8').catch(() => '');
    const lines = text.split('\n').filter((line) => /^(nameserver|search|options)\s/.test(line) && !/^nameserver\s+(127\.|::1)/.test(line));
    if (lines.some((line) => line.startsWith('nameserver'))) return lines.join('\n') + '\n';
  }
  return '';
}

/** The name servers, and the mirror and apt's proxy at the addresses that their names have now. Throws LAB_NO_MIRROR. */
export async function mirrorAndDns(): Promise<Service[]> {
  const nameServers = (await resolvConf()).split(/\s+/).filter((word) => isIPv4(word));
  const proxies = parseAptOptions(await run('apt-config', ['dump'])).flatMap((option) => /"(https?:[^"]+)"$/.exec(option)?.[1] ?? []);
  const origins = new Set([...(await labSources()).map(({ uri }) => uri), ...proxies].map((url) => new URL(url).origin));
  return [
    ...nameServers.flatMap((address) => (['udp', 'tcp'] as const).map((protocol) => ({ address, protocol, port: 53 }))),
    ...(await Promise.all([...origins].filter((origin) => origin.startsWith('http')).map(webServices))).flat(),
  ];
}

async function webServices(origin: string): Promise<Service[]> {
  const { hostname, port } = new URL(origin);
  // A lab still starts on a machine that is offline at the moment.
  const addresses = await lookup(hostname, { family: 4, all: true }).catch(() => []);
  // A mirror may redirect from HTTP to HTTPS.
  const ports = port === '' ? [80, 443] : [Number(port)];
  return addresses.flatMap(({ address }) => ports.map((each) => ({ address, protocol: 'tcp' as const, port: each })));
}
