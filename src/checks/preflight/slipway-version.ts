import semver from 'semver';
import { isServer } from '../../components/topology.ts';
import { finding, perHost, type PreflightCheck } from './preflight.ts';

/** An older Slipway sees a newer one's units and settings as pending changes: it would revert them and restart their daemons. */
export const slipwayVersion: PreflightCheck = {
  id: 'slipway-version',
  title: 'No host was changed by a newer Slipway version',
  run: (context) =>
    perHost(context, (host, { changedBy }) => {
      const version = semver.valid(changedBy);
      if (version === null || context.ownVersion === undefined || !semver.gt(version, context.ownVersion)) return [];
      const what = `was last changed by Slipway ${version}, which is newer than this one`;
      const hint = `Use Slipway ${version} or a newer one. To go back to the units and settings of this one: --skip-check slipway-version.`;
      // A server's finding applies to the whole cluster regardless of --limit, because a join also changes other hosts.
      return [isServer(host) ? finding('error', [], { what: `${host.name} ${what}`, hint }) : finding('error', host.name, { what, hint })];
    }),
};
