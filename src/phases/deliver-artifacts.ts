import { declarations, packagesIn, nodeImages, versionsOn } from '../components/declare.ts';
import { filesOf, versionOf } from '../artifacts/catalogue.ts';
import { contentDigest } from '../artifacts/digest.ts';
import { lockedIn } from '../artifacts/locked.ts';
import { packageFile, packagesName, systemOf } from '../artifacts/package-names.ts';
import type { Architecture, Artefact, LockedArtefact } from '../artifacts/types.ts';
import { bug } from '../base/errors.ts';
import type { Declaration, PackageUse } from '../components/component.ts';
import { crictl } from '../components/crictl.ts';
import { API_SERVER_UNIT } from '../components/kube-apiserver.ts';
import { kubelet } from '../components/kubelet.ts';
import { controlPlanes, isServer } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { deliveredAt, OPT } from '../engine/state.ts';
import { OPERATOR, type Desired, type StepId } from '../engine/step.ts';
import { osModule } from '../facts/os/index.ts';
import { plannedHosts, stateOf, type Context } from './context/context.ts';
import { deliveryStep, fetchStep, issueStep, packageStep, sharedStep, shareStep } from './steps/step-ids.ts';

export const deliverArtifacts: Phase<Context> = {
  id: 'deliver-artifacts',
  title: 'Deliver binaries and images',
  summary: 'Sends each host the binaries and images that it lacks, as one stream, and installs the distribution’s packages.',
  plan: (context) => [
    ...sharing(context),
    ...plannedHosts(context).flatMap((host) => {
      const bundled = bundledPackages(context, host);
      const artefacts = [
        // They come only for a package that is missing, which is drift.
        ...(bundled ? [{ ...delivery(context, host, bundled.name), drift: true }] : []),
        ...artefactNames(context, host).map((name) => delivery(context, host, name)),
      ];
      const system = osModule(context.facts[host.name]!);
      const uses = packagesIn(declarations(context, host));
      const packages: Desired[] = uses.map(({ name, provides }) => {
        if (!system) throw bug(`preflight let an unsupported system pass: ${host.name}`);
        const names = [system.packageNames[name]];
        const fromBundle = bundled && isBundled(context, host, name) && system.installFilesCommand;
        return {
          id: packageStep(host, name),
          host: host.name,
          summary: `install the package ${names.join(', ')}${fromBundle ? ' from the bundle' : ''}`,
          action: {
            kind: 'package',
            names,
            provides,
            install: fromBundle
              ? fromBundle(names, {
                  directory: deliveredAt(bundled),
                  wanted: uses.map((use) => system.packageNames[use.name]),
                })
              : system.installCommand(names, { refresh: false, archives: OPT }),
          },
          ...(fromBundle ? { needs: [deliveryStep(host, bundled.name)] } : {}),
          // Only that it is there is wanted; its record is also of how it came, which changes with Slipway and with the source.
          drift: true,
          lane: 'packages',
        };
      });
      return [...packages, ...artefacts];
    }),
  ],
};

/** From so many hosts on the link from here counts, should it be slower than those between them. */
const MANY = 4;

function sharing(context: Context): Desired[] {
  const lacking = plannedHosts(context).filter((host) => !artefactNames(context, host).every((name) => isDelivered(context, host, name)));
  if (lacking.length < MANY) return [];
  return [
    {
      id: shareStep,
      host: OPERATOR,
      summary: `upload archives once if the link is slow, and relay them between the ${lacking.length} hosts`,
      action: { kind: 'local', task: 'share', parameters: {} },
      after: [sharedStep],
    },
  ];
}

export function delivery(context: Context, host: Host, name: string): Desired {
  const { version } = artefactOf(context, host, name);
  return {
    id: deliveryStep(host, name),
    host: host.name,
    summary: `deliver ${name} ${version}`,
    action: { kind: 'artefact', name, version, digest: lockedDigest(context, host, name) },
    // Issuing takes a moment, and ten times that beside a stream of archives.
    after: [fetchStep, shareStep, issueStep(host), ...firstBytes(context, host)],
    lane: 'delivery',
  };
}

/** What a worker's bytes wait for: until there is an API server, it has nothing to do with them. */
function firstBytes(context: Context, host: Host): StepId[] {
  const planes = controlPlanes(context.cluster);
  if (isServer(host) || planes.some((plane) => stateOf(context, plane).units[API_SERVER_UNIT]?.loaded)) return [];
  return planes.map((plane) => deliveryStep(plane, 'kube-apiserver'));
}

/** Each pod begins with this image. */
export const PAUSE = 'image-pause';

/** In the order in which the host can use them. */
export function artefactNames(context: Context, host: Host): string[] {
  const binaries = declarations(context, host).flatMap(({ declaration }) => declaration.artefacts ?? []);
  // Images are imported while what follows them arrives: the kubelet's first start waits for pause, and with flanneld the node gets pods.
  const withImages = (): string[] => [PAUSE, kubelet.name, ...nodeImages(context.cluster).filter((name) => name !== PAUSE)];
  return [
    ...binaries.filter((name) => name !== crictl.name).flatMap((name) => (name === kubelet.name ? withImages() : [name])),
    // A node runs without what people look into it with.
    ...binaries.filter((name) => name === crictl.name),
  ];
}

export function packageSteps(host: Host, declaration: Declaration): StepId[] {
  return (declaration.packages ?? []).map(({ name }) => packageStep(host, name));
}

/** The packages that a bundle has for a host, as long as something of them is missing there. */
export function bundledPackages(context: Context, host: Host): LockedArtefact | undefined {
  const { os, arch } = context.facts[host.name]!;
  const found = context.packages?.find((entry) => entry.name === packagesName(systemOf(os)) && entry.arch === arch);
  return found && missingPackages(context, host).length > 0 ? found : undefined;
}

/** Whether a package that is missing on a host comes from the bundle. */
export function isBundled(context: Context, host: Host, name: PackageUse['name']): boolean {
  const own = osModule(context.facts[host.name]!)?.packageNames[name];
  return own !== undefined && bundledPackages(context, host)?.files[packageFile(own)] !== undefined;
}

/** The packages that are still to be installed on a host. */
export function missingPackages(context: Context, host: Host): PackageUse[] {
  const { commands } = stateOf(context, host);
  return packagesIn(declarations(context, host)).filter(({ provides }) => !provides.every((command) => commands.includes(command)));
}

export function artefactOf(context: Context, host: Host, name: string): Artefact {
  const bundled = bundledPackages(context, host);
  if (bundled?.name === name) return { name, version: bundled.version, arch: bundled.arch, files: Object.keys(bundled.files) };
  const arch = context.facts[host.name]!.arch as Architecture;
  return { name, version: artefactVersion(context, host, name), arch, files: filesOf(name) };
}

/** The version in which a host has a binary or an image, or is to have it. */
export const artefactVersion = (context: Context, host: Host, name: string): string => versionOf(name, versionsOn(context, host));

/** What is known of an artefact's bytes before it is fetched. */
export const lockedOf = ({ lock, packages = [] }: Context, artefact: Artefact): LockedArtefact | undefined =>
  lockedIn(lock, artefact) ?? lockedIn({ artifacts: packages }, artefact);

export function lockedDigest(context: Context, host: Host, name: string): string | undefined {
  const locked = lockedOf(context, artefactOf(context, host, name));
  return locked && contentDigest(locked.files);
}

/** Whether the host has the locked bytes already. */
export function isDelivered(context: Context, host: Host, name: string): boolean {
  const digest = lockedDigest(context, host, name);
  return digest !== undefined && stateOf(context, host).artefacts[`${name}/${artefactOf(context, host, name).version}`] === digest;
}
