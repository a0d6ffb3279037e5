import { sh } from '../base/quote.ts';
import { crictl } from '../components/crictl.ts';
import { dnsCache, DNS_CACHE_FILE } from '../components/dns-cache.ts';
import { nodeImages } from '../components/declare.ts';
import { node } from '../components/node.ts';
import { runtimeOf } from '../components/provider.ts';
import { isNode, TOOLS } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import { reasonFor } from '../engine/actions/index.ts';
import type { Phase } from '../engine/phase.ts';
import { wasStarted } from '../engine/state.ts';
import { stepId, waiting, type Desired, type StepId } from '../engine/step.ts';
import { bundledImages, removeFormerArchives } from './bundled-images.ts';
import { plannedHosts, stateOf, type Context } from './context/context.ts';
import { lostByRuntime } from './reconnect.ts';
import { recordedOf } from './steps/drift.ts';
import { install, installOn, stepsOf, type Installation } from './steps/install.ts';
import { isInRollout } from './rollout/batches.ts';

export const runtime: Phase<Context> = {
  id: 'runtime',
  title: 'Container runtime',
  summary: 'Starts the container runtime, in batches where it is already running, and provides the images that every node keeps.',
  plan(context) {
    const { plan, imageStep, importsImages } = runtimeOf(context);
    const images = plannedHosts(context)
      .filter(isNode)
      .flatMap((host) => nodeImages(context.cluster).map((name) => imageStep(context, host, name)));
    const tool = stepsOf(install(context, crictl)).map((step): Desired => ({ ...step, lane: 'images' }));
    // The DNS cache follows its image in the same lane.
    const cache = plannedHosts(context).flatMap((host) => dnsCacheOn(context, host));
    const ofAddons = plannedHosts(context)
      .filter(isNode)
      .flatMap((host) => [
        ...[...bundledImages(context).keys()].map((name) => imageStep(context, host, name)),
        ...removeFormerArchives(context, host),
      ]);
    // crictl is delivered last, and only a pull waits for it. First in its lane, it must wait for the directory of its wrapper.
    const first = (step: Desired): Desired => waiting(step, { after: [stepId(step.host, node.name, `directory${TOOLS}`)] });
    return [...plan(context), ...(importsImages ? [...images, ...cache, ...tool, ...ofAddons] : [...tool.map(first), ...images, ...cache])];
  },
};

function dnsCacheOn(context: Context, host: Host): Desired[] {
  const wanted = stepsOf(installOn(context, host, dnsCache));
  // Create the directories early, so that the kubelet notices the files that are added to them.
  const directories = wanted.filter(({ action }) => action.kind === 'directory');
  const needs = directories.map(({ id }) => id);
  if (wanted.length > 0 || stateOf(context, host).files[DNS_CACHE_FILE] === undefined)
    return wanted.map((step) => (directories.includes(step) ? step : waiting({ ...step, lane: 'images' }, { needs })));
  return [
    {
      id: stepId(host.name, dnsCache.name, 'withdraw'),
      host: host.name,
      summary: 'remove the DNS cache',
      // Preflight has checked that no pod uses the cache. Its address stays until the next boot, so stray queries do not leave the node.
      // The directory may contain the user's static pods.
      action: { kind: 'script', script: sh`rm -f ${DNS_CACHE_FILE}\nrmdir ${dnsCache.ownedPaths} 2>/dev/null || :` },
      undoes: recordedOf(context, host, dnsCache),
      lane: 'images',
    },
  ];
}

/**
 * The image imports that pods on these nodes must wait for. A node that needs an image too early pulls it from a registry, which takes
 * minutes behind a closed firewall and otherwise bypasses the lock file. Only pending imports are returned, because the others would add a
 * wait for the runtime's rolling update.
 */
export function awaitedImages(context: Context, nodes: readonly Host[], images: readonly string[]): StepId[] {
  return nodes.flatMap((host) =>
    images
      .map((name) => runtimeOf(context).imageStep(context, host, name))
      .flatMap(({ id, action }) => (reasonFor(action, stateOf(context, host)) === undefined ? [] : [id])),
  );
}

/** Makes the first start of a node's daemon wait for these images. */
export function afterImageImports(context: Context, images: readonly string[]): (installation: Installation) => Installation {
  return (installation) => {
    const { host, start } = installation;
    if (start === undefined || wasStarted(stateOf(context, host).units[start.action.name])) return installation;
    // Imports wait for a restart of the runtime, and that may wait for this daemon.
    if (isInRollout(context, host) || lostByRuntime(context, host).length > 0) return installation;
    return { ...installation, start: waiting(start, { after: awaitedImages(context, [host], images) }) };
  };
}
