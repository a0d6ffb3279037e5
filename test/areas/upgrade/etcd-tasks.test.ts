// The tasks for etcd members against real members on the loopback interface, in each minor version of etcd that Slipway installs.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, expect, test } from '@jest/globals';
import { execa, type ResultPromise } from 'execa';
import { ETCDCTL, LOCAL_ETCDCTL } from '../../../src/components/etcd.ts';
import { BIN } from '../../../src/components/topology.ts';
import type { Action } from '../../../src/engine/step.ts';
import { etcdOn } from '../../../src/kube/etcd.ts';
import { addLearner, promoteLearner, removeMember, updatePeerUrl } from '../../../src/phases/tasks/etcd-members.ts';
import type { Runner } from '../../../src/remote/runner.ts';
import { programOf } from '../../helpers/binaries.ts';
import { runTask } from '../../helpers/run-task.ts';
import { shellHost } from '../../helpers/shell-host.ts';
import { freePort } from '../../helpers/sshd.ts';
import { NEW, OLD } from '../../helpers/versions.ts';
import { contextOf } from '../../unit/phases/context.ts';

const root = await mkdtemp(join(tmpdir(), 'slipway-etcd-'));
const daemons: ResultPromise[] = [];
afterAll(async () => {
  for (const daemon of daemons) daemon.kill('SIGKILL');
  await Promise.allSettled(daemons);
  await rm(root, { recursive: true });
});

const url = async (): Promise<string> => `http://127.0.0.1:${await freePort()}`;
const memberOn = async (name: string) => ({ name, peerUrl: await url(), clientUrl: await url() });

test.each([OLD, NEW])('the etcd of Kubernetes %s grows and shrinks, and every task can be repeated', async (version) => {
  const [etcd, etcdctl] = [await programOf('etcd', 'etcd', version), await programOf('etcd', 'etcdctl', version)];
  const [first, second] = [await memberOn('first'), await memberOn('second')];
  const start = ({ name, peerUrl, clientUrl }: typeof first, members: readonly (typeof first)[]): void => {
    const flags = {
      ...{ name, 'data-dir': join(root, version, name), 'log-level': 'error' },
      ...{ 'listen-client-urls': clientUrl, 'advertise-client-urls': clientUrl },
      ...{ 'listen-peer-urls': peerUrl, 'initial-advertise-peer-urls': peerUrl },
      'initial-cluster': members.map((member) => `${member.name}=${member.peerUrl}`).join(),
      'initial-cluster-state': members.length === 1 ? 'new' : 'existing',
    };
    daemons.push(execa(etcd, ['--unsafe-no-fsync', ...Object.entries(flags).map((flag) => `--${flag.join('=')}`)], { reject: false }));
  };
  const host = shellHost('cp-1', { root });
  const local = (script: string): string =>
    [ETCDCTL, LOCAL_ETCDCTL]
      .reduce((text, command) => text.replace(command, `${etcdctl} --endpoints=${first.clientUrl}`), script)
      .replace(`${BIN}/etcdctl`, etcdctl)
      .replaceAll(/ --(cacert|cert|key)=\S+/g, '');
  const runner: Runner = { ...host, run: (script, options) => host.run(local(script), options) };
  const client = etcdOn(runner);
  const twice = async (action: Action): Promise<void> => {
    for (let i = 0; i < 2; i++) await runTask(action, { context: contextOf(), runner, meanwhile: () => delay(500) });
  };
  const member = async (name: string) => (await client.members()).find((one) => one.name === name)!;

  start(first, [first]);
  await twice(updatePeerUrl.action({ peerUrl: 'http://127.0.0.1:1' }));
  expect(await client.members()).toMatchObject([{ peerUrl: 'http://127.0.0.1:1' }]);
  await twice(updatePeerUrl.action(first));

  await twice(addLearner.action(second));
  const learner = await member('');
  expect(learner).toMatchObject({ peerUrl: second.peerUrl, started: false, learner: true });
  await twice(addLearner.action({ ...second, replaces: learner.id }));
  expect((await member('')).id).not.toBe(learner.id);

  start(second, [first, second]);
  await twice(promoteLearner.action({ ...second, timeout: 60 }));
  const { id, ...promoted } = await member('second');
  expect(promoted).toMatchObject({ started: true, learner: false });

  await client.moveLeader(id);
  expect(await client.leaderUrl()).toBe(second.clientUrl);
  await twice(removeMember.action({ id, handOver: { from: second.clientUrl, to: (await member('first')).id } }));
  expect(await client.members()).toMatchObject([{ name: 'first' }]);
  expect(await client.leaderUrl()).toBe(first.clientUrl);
});
