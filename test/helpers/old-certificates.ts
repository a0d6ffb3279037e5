import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { KUBELET_IDENTITY } from '../../src/components/kubelet.ts';
import { PKI } from '../../src/components/topology.ts';
import { setField } from '../../src/config/edit.ts';
import { slipwayIn, type TestLab } from './lab.ts';

/** All hosts have one-year certificates from an operator whose clock is so many days behind, and kubelets nothing that they have renewed since. */
export async function issuedAgo(lab: TestLab, days: number): Promise<void> {
  const file = join(lab.directory, 'cluster.yaml');
  await writeFile(file, setField(await readFile(file, 'utf8'), ['spec', 'pki', 'certificateDays'], 365));
  const past = `data:text/javascript,${encodeURIComponent(`const now = Date.now; Date.now = () => now() - ${days} * 864e5;`)}`;
  await slipwayIn(lab.directory, ['certs', 'renew', '--yes', '--skip-check', 'clock'], { env: { NODE_OPTIONS: `--import=${past}` } });
  // As a kubelet keeps it: it replaces nothing but a link.
  const kept = KUBELET_IDENTITY.replace('current', `of-${days}-days`);
  await lab.everywhere(
    `mkdir -p ${dirname(kept)} && cat ${PKI}/kubelet.crt ${PKI}/kubelet.key >${kept} && ln -sf ${kept} ${KUBELET_IDENTITY}`,
  );
}
