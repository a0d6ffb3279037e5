import { artifactsFor } from '../../../src/artifacts/catalog.ts';
import { declarations } from '../../../src/components/declare.ts';
import type { HostState } from '../../../src/engine/state.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { DOCUMENTS } from '../../../src/phases/issue-certificates.ts';
import { authorities } from '../../../src/pki/types.ts';
import { specDigest, specFields } from '../../../src/pki/status.ts';
import { installedStates } from '../../helpers/installed-states.ts';

/** A digest of 64 hex digits that a reader recognises. */
export const digest = (text: string): string =>
  text
    .padEnd(64, '0')
    .slice(0, 64)
    .replace(/[^0-9a-f]/g, 'a');

/** The context of an installed cluster: everything issued, everything fetched, every host as the plan left it. */
export function installed(fresh: Context): { context: Context; states: Record<string, HostState> } {
  const key = JSON.stringify(fresh);
  const result = results.get(key) ?? install(fresh);
  results.set(key, result);
  return result;
}

/** Nobody changes them. */
const results = new Map<string, ReturnType<typeof install>>();

function install(fresh: Context): { context: Context; states: Record<string, HostState> } {
  const authority = { generation: 1, certificateSha256: digest('c'), keySha256: digest('d'), notAfter: fresh.now + 3650 * 86_400_000 };
  const certificates = fresh.cluster.hosts.flatMap((host) =>
    declarations(fresh, host).flatMap(({ declaration }) =>
      (declaration.certificates ?? []).map((spec) => [
        `${host.name}/${spec.name}`,
        {
          spec: specDigest(spec, 1),
          issuedFor: specFields(spec, 1),
          generation: 1,
          certificateSha256: digest('1'),
          keySha256: digest('2'),
          notAfter: authority.notAfter,
          host,
          paths: spec,
        },
      ]),
    ),
  );
  const known: Context = {
    ...fresh,
    inventory: {
      authorities: Object.fromEntries(authorities.map((name) => [name, authority])),
      certificates: Object.fromEntries(certificates) as Context['inventory']['certificates'],
      secrets: Object.fromEntries(DOCUMENTS.map((name) => [name, { generation: 1, sha256: digest('3') }])),
    },
    lock: {
      version: 1,
      artifacts: artifactsFor({ kubernetesVersion: fresh.versions.kubernetes, arch: 'amd64' }).map(({ files, ...artifact }) => ({
        ...artifact,
        source: 'test',
        files: Object.fromEntries(files.map((file) => [file, digest('4')])),
      })),
    },
  };
  const states = installedStates(known);
  return { context: { ...known, states }, states };
}
