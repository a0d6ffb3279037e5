import { expect, test } from '@jest/globals';
import { execa } from 'execa';
import { sysctl } from '../../../src/engine/actions/sysctl.ts';
import { VAR } from '../../../src/engine/state.ts';
import { restoreSystem, undoNetwork } from '../../../src/phases/reset/scripts.ts';
import { contextOf } from '../../unit/phases/context.ts';

/** Runs where the network, the record, our files and what systemd is told are nobody else's. */
async function onHost(script: string): Promise<string> {
  const host = `for d in /var/lib /run /etc/slipway /etc/cni /sys/class/net; do [ ! -d $d ] || mount -t tmpfs tmpfs $d; done
mkdir -p ${VAR}/before; cd /proc/sys/net/ipv4
systemctl() { :; }; note() { echo "$2" >>${VAR}/before/$1; }
echo 0 >ip_forward`;
  return (await execa('unshare', ['--net', '--mount', 'sh', '-ec', `${host}\n${script}`])).stdout;
}

const forward = sysctl.shell({ kind: 'sysctl', settings: { 'net.ipv4.ip_forward': '1' } }, []);

test.each(['0', '1'])('accept_redirects is %s again when forwarding is switched off', async (value) => {
  const said = await onHost(`echo ${value} >conf/all/accept_redirects
${forward}
${restoreSystem}
cat ip_forward conf/all/accept_redirects`);
  expect(said).toBe(`0\n${value}`);
});

test('a host forwards no more when the rules are gone that kept it to pods', async () => {
  expect(await onHost(`${forward}\n${undoNetwork(contextOf())}\ncat ip_forward`)).toBe('0');
});

test.each([
  ['99-vpn.conf', '1'],
  ['zz-slipway.conf', '0'],
])('where %s switches forwarding on, it is %s afterwards', async (file, value) => {
  const written = `mount -t tmpfs tmpfs /etc/sysctl.d; echo 'net.ipv4.ip_forward = 1' >/etc/sysctl.d/${file}`;
  expect(await onHost(`${written}\n${forward}\n${undoNetwork(contextOf())}\ncat ip_forward`)).toBe(value);
});

test('the route is gone that keeps packets of pods from leaving in the clear', async () => {
  const guarded = `ip link set lo up; ip route add blackhole 10.244.0.0/16 metric 4096 proto kernel
mkdir /run/flannel; echo FLANNEL_NETWORK=10.244.0.0/16 >/run/flannel/subnet.env`;
  expect(await onHost(`${guarded}\n${undoNetwork(contextOf())}\nip route`)).toBe('');
});

test('the policy that docker had set is back', async () => {
  const said = await onHost(`echo '-P FORWARD DROP' >${VAR}/before/docker-policy\n${undoNetwork(contextOf())}\niptables -w -S FORWARD`);
  expect(said).toBe('-P FORWARD DROP');
});
