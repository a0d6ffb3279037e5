import { randomBytes } from 'node:crypto';
import { contentDigest } from '../../artifacts/digest.ts';
import { progressText } from '../../artifacts/progress-text.ts';
import type { Store } from '../../artifacts/store.ts';
import type { Archive, LockedArtifact } from '../../artifacts/types.ts';
import { sha256Of } from '../../base/digest.ts';
import { bug, isSlipwayError } from '../../base/errors.ts';
import type { DocumentName } from '../../components/component.ts';
import { nodeAddress } from '../../components/topology.ts';
import type { LocalHandler, Materials } from '../../engine/materials.ts';
import { encryptionKeyName, documentsDerivedFrom, signsElsewhere, sourcesOf, type Rotatable } from '../../pki/rotation.ts';
import { publicKeyOf } from '../../pki/secrets.ts';
import type { State } from '../../pki/state.ts';
import type { CaName, CertificateSpec } from '../../pki/types.ts';
import { artifactOf } from '../deliver-artifacts.ts';
import type { Context } from './context.ts';
import type { FetchParameters } from '../fetch-artifacts.ts';
import { idFrom } from './identity.ts';
import type { IssueParameters, SharedParameters } from '../issue-certificates.ts';

export interface OperatorOptions {
  context: Context;
  store: Store;
  state: State;
}

/** The handlers for steps that run on the operator's machine, and the sources of the content that a plan refers to. */
export function operator({ context, store, state }: OperatorOptions): { materials: Materials; local: Record<string, LocalHandler> } {
  let isSharing = false;
  /** Cached, because all hosts need the same archives. */
  const archives = new Map<string, Promise<Archive>>();
  const archiveOf = (locked: LockedArtifact, compression: Archive['compression']): Promise<Archive> => {
    const name = `${key(locked)} ${compression}`;
    const found = archives.get(name) ?? store.archive(locked, compression, { bare: true });
    archives.set(name, found);
    // Forget a failure, so that a damaged archive can be rebuilt.
    found.catch((error: unknown) => isToolMissing(error) || archives.delete(name));
    return found;
  };
  /** Tries zstd without checking that this machine has it, because an archive that is already cached can be sent without the tool. */
  const archiveFor = (locked: LockedArtifact, commands: readonly string[]): Promise<Archive> =>
    archiveOf(locked, commands.includes('zstd') ? 'zstd' : 'gzip').catch((error: unknown) => {
      if (!isToolMissing(error) || !commands.includes('gzip')) throw error;
      return archiveOf(locked, 'gzip');
    });
  const fetched = new Map<string, LockedArtifact>(context.lock.artifacts.map((artifact) => [key(artifact), artifact]));

  return {
    local: {
      'make-shared': async (parameters) => {
        const { authorities, documents, rotating = [] } = parameters as SharedParameters;
        for (const name of authorities) await state.createCa(name);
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
        const { artifacts } = parameters as FetchParameters;
        const locked = await store.resolve(artifacts, { onProgress: (event) => progress(progressText(event)), signal });
        for (const artifact of locked) fetched.set(key(artifact), artifact);
      },
    },
    materials: {
      sharing: async () =>
        isSharing && !signsElsewhere(state.inventory().authorities[RELAY_CA])
          ? {
              caPem: await state.caCertificate(RELAY_CA),
              identity: async (name) => {
                const address = nodeAddress(context.cluster.hosts.find((host) => host.name === name)!);
                const { certificatePem, keyPem } = await state.lend(relayCertificate(address));
                return { address, from: context.cluster.network.nodeCidrs, certificatePem, keyPem };
              },
            }
          : undefined,
      bytes: async (ref) => context.ownFiles?.get(ref) ?? bytesOf(ref, state),
      doubt: (path) => store.doubt(path),
      archive: async (name, version, host) => {
        const target = context.cluster.hosts.find((candidate) => candidate.name === host)!;
        const locked = fetched.get(key(artifactOf(context, target, name)));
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

/** Advances these rotations by one stage in the state directory, and regenerates the documents derived from them. */
export const advance = (names: ReadonlySet<Rotatable>, from: Pick<OperatorOptions, 'context' | 'state'>): Promise<void> =>
  from.state.advance(names, new Map(documentsDerivedFrom(names).map((name) => [name, () => textOf(name as DocumentName, from)])));

const isToolMissing = (error: unknown): boolean => isSlipwayError(error) && error.code === 'ARTIFACT_TOOL_MISSING';

/** The CA that signs the nodes' serving certificates. */
const RELAY_CA = 'kubelet-server';

/** The certificate of a host that relays archives to other hosts. It only has to outlast one run. */
const relayCertificate = (address: string): CertificateSpec => ({
  name: 'giver',
  authority: RELAY_CA,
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
      // A stable order, so that switching the signing key does not change the file for components that only verify tokens.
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
      // Two clusters may share a user-provided CA, so the id cannot be derived from it.
      if (state.inventory().authorities.kubernetes!.ca) return `${randomBytes(16).toString('hex')}\n`;
      return `${idFrom(sha256Of(await state.caCertificate('kubernetes')))}\n`;
    default: {
      const certificates = sourcesOf(name).map((authority) => state.caCertificate(authority as CaName));
      return (await Promise.all(certificates)).join('');
    }
  }
}

/**
 * Resolves a reference to its content. Leaf certificates and keys are available only if this run issued them; others exist only on hosts.
 */
async function bytesOf(ref: string, state: State): Promise<Buffer | undefined> {
  const colon = ref.indexOf(':');
  const kind = ref.slice(0, colon);
  const name = ref.slice(colon + 1);
  switch (kind) {
    case 'authority':
      return Buffer.from(await state.caCertificate(name as CaName));
    case 'signer':
      return Buffer.from(await state.signingCertificate(name as CaName));
    case 'authority-key':
      return Buffer.from(await state.caKey(name as CaName));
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
