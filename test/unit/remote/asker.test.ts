import { expect, test } from '@jest/globals';
import { prompts } from '../../../src/cli/ask/prompts.ts';
import { askerFor } from '../../../src/remote/asker.ts';
import type { SecretQuestion } from '../../../src/remote/target.ts';
import { fakeIo } from '../init/io.ts';

const question = (kind: SecretQuestion['kind'], user: string, host: string): SecretQuestion => ({ kind, subject: `${user}@${host}`, host });
const ofHosts = (kind: SecretQuestion['kind']): SecretQuestion[] => ['a', 'b', 'c'].map((host) => question(kind, 'me@corp', host));

/** Asks all at once, as the connections of a run do, of a person whose password is that of the host. */
async function ask(questions: SecretQuestion[], same: boolean): Promise<{ answers: (string | undefined)[]; asked: string[] }> {
  const asked: string[] = [];
  const asker = askerFor({
    secret: async ({ host }) => (asked.push(host), `of ${host}`),
    sameForAll: async ({ kind, user }) => (asked.push(`same ${kind} of ${user}?`), same),
    hostKey: async () => false,
  });
  return { answers: await Promise.all(questions.map((one) => asker.secret(one))), asked };
}

test.each(['password', 'sudo-password'] as const)('a %s goes to other hosts of its user after one yes', async (kind) => {
  expect(await ask(ofHosts(kind), true)).toEqual({ answers: ['of a', 'of a', 'of a'], asked: ['a', `same ${kind} of me@corp?`] });
});

test('after one no each host has its own question', async () => {
  expect(await ask(ofHosts('password'), false)).toEqual({
    answers: ['of a', 'of b', 'of c'],
    asked: ['a', 'same password of me@corp?', 'b', 'c'],
  });
});

test('a yes is not for another user, another kind, a jump host or a code', async () => {
  const others = [question('password', 'you', 'd'), question('sudo-password', 'me@corp', 'e')];
  const { answers } = await ask([...ofHosts('password'), ...others, ...ofHosts('jump-password'), ...ofHosts('answer')], true);
  expect(answers.slice(3)).toEqual(['d', 'e', 'a', 'b', 'c', 'a', 'b', 'c'].map((host) => `of ${host}`));
});

test('nobody is asked where the environment has the password', async () => {
  const io = { ...fakeIo({ interactive: true }), secrets: { SLIPWAY_SUDO_PASSWORD: 'hunter2' } };
  const asker = askerFor(prompts(io, { options: { input: true, yes: false }, settle: () => Promise.reject(new Error('asked')) }));
  expect(await Promise.all(ofHosts('sudo-password').map((one) => asker.secret(one)))).toEqual(['hunter2', 'hunter2', 'hunter2']);
});

test('hosts that hang or fail for another reason keep a password from no other', async () => {
  const asker = askerFor({ secret: async () => 'hunter2', hostKey: async () => false });
  const [never, unknown] = [new Promise<never>(() => {}), Promise.resolve('unknown' as const)];
  const answers = [never, never, unknown, unknown, unknown, unknown].map((verdict, i) =>
    asker.secret(question('password', 'me', `h${i}`), verdict),
  );
  expect(await Promise.all(answers)).toEqual(Array(6).fill('hunter2'));
});
