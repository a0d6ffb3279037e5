import { expect, test } from '@jest/globals';
import { certificateLabel } from '../../../src/cli/result/certificates-text.ts';

test.each([
  [{ name: 'kubelet-server' }, 'kubelet-server'],
  [{ name: 'authority front-proxy' }, 'front-proxy CA'],
  [{ name: 'authority etcd, the former' }, 'etcd CA (previous)'],
  [{ name: 'authority etcd, the next', ca: 'Acme etcd', signsElsewhere: true }, 'etcd CA (new, Acme etcd, external key)'],
])('the certificate %j is shown as %s', (certificate, label) => {
  expect(certificateLabel(certificate)).toBe(label);
});
