import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { inspectScript, parseState } from '../../../src/engine/state.ts';
import { testLab, WITH_PACKAGES, type TestLab } from '../../helpers/lab.ts';

describe('an apply whose unit does not come up', () => {
  let lab: TestLab;
  let text: string;
  beforeAll(async () => {
    lab = await testLab('broken', { hosts: 1, flags: WITH_PACKAGES });
    text = await readFile(join(lab.directory, 'cluster.yaml'), 'utf8');
  });
  afterAll(() => lab.down());

  test('ends early, with the unit’s own words and what they point to', async () => {
    await writeFile(
      join(lab.directory, 'cluster.yaml'),
      `${text}  components: { kube-apiserver: { args: { max-requests-inflight: many } } }\n`,
    );
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect(exitCode).toBe(1);
    expect(stderr).toMatch(/cp-1: could not wait until the API server is ready/);
    expect(stderr).toContain('the unit keeps crashing');
    expect(stderr).toMatch(/\| +Error: invalid argument "many" for "--max-requests-inflight" flag/);
    expect(stderr).toMatch(/next: its settings cannot be read: check components\.\*\.args in the cluster file/);
    expect(stderr).toMatch(/run the same command again/);
  });

  test('is finished by the next one, when the cause is mended', async () => {
    await writeFile(join(lab.directory, 'cluster.yaml'), text);
    await lab.ok('apply', '--yes');
    expect((await lab.slipway('plan', '--detailed-exitcode')).exitCode).toBe(0);
  });

  describe('a unit that systemd calls active, and whose program has not begun', () => {
    test('has the settings that it had a moment ago', async () => {
      const unit = 'kube-proxy.service';
      const look = inspectScript({
        roots: ['/etc/hostname'],
        directories: ['/etc'],
        units: [unit],
        users: [],
        sysctls: [],
        probes: {},
        questions: {},
      });
      const digestAfter = async (script: string): Promise<string | undefined> =>
        parseState(await lab.on('cp-1', `${script}\nset +e\n${look}`), []).units[unit]?.digest;
      const digest = await digestAfter('');
      expect(digest).toBeDefined();
      expect(await digestAfter(`systemctl restart ${unit}`)).toBe(digest);
    });

    test('still keeps what the cluster was made with from being changed', async () => {
      // systemd opens standard input in the process that is to become the program, and nobody writes to this one.
      await lab.on(
        'cp-1',
        `mkfifo /run/silent
        mkdir /run/systemd/system/kube-controller-manager.service.d
        printf '[Service]\\nExecStartPre=\\nStandardInput=file:/run/silent\\n' >/run/systemd/system/kube-controller-manager.service.d/held.conf
        systemctl daemon-reload
        systemctl restart kube-controller-manager`,
      );
      await writeFile(join(lab.directory, 'cluster.yaml'), `${text}  network: { podCidr: 10.200.0.0/16 }\n`);
      const { exitCode, stderr } = await lab.slipway('plan');
      expect(stderr).toContain('network.podCidr is 10.200.0.0/16, and the cluster was made with 10.244.0.0/16');
      expect(exitCode).toBe(5);
    });
  });

  test('a control plane that has lost its units does not make the cluster forget what it was made with', async () => {
    await lab.on(
      'cp-1',
      `for unit in kube-controller-manager kube-apiserver; do
        file=$(systemctl show -P FragmentPath $unit)
        systemctl kill --signal KILL $unit
        systemctl stop $unit
        rm "$file"
      done
      systemctl daemon-reload`,
    );
    await writeFile(join(lab.directory, 'cluster.yaml'), `${text}  network: { podCidr: 10.200.0.0/16, serviceCidr: 10.97.0.0/16 }\n`);
    const { exitCode, stderr } = await lab.slipway('plan');
    expect(stderr).toContain('was made with 10.244.0.0/16 (/var/lib/slipway/made-with on cp-1)');
    expect(stderr).toContain('was made with 10.96.0.0/16 (/var/lib/slipway/made-with on cp-1)');
    expect(exitCode).toBe(5);
  });
});
