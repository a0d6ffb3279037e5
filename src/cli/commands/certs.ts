import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf, SlipwayError } from '../../base/errors.ts';
import { count, list, minute } from '../../base/words.ts';
import { rotatableName, rotatedSecrets, type Rotatable } from '../../pki/rotation.ts';
import { authorities } from '../../pki/types.ts';
import { certificates, needsRenewal } from '../../verbs/certificates.ts';
import { planRenewal, renew as renewCertificates } from '../../verbs/repair.ts';
import { rotate, type Rotated } from '../../verbs/rotate.ts';
import { requests as openRequests, takeSigned, installCa } from '../../verbs/signing.ts';
import { printClosingMessage } from '../io.ts';
import { confirmPlan } from '../ask/confirm-plan.ts';
import { certificatesText } from '../result/certificates-text.ts';
import { ending } from '../result/ending.ts';
import { exitCodes } from '../result/exit-code.ts';
import { formatted } from '../result/formatted.ts';
import { nextCommand } from '../result/next-command.ts';
import { printPlan } from '../result/plan-output.ts';
import { withSession } from '../run/session.ts';
import { columnsOf } from '../writer.ts';
import type { Handler } from './command.ts';
import { globalOptions, wholeNumber } from './options.ts';

/**
 * Lists the certificates on the hosts. Exits with 2 if a cluster certificate expires soon or is missing, otherwise with 4 if a host could
 * not be read.
 */
export const status: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  const soon = wholeNumber(given['within'], '--within');
  return withSession('certs status', { options, io }, async (session) => {
    const data = await certificates(session);
    await session.settleDisplay();
    io.stdout.write(formatted(options.output, { data, text: () => certificatesText(data, columnsOf(io.stdout)) }));
    if (data.certificates.some((one) => needsRenewal(one, soon))) return exitCodes.pending;
    return data.unread.length > 0 ? exitCodes.unreachable : exitCodes.ok;
  });
};

/** Reissues all certificates or the named ones. Also recovers a cluster whose certificates have expired. */
export const renew: Handler = async ({ args: names, options: given }, io) => {
  const options = globalOptions(given);
  return withSession('certs renew', { options, io, looking: given['plan'] === true ? 'only' : undefined }, async (session) => {
    if (given['plan'] === true) {
      const planned = await planRenewal(session, { ...options, names });
      await session.settleDisplay();
      await printPlan(planned, { io, options, next: nextCommand(['certs', 'renew', ...names], options) });
      return exitCodes.ok;
    }
    const { finish, pending } = await renewCertificates(session, { ...options, names, confirm: confirmPlan(session, { options, io }) });
    return ending(session, { finish, options, io, pending }, (took) => `Renewed in ${took}.`);
  });
};

/** Rotates CAs. */
export const rotateCa = rotating('certs rotate-ca', authorities);
/** Rotates the service account signing key and the key that encrypts Secrets. */
export const rotateKeys = rotating('secrets rotate', rotatedSecrets);

/** Switches to a CA that the user supplies. */
export const useCa: Handler = async ({ args: [name], options: given }, io) => {
  const options = globalOptions(given);
  const authority = authorities.find((each) => each === name);
  if (authority === undefined) throw unknownNames([name!], { verb: 'certs use-ca', among: authorities });
  const read = async (flag: string): Promise<string | undefined> =>
    given[flag] === undefined ? undefined : textOf(given[flag] as string, `--${flag} `);
  if (given['cert'] === undefined)
    throw new SlipwayError('which CA should sign?', {
      code: 'OPTION_INVALID',
      category: 'usage',
      hint: 'name its certificate with --cert',
    });
  const files = { certificate: (await read('cert'))!, key: await read('key'), chain: await read('chain') };
  return withSession('certs use-ca', { options, io }, async (session) => {
    const { ca, rotated } = await installCa(session, { name: authority, files, confirm: confirmPlan(session, { options, io }) });
    if (rotated === undefined)
      return ending(session, { finish: { kind: 'unchanged' }, options, io }, () => `${ca} signs for the ${authority} CA.`);
    const { finish, waitsFor, refused } = rotated;
    return ending(session, { finish, options, io, waitsFor }, (took) =>
      [waitsFor ? firstOf(waitsFor, took) : `${ca} signs for the ${authority} CA, after ${took}.`, ...newKubeconfigs(refused)].join('\n'),
    );
  });
};

/** Writes a CSR file for each certificate that must be signed externally. */
export const requests: Handler = async ({ args: names, options: given }, io) => {
  const options = globalOptions(given);
  return withSession('certs requests', { options, io }, async (session) => {
    const open = await openRequests(session, names);
    await session.settleDisplay();
    if (open.size === 0) {
      printClosingMessage(io, 'Nothing to sign: no certificate is missing or about to expire.\n');
      return exitCodes.ok;
    }
    const directory = (given['out'] as string | undefined) ?? `${session.cluster.name}-requests`;
    try {
      await mkdir(directory, { recursive: true });
      for (const [key, pem] of open) await writeFile(join(directory, `${key.replace('/', '.').replace(/[^\w.@-]/g, '_')}.csr`), pem);
    } catch (cause) {
      throw new SlipwayError(`the requests cannot be written to ${directory}: ${messageOf(cause)}`, {
        code: 'OUTPUT_UNWRITABLE',
        category: 'usage',
        hint: 'name another directory with --out',
        cause,
      });
    }
    printClosingMessage(
      io,
      `Written to ${directory}: ${count(open.size, 'request')}. When they are signed: slipway certs import FILE...\n`,
    );
    return exitCodes.ok;
  });
};

/** Imports externally signed certificates. */
export const importSigned: Handler = async ({ args, options: given }, io) => {
  const files = new Map(await Promise.all(args.map(async (file) => [file, await textOf(file)] as const)));
  return withSession('certs import', { options: globalOptions(given), io }, async (session) => {
    const { taken, left, next } = await takeSigned(session, files);
    await session.settleDisplay();
    const missing = left.length > 0 ? `Not signed yet: ${list(left)}.` : `The hosts get them with: ${next}`;
    printClosingMessage(io, `Taken: ${count(taken.length, 'certificate')}. ${missing}\n`);
    return exitCodes.ok;
  });
};

async function textOf(file: string, what = ''): Promise<string> {
  return readFile(file, 'utf8').catch((cause: unknown) => {
    throw new SlipwayError(`${what}${file} cannot be read: ${messageOf(cause)}`, {
      code: 'OPTION_INVALID',
      category: 'usage',
      hint: 'name a file that you can read',
      cause,
    });
  });
}

const firstOf = (waitsFor: NonNullable<Rotated['waitsFor']>, took: string): string =>
  `All hosts trust the new CA, after ${took}. ${
    waitsFor === 'pods'
      ? 'The previous CA cannot cross-sign it: restart pods that talk to the API, then run slipway certs rotate-ca kubernetes'
      : 'Its certificates must be signed where its key is: slipway certs requests'
  }`;

const newKubeconfigs = (refused: readonly string[]): string[] =>
  refused.length > 0 ? [`New kubeconfigs for ${list(refused)}: slipway kubeconfig, for other people with --user NAME --role ROLE`] : [];

const skippedText = (names: readonly string[]): string[] =>
  names.length > 0
    ? [
        `Skipped, because you supplied it: ${list(names)}. Replace it with slipway certs use-ca, or with slipway certs rotate-ca ${names.join(' ')}`,
      ]
    : [];

function unknownNames(names: readonly string[], { verb, among }: { verb: string; among: readonly Rotatable[] }): SlipwayError {
  return new SlipwayError(verb === 'certs use-ca' ? `there is no CA ${list(names)}` : `there is no ${list(names)} to rotate`, {
    code: 'ROTATION_UNKNOWN',
    category: 'usage',
    hint: `slipway ${verb} takes ${list(among.map(rotatableName))}${verb === 'certs use-ca' ? '' : '; without a name it takes all'}`,
  });
}

function rotating(verb: string, among: readonly Rotatable[]): Handler {
  return async ({ args, options: given }, io) => {
    const options = globalOptions(given);
    const names = among.filter((name) => args.includes(rotatableName(name)));
    const unknown = args.filter((arg) => !among.some((name) => rotatableName(name) === arg));
    if (unknown.length > 0) throw unknownNames(unknown, { verb, among });
    return withSession(verb, { options, io }, async (session) => {
      const confirm = confirmPlan(session, { options, io });
      const { finish, waitsFor, resumed, spared, refused, acceptedUntil } = await rotate(session, {
        names,
        among,
        endTokens: given['now'] === true,
        confirm,
      });
      const tokens = acceptedUntil === undefined ? undefined : 'tokens';
      return ending(session, { finish, options, io, waitsFor: waitsFor ?? tokens }, (took) =>
        [
          waitsFor ? firstOf(waitsFor, took) : `Rotated in ${took}.`,
          ...(resumed.length > 0
            ? [`Resumed an earlier rotation, and did not create another new ${list(resumed.map(rotatableName))}.`]
            : []),
          ...skippedText(spared.map(rotatableName)),
          ...newKubeconfigs(refused),
          ...(acceptedUntil === undefined
            ? []
            : [
                `The former service-account-key is accepted until all pods have new tokens. Run the same command again after ${minute(acceptedUntil)}.`,
              ]),
        ].join('\n'),
      );
    });
  };
}
