import { declarations, packagesIn, nodeImages, versionsOn } from '../components/declare.ts';
import { filesOf, versionOf } from '../artifacts/catalog.ts';
import { contentDigest } from '../artifacts/digest.ts';
import { lockedIn } from '../artifacts/locked.ts';
import { packageFile, packagesName, systemOf } from '../artifacts/package-names.ts';
import type { Architecture, Artifact, LockedArtifact } from '../artifacts/types.ts';
import { bug } from '../base/errors.ts';
import type { Declaration, PackageUse } from '../components/component.ts';
import { crictl } from '../components/crictl.ts';
import { API_SERVER_UNIT } from '../components/kube-apiserver.ts';
import { kubelet } from '../components/kubelet.ts';
import { runtimeOf } from '../components/provider.ts';
import { controlPlanes, isServer } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { deliveredAt, OPT } from '../engine/state.ts';
import { OPERATOR, type Desired, type StepId } from '../engine/step.ts';
import { osModule } from '../facts/os/index.ts';
import { bundledImages } from './bundled-images.ts';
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
      const artifacts = [
        // Bundled packages are delivered only when a package is missing, which is drift.
        ...(bundled ? [{ ...delivery(context, host, bundled.name), drift: true }] : []),
        ...artifactNames(context, host).map((name) => delivery(context, host, name)),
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
          // Only the package's presence matters. Its record also covers the install method, which varies with the Slipway release and the
          // source.
          drift: true,
          lane: 'packages',
        };
      });
      return [...packages, ...artifacts];
    }),
  ],
};

/** From this many hosts on, relaying pays off if the operator's uplink is slower than the links between the hosts. */
const MIN_HOSTS_TO_RELAY = 4;

function sharing(context: Context): Desired[] {
  const lacking = plannedHosts(context).filter((host) => !artifactNames(context, host).every((name) => isDelivered(context, host, name)));
  if (lacking.length < MIN_HOSTS_TO_RELAY) return [];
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
  const { version } = artifactOf(context, host, name);
  return {
    id: deliveryStep(host, name),
    host: host.name,
    summary: `deliver ${name} ${version}`,
    action: { kind: 'artefact', name, version, digest: lockedDigest(context, host, name) },
    // Issuing certificates is quick, but takes ten times as long while archives are streaming.
    after: [fetchStep, shareStep, issueStep(host), ...priorityDeliveries(context, host)],
    lane: 'delivery',
  };
}

/** The deliveries that take priority over a worker's, because a worker cannot use its artifacts until an API server exists. */
function priorityDeliveries(context: Context, host: Host): StepId[] {
  const planes = controlPlanes(context.cluster);
  if (isServer(host) || planes.some((plane) => stateOf(context, plane).units[API_SERVER_UNIT]?.loaded)) return [];
  return planes.map((plane) => deliveryStep(plane, 'kube-apiserver'));
}

/** The sandbox image that every pod needs. */
export const PAUSE = 'image-pause';

/** The host's artifacts, in the order in which it needs them. */
export function artifactNames(context: Context, host: Host): string[] {
  const binaries = declarations(context, host).flatMap(({ declaration }) => declaration.artifacts ?? []);
  const images = runtimeOf(context).importsImages ? nodeImages(context.cluster) : [];
  // Images are imported while the rest arrives: the kubelet's first start waits for pause, and the pod network for the others.
  const withImages = (): string[] => [...images.filter((name) => name === PAUSE), kubelet.name, ...images.filter((name) => name !== PAUSE)];
  return [
    ...binaries.filter((name) => name !== crictl.name).flatMap((name) => (name === kubelet.name ? withImages() : [name])),
    // crictl is for troubleshooting, and a node runs without it.
    ...binaries.filter((name) => name === crictl.name),
    ...(binaries.includes(kubelet.name) && runtimeOf(context).importsImages ? bundledImages(context).keys() : []),
  ];
}

export function packageSteps(host: Host, declaration: Declaration): StepId[] {
  return (declaration.packages ?? []).map(({ name }) => packageStep(host, name));
}

/** The bundle's packages for a host, or undefined if the host lacks no package. */
export function bundledPackages(context: Context, host: Host): LockedArtifact | undefined {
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

export function artifactOf(context: Context, host: Host, name: string): Artifact {
  const bundled = bundledPackages(context, host);
  if (bundled?.name === name) return { name, version: bundled.version, arch: bundled.arch, files: Object.keys(bundled.files) };
  const arch = context.facts[host.name]!.arch as Architecture;
  return { name, version: artifactVersion(context, host, name), arch, files: filesOf(name) };
}

/** The current or desired version of a binary or image on a host. */
export const artifactVersion = (context: Context, host: Host, name: string): string =>
  bundledImages(context).get(name)?.version ?? versionOf(name, versionsOn(context, host));

/** The artifact's lock entry, if it has one before it is fetched. */
export const lockedOf = ({ lock, packages = [] }: Context, artifact: Artifact): LockedArtifact | undefined =>
  lockedIn(lock, artifact) ?? lockedIn({ artifacts: packages }, artifact);

export function lockedDigest(context: Context, host: Host, name: string): string | undefined {
  const locked = lockedOf(context, artifactOf(context, host, name));
  return locked && contentDigest(locked.files);
}

/** Whether the host already has the artifact with the locked digest. */
export function isDelivered(context: Context, host: Host, name: string): boolean {
  const digest = lockedDigest(context, host, name);
  return digest !== undefined && stateOf(context, host).artifacts[`${name}/${artifactOf(context, host, name).version}`] === digest;
}
