import { expect, test } from '@jest/globals';
import { execa } from 'execa';
import { OBJECTS_PROBE } from '../../../src/view/objects.ts';

/** What the probe prints where the API has this object of ours. */
async function printedWith(object: string): Promise<string[]> {
  // In the place of `timeout SECONDS kubectl`.
  const api = `timeout() {
  case $* in
    *' get secrets '*' -o name') echo secret/metrics-server ;;
    *secrets*) echo 'tls.key: c2VjcmV0' ;;
    *) echo ${object} ;;
  esac
}`;
  const { stdout } = await execa('sh', { input: `${api}\n${OBJECTS_PROBE.script.replace(/^\[ -f \S+ \] \|\| exit 0$/m, '')}` });
  return stdout.split('\n');
}

test('the probe of objects prints the Secret of metrics-server, by name alone', async () => {
  const service = 'Service/kube-system/metrics-server';
  expect(await printedWith(service)).toEqual([service, 'Secret/kube-system/metrics-server']);
});

test('the probe of objects asks for no Secret where there is no metrics-server', async () => {
  expect(await printedWith('Service/kube-system/kube-dns')).toEqual(['Service/kube-system/kube-dns']);
});
