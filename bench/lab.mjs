import { once } from 'node:events';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { prepareLab, root, useGoModules } from '../test/setup.mjs';

/** Everything that an install on hosts of this machine needs, and the directory and the lab for it. `flags`: of `lab up`. */
export async function benchLab(name, flags = []) {
  useGoModules();
  await prepareLab(['bench']);
  const { $ } = await import('zx');
  const work = mkdtempSync(join(tmpdir(), 'slipway-bench-'));
  const directory = join(work, 'lab');
  const quiet = $({ cwd: work, quiet: true });
  const slipway = [process.execPath, join(root, 'bin/slipway.js')];
  const files = ['-i', join(directory, 'id_ed25519'), '-o', `UserKnownHostsFile=${join(directory, 'known_hosts.straight')}`];
  const ssh = (address, command) => quiet`ssh -F none ${files} -l root ${address} ${command}`;
  return {
    work,
    directory,
    clusterFile: join(directory, 'cluster.yaml'),
    quiet,
    slipway,
    /** Of the hosts there are now, the control plane's first. */
    addresses: [],
    /** Hosts that nobody has touched; resolves with their addresses. */
    async fresh() {
      await quiet`${slipway} lab down --name ${name}`;
      rmSync(directory, { recursive: true, force: true });
      mkdirSync(directory);
      await quiet`${slipway} lab up --name ${name} --directory ${directory} ${flags}`;
      copyFileSync(join(directory, 'known_hosts'), join(directory, 'known_hosts.straight'));
      const text = readFileSync(join(directory, 'cluster.yaml'), 'utf8');
      this.addresses = [...text.matchAll(/address: ([\d.]+)/g)].map((match) => match[1]);
      return this.addresses;
    },
    /** An install that does not count: the first on a machine packs the archives, which later ones find in the cache. */
    async warmUp() {
      await this.fresh();
      await quiet`${slipway} apply --yes -f ${this.clusterFile}`;
    },
    /** What a command prints on a host, as root. */
    async ssh(address, command) {
      const { stdout } = await ssh(address, command);
      return stdout;
    },
    /**
     * Resolves when a command stands ready on a host, so that logging in is no part of what is measured. `run()` resolves with whether it has ended well;
     * after `dismiss()` it is not run any more.
     */
    async standBy(address, command) {
      const waiting = ssh(address, `echo; read -r line && { ${command}; }`).stdio('pipe').nothrow();
      await Promise.race([once(waiting.stdout, 'data'), waiting]);
      return {
        async run() {
          waiting.stdin.end('\n');
          return (await waiting).exitCode === 0;
        },
        dismiss: () => void waiting.stdin.end(),
      };
    },
    /** Takes the lab away, and a snapshot of its name. Nothing can be run afterwards: its directory is gone. */
    async end() {
      await quiet`${slipway} lab down --name ${name}`.nothrow();
      await quiet`${slipway} lab snapshots --remove ${name}`.nothrow();
      rmSync(work, { recursive: true, force: true });
    },
  };
}
