import semver from 'semver';
import { isServer } from '../../components/topology.ts';
import { finding, perHost, type PreflightCheck } from './preflight.ts';

/** To an older Slipway, the units and settings of a newer one are pending changes: it would bring the former ones back, and restart their daemons. */
export const slipwayVersion: PreflightCheck = {
  id: 'slipway-version',
  title: 'No host was changed by a newer Slipway version',
  run: (context) =>
    perHost(context, (host, { changedBy }) => {
      const version = semver.valid(changedBy);
      if (version === null || context.ownVersion === undefined || !semver.gt(version, context.ownVersion)) return [];
      const what = `was last changed by Slipway ${version}, which is newer than this one`;
      const hint = `Use Slipway ${version} or a newer one. To go back to the units and settings of this one: --skip-check slipway-version.`;
      // A server speaks for the cluster, whatever the limit: a join changes hosts beyond its own.
      return [isServer(host) ? finding('error', [], { what: `${host.name} ${what}`, hint }) : finding('error', host.name, { what, hint })];
    }),
};
