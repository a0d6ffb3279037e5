import { SlipwayError } from '../base/errors.ts';
import { certificatesOf, wantsSignature } from '../phases/issue-certificates.ts';
import { plannedHosts } from '../phases/context/context.ts';
import { readImportedCa, type ImportedCaFiles } from '../pki/imported-ca.ts';
import { isInUse, nextStage, rotatableName, signsElsewhere } from '../pki/rotation.ts';
import { authorities, type CaName } from '../pki/types.ts';
import { namedCertificates } from './certificates.ts';
import type { OpenCluster } from './open/cluster.ts';
import { rotate, type Rotated } from './rotate.ts';
import type { Confirm } from './run.ts';

export interface InstallCaOptions {
  name: CaName;
  files: ImportedCaFiles;
  confirm: Confirm;
}

/**
 * Switches to an imported CA. A running cluster gets it through a normal staged rotation; before installation only the state directory
 * changes. Returns its display name as `ca`.
 */
export async function installCa(
  open: OpenCluster,
  { name, files, confirm }: InstallCaOptions,
): Promise<{ ca: string; rotated: Rotated | undefined }> {
  const { state } = open;
  const given = await readImportedCa(name, files, Date.now());
  const known = state.inventory().authorities[name];
  const inUse = isInUse(state.inventory());
  const isGiven = [known, known?.other].some((record) => record?.ca?.sha256 === given.ca.sha256);
  const isBegun = known !== undefined && nextStage(known) !== 'add';
  if (isBegun && !isGiven)
    throw new SlipwayError(`the ${name} CA is already being replaced`, {
      code: 'ROTATION_BEGUN',
      category: 'refused',
      hint: `slipway certs rotate-ca ${rotatableName(name)} resumes the rotation; then run this again`,
    });
  if (!inUse || !isGiven) await state.installCa(name, given);
  const ca = given.ca.name;
  return { ca, rotated: inUse && (isBegun || !isGiven) ? await rotate(open, { names: [name], among: authorities, confirm }) : undefined };
}

/** All pending signing requests as PEM, by `host/name`. `names`: certificates to renew early. */
export async function requests(open: OpenCluster, names: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const { state } = open;
  if (!Object.values(state.inventory().authorities).some((record) => signsElsewhere(record) || signsElsewhere(record.other)))
    throw new SlipwayError('every CA of this cluster has its key here: nothing must be signed elsewhere', {
      code: 'SIGNED_HERE',
      category: 'usage',
      hint: 'slipway apply issues what is missing; slipway certs use-ca switches to a CA whose key is stored elsewhere',
    });
  const gathered = await open.gather();
  const { context: found } = gathered;
  const context =
    names.length > 0 ? { ...found, intent: { verb: 'request', certificates: namedCertificates(found, names) } as const } : found;
  for (const host of plannedHosts(context))
    for (const spec of certificatesOf(context, host)) if (wantsSignature(context, host, spec)) await state.request(host.name, spec);
  return state.openRequests();
}

/** Imports externally signed certificates. `next`: the command that installs them on the hosts. `left`: the requests still to be signed. */
export async function takeSigned(
  { state }: OpenCluster,
  files: ReadonlyMap<string, string>,
): Promise<{ taken: readonly string[]; left: readonly string[]; next: string }> {
  const taken = await state.takeSigned(files);
  const begun = Object.entries(state.inventory().authorities).find(
    ([, record]) => nextStage(record) === 'use' && signsElsewhere(record.other),
  );
  return { taken, left: [...(await state.openRequests()).keys()], next: begun ? `slipway certs rotate-ca ${begun[0]}` : 'slipway apply' };
}
