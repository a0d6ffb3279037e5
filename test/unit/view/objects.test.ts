import { expect, test } from '@jest/globals';
import { execa } from 'execa';
import { OBJECTS_PROBE } from '../../../src/view/objects.ts';

/** In the place of `timeout SECONDS kubectl`. */
const API = `timeout() {
  case $* in
    *'get secrets -n kube-system -o name '*) echo secret/metrics-server ;;
    *secrets*) echo 'tls.key: c2VjcmV0' ;;
    *) echo Service/kube-system/kube-dns ;;
  esac
}`;

test('the probe of objects prints our Secrets among them, by name alone', async () => {
  const { stdout } = await execa('sh', { input: `${API}\n${OBJECTS_PROBE.script.replace(/^\[ -f \S+ \] \|\| exit 0$/m, '')}` });
  expect(stdout.split('\n')).toEqual(['Service/kube-system/kube-dns', 'Secret/kube-system/metrics-server']);
});
