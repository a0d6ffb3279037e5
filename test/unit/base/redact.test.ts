import { generateKeyPairSync } from 'node:crypto';
import { describe, expect, test } from '@jest/globals';
import { createRedactor } from '../../../src/base/redact.ts';
import { createRandom } from '../../helpers/random.ts';

const alphabet = 'abcXYZ019 +/=$\'"\\:-._\n';

function pemKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return privateKey.export({ type: 'pkcs8', format: 'pem' }) as string;
}

describe('a secret that was added', () => {
  test('is never in the output, wherever it stands and however many there are', () => {
    const random = createRandom(1);
    for (let round = 0; round < 400; round++) {
      const redactor = createRedactor();
      const secrets = Array.from({ length: 1 + random.below(4) }, () => random.text(alphabet, 4, 30).trim()).filter(
        (secret) => secret.length >= 4,
      );
      for (const secret of secrets) redactor.add(secret);
      const text = Array.from({ length: 10 }, () => random.pick([...secrets, random.text(alphabet, 0, 20)])).join('');
      const output = redactor.redact(text);
      for (const secret of secrets) expect(output).not.toContain(secret);
    }
  });

  test('is also found in base64, in JSON, in a URL and quoted for a shell', () => {
    const redactor = createRedactor();
    const secret = `p'a"ss wörd`;
    redactor.add(secret);
    for (const form of [
      Buffer.from(secret).toString('base64'),
      Buffer.from(`${secret}\n`).toString('base64'),
      JSON.stringify({ value: secret }),
      `https://host/?q=${encodeURIComponent(secret)}`,
      `echo 'p'\\''a"ss wörd'`,
    ]) {
      expect(redactor.redact(form)).toContain('***');
      expect(redactor.redact(form)).not.toContain(form);
    }
  });

  test('is found line by line when it has several lines', () => {
    const redactor = createRedactor();
    const key = pemKey();
    redactor.add(key);
    const body = key.split('\n')[1]!;
    expect(redactor.redact(`read: ${body}`)).toBe('read: ***');
  });

  test('leaves the rest of the text alone', () => {
    const redactor = createRedactor();
    redactor.add('hunter22');
    expect(redactor.redact('the word hunter22 was used twice: hunter22.')).toBe('the word *** was used twice: ***.');
    expect(redactor.redact('nothing here')).toBe('nothing here');
  });

  test('of three characters or fewer is not searched for', () => {
    const redactor = createRedactor();
    redactor.add('the');
    expect(redactor.redact('the other')).toBe('the other');
  });

  test('does not come about again by joining what is left', () => {
    const redactor = createRedactor();
    redactor.add('ab***cd');
    redactor.add('inner-secret');
    expect(redactor.redact('abinner-secretcd')).not.toContain('ab***cd');
  });
});

describe('what looks like a secret', () => {
  const redactor = createRedactor();

  test.each([
    ['a private key', `before\n${pemKey()}after`, 'before\n***\nafter'],
    ['the beginning of a private key', `before\n${pemKey().slice(0, 80)}`, 'before\n***'],
    ['a kubeconfig key', `client-key-data: ${Buffer.from(pemKey()).toString('base64')}`, 'client-key-data: ***'],
    ['a private key in base64 under any name', `tls.key: ${Buffer.from(pemKey()).toString('base64')}`, 'tls.key: ***'],
    ['a bootstrap token', 'join with abcdef.0123456789abcdef now', 'join with *** now'],
    ['a service account token', 'x eyJhbGciOiJSUzI1NiJ9.eyJpc3MiOiJrdWJlIn0.c2lnbmF0dXJl y', 'x *** y'],
    ['a bearer token', 'Authorization: Bearer 0123456789abcdef', 'Authorization: Bearer ***'],
    ['a password field', 'password: hunter2', 'password: ***'],
    ['a variable', 'DB_PASSWORD=a PGPASSWORD=b GITHUB_TOKEN=c', 'DB_PASSWORD=*** PGPASSWORD=*** GITHUB_TOKEN=***'],
    ['a key of S3', 'aws_secret_access_key = abc', 'aws_secret_access_key = ***'],
    [
      'a field in camel case',
      'clientSecret: a, adminPassword: b, accessToken: c',
      'clientSecret: ***, adminPassword: ***, accessToken: ***',
    ],
    ['a JSON field', '{"token":"abc","name":"x"}', '{"token":***,"name":"x"}'],
    ['a value in escaped quotes', String.raw`msg="password=\"hunter 22\" user=\"x\""`, String.raw`msg="password=*** user=\"x\""`],
    ['a field of JSON in JSON', String.raw`{\"password\":\"a\\\"b\",\"name\":\"x\"}`, String.raw`{\"password\":***,\"name\":\"x\"}`],
    ['the same once more in JSON', String.raw`{\\\"token\\\":\\\"abc\\\"}`, String.raw`{\\\"token\\\":***}`],
    ['a value in escaped quotes that was cut off', 'password=\\"hunter22\nnext', 'password=***\nnext'],
    ['a header in TOML', 'authorization = "Basic YTpi"', 'authorization = "Basic ***"'],
    ['headers in TOML', 'Authorization = ["Basic YTpi"]', 'Authorization = ["Basic ***"]'],
    ['a login of containerd', '  auth = "dXNlcjpwYXNz"', '  auth = "***"'],
    ['a login of docker', '{"auth":"dXNlcjpwYXNz"}', '{"auth":"***"}'],
    ['a token of containerd', 'identitytoken = "abcdef"', 'identitytoken = ***'],
    ['a header in escaped quotes', String.raw`\"Authorization\":\"Basic YTpi\"`, String.raw`\"Authorization\":\"Basic ***\"`],
    ['a flag', '--token=abc --name=x', '--token=*** --name=x'],
    ['an encryption key', '        - name: key1\n          secret: c2VjcmV0c2VjcmV0\n', '        - name: key1\n          secret: ***\n'],
    ['a private key of age', `open 'AGE-SECRET-KEY-1${'Q7'.repeat(29)}'`, "open '***'"],
    ['a token in a URL', 'https://ghp_abc@host/path', 'https://***@host/path'],
    ['a password in a URL', 'https://user:pass@host/path', 'https://user:***@host/path'],
  ])('%s is removed', (_name, text, expected) => {
    expect(redactor.redact(text)).toBe(expected);
  });

  test.each([
    ['a certificate', 'client-certificate-data: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSQ=='],
    ['a public key', '-----BEGIN PUBLIC KEY-----\nMFkw\n-----END PUBLIC KEY-----'],
    ['a YAML map under such a name', 'secret:\n  name: x'],
    ['a field whose name only begins like one', 'secretName: x, tokenReview: y'],
    ['a field whose name only ends like one', 'imagePullSecret: x, InvalidToken: it is malformed, NOPASSWD: ALL'],
    ['a switch', 'usePassword: false'],
    ['a hint', 'aws_access_key_id = ..., aws_secret_access_key = ...'],
    ['a login', 'ssh://admin@host, and https://host/image@sha256:ab'],
    ['a time of day', 'at 10:20:30 on host cp-1:6443'],
  ])('%s stays', (_name, text) => {
    expect(redactor.redact(text)).toBe(text);
  });

  test.each([
    ['a key that was cut off', `a\n-----BEGIN PRIVATE KEY-----\n${'QUJDREVGR0hJSktMTU5P\n'.repeat(3)}`],
    ['a key among the lines of an error', `a\n    | ${pemKey().trimEnd().replaceAll('\n', '\n    | ')}\n`],
    ['a key in JSON', `a\n${JSON.stringify(pemKey()).slice(1, -1)}`],
    ['a mark without a key', 'a\n-----BEGIN PRIVATE KEY-----\n'],
    ['marks with other lines between them', 'a\n-----BEGIN PRIVATE KEY-----\n'],
  ])('%s hides nothing of what follows', (_, text) => {
    const plan = 'cp-1  replace /var/lib/kubelet/config.yaml\n';
    const shown = redactor.redact(`${text}${plan}-----END PRIVATE KEY-----\n`);
    expect(shown).toContain(plan);
    expect(shown).toMatch(/^a\n[ |]*\*\*\*/);
    expect(shown).not.toMatch(/MI[GH]|QUJD/);
  });
});

describe('a text made to take long', () => {
  // Each would take minutes or hours if what was searched for at one place were searched for again at the next.
  test.each([
    ' ',
    '\t',
    'bearer ',
    'eyJ-',
    'eyJabcdefgh.',
    'token',
    'token="',
    "password:\\'",
    'token=\\"',
    'token=\\\\\\" token=\\" ',
    'token\\',
    '\\',
    'a.',
    'a://',
    '://a:b',
    'LS0tLS1CRUdJTi',
    '-----BEGIN PRIVATE KEY-----',
    '-----BEGIN PRIVATE KEY-----\n    QUJDREVGR0hJSktMTU5P',
    '-----BEGIN ',
    'Proc-Type: ',
  ])('does not: %j', async (piece) => {
    const redactor = createRedactor();
    redactor.add('hunter22');
    expect(redactor.redact(`${piece.repeat((4 << 20) / piece.length)}hunter22`).endsWith('***')).toBe(true);
  });
});

test('a secret is found wherever it stands in a long text', () => {
  const text = createRedactor().redact('token: abcdefgh9\n'.repeat(100_000));
  expect(new Set(text.split('\n'))).toEqual(new Set(['token: ***', '']));
});

test('a word of many megabytes is no error', () => {
  expect(() => createRedactor().redact(`token="${'a'.repeat(16 << 20)}`)).not.toThrow();
});
