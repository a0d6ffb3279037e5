import { posix } from 'node:path';
import { imageReference, keptImage } from '../artifacts/catalogue.ts';
import { quote, sh } from '../base/quote.ts';
import { list } from '../base/words.ts';
import { containerd, containerdPlace, CTR, MIRRORS_PROBE } from '../components/containerd.ts';
import { crictl } from '../components/crictl.ts';
import { dnsCache, DNS_CACHE_FILE } from '../components/dns-cache.ts';
import { nodeImages } from '../components/declare.ts';
import { isNode } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import { reasonFor } from '../engine/actions/index.ts';
import type { Phase } from '../engine/phase.ts';
import { digestOfWish } from '../engine/plan.ts';
import { deliveredAt, wasStarted } from '../engine/state.ts';
import { stepId, waiting, type Desired, type StepId } from '../engine/step.ts';
import { plannedHosts, stateOf, type Context } from './context/context.ts';
import { artefactVersion } from './deliver-artifacts.ts';
import { lostByContainerd } from './reconnect.ts';
import { recordedOf } from './steps/drift.ts';
import { install, installOn, stepsOf, type Installation } from './steps/install.ts';
import { hasTurn } from './rollout/batches.ts';
import { rolledOut } from './rollout/index.ts';
import { deliveryStep, fileStep, remadeStep, unitStep } from './steps/step-ids.ts';

export const runtime: Phase<Context> = {
  id: 'runtime',
  title: 'Container runtime',
  summary: 'Starts containerd, in batches where it is already running, and imports the images that every node keeps.',
  plan: (context) => [
    ...install(context, containerd).flatMap(rolledOut(context)),
    ...install(context, containerd).flatMap((installation) => formerMirrors(context, installation)),
    ...plannedHosts(context)
      .filter(isNode)
      .flatMap((host) => nodeImages(context.cluster).map((name) => importImage(context, host, name))),
    // Behind its image in the same lane.
    ...plannedHosts(context).flatMap((host) => dnsCacheOn(context, host)),
    // Its bytes come last, and nothing on the host waits for them.
    ...stepsOf(install(context, crictl)).map((step): Desired => ({ ...step, lane: 'images' })),
  ],
};

/** A mirror that left the cluster file is trusted no more. What others have written there stays; containerd reads the files at each pull. */
function formerMirrors(context: Context, { host, inputs }: Installation): Desired[] {
  const { probes, recorded } = stateOf(context, host);
  const former = (probes[MIRRORS_PROBE.name] ?? '').split('\n').filter((path) => {
    const id = fileStep(host, containerd, path);
    return id in recorded && !inputs.some((step) => step.id === id);
  });
  if (former.length === 0) return [];
  const directories = former.map((path) => posix.dirname(path));
  return [
    {
      id: stepId(host.name, containerd.name, 'former-mirrors'),
      host: host.name,
      summary: `remove the mirrors of ${list(former.map((path) => path.split('/').at(-2)!))}`,
      // A directory hides certs.d/_default, even an empty one.
      action: { kind: 'script', script: sh`rm -f ${former}\nrmdir ${directories} 2>/dev/null || :` },
      undoes: recordedOf(context, host, containerd).filter((id) => [...former, ...directories].some((path) => id.endsWith(path))),
    },
  ];
}

function dnsCacheOn(context: Context, host: Host): Desired[] {
  const wanted = stepsOf(installOn(context, host, dnsCache));
  // At once, so that the kubelet notices what comes into them.
  const directories = wanted.filter(({ action }) => action.kind === 'directory');
  const needs = directories.map(({ id }) => id);
  if (wanted.length > 0 || stateOf(context, host).files[DNS_CACHE_FILE] === undefined)
    return wanted.map((step) => (directories.includes(step) ? step : waiting({ ...step, lane: 'images' }, { needs })));
  return [
    {
      id: stepId(host.name, dnsCache.name, 'withdraw'),
      host: host.name,
      summary: 'remove the DNS cache',
      // Preflight has seen that no pod asks it. Its address stays until the next boot: what is sent there all the same does not leave the node.
      // The directory may have static pods of the user's.
      action: { kind: 'script', script: sh`rm -f ${DNS_CACHE_FILE}\nrmdir ${dnsCache.ownedPaths} 2>/dev/null || :` },
      undoes: recordedOf(context, host, dnsCache),
      lane: 'images',
    },
  ];
}

/** Marks what the kubelet leaves alone when it makes room: a node without a registry would not get it again. */
const PIN = 'io.cri-containerd.pinned';
const pinned = (ctr: string): string => `${ctr} images ls -q ${quote(`labels."${PIN}"==pinned`)}`;

/** Prints the images that are here to stay. Of a containerd that hangs it prints none: they are imported again, which leaves alone what is there. */
export const IMAGES_PROBE = { name: 'images', script: pinned(`timeout -k 2 10 ${CTR}`) };

/**
 * What pods on these nodes have to wait for. A node that is asked for an image too early turns to a registry: behind a closed firewall that takes minutes,
 * and elsewhere it keeps bytes that no lock has seen. Only imports that are due are named: through the others one would wait for the runtime's turn.
 */
export function awaitedImages(context: Context, nodes: readonly Host[], images: readonly string[]): StepId[] {
  return nodes.flatMap((host) =>
    images
      .map((name) => importImage(context, host, name))
      .flatMap(({ id, action }) => (reasonFor(action, stateOf(context, host)) === undefined ? [] : [id])),
  );
}

/** Has the first start of a node's daemon wait for these images. */
export function onceImported(context: Context, images: readonly string[]): (installation: Installation) => Installation {
  return (installation) => {
    const { host, start } = installation;
    if (start === undefined || wasStarted(stateOf(context, host).units[start.action.name])) return installation;
    // Imports wait for a restart of the runtime, and that may wait for this daemon.
    if (hasTurn(context, host) || lostByContainerd(context, host).length > 0) return installation;
    return { ...installation, start: waiting(start, { after: awaitedImages(context, [host], images) }) };
  };
}

function importImage(context: Context, host: Host, name: string): Desired {
  const version = artefactVersion(context, host, name);
  const reference = imageReference(name, version);
  const { socket, unit } = containerdPlace(context.facts[host.name]!);
  return {
    id: stepId(host.name, 'runtime', name),
    host: host.name,
    summary: `import and pin the image ${reference}`,
    action: {
      kind: 'script',
      // The socket appears a moment after the unit is started. Other versions of the image may go when nobody uses them.
      // Without --sync-fs a loss of power leaves an image that containerd takes for unpacked, and whose files are empty.
      script: `n=0; until [ -S ${quote(socket)} ]; do n=$((n + 1)); [ $n -lt 600 ] || { systemctl --no-pager status ${quote(unit)}; exit 1; }; sleep 0.1; done
s_ctr() { ${CTR} "$@"; }
s_there=$(s_ctr images ls -q) || :
if echo "$s_there" | grep -qxF ${quote(reference)}; then s_ctr images label ${quote(reference)} ${PIN}=pinned
else s_ctr images import --local --sync-fs --digests=false --label ${PIN}=pinned ${quote(`${deliveredAt({ name, version })}/${name}.tar`)}; fi
s_ctr images tag --local --force ${quote(reference)} ${quote(keptImage(name))}
s_others=$(echo "$s_there" | grep -F ${quote(reference.slice(0, reference.lastIndexOf(':') + 1))} | grep -vxF ${quote(reference)}) || exit 0
${pinned('s_ctr')} | grep -xF "$s_others" | while read -r s_i; do s_ctr images label "$s_i" ${PIN}=; done`,
      done: { probe: IMAGES_PROBE.name, lines: [reference, keptImage(name)] },
    },
    // The image is the wish, however it is imported.
    wanted: digestOfWish(reference),
    needs: [deliveryStep(host, name), unitStep(host, containerd)],
    after: [remadeStep(host, containerd)],
    lane: 'images',
  };
}
