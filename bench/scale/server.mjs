// Many hosts in one process: an SSH server on every address of 127.0.0.0/8 that speaks the protocol of src/remote/script.ts and runs nothing.
import { once } from 'node:events';
import ssh2 from 'ssh2';
import { ETCDCTL } from '../../dist/src/components/etcd.js';
import { KUBECTL } from '../../dist/src/components/topology.js';
import { calls, examined, execAndLogs, gathered, memberList, STAMP, wellBeing } from './answers.mjs';
import { apiOf } from './api.mjs';

/** `world`: hosts, their states, the `version` that runs, and the one that a verification finds `reached`. It may change at any time. */
export async function startServer(hostKey, world) {
  const server = new ssh2.Server({ hostKeys: [hostKey] }, (connection) => {
    const { localAddress } = connection._sock;
    connection.on('error', () => {});
    connection.on('authentication', (context) => context.accept());
    connection.on('session', (accept) => {
      accept().on('exec', (acceptExec, _, { command }) => {
        const host = world.hosts.find(({ login }) => login === localAddress);
        serve(acceptExec(), { marker: /slipway-[0-9a-f]{24}/.exec(command)[0], host, world });
      });
    });
  });
  server.listen(0, '0.0.0.0');
  await once(server, 'listening');
  return { port: server.address().port, stop: () => server.close() };
}

/** Reads one script, then what it reads, and says what it would say. */
function serve(channel, { marker, host, world }) {
  const pid = 4711;
  let pending = [];
  let size = 0;
  let script;
  let wanted = 0;
  let hear;
  channel.on('error', () => {});
  channel.write(`${marker} ${pid} ${pid}\n`);
  channel.stderr.write(`${marker}\n`);
  const end = (output) => {
    const { stdout = '', stderr = '', code = 0 } = typeof output === 'string' ? { stdout: output } : output;
    if (stderr !== '') channel.stderr.write(stderr);
    channel.write(`${stdout}${marker}.${pid}`);
    channel.exit(code);
    channel.end();
  };
  const look = () => {
    if (script === undefined) {
      const all = Buffer.concat(pending);
      pending = [all];
      const start = all.indexOf(`${marker}\n`);
      const count = start === -1 ? -1 : all.indexOf('\n', start + marker.length + 1);
      if (count === -1) return;
      const length = Number(all.toString('latin1', start + marker.length + 1, count));
      if (all.length < count + 1 + length) return;
      script = all.toString('utf8', count + 1, count + 1 + length);
      wanted = inputOf(script);
      size = all.length - count - 1 - length;
      pending = [];
      channel.write(`${marker}\n`);
      if (script.replace(/^cat \| /, '').startsWith(`${KUBECTL} --request-timeout=`)) {
        const input = [all.subarray(all.length - size)];
        hear = (chunk) => input.push(chunk);
        return void channel.on('end', () => end(apiOf(world).kubectl(script.trim(), Buffer.concat(input).toString())));
      }
      const lasting = opening(script, world);
      if (lasting !== undefined) {
        channel.write(lasting.said);
        channel.on('end', () => {
          lasting.close?.();
          end('');
        });
        wanted = Infinity;
        hear = lines(lasting.hear ?? (() => ''), (text) => channel.write(text));
        hear(all.subarray(all.length - size));
      }
    }
    if (size >= wanted) {
      wanted = Infinity;
      end(answer(script, host, world));
    }
  };
  channel.on('data', (chunk) => {
    if (hear !== undefined) return hear(chunk);
    if (script === undefined) pending.push(chunk);
    else size += chunk.length;
    look();
  });
}

/** Bytes that a script reads beside itself: what its steps write, or archives, unless it asks for each. */
function inputOf(script) {
  const sizes = script.includes('s_report wants ') ? [] : [...script.matchAll(/^s_receive (?:\S+ ){5}(\d+) /gm)];
  return [...sizes, ...script.matchAll(/^BYTES=(\d+)$/gm)].reduce((sum, [, bytes]) => sum + Number(bytes), 0);
}

/** What a script says at first that goes on until its input ends, and then to each line. */
function opening(script, world) {
  if (script.includes('"$RUN/lock"')) return { said: `locked ${STAMP}\n` };
  if (script.includes('/verify.lock')) return { said: '@created\n', close: apiOf(world).smokeTest(script) };
  return script.includes('perl -MSocket -MPOSIX') ? { said: '', hear: passage } : undefined;
}

/** Between these hosts everything passes. */
function passage(line) {
  const [what, id] = line.split(' ');
  if (what === 'tcp' || what === 'udp') return `ok ${id}\n`;
  return { ready: 'ready\n', go: 'sent\n' }[what] ?? '';
}

function lines(answerTo, say) {
  let rest = '';
  return (chunk) => {
    const all = (rest + chunk).split('\n');
    rest = all.pop();
    const said = all.map(answerTo).join('');
    if (said !== '') say(said);
  };
}

function answer(script, host, world) {
  const state = world.states?.[host.name];
  // etcd has those that were installed.
  if (script.includes('=====state====='))
    return gathered(host, { ...world, state, api: apiOf(world), hosts: world.hosts.filter(({ name }) => world.states?.[name]) });
  const token = /^TOKEN=(\w+)$/m.exec(script)?.[1];
  if (token && !script.includes('rm -f "$VAR/owned"')) apiOf(world).register(host);
  // The last thing that a host which is given back is told.
  if (token && script.includes('rm -f "$VAR/owned"')) delete world.states[host.name];
  if (token) return [...script.matchAll(/^s_begin (\d+) /gm)].map(([, i]) => `@${token} started ${i}\n@${token} done ${i}\n`).join('');
  const probes = [...script.matchAll(/^printf '\\n@probe %s\\n' (\S+); cat /gm)].map(([, id]) => id);
  if (probes.length > 0) {
    const all = probes.includes('log') ? examined(host) : wellBeing(host, { hosts: world.hosts, script });
    const text = (id) => (typeof all[id] === 'function' ? all[id]() : all[id]);
    return `${probes.map((id) => `\n@probe ${id}\n${text(id) ?? ''}`).join('')}\n@probe end\n`;
  }
  if (/^PODS=/m.test(script)) return execAndLogs(script);
  if (script.includes('--print-value-only | head')) return 'k8s:enc:secretbox:v1:key1:';
  if (script.startsWith(ETCDCTL)) return script.includes(' member list ') ? memberList(world.hosts) : '{}';
  return script.includes('io.kubernetes.pod.name=') ? calls(script) : '';
}
