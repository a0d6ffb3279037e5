import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { breakages, named, verify } from '../../helpers/breakages.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import type { TestLab } from '../../helpers/lab.ts';

let lab: TestLab;
beforeAll(async () => {
  lab = await installedLab('trio');
});
afterAll(() => lab.down());

test.each(breakages)('verify names $name, and apply mends what is left of it', async (breakage) => {
  await named(lab, breakage);
  await lab.ok('apply', '--yes');
  expect((await verify(lab)).failed).toEqual({});
});

test('verify waits for a CoreDNS that hears nothing of the API for most of a minute', async () => {
  const rule = 'POSTROUTING -t mangle -p tcp --sport 6443 -d 10.244.0.0/16 -j DROP';
  await lab.everywhere(`iptables -w -I ${rule} && systemd-run --on-active=50 --timer-property=AccuracySec=1s iptables -w -D ${rule}`);
  expect((await verify(lab)).failed).toEqual({});
});

test('verify waits for a kube-proxy that is late after the API was away', async () => {
  await lab.on('cp-1', 'systemctl restart kube-apiserver');
  const signal = (name: string): string => `systemctl kill --signal=${name} kube-proxy`;
  await lab.on('w-1', `${signal('STOP')} && systemd-run --on-active=50 --timer-property=AccuracySec=1s ${signal('CONT')}`);
  expect((await verify(lab)).failed).toEqual({});
});
