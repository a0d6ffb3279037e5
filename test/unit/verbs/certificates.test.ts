import { X509Certificate } from 'node:crypto';
import { expect, test } from '@jest/globals';
import { createCa } from '../../../src/pki/ca.ts';
import { needsRenewal } from '../../../src/verbs/certificates.ts';
import { endOf, parseHostCertificates } from '../../../src/view/certificates.ts';

test('what hosts print of their certificates is read file by file, whatever is missing or broken among them', async () => {
  const { certificatePem, notAfter } = await createCa('etcd', { cluster: 'c', now: Date.UTC(2026, 11, 18) });
  const broken = certificatePem.replace(/\n\w{20}/, '\n');
  const printed = `@/gone\n@/there\n${certificatePem}@/broken\n${broken}@/chain\n${certificatePem}${broken}`;
  const ends = ['/gone', '/there', '/broken', '/chain'].map(
    (path) => parseHostCertificates(printed)({ name: 'any', certificatePath: path }).notAfter,
  );
  expect(ends).toEqual([undefined, notAfter, undefined, notAfter]);
});

test('a certificate that ends at no time is none', async () => {
  const { certificatePem } = await createCa('etcd', { cluster: 'c', now: Date.UTC(2026, 11, 18) });
  const bytes = new X509Certificate(certificatePem).raw.toString('latin1').replaceAll(/\d{12}Z/g, '999999999999Z');
  const text = Buffer.from(bytes, 'latin1')
    .toString('base64')
    .replaceAll(/.{64}(?!$)/g, '$&\n');
  expect(endOf(`-----BEGIN CERTIFICATE-----\n${text}\n-----END CERTIFICATE-----\n`)).toBeUndefined();
});

test.each([
  [{ host: 'cp-1', name: 'admin', days: 29 }, true],
  [{ host: 'cp-1', name: 'admin', days: 30 }, false],
  [{ host: 'cp-1', name: 'admin' }, true],
  [{ host: 'operator', name: 'authority etcd', days: 29 }, true],
  [{ host: 'operator', name: 'admin', days: -1 }, false],
])('within thirty days %j needs renewal: %s', (certificate, needs) => {
  expect(needsRenewal(certificate, 30)).toBe(needs);
});
