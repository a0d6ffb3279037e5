import { posix } from 'node:path';
import { quote, sh } from '../../../base/quote.ts';
import { list } from '../../../base/words.ts';
import type { Host } from '../../../config/cluster.ts';
import { shortDigestOf } from '../../../engine/plan.ts';
import { deliveredAt } from '../../../engine/state.ts';
import { stepId, type Desired } from '../../../engine/step.ts';
import { imageNames } from '../../../phases/bundled-images.ts';
import { stateOf, type Context } from '../../../phases/context/context.ts';
import { artifactVersion } from '../../../phases/deliver-artifacts.ts';
import { rolledOut } from '../../../phases/rollout/index.ts';
import { recordedOf } from '../../../phases/steps/drift.ts';
import { install, type Installation } from '../../../phases/steps/install.ts';
import { deliveryStep, fileStep, recreatedStep, unitStep } from '../../../phases/steps/step-ids.ts';
import { containerd, containerdPlace, CTR, MIRRORS_PROBE } from './containerd.ts';

export function installContainerd(context: Context): Desired[] {
  const installations = install(context, containerd);
  return [...installations.flatMap(rolledOut(context)), ...installations.flatMap((installation) => formerMirrors(context, installation))];
}

/** Removes the mirrors that left the cluster file. Custom files in that directory stay; containerd reads the files at each pull. */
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

/** Protects an image from the kubelet's garbage collection: a node without a registry could not get it again. */
const PIN = 'io.cri-containerd.pinned';
const pinned = (ctr: string): string => `${ctr} images ls -q ${quote(`labels."${PIN}"==pinned`)}`;

/** Prints the pinned images. If containerd hangs it prints none, and importing them again changes nothing. */
export const IMAGES_PROBE = { name: 'images', script: pinned(`timeout -k 2 10 ${CTR}`) };

export function importImage(context: Context, host: Host, name: string): Desired {
  const version = artifactVersion(context, host, name);
  const { reference, aliases, inUse } = imageNames(context, name, version);
  const { socket, unit } = containerdPlace(context.facts[host.name]!);
  return {
    id: stepId(host.name, 'runtime', name),
    host: host.name,
    summary: `import and pin the image ${reference}`,
    action: {
      kind: 'script',
      // The socket appears shortly after the unit starts. Other versions of the image are unpinned. Without --sync-fs, a power loss can
      // leave an image that containerd considers unpacked but whose files are empty.
      script: `n=0; until [ -S ${quote(socket)} ]; do n=$((n + 1)); [ $n -lt 600 ] || { systemctl --no-pager status ${quote(unit)}; exit 1; }; sleep 0.1; done
s_ctr() { ${CTR} "$@"; }
s_there=$(s_ctr images ls -q) || :
if echo "$s_there" | grep -qxF ${quote(reference)}; then s_ctr images label ${quote(reference)} ${PIN}=pinned
else s_ctr images import --local --sync-fs --digests=false --label ${PIN}=pinned ${quote(`${deliveredAt({ name, version })}/${name}.tar`)}; fi
${aliases.length > 0 ? sh`s_ctr images tag --local --force ${reference} ${aliases}` : ':'}
s_others=$(echo "$s_there" | grep -F ${quote(reference.slice(0, reference.lastIndexOf(':') + 1))} | grep -vxF ${quote(inUse.join('\n'))}) || exit 0
${pinned('s_ctr')} | grep -xF "$s_others" | while read -r s_i; do s_ctr images label "$s_i" ${PIN}=; done`,
      done: { probe: IMAGES_PROBE.name, lines: [reference, ...aliases] },
    },
    // Only the image counts, not the script that imports it.
    wanted: shortDigestOf(reference),
    needs: [deliveryStep(host, name), unitStep(host, containerd)],
    after: [recreatedStep(host, containerd)],
    lane: 'images',
  };
}
