import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { kubernetesVersions } from '../../../src/artifacts/catalog.ts';
import { ladder } from '../../../src/checks/guards/versions.ts';
import { QUICK_SPECS, quickConformance } from '../../helpers/conformance.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { refused } from '../../helpers/refused.ts';
import { installAt, kubeletVersions, NEW } from '../../helpers/versions.ts';

const OLDEST = kubernetesVersions[0]!;
const RUNGS = ladder(OLDEST, NEW);

describe('the oldest version that Slipway knows', () => {
  let lab: TestLab;
  beforeAll(async () => {
    lab = await testLab('ladder', { hosts: 2 });
    await installAt(lab, OLDEST);
    await lab.kubectl('create secret generic kept --from-literal=word=harbour');
  });
  afterAll(() => lab.down());

  test('is not taken over a minor', () => refused(lab, [`upgrade --to ${RUNGS[1]} --yes`], { code: 'MINOR_SKIPPED' }));

  test.each(RUNGS)('is taken to the newest, by %s', async (version) => {
    await lab.ok('upgrade', '--to', version, '--yes');
    await lab.ok('verify', '--deep');
    expect(await kubeletVersions(lab)).toBe(`v${version} v${version}`);
    expect(await lab.kubectl("get secret kept -o jsonpath='{.data.word}'")).toBe('aGFyYm91cg==');
  });

  test('has become a cluster that passes upstream’s quick conformance specs', async () => {
    const specs = await quickConformance(lab, NEW);
    process.stderr.write(`${specs.length} conformance specs were run\n`);
    expect(specs.filter(({ failure }) => failure !== undefined)).toEqual([]);
    expect(QUICK_SPECS.filter((part) => !specs.some(({ name }) => name.includes(part)))).toEqual([]);
  });

  test('and all after it knew every field of their files', async () => {
    // They go on without a field that they do not know, and say so. One that nobody has shows that they would be heard.
    await lab.on('w-1', "echo 'ofNobody: 1' >>/var/lib/kubelet/config.yaml && systemctl restart kubelet");
    await lab.on('w-1', "timeout 60 sh -c 'until journalctl -u kubelet | grep -q ofNobody; do sleep 0.2; done'");
    const unknown = `journalctl -o cat -u 'kube*' | grep -oE 'unknown field [^ ]+' | tr -dc 'A-Za-z. \\n' | sort -u`;
    expect(await lab.everywhere(unknown)).toEqual({ 'cp-1': '', 'w-1': 'unknown field ofNobody' });
  });
});
