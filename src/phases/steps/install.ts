import semver from 'semver';
import { filesOf } from '../../artifacts/catalog.ts';
import { once, onceForEqual } from '../../base/once.ts';
import { declarations, versionsOn, type Declared } from '../../components/declare.ts';
import { componentsOf } from '../../components/index.ts';
import type { Setup } from '../../components/provider.ts';
import { BIN } from '../../components/topology.ts';
import type { Companion, Component, FileSpec, Flag, Reference, UnitSpec } from '../../components/component.ts';
import type { Host } from '../../config/cluster.ts';
import { hasOtherContent } from '../../engine/actions/file.ts';
import { digestOf, wantedDigest } from '../../engine/plan.ts';
import type { HostState } from '../../engine/state.ts';
import { stepId, waiting, type Content, type Desired, type FileAction, type StepId, type UnitAction } from '../../engine/step.ts';
import { predatesStart } from '../../view/start-times.ts';
import { artifactVersion, lockedDigest, packageSteps } from '../deliver-artifacts.ts';
import { foreignUnits } from '../foreign/units.ts';
import { certificateState, referenceState } from '../issue-certificates.ts';
import { oncePerContext, plannedHosts, stateOf, type Context } from '../context/context.ts';
import { withExtra } from './extra-flags.ts';
import { deliveryStep, fileStep, issueStep, sharedStep, stopForeignStep, unitStep } from './step-ids.ts';
import { inHostWording } from './wording.ts';

/** The step that starts a unit, with the digest of the process's inputs. */
export type UnitStep = Desired & { action: UnitAction };

/** The steps that install one component on one host. */
export interface Installation {
  host: Host;
  component: Component;
  /** The unit's inputs: users, directories, files, links, kernel parameters, and finally the unit file. */
  inputs: readonly Desired[];
  start: UnitStep | undefined;
  companions: readonly Companion[];
}

/** The installations of these components on all planned hosts. Every component is installed this way. */
export function install(context: Context, ...wanted: readonly Component[]): Installation[] {
  return plannedHosts(context).flatMap((host) => installOn(context, host, ...wanted));
}

/** Like `install`, for one host, even if it is outside the plan. */
export function installOn(context: Context, host: Host, ...wanted: readonly Component[]): Installation[] {
  const known = installations(context);
  if (!known.has(host.name))
    known.set(
      host.name,
      declarations(context, host).map((declared) => installationOf(context, host, declared)),
    );
  return known.get(host.name)!.filter(({ component }) => wanted.includes(component));
}

/** A cache by host name: a host's installations are computed together, and each phase picks its own. */
const installations = oncePerContext(() => new Map<string, Installation[]>());

export const stepsOf = (installations: readonly Installation[]): Desired[] =>
  installations.flatMap(({ inputs, start }) => (start === undefined ? inputs : [...inputs, start]));

function installationOf(context: Context, host: Host, { component, declaration }: Declared): Installation {
  const steps: Desired[] = [];
  const own = (slug: string): StepId => stepId(host.name, component.name, slug);
  const add = (
    id: StepId,
    summary: string,
    { needs = [], after = [], ...action }: Desired['action'] & Pick<Desired, 'needs' | 'after'>,
  ): void => {
    steps.push(waiting({ id, host: host.name, summary, action }, { needs, after }));
  };
  const {
    user,
    directories = [],
    files = [],
    certificates = [],
    artifacts = [],
    links = {},
    conveniences = {},
    sysctls,
    unit,
    companions = [],
  } = declaration;
  const delivered = artifacts.map((name) => deliveryStep(host, name));

  if (user) add(own('user'), `create the system user ${user.name}`, { kind: 'user', ...user });
  for (const { path, mode, owner = 'root:root' } of directories)
    add(own(`directory${path}`), `make ${path}`, {
      kind: 'directory',
      path,
      mode,
      owner,
      ...(component.sharedPaths?.includes(path) ? { shared: true } : {}),
    });
  const state = stateOf(context, host);
  const contents = files.map((file) => {
    const id = fileStep(host, component, file.path);
    const action = fileActionOf(context, file, { id, state });
    add(id, `write ${file.path}`, { ...action, after: 'ref' in action.content ? [sharedStep] : [] });
    return { file, content: action.content };
  });
  for (const certificate of certificates) {
    const { current } = certificateState(context, host, certificate);
    const issued = context.inventory.certificates[`${host.name}/${certificate.name}`];
    const part = (path: string, kind: 'certificate' | 'key'): void =>
      add(fileStep(host, component, path), `write ${path}`, {
        kind: 'file',
        path,
        mode: kind === 'key' ? '0600' : '0644',
        owner: certificate.owner,
        content: {
          ref: `${kind}:${host.name}/${certificate.name}`,
          sha256: current ? (kind === 'key' ? issued!.keySha256 : issued!.certificateSha256) : undefined,
        },
        ...(kind === 'key' ? { secret: true } : {}),
        after: [issueStep(host)],
      });
    part(certificate.keyPath, 'key');
    part(certificate.certificatePath, 'certificate');
  }
  for (const [path, target] of Object.entries(links))
    add(own(`link${path}`), `point ${path} to ${target}`, { kind: 'link', path, target, needs: delivered });
  for (const [path, target] of Object.entries(conveniences))
    add(own(`link${path}`), `point ${path} to ${target}, unless something is there`, { kind: 'link', path, target, once: true });
  for (const name of artifacts) {
    const version = artifactVersion(context, host, name);
    for (const file of isLinked(name) ? filesOf(name) : []) {
      add(own(`link/${file}`), `switch ${file} to ${version}`, {
        kind: 'link',
        path: `${BIN}/${file}`,
        target: `../${name}/${version}/${file}`,
        needs: [deliveryStep(host, name)],
      });
    }
  }
  if (sysctls) add(own('sysctls'), 'set kernel parameters', { kind: 'sysctl', settings: sysctls });
  if (!unit) return { host, component, inputs: steps, start: undefined, companions };
  const unitText = unitRenderer(context, host, { component, unit });
  const file = (text: string): FileAction => ({
    kind: 'file',
    path: unit.path,
    mode: unit.scored && context.cluster.hardening.privateUnits ? '0600' : '0644',
    owner: 'root:root',
    content: { text },
  });
  const process = (inputs: string): UnitAction => ({
    kind: 'unit',
    name: unit.name,
    path: unit.path,
    digest: inputs,
    ...(unit.creates === undefined ? {} : { creates: unit.creates }),
  });
  const { digest, wish, ...unitFile } = inHostWording(state, unit.template, (word) => {
    const digests = unitDigests(context, host, { component, declaration, text: word(unitText('')), contents });
    return {
      id: fileStep(host, component, unit.path),
      host: host.name,
      summary: `write ${unit.path}`,
      action: file(word(unitText(digests.digest))),
      wanted: digesting(component).wanted({ action: file(word(unitText(digests.wish))) }),
      ...digests,
    };
  });
  steps.push(unitFile);
  const readAtStart = new Set([
    unit.path,
    ...files.flatMap(({ path, from, reloaded, once }) => ('template' in from && !reloaded && !once ? path : [])),
  ]);
  const readEdited = editsReadBy(process(digest), { steps, readAtStart, state });
  const packages = packageSteps(host, declaration);
  const start: UnitStep = {
    id: unitStep(host, component),
    host: host.name,
    summary: `start ${unit.name}`,
    action: { ...process(digest), ...(readEdited.length > 0 && { readEdited }) },
    wanted: digesting(component).wanted({ action: process(wish) }),
    triggeredBy: [
      unitFile.id,
      ...artifacts.filter((name) => lockedDigest(context, host, name) !== undefined).map((name) => deliveryStep(host, name)),
      ...(foreignUnits(context, host).includes(unit.name) ? [stopForeignStep(host)] : []),
    ],
    // Package managers are slow, so a unit that needs packages waits in their lane without blocking the host's other steps.
    ...(packages.length === 0 ? { needs: delivered } : { lane: 'packages' as const, needs: [...packages, ...steps.map(({ id }) => id)] }),
  };
  return { host, component, inputs: steps, start, companions };
}

/** The files that a running unit has read with other content than Slipway wrote. A unit with another digest is restarted anyway. */
function editsReadBy(
  { name, digest }: UnitAction,
  { steps, readAtStart, state }: { steps: readonly Desired[]; readAtStart: ReadonlySet<string>; state: HostState },
): string[] {
  if (state.units[name]?.digest !== digest) return [];
  return steps.flatMap(({ action }) =>
    action.kind === 'file' && readAtStart.has(action.path) && hasOtherContent(action, state) && predatesStart(state, action.path, name)
      ? action.path
      : [],
  );
}

/** CNI plugins are found by directory and images are imported, so neither needs a link in the bin directory. */
function isLinked(artifact: string): boolean {
  return artifact !== 'cni-plugins' && !artifact.startsWith('image-');
}

function fileActionOf(context: Context, file: FileSpec, { id, state }: { id: StepId; state: HostState }): FileAction {
  const { path, from, mode = '0600', owner = 'root:root' } = file;
  const writing = (content: Content): FileAction => ({
    kind: 'file',
    path,
    mode,
    owner,
    content,
    ...('secret' in from ? { secret: true } : {}),
    ...(file.once ? { once: true } : {}),
  });
  if ('ref' in from) return writing({ ref: from.ref, sha256: referenceState(context, from.ref).sha256 });
  const text = context.render(from.template, from.data);
  return inHostWording(state, from.template, (word) => ({ id, action: writing({ text: word(text) }) })).action;
}

/** Memoized per component, because most units have the same inputs on every host. */
const digesting = once((_: Component) => ({ inputs: onceForEqual(digestOf), wanted: onceForEqual(wantedDigest) }));

/** A unit's rendered inputs. */
interface Inputs extends Declared {
  /** The text of the unit file, without the digest. */
  text: string;
  contents: readonly { file: FileSpec; content: Content }[];
}

/**
 * `digest` covers everything that the daemon reads at startup and does not reload. `wish` is the same without the generations of
 * certificates and keys, which increase whenever a run is interrupted between issuing and delivery.
 */
function unitDigests(context: Context, host: Host, { component, declaration, text, contents }: Inputs): { digest: string; wish: string } {
  const { unit, certificates = [], artifacts = [] } = declaration;
  const digestAs = (of: 'process' | 'wish'): string => {
    const issued = (generation: number): number[] => (of === 'process' ? [generation] : []);
    // Existing hosts have digests that name the signer as `authority:`, from when the signing CA and the trusted CAs were always the same.
    const referred = (ref: Reference): string =>
      [ref.replace(/^signer:/, 'authority:'), ...issued(referenceState(context, ref).generation)].join(' ');
    return digesting(component).inputs({
      unit: text,
      files: contents
        .filter(({ file }) => !file.reloaded)
        .map(({ file, content }) => [file.path, 'text' in content ? content.text : referred(content.ref as Reference)]),
      ...(of === 'process' && isReplaced(context, unit!) ? { reads: unit!.reads!.map(referred) } : {}),
      // These keys are part of the digest: respelling one restarts every daemon of every cluster.
      artefacts: artifacts.map((name) => [name, artifactVersion(context, host, name)]),
      certificates: certificates
        .filter(({ name }) => unit!.restartOnRenewal?.includes(name))
        .map((certificate) => [certificate.name, ...issued(certificateState(context, host, certificate).generation)]),
    });
  };
  return { digest: digestAs('process'), wish: digestAs('wish') };
}

/** Whether anything that the daemon reads has been rotated since the cluster was created. Until then, these files cause no restart. */
const isReplaced = (context: Context, { reads = [] }: UnitSpec): boolean =>
  reads.some((ref) => referenceState(context, ref).generation > 1);

/** Returns a function that renders the unit file for a given input digest. */
function unitRenderer(
  context: Context,
  host: Host,
  { component, unit }: { component: Component; unit: UnitSpec },
): (inputs: string) => string {
  const { kubernetes, kubelet } = versionsOn(context, host);
  const extra = context.cluster.components[component.name]?.args ?? {};
  const flags = withExtra(flagsFor(unit.flags ?? [], component.rollout === 'batches' ? kubelet : kubernetes), extra);
  // NUL is a safe placeholder, because no unit file can contain it.
  const around = context.render(unit.template, { ...unit.data, flags, inputs: '\0', replaced: isReplaced(context, unit) }).split('\0');
  return (inputs) => around.join(inputs);
}

export function flagsFor(flags: readonly Flag[], kubernetesVersion: string): Flag[] {
  return flags.filter(
    ({ since, until }) =>
      (since === undefined || semver.gte(kubernetesVersion, since)) && (until === undefined || semver.lt(kubernetesVersion, until)),
  );
}

/** All paths that may contain files written by Slipway, for host inspection and reset. */
export function ownedRoots(setup: Setup): string[] {
  return [...new Set(componentsOf(setup).flatMap(({ ownedPaths }) => ownedPaths))].sort();
}
