import { randomBytes } from 'node:crypto';
import { contentDigest } from '../../artifacts/digest.ts';
import { progressText } from '../../artifacts/progress-text.ts';
import type { Store } from '../../artifacts/store.ts';
import type { Archive, LockedArtefact } from '../../artifacts/types.ts';
import { sha256Of } from '../../base/digest.ts';
import { bug, isSlipwayError } from '../../base/errors.ts';
import type { DocumentName } from '../../components/component.ts';
import { nodeAddress } from '../../components/topology.ts';
import type { LocalHandler, Materials } from '../../engine/materials.ts';
import { encryptionKeyName, madeFrom, signsElsewhere, sourcesOf, type Rotatable } from '../../pki/rotation.ts';
import { publicKeyOf } from '../../pki/secrets.ts';
import type { State } from '../../pki/state.ts';
import type { Authority, CertificateSpec } from '../../pki/types.ts';
import { artefactOf } from '../deliver-artifacts.ts';
import type { Context } from './context.ts';
import type { FetchParameters } from '../fetch-artifacts.ts';
import { idFrom } from './identity.ts';
import { MANIFESTS_TEXT, manifestsInput } from '../user-manifests.ts';
import type { IssueParameters, SharedParameters } from '../issue-certificates.ts';

export interface OperatorOptions {
  context: Context;
  store: Store;
  state: State;
}

/** What the operator's own machine does for a plan, and where the bytes come from that the plan refers to. */
export function operator({ context, store, state }: OperatorOptions): { materials: Materials; local: Record<string, LocalHandler> } {
  let isSharing = false;
  /** Every host asks for the same ones. */
  const archives = new Map<string, Promise<Archive>>();
  const archiveOf = (locked: LockedArtefact, compression: Archive['compression']): Promise<Archive> => {
    const name = `${key(locked)} ${compression}`;
    const found = archives.get(name) ?? store.archive(locked, compression, { bare: true });
    archives.set(name, found);
    // One that turned out to be damaged can be made again.
    found.catch((error: unknown) => isToolMissing(error) || archives.delete(name));
    return found;
  };
  /** Whether this machine has zstd shows by trying: what the cache has of it can be sent without. */
  const archiveFor = (locked: LockedArtefact, commands: readonly string[]): Promise<Archive> =>
    archiveOf(locked, commands.includes('zstd') ? 'zstd' : 'gzip').catch((error: unknown) => {
      if (!isToolMissing(error) || !commands.includes('gzip')) throw error;
      return archiveOf(locked, 'gzip');
    });
  const fetched = new Map<string, LockedArtefact>(context.lock.artifacts.map((artefact) => [key(artefact), artefact]));

  return {
    local: {
      'make-shared': async (parameters) => {
        const { authorities, documents, rotating = [] } = parameters as SharedParameters;
        for (const name of authorities) await state.createAuthority(name);
        await state.createSecret('service-account.key');
        await state.createSecret('encryption-key');
        for (const name of documents) await state.secretDocument(name, () => textOf(name as DocumentName, { context, state }));
        if (rotating.length > 0) await advance(new Set(rotating), { context, state });
      },
      issue: async (parameters) => {
        const { host, certificates } = parameters as IssueParameters;
        await Promise.all(certificates.map((certificate) => state.issue(host, certificate)));
      },
      share: async () => void (isSharing = true),
      fetch: async (parameters, { progress, signal }) => {
        const { artefacts } = parameters as FetchParameters;
        const locked = await store.resolve(artefacts, { onProgress: (event) => progress(progressText(event)), signal });
        for (const artefact of locked) fetched.set(key(artefact), artefact);
      },
    },
    materials: {
      sharing: async () =>
        isSharing && !signsElsewhere(state.inventory().authorities[GIVERS])
          ? {
              authorityPem: await state.authorityCertificate(GIVERS),
              identity: async (name) => {
                const address = nodeAddress(context.cluster.hosts.find((host) => host.name === name)!);
                const { certificatePem, keyPem } = await state.lend(giverCertificate(address));
                return { address, from: context.cluster.network.nodeCidrs, certificatePem, keyPem };
              },
            }
          : undefined,
      bytes: async (ref) => (ref === MANIFESTS_TEXT ? manifestsInput(context) : (context.ownFiles?.get(ref) ?? bytesOf(ref, state))),
      doubt: (path) => store.doubt(path),
      archive: async (name, version, host) => {
        const target = context.cluster.hosts.find((candidate) => candidate.name === host)!;
        const locked = fetched.get(key(artefactOf(context, target, name)));
        if (!locked) throw bug(`${name} ${version} is delivered before it was fetched`);
        const archive = await archiveFor(locked, context.facts[host]!.commands);
        return {
          name,
          version,
          digest: contentDigest(locked.files),
          size: archive.size,
          sha256: archive.sha256,
          compression: archive.compression,
          bare: archive.bare,
          path: archive.path,
        };
      },
    },
  };
}

/** Takes these one stage further in the state directory, with all that is made of them. */
export const advance = (names: ReadonlySet<Rotatable>, from: Pick<OperatorOptions, 'context' | 'state'>): Promise<void> =>
  from.state.advance(names, new Map(madeFrom(names).map((name) => [name, () => textOf(name as DocumentName, from)])));

const isToolMissing = (error: unknown): boolean => isSlipwayError(error) && error.code === 'ARTIFACT_TOOL_MISSING';

/** It vouches for what nodes serve. */
const GIVERS = 'kubelet-server';

/** Of a host that gives others its archives, for as long as a run may last. */
const giverCertificate = (address: string): CertificateSpec => ({
  name: 'giver',
  authority: GIVERS,
  commonName: 'slipway:giver',
  organizations: [],
  usages: ['server'],
  dnsNames: [],
  ipAddresses: [address],
  certificatePath: '',
  keyPath: '',
  owner: '',
  validDays: 1,
});

const key = ({ name, version, arch }: { name: string; version: string; arch: string }): string => `${name} ${version} ${arch}`;

async function textOf(name: DocumentName, { context, state }: Pick<OperatorOptions, 'context' | 'state'>): Promise<string> {
  switch (name) {
    case 'service-account.key':
      return (await state.secretBytes(name)).toString();
    case 'service-account.pub':
      // In one order whichever of them signs: who only reads them has nothing new then.
      return (await state.secretsInUse('service-account.key'))
        .toSorted((a, b) => a.generation - b.generation)
        .map(({ bytes }) => publicKeyOf(bytes))
        .join('');
    case 'encryption-config.yaml': {
      const keys = await state.secretsInUse('encryption-key');
      const named = keys.map(({ generation, bytes }) => ({ name: encryptionKeyName(generation), secret: bytes.toString() }));
      return context.render('kube-apiserver/encryption-config.yaml.hbs', { keys: named });
    }
    case 'cluster-id':
      // Two clusters can have been given the same one.
      if (state.inventory().authorities.kubernetes!.ca) return `${randomBytes(16).toString('hex')}\n`;
      return `${idFrom(sha256Of(await state.authorityCertificate('kubernetes')))}\n`;
    default: {
      const certificates = sourcesOf(name).map((authority) => state.authorityCertificate(authority as Authority));
      return (await Promise.all(certificates)).join('');
    }
  }
}

/** Of a certificate and its key only what this run has issued: a host's own are its own. */
async function bytesOf(ref: string, state: State): Promise<Buffer | undefined> {
  const colon = ref.indexOf(':');
  const kind = ref.slice(0, colon);
  const name = ref.slice(colon + 1);
  switch (kind) {
    case 'authority':
      return Buffer.from(await state.authorityCertificate(name as Authority));
    case 'signer':
      return Buffer.from(await state.signingCertificate(name as Authority));
    case 'authority-key':
      return Buffer.from(await state.authorityKey(name as Authority));
    case 'document':
      return state.secretBytes(name);
    case 'certificate':
    case 'key': {
      const slash = name.indexOf('/');
      const pair = state.issued(name.slice(0, slash), name.slice(slash + 1));
      return pair && Buffer.from(kind === 'key' ? pair.keyPem : pair.certificatePem);
    }
    default:
      throw bug(`nothing is known of ${ref}`);
  }
}
