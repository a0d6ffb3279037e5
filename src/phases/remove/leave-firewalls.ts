import { isServer } from '../../components/topology.ts';
import type { Phase } from '../../engine/phase.ts';
import { waiting } from '../../engine/step.ts';
import { allowListSteps } from '../firewall-allow-list.ts';
import { plannedHosts, type Context } from '../context/context.ts';
import { afterwards, reached, stepOf } from './removal.ts';

/** Removes former servers from the firewall allow-lists. */
export const leaveFirewalls: Phase<Context> = {
  id: 'leave-firewalls',
  title: 'Update firewall allow-lists',
  summary: 'Removes the departing control planes and etcd members from the firewall allow-lists of all other hosts.',
  plan(context) {
    const leaving = plannedHosts(context).filter(isServer);
    if (leaving.length === 0) return [];
    const left = leaving.map((host) => stepOf(context, 'leave-etcd', host));
    return allowListSteps(afterwards(context), reached(context)).map((step) => waiting(step, { after: left }));
  },
};
