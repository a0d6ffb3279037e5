import http from 'node:http';
import https from 'node:https';
import type { TestLab } from './lab.ts';

/** Sockets that hear more than their own host, but for sshd, which was there before. */
const LISTENING = `ss -Hltnp | awk '$4 !~ /^(127\\.|\\[::1\\])/ && !/"sshd"/ { n = split($4, at, ":"); split($6, by, "\\""); print at[n], by[2] }' | sort -un`;

/** What somebody gets who is no node and has no certificate, from every port of a host that he reaches: rows of a table as docs/security.md has it. */
export async function openPorts(lab: TestLab, host: string): Promise<string[]> {
  const address = await lab.kubectl(`get node ${host} -o jsonpath='{.status.addresses[0].address}'`);
  const sockets = (await lab.on(host, LISTENING)).split('\n').map((line) => line.split(' '));
  return Promise.all(sockets.map(async ([port, daemon]) => `| ${port} | ${daemon} | ${await answerOf(address, Number(port))} |`));
}

async function answerOf(address: string, port: number): Promise<string> {
  const overTls = await ask(https, address, port);
  if (/ALERT|CERTIFICATE/.test(overTls)) return 'none: a client certificate is required';
  return /^\d/.test(overTls) ? `${overTls}, over TLS` : `${await ask(http, address, port)}, without TLS`;
}

/** The status of the answer, or the code of the error. */
function ask({ get }: typeof http | typeof https, host: string, port: number): Promise<string> {
  return new Promise((resolve) => {
    const options = { host, port, path: '/metrics', agent: false, rejectUnauthorized: false, timeout: 10_000 };
    const request = get(options, (answer) => {
      answer.resume();
      resolve(`${answer.statusCode} ${answer.statusMessage}`);
    });
    request.on('timeout', () => request.destroy(new Error('timeout')));
    request.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
  });
}
