import { pinnedImageTag } from '../../src/artifacts/catalog.ts';
import { sh } from '../../src/base/quote.ts';
import type { TestLab } from './lab.ts';

/** A pod on w-1 that takes connections, and has no probe by which anybody would miss it. Returns its address. */
export async function startServer(lab: TestLab, name: string): Promise<string> {
  const overrides = JSON.stringify({ spec: { nodeName: 'w-1' } });
  await lab.kubectl(
    sh`run ${name} --image ${pinnedImageTag('image-coredns')} --overrides ${overrides} --command -- /coredns -dns.port 1053`,
  );
  await lab.kubectl(`wait --for=condition=Ready pod/${name} --timeout=120s`);
  return lab.kubectl(`get pod ${name} -o jsonpath={.status.podIP}`);
}

/** From another node. Rejects when nobody answers. */
export const callServer = (lab: TestLab, address: string): Promise<string> =>
  lab.on('cp-1', `timeout 3 bash -c ': </dev/tcp/${address}/1053'`);
