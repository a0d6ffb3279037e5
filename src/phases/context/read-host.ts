import { SlipwayError } from '../../base/errors.ts';
import { apiServiceAddress } from '../../components/topology.ts';
import { nthAddress } from '../../config/addresses.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import { stampScript } from '../../engine/lock.ts';
import { inspectScript, parseState, type HostState, type InspectRequest } from '../../engine/state.ts';
import type { Facts } from '../../facts/facts.ts';
import { isClockLine, parseFacts } from '../../facts/parse.ts';
import { factsScript } from '../../facts/script.ts';
import { formats, refuseNewer } from '../../formats/versions.ts';
import { kubeOn } from '../../kube/client.ts';
import { orUnavailable } from '../../kube/errors.ts';
import type { Runner } from '../../remote/runner.ts';
import { clusterRecordsVersion } from '../../view/formats.ts';
import { membersFrom } from '../../view/members.ts';
import { withAllNodes } from '../../view/nodes-probe.ts';
import { outputTimesOf } from '../../view/nodes.ts';

/** What one script found on a host. */
export interface Reading {
  facts: Facts;
  state: HostState;
  stamp: string;
}

interface ReadOptions {
  cluster: Cluster;
  runner: Runner;
  request: InspectRequest;
}

const FACTS_END = '=====state=====';
const STATE_END = '=====stamp=====';
/** The route to any peer shows which network the nodes share. Querying all routes would cost O(hosts) on every host. */
const PEERS = 3;

/** Reads a host's facts and state in one round trip. A control plane of a large cluster needs more, for the pages of its nodes. */
export async function readHost(host: Host, { cluster, runner, request }: ReadOptions): Promise<Reading> {
  let clock = Date.now();
  const result = await runner.run(readScript(host, cluster, request), {
    outputTimes: outputTimesOf(host, cluster.hosts.length),
    onLine: (line) => {
      if (isClockLine(line)) clock = Date.now();
    },
  });
  const [factsText, rest] = result.stdout.split(`${FACTS_END}\n`);
  const [stateText, stamp] = rest?.split(`${STATE_END}\n`) ?? [];
  if (factsText === undefined || stateText === undefined || stamp === undefined) {
    throw new SlipwayError(`the facts of ${host.name} are incomplete (exit code ${result.code})`, {
      code: 'FACTS_INCOMPLETE',
      category: 'failed',
      where: { host: host.name },
      evidence: result.stderr.slice(-2000),
      hint: 'run the command again with -v, and check the host’s output',
    });
  }
  const facts = parseFacts(factsText, clock, host.name);
  refuseNewer(formats.hostRecords, facts.recordsVersion, { host: host.name });
  const state = parseState(stateText, facts.commands);
  refuseNewer(formats.clusterRecords, clusterRecordsVersion(state), { host: host.name });
  // An invalid response from etcd throws here, where the host is known and the run can still continue without it.
  membersFrom({ states: { [host.name]: state } }, host);
  // If the remaining nodes cannot be listed, this host's API server counts as not responding.
  return { facts, state: (await orUnavailable(withAllNodes(state, kubeOn(runner)))) ?? state, stamp: stamp.trim() };
}

function readScript(host: Host, cluster: Cluster, request: InspectRequest): string {
  const peers = cluster.hosts
    .slice(0, PEERS + 1)
    .filter((other) => other !== host)
    .map((other) => other.privateAddress ?? other.address)
    .slice(0, PEERS)
    .concat(apiServiceAddress(cluster));
  const facts = `${factsScript({ peers, pod: nthAddress(cluster.network.podCidr, 2) })}\necho '${FACTS_END}'`;
  // The stamp is taken first, so that it does not cover what another run changes while the host is read.
  return [`s_stamp=$(${stampScript})`, inspectScript(request, facts), `echo '${STATE_END}'`, 'echo "$s_stamp"'].join('\n');
}
