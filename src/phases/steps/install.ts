import semver from 'semver';
import { filesOf } from '../../artifacts/catalogue.ts';
import { once, onceForEqual } from '../../base/once.ts';
import { declarations, versionsOn, type Declared } from '../../components/declare.ts';
import { components } from '../../components/index.ts';
import { BIN } from '../../components/topology.ts';
import type { Companion, Component, FileSpec, Flag, Reference, UnitSpec } from '../../components/component.ts';
import type { Host } from '../../config/cluster.ts';
import { isOfOtherBytes } from '../../engine/actions/file.ts';
import { digestOf, wantedDigest } from '../../engine/plan.ts';
import type { HostState } from '../../engine/state.ts';
import { stepId, waiting, type Content, type Desired, type FileAction, type StepId, type UnitAction } from '../../engine/step.ts';
import { predatesStart } from '../../view/start-times.ts';
import { artefactVersion, lockedDigest, packageSteps } from '../deliver-artifacts.ts';
import { foreignUnits } from '../foreign/units.ts';
import { certificateState, referenceState } from '../issue-certificates.ts';
import { oncePerContext, plannedHosts, stateOf, type Context } from '../context/context.ts';
import { withExtra } from './extra-flags.ts';
import { deliveryStep, fileStep, issueStep, sharedStep, stopForeignStep, unitStep } from './step-ids.ts';
import { inHostWording } from './wording.ts';

/** A start, with everything that the process was started from. */
export type UnitStep = Desired & { action: UnitAction };

/** What brings one component to one host. */
export interface Installation {
  host: Host;
  component: Component;
  /** What its unit runs from: users, directories, files, links, kernel parameters, and the unit's own file last. */
  inputs: readonly Desired[];
  start: UnitStep | undefined;
  companions: readonly Companion[];
}

/** The one way in which components get onto their hosts, host by host. */
export function install(context: Context, ...wanted: readonly Component[]): Installation[] {
  return plannedHosts(context).flatMap((host) => installOn(context, host, ...wanted));
}

/** The same for one host, whether it is planned for or not. */
export function installOn(context: Context, host: Host, ...wanted: readonly Component[]): Installation[] {
  const known = installations(context);
  if (!known.has(host.name))
    known.set(
      host.name,
      declarations(context, host).map((declared) => installationOf(context, host, declared)),
    );
  return known.get(host.name)!.filter(({ component }) => wanted.includes(component));
}

/** By host: every phase asks for its own part, and a host has one way to all of them. */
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
    artefacts = [],
    links = {},
    conveniences = {},
    sysctls,
    unit,
    companions = [],
  } = declaration;
  const delivered = artefacts.map((name) => deliveryStep(host, name));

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
  for (const name of artefacts) {
    const version = artefactVersion(context, host, name);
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
      ...artefacts.filter((name) => lockedDigest(context, host, name) !== undefined).map((name) => deliveryStep(host, name)),
      ...(foreignUnits(context, host).includes(unit.name) ? [stopForeignStep(host)] : []),
    ],
    // A package manager takes its time: what needs it waits there, and nothing else on the host waits for it.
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
    action.kind === 'file' && readAtStart.has(action.path) && isOfOtherBytes(action, state) && predatesStart(state, action.path, name)
      ? action.path
      : [],
  );
}

/** CNI plugins are found by their directory, images are imported: neither is a command. */
function isLinked(artefact: string): boolean {
  return artefact !== 'cni-plugins' && !artefact.startsWith('image-');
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

/** Most units run from the same on every host. */
const digesting = once((_: Component) => ({ inputs: onceForEqual(digestOf), wanted: onceForEqual(wantedDigest) }));

/** What a unit runs from, rendered. */
interface Inputs extends Declared {
  /** Of the unit's own file, without a digest. */
  text: string;
  contents: readonly { file: FileSpec; content: Content }[];
}

/**
 * `digest`: of everything that the daemon reads when it starts and does not read again by itself; `wish`: the same without how often any of it was issued, which
 * goes up each time that a run is interrupted between issue and arrival.
 */
function unitDigests(context: Context, host: Host, { component, declaration, text, contents }: Inputs): { digest: string; wish: string } {
  const { unit, certificates = [], artefacts = [] } = declaration;
  const digestAs = (of: 'process' | 'wish'): string => {
    const issued = (generation: number): number[] => (of === 'process' ? [generation] : []);
    // Hosts know the one that signs by the name of those that are accepted: it was the same until there could be two.
    const referred = (ref: Reference): string =>
      [ref.replace(/^signer:/, 'authority:'), ...issued(referenceState(context, ref).generation)].join(' ');
    return digesting(component).inputs({
      unit: text,
      files: contents
        .filter(({ file }) => !file.reloaded)
        .map(({ file, content }) => [file.path, 'text' in content ? content.text : referred(content.ref as Reference)]),
      ...(of === 'process' && isReplaced(context, unit!) ? { reads: unit!.reads!.map(referred) } : {}),
      artefacts: artefacts.map((name) => [name, artefactVersion(context, host, name)]),
      certificates: certificates
        .filter(({ name }) => unit!.restartOnRenewal?.includes(name))
        .map((certificate) => [certificate.name, ...issued(certificateState(context, host, certificate).generation)]),
    });
  };
  return { digest: digestAs('process'), wish: digestAs('wish') };
}

/** Whether anything that the daemon reads was replaced since the cluster was made: until then nothing restarts for it. */
const isReplaced = (context: Context, { reads = [] }: UnitSpec): boolean =>
  reads.some((ref) => referenceState(context, ref).generation > 1);

/** The text of a unit's file by the digest of its inputs. */
function unitRenderer(
  context: Context,
  host: Host,
  { component, unit }: { component: Component; unit: UnitSpec },
): (inputs: string) => string {
  const { kubernetes, kubelet } = versionsOn(context, host);
  const extra = context.cluster.components[component.name]?.args ?? {};
  const flags = withExtra(flagsFor(unit.flags ?? [], component.rollout === 'batches' ? kubelet : kubernetes), extra);
  // No unit can have this character.
  const around = context.render(unit.template, { ...unit.data, flags, inputs: '\0', replaced: isReplaced(context, unit) }).split('\0');
  return (inputs) => around.join(inputs);
}

export function flagsFor(flags: readonly Flag[], kubernetesVersion: string): Flag[] {
  return flags.filter(
    ({ since, until }) =>
      (since === undefined || semver.gte(kubernetesVersion, since)) && (until === undefined || semver.lt(kubernetesVersion, until)),
  );
}

/** All paths below which files may lie that we wrote, for gathering and reset. */
export function ownedRoots(): string[] {
  return [...new Set(components.flatMap(({ ownedPaths }) => ownedPaths))].sort();
}
