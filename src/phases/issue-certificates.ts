import { sha256Of } from '../base/digest.ts';
import { groupBy } from '../base/group.ts';
import { DAY } from '../base/time.ts';
import { count, list } from '../base/words.ts';
import { withKnownHosts, declarations, type Declared } from '../components/declare.ts';
import type { Reference } from '../components/component.ts';
import { isServer } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { OPERATOR, type Desired } from '../engine/step.ts';
import { answerTo, certificateStatus, specDigest } from '../pki/status.ts';
import { issuerOf, nextSigner, rotatableName, signsElsewhere, sourcesOf, stageOf, type Rotatable, type Stage } from '../pki/rotation.ts';
import { authorities as all, type CaName, type CaRecord, type CertificateSpec, type Inventory } from '../pki/types.ts';
import { leftCutOff } from '../view/cut-off.ts';
import { kubeletCertificateExpiry } from '../view/kubelet-identity.ts';
import { isRenewedByUpgrade, withMaxDays } from './certificate-lifetime.ts';
import { oncePerContext, plannedHosts, stateOf, type Context } from './context/context.ts';
import { isDriftOnly, renewalOf, rotationOf } from './context/intent.ts';
import { issueStep, rewrittenStep, sharedStep } from './steps/step-ids.ts';

/** A leaf certificate is renewed this many days before it expires. */
const RENEW_BEFORE_DAYS = 90;

/** Files that are generated once per cluster. */
export const DOCUMENTS = [
  'service-account.key',
  'service-account.pub',
  'encryption-config.yaml',
  'client-ca.crt',
  'etcd-client-ca.crt',
  'kubelet-ca.crt',
  'cluster-id',
] as const;

export interface IssueParameters {
  host: string;
  certificates: readonly CertificateSpec[];
}

export interface SharedParameters {
  authorities: readonly CaName[];
  documents: readonly string[];
  /** The CAs and keys whose rotation advances by one stage. */
  rotating?: readonly Rotatable[];
}

export const issueCertificates: Phase<Context> = {
  id: 'issue-certificates',
  title: 'Issue certificates',
  summary: 'Creates the cluster’s CAs and keys once, and issues every certificate that is missing, changed or about to expire.',
  plan(context) {
    const { inventory } = context;
    const authorities = all.filter((name) => !inventory.authorities[name]);
    const documents = DOCUMENTS.filter((name) => !inventory.secrets[name]);
    const rotating = [...(rotationOf(context) ?? [])];
    const steps: Desired[] = [];
    if (authorities.length + documents.length + rotating.length > 0) {
      const parameters: SharedParameters = { authorities, documents, ...(rotating.length > 0 ? { rotating } : {}) };
      const made = authorities.length + documents.length > 0 ? [`make ${madeForAll(authorities, documents)}`] : [];
      steps.push({
        id: sharedStep,
        host: OPERATOR,
        summary: [...made, ...inStages(inventory, rotating)].join('; '),
        action: { kind: 'local', task: 'make-shared', parameters },
        after: [rewrittenStep],
      });
    }
    for (const host of plannedHosts(context)) {
      const due = certificatesOf(context, host).filter((certificate) => !certificateState(context, host, certificate).current);
      if (due.length === 0) continue;
      const parameters: IssueParameters = { host: host.name, certificates: due.map((spec) => withMaxDays(context, spec)) };
      steps.push({
        id: issueStep(host),
        host: OPERATOR,
        summary: `issue ${count(due.length, 'certificate')} for ${host.name} (${due.map(({ name }) => name).join(', ')})`,
        action: { kind: 'local', task: 'issue', parameters },
        ...(authorities.length + rotating.length > 0 ? { needs: [sharedStep] } : {}),
        // Servers first, because everything else in a new cluster waits for them.
        after: isServer(host) ? [] : plannedHosts(context).filter(isServer).map(issueStep),
      });
    }
    return steps;
  },
};

const stageWords: Readonly<Record<Stage, string>> = {
  add: 'create a replacement for',
  use: 'switch to the new',
  drop: 'stop accepting the old',
  forget: 'delete the old',
};

function inStages(inventory: Inventory, names: readonly Rotatable[]): string[] {
  const stages = groupBy(names, (name) => stageOf(inventory, name));
  return [...stages].map(([stage, some]) => `${stageWords[stage]}: ${list(some.map(rotatableName))}`);
}

function madeForAll(authorities: readonly string[], documents: readonly string[]): string {
  const secrets = documents.filter((name) => name !== 'cluster-id').length;
  return list([
    ...(authorities.length > 0 ? [count(authorities.length, 'certificate authority', 'certificate authorities')] : []),
    ...(secrets > 0 ? [count(secrets, 'shared secret')] : []),
    ...(secrets < documents.length ? ["the cluster's id"] : []),
  ]);
}

/** All certificates that a host should have. */
export function certificatesOf(context: Context, host: Host): CertificateSpec[] {
  return declarations(context, host).flatMap(({ declaration }) => declaration.certificates ?? []);
}

/** Whether this rotation plan delivers the successor of an expired CA, which hosts had no earlier stage to start trusting. */
export function replacesExpiredCa(context: Context, name: CaName): boolean {
  const { inventory, now } = context;
  const rotating = rotationOf(context);
  const authority = inventory.authorities[name];
  if (rotating === undefined || authority?.other === undefined) return false;
  if (rotating.has(name)) return goesOn(context, [name], ['use']) && authority.notAfter <= now;
  return stageOf(inventory, name) === 'drop' && authority.other.notAfter <= authority.other.since;
}

/** The CAs that issued a daemon's certificates, or that it trusts. */
function casOf({ certificates = [], files = [], unit }: Declared['declaration']): string[] {
  const refs = [...files.flatMap(({ from }) => ('ref' in from ? [from.ref] : [])), ...(unit?.reads ?? [])];
  return [...certificates.map(({ authority }) => authority), ...refs.flatMap((ref) => changesOf(ref)[0])];
}

/** Installed units whose certificates or CAs have expired, by host name. Their peers reject them even if they are running. */
export const expiredUnits = oncePerContext((context): ReadonlyMap<string, readonly string[]> => {
  const { cluster, facts, inventory, now } = context;
  const anyMayBeExpired = Object.values(inventory.certificates).some(({ notAfter, endedSha256 }) => notAfter <= now || endedSha256);
  const replaced: readonly string[] = all.filter((name) => replacesExpiredCa(context, name));
  return new Map(
    cluster.hosts.flatMap((host) => {
      const state = stateOf(context, host);
      const identity = kubeletCertificateExpiry(state);
      const left = leftCutOff(state);
      const mayBeExpired = anyMayBeExpired || replaced.length + left.length > 0 || (identity ?? Infinity) <= now;
      if (facts[host.name] === undefined || !mayBeExpired) return [];
      const hasExpired = ({ name, certificatePath }: CertificateSpec): boolean => {
        // The kubelet's auto-renewed certificate supersedes the one that Slipway issued.
        if (name === 'kubelet' && identity !== undefined) return identity <= now;
        const { notAfter = Infinity, endedSha256 } = inventory.certificates[`${host.name}/${name}`] ?? {};
        return notAfter <= now || (endedSha256 !== undefined && state.files[certificatePath]?.sha256 === endedSha256);
      };
      const units = declarations(withKnownHosts(context), host).flatMap(({ declaration }) => {
        const { unit, certificates = [] } = declaration;
        const isCutOff = certificates.some(hasExpired) || casOf(declaration).some((name) => replaced.includes(name));
        return unit && state.units[unit.name]?.loaded && (isCutOff || left.includes(unit.name)) ? [unit.name] : [];
      });
      return units.length === 0 ? [] : [[host.name, units]];
    }),
  );
});

/** Whether a certificate can stay, and the generation that the host will have after this plan. */
export function certificateState(
  context: Context,
  host: Host,
  spec: CertificateSpec,
): { current: boolean; generation: number; reason: string | undefined } {
  const { files } = stateOf(context, host);
  const key = `${host.name}/${spec.name}`;
  const issued = context.inventory.certificates[key];
  const isAnswered = answered(context, host, spec) === 'newly';
  const status = certificateStatus({
    spec: withMaxDays(context, spec),
    issued,
    authority: context.inventory.authorities[spec.authority],
    hostCertificateSha256: files[spec.certificatePath]?.sha256,
    hostKeySha256: files[spec.keyPath]?.sha256,
    now: context.now,
    // A certificate that needs an external signature is not requested while the old one is still valid.
    renewBeforeDays: signedElsewhere(context, spec.authority) && !isAnswered ? 0 : RENEW_BEFORE_DAYS,
    keepsSpecification: isDriftOnly(context),
  });
  const generation = issued?.generation ?? 0;
  const next = context.keepsCertificates ? generation : generation + 1;
  if (status !== 'current') return { current: false, generation: next, reason: status.issue };
  const asked = renewalOf(context)?.has(key)
    ? 'requested'
    : goesOn(context, [spec.authority], ['use'])
      ? 'CA changed'
      : isAnswered
        ? 'newly signed'
        : isRenewedByUpgrade(context, host, spec)
          ? 'renewed with every upgrade'
          : undefined;
  return asked === undefined ? { current: true, generation, reason: undefined } : { current: false, generation: next, reason: asked };
}

/** The CA that signs in this plan. */
const signerIn = (context: Context, name: CaName): CaRecord | undefined =>
  goesOn(context, [name], ['use']) ? nextSigner(context.inventory, name) : context.inventory.authorities[name];

const signedElsewhere = (context: Context, name: CaName): boolean => signsElsewhere(signerIn(context, name));

/** Whether an external CA has signed the certificate. `newly` means that it has not been deployed to a host yet. */
function answered(context: Context, host: Host, spec: CertificateSpec): 'no' | 'before' | 'newly' {
  const signer = signerIn(context, spec.authority);
  const key = `${host.name}/${spec.name}`;
  const answer = signer && answerTo(context.inventory, { key, spec, signer, now: context.now });
  if (answer === undefined) return 'no';
  const issued = context.inventory.certificates[key];
  return answer.keySha256 === issued?.keySha256 && answer.notAfter === issued.notAfter ? 'before' : 'newly';
}

/** Whether this plan cannot issue a certificate, because its CA is external and has not signed it. */
export function lacksSignature(context: Context, host: Host, spec: CertificateSpec): boolean {
  // The successor of a lost CA signs in its place.
  if (issuerOf(context.inventory, spec.authority) !== context.inventory.authorities[spec.authority]) return false;
  const enough = renewalOf(context)?.has(`${host.name}/${spec.name}`) ? ['newly'] : ['before', 'newly'];
  return signedElsewhere(context, spec.authority) && !enough.includes(answered(context, host, spec));
}

/** Whether a certificate needs an external signature now: it is missing, changed, requested for renewal, or about to expire. */
export function wantsSignature(context: Context, host: Host, spec: CertificateSpec): boolean {
  const signer = nextSigner(context.inventory, spec.authority);
  const key = `${host.name}/${spec.name}`;
  if (!signer || !signsElsewhere(signer)) return false;
  const answer = answerTo(context.inventory, { key, spec, signer, now: context.now });
  const issued = context.inventory.certificates[key];
  const isCurrent = issued?.spec === specDigest(spec, signer.generation);
  const end = answer?.notAfter ?? (isCurrent ? issued.notAfter : 0);
  return renewalOf(context)?.has(key) === true || end - context.now < RENEW_BEFORE_DAYS * DAY;
}

/** The checksum and generation that a cluster-wide CA, key or document will have after this plan. */
export function referenceState(context: Context, ref: Reference): { sha256: string | undefined; generation: number } {
  const own = context.ownFiles?.get(ref);
  if (own) return { sha256: sha256Of(own), generation: 1 };
  const known = knownOf(context.inventory, ref);
  if (known === undefined) return { sha256: undefined, generation: 1 };
  return goesOn(context, ...changesOf(ref)) ? { sha256: undefined, generation: known.generation + 1 } : known;
}

function knownOf({ authorities, secrets }: Inventory, ref: Reference): { sha256: string | undefined; generation: number } | undefined {
  const [kind, name] = ref.split(':') as [string, string];
  if (kind === 'document') return secrets[name];
  const authority = authorities[name as CaName];
  if (authority === undefined) return undefined;
  const { certificateSha256, keySha256, generation, trust } = authority;
  if (kind === 'authority') return trust ?? { sha256: certificateSha256, generation: 1 };
  return { sha256: kind === 'signer' ? certificateSha256 : keySha256, generation };
}

/** The rotations, and their stages, that change the referenced content. */
function changesOf(ref: Reference): [of: readonly Rotatable[], stages: readonly Stage[]] {
  const [kind, name] = ref.split(':') as [string, string];
  if (kind === 'authority') return [[name as CaName], ['add', 'drop']];
  if (kind !== 'document') return [[name as CaName], ['use']];
  if (name === 'service-account.key') return [[name], ['use']];
  return [sourcesOf(name), name === 'encryption-config.yaml' ? ['add', 'use', 'drop'] : ['add', 'drop']];
}

/** Whether this plan takes any of these rotations to one of the given stages. */
export const goesOn = (context: Context, of: readonly Rotatable[], stages: readonly Stage[]): boolean =>
  of.some((name) => rotationOf(context)?.has(name) === true && stages.includes(stageOf(context.inventory, name)));
