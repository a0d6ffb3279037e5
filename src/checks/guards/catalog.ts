import * as z from 'zod';
import { hostPortsOf, isDefaultClass, needsDefaultStorage } from '../../addons/charts/catalog.ts';
import type { LoadedChart } from '../../addons/charts/chart.ts';
import type { UserAddon } from '../../addons/user-addon.ts';
import { gatherErrors, SlipwayError } from '../../base/errors.ts';
import { sh, type Shell } from '../../base/quote.ts';
import { count } from '../../base/words.ts';
import { catalogEntry, type CatalogOrigin } from '../../config/chart-catalog/index.ts';
import type { Host } from '../../config/cluster.ts';
import { contentOf } from '../../config/manifests.ts';
import type { Step } from '../../engine/step.ts';
import { resources } from '../../kube/resources.ts';
import { prunings } from '../../phases/addons/compare.ts';
import { concernOf } from '../../phases/addons/steps.ts';
import { plannedHosts, type Context } from '../../phases/context/context.ts';
import { isNotBootstrapped } from '../../phases/etcd.ts';
import type { CheckTools } from '../tools.ts';
import { readApi } from './read-api.ts';

type Tools = Pick<CheckTools, 'runner'>;

const isPlanned = (steps: readonly Step[], addon: string): boolean => steps.some(({ concerns }) => concerns === concernOf(addon));
const isWorker = ({ roles }: Host): boolean => roles.includes('worker');

/**
 * Checks what catalog entries need, before their first installation and on workers that join. An installed entry never blocks other work,
 * such as replacing a failed worker. Throws ADDON_PREREQUISITE (refused), and as readApi.
 */
export async function refuseUnmetPrerequisites(steps: readonly Step[], context: Context, tools: Tools): Promise<void> {
  const { cluster, addonState, userAddons = [] } = context;
  const errors: SlipwayError[] = [];
  for (const { name, catalog } of cluster.addons.charts) {
    if (!catalog) continue;
    const addon = userAddons.find(({ set }) => set.addon === name);
    const isKnown = addonState?.api === 'available' || isNotBootstrapped(context);
    const isFirst = addon !== undefined && isKnown && isPlanned(steps, name) && !addonState?.releases.has(addon.set.name);
    if (isFirst) errors.push(...missingWorkers(context, catalog), ...(await missingStorage(context, addon, tools)));
    const hosts = plannedHosts(context).filter((host) => isWorker(host) && (isFirst || context.facts[host.name]?.cluster === undefined));
    errors.push(...hosts.flatMap((host) => takenPorts(context, host, addon?.chart)));
    errors.push(...(await Promise.all(hosts.map((host) => missingOnHost(host, catalog, tools)))).flat());
  }
  if (errors.length > 0) throw gatherErrors(errors, 'the cluster lacks what add-ons need');
}

const unmet = ({ field }: CatalogOrigin, { what, hint, host }: { what: string; hint: string | undefined; host?: Host }): SlipwayError =>
  new SlipwayError(`spec.addons.${field} needs ${what}`, {
    code: 'ADDON_PREREQUISITE',
    category: 'refused',
    where: host ? { host: host.name } : {},
    hint: hint ?? 'Install it on the host.',
  });

function missingWorkers({ cluster, facts }: Context, catalog: CatalogOrigin): SlipwayError[] {
  const { workers: wanted = 0, disks } = catalog.prerequisites ?? {};
  const workers = cluster.hosts.filter(isWorker);
  if (workers.length < wanted) {
    const hint = `Add workers${catalogEntry(catalog.field)?.settings?.includes('replicas') ? ', or lower its replicas' : ''}.`;
    return [unmet(catalog, { what: `${count(wanted, 'worker')}, and the cluster has ${workers.length}`, hint })];
  }
  const named = Object.keys(disks?.byHost ?? {});
  // A host that was not read may still turn out to have the name.
  const knowsNames = workers.every((host) => host.named || facts[host.name] !== undefined);
  const unknown = named.find((name) => knowsNames && !workers.some((host) => host.name === name));
  if (unknown !== undefined)
    return [unmet(catalog, { what: `disks of workers, and no worker is named ${unknown}`, hint: 'Correct the name in its disks.' })];
  if (named.length === 0 || named.length >= wanted) return [];
  return [
    unmet(catalog, { what: `disks on ${count(wanted, 'worker')}, and has them on ${named.length}`, hint: 'Add hosts to its disks.' }),
  ];
}

async function missingStorage(context: Context, { chart }: UserAddon, tools: Tools): Promise<SlipwayError[]> {
  if (!chart?.catalog || !needsDefaultStorage(chart)) return [];
  const { catalog } = chart;
  const { charts } = context.cluster.addons;
  const isDeclared = context.userAddons!.some(({ set }) =>
    set.entries.some((entry) => entry.object.kind === 'StorageClass' && isDefaultClass(contentOf(entry))),
  );
  // A chart of the user's may create its class only when it runs.
  const awaited = charts.flatMap((other) => (other.catalog?.field === catalog.field ? other.dependsOn : []));
  const mayCreate = charts.some((other) => (other.catalog ? other.catalog.isDefaultStorage : awaited.includes(other.name)));
  if (isDeclared || mayCreate) return [];
  const exists =
    context.addonState?.api === 'available' &&
    (await readApi(context, tools, (kube) => kube.list(resources.storageClasses, z.unknown()))).some(isDefaultClass);
  const hint =
    'Enable addons.openebs, longhorn or rookCeph, name a class in its values, or list the chart that creates one in its dependsOn.';
  return exists ? [] : [unmet(catalog, { what: 'a default StorageClass', hint })];
}

/** A host port is not bound but redirected, so it would silently take the traffic of the host's own server. */
function takenPorts({ facts }: Context, host: Host, chart: LoadedChart | undefined): SlipwayError[] {
  if (!chart?.catalog) return [];
  const listening = (facts[host.name]?.listening ?? []).filter(({ protocol }) => protocol === 'tcp');
  const { catalog } = chart;
  return hostPortsOf(chart).flatMap((port) => {
    const server = listening.find((socket) => socket.port === port);
    const hint = 'Stop that server, or choose other host ports in the values of the entry.';
    return server ? unmet(catalog, { what: `port ${port}, which ${server.process || 'another program'} uses`, hint, host }) : [];
  });
}

interface HostTest {
  /** Succeeds if the host has it. */
  test: Shell;
  what: string;
  hint: string | undefined;
}

function hostTests({ name }: Host, { prerequisites = {} }: CatalogOrigin): HostTest[] {
  const { commands = [], kernelModules = [], services = [], disks, hint } = prerequisites;
  const devices = Object.entries(disks?.byHost ?? {}).flatMap(([host, paths]) => (host === name ? paths : []));
  return [
    ...commands.map((command) => ({ test: sh`command -v ${command}`, what: `the command ${command}`, hint })),
    ...kernelModules.map((module) => ({
      test: sh`[ -d ${`/sys/module/${module}`} ] || modprobe --dry-run ${module}`,
      what: `the kernel module ${module}`,
      hint,
    })),
    ...services.map((service) => ({
      test: sh`systemctl is-active ${`${service}.service`} || systemctl is-active ${`${service}.socket`}`,
      what: `the service ${service} to be running`,
      hint,
    })),
    ...devices.map((device) => ({
      test: sh`[ -b ${device} ] && ! blkid -p -o value -s TYPE -s PTTYPE ${device} | grep -vxF ${disks!.signature}`,
      what: `${device} to be a disk without a file system or partitions`,
      hint: `Correct the path in its disks; lsblk -f lists the host's disks.`,
    })),
  ];
}

async function missingOnHost(host: Host, catalog: CatalogOrigin, tools: Tools): Promise<SlipwayError[]> {
  const tests = hostTests(host, catalog);
  if (tests.length === 0) return [];
  const script = tests.map(({ test }, i) => `{ ${test}; } >/dev/null 2>&1 || ${sh`echo ${i}`}`).join('\n');
  const failed = (await (await tools.runner(host.name)).run(script)).stdout.split('\n');
  return tests.filter((_, i) => failed.includes(String(i))).map(({ what, hint }) => unmet(catalog, { what, hint, host }));
}

/** Refuses to uninstall a storage system without --delete-data. Throws REMOVE_STRANDS_DATA (refused). */
export function refuseRemovingStorage(steps: readonly Step[], context: Context): void {
  if (context.deleteData || context.userAddons === undefined) return;
  const removed = prunings(context).find(
    ({ inventory: { name, addon, catalog }, isRemoved }) =>
      isRemoved && catalogEntry(catalog)?.servesVolumes && context.addonState?.releases.has(name) && isPlanned(steps, addon),
  );
  if (!removed) return;
  throw new SlipwayError(`removing spec.addons.${removed.inventory.catalog!} would make all its volumes unusable`, {
    code: 'REMOVE_STRANDS_DATA',
    category: 'refused',
    hint: 'Restore the entry. To remove it, move the data, delete its PersistentVolumeClaims, and run slipway apply --delete-data.',
  });
}
