import { expect, test } from '@jest/globals';
import { apart } from '../../helpers/apart.ts';

const noLabs = 'mkdir -p /var/lib/slipway-lab; mount -t tmpfs tmpfs /var/lib/slipway-lab';

test('removing a tree takes nothing from a file system that is mounted in it', async () => {
  const said = await apart(`mkdir -p shm image/dev; mount -t tmpfs tmpfs shm; touch shm/theirs; mount --bind shm image/dev
lab fs 'm.removeTree("image")'; ls shm
umount image/dev; lab fs 'm.removeTree("image")'; lab fs 'm.removeTree("image")'; ls`);
  expect(said).toMatch(/^LAB_COMMAND_FAILED .*\ntheirs\nshm$/);
});

test('what the making of an image mounts is not mounted on this machine', async () => {
  const said = await apart(`mkdir bin mounted
printf '#!/bin/sh\\nmount -t tmpfs tmpfs mounted; touch mounted/file ran; exit 1\\n' >bin/mmdebstrap
printf '#!/bin/sh\\necho "http://mirror.example/debian|bookworm|main|Debian"\\n' >bin/apt-get
chmod +x bin/*; export PATH="$PWD/bin:$PATH" XDG_CACHE_HOME="$PWD"
lab image 'm.image({ release: "bookworm" }, () => {})'; ls ran; ls mounted`);
  expect(said).toMatch(/^LAB_IMAGE_FAILED .*\nran$/);
});

test.each([
  ['is restored', ':', '128'],
  ['is left as a later boot has it', 'echo another >boot; mount --bind boot /proc/sys/kernel/random/boot_id', '8192'],
])('after the last lab, the limit of inotify instances %s', async (_, meanwhile, after) => {
  const said = await apart(`${noLabs}
echo 128 >instances; mount --bind instances /proc/sys/fs/inotify/max_user_instances
lab machine 'm.raiseMachineSettings({ forward: false })'; echo $(cat instances)
${meanwhile}
lab machine 'm.restoreMachineSettings()'; cat instances`);
  expect(said).toBe(`8192\n${after}`);
});

/** Makes the disk of a container from an empty image, and goes into its upper layer. */
const disk = `${noLabs}; mkdir -p image/var
lab disk 'm.makeDisk({ name: "one", user: "root" }, { name: "w-1", image: "image" }, { publicKey: "" })'
cd /var/lib/slipway-lab/one/hosts/w-1/upper`;

test('the services of a host can read its files, whatever the umask', async () => {
  const said = await apart(`umask 077; ${disk}
stat -c %a . etc etc/systemd etc/systemd/network etc/systemd/network/* etc/machine-id root/.ssh etc/ssh/ssh_host_rsa_key`);
  expect(said.split('\n')).toEqual(['755', '755', '755', '755', '644', '644', '700', '600']);
});

test('a container does not see the swap of this machine', async () => {
  const said = await apart(`printf 'Filename Type\\n/dev/sda2 partition\\n' >swaps; mount --bind swaps /proc/swaps; ${disk}
mount -t tmpfs tmpfs /run; mkdir /run/slipway-lab
eval "$(sed -n s/^ExecStart=//p etc/systemd/system/lab-mounts.service.d/*.conf)"; cat /proc/swaps`);
  expect(said).toBe('Filename Type');
});

test.each([
  ['a server unloads the modules that it loaded', ':', '-r br_netfilter'],
  ['a container unloads no module', 'mkdir /run/systemd; touch /run/systemd/container', ''],
])('the reset of %s', async (_, kind, unloaded) => {
  const said = await apart(`mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs /sys/class/net; ${kind}
mkdir before; echo br_netfilter >before/modules; VAR=$PWD
modprobe() { echo "$@"; }; systemctl() { :; }
. "$ROOT/templates/scripts/phases/reset/restore-system.sh"`);
  expect(said).toBe(unloaded);
});

test('a VPN that takes the packets for a lab is told at once, with a rule that helps', async () => {
  const record = { name: 'one', bridge: 'slab1', gateway: '10.86.1.1', range: '10.86.1.0/24', serviceCidr: '10.96.0.0/16' };
  const up = `lab network 'm.networkUp(${JSON.stringify({ ...record, hosts: [{ address: '10.86.1.11' }] })}, [])'`;
  expect(await apart(up)).toBe('');
  const vpn = 'ip link add vpn0 up type bridge; ip route add default dev vpn0 table 52; ip rule add lookup 52 pref 5270';
  const [, rule] = /^LAB_NO_NETWORK .*`(ip rule add .*?)`/.exec(await apart(`${vpn}; ${up}`))!;
  expect(await apart(`${vpn}; ${rule}; ${up}`)).toBe('');
});
