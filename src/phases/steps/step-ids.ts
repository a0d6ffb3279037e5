import { PKI } from '../../components/topology.ts';
import { OPERATOR, stepId, type StepId } from '../../engine/step.ts';

type Named = Readonly<{ name: string }>;

// The ids of the steps that other steps wait for, each defined only here. The comments describe the state after the step.

/** The cluster's CAs and keys exist. */
export const sharedStep = stepId(OPERATOR, 'issue-certificates', 'cluster');
/** Nothing in etcd is encrypted with the previous key any more. The id does not depend on the host that runs the step. */
export const rewrittenStep = stepId(OPERATOR, 'rotation', 'rewritten');
/** The host's certificates are issued. */
export const issueStep = (host: Named): StepId => stepId(OPERATOR, 'issue-certificates', host.name);
/** The artifacts that hosts lack are in the operator's cache. */
export const fetchStep = stepId(OPERATOR, 'fetch-artifacts', 'fetch');
/** Hosts may relay archives to each other. */
export const shareStep = stepId(OPERATOR, 'deliver-artifacts', 'share');

/** Units that ran with the CAs of another state directory are stopped. */
export const stopForeignStep = (host: Named): StepId => stepId(host.name, 'prepare-host', 'stop-foreign');
/** The cluster's id is recorded on the host. */
export const identityStep = (host: Named): StepId => stepId(host.name, 'prepare-host', 'cluster-id');
export const deliveryStep = (host: Named, artifact: string): StepId => stepId(host.name, 'deliver-artifacts', artifact);
export const packageStep = (host: Named, name: string): StepId => stepId(host.name, 'deliver-artifacts', `package-${name}`);

/** The host has the CA that signs the API servers' certificates. */
export const trustStep = (host: Named): StepId => fileStep(host, { name: 'node' }, `${PKI}/ca.crt`);
/** The component's file is written. */
export const fileStep = (host: Named, component: Named, path: string): StepId => stepId(host.name, component.name, `file${path}`);
/** The component's unit is started with its current inputs. */
export const unitStep = (host: Named, component: Named): StepId => stepId(host.name, component.name, 'unit');
/** The component is healthy again after its rolling update. */
export const healthyStep = (host: Named, component: Named): StepId => stepId(host.name, component.name, 'serves');
/** Units that ran with expired certificates are restarted. */
export const expiredRestartStep = (host: Named, part: 'servers' | 'node'): StepId => stepId(host.name, 'revive', part);
/** A daemon that was restarted to recreate lost files is up again. */
export const recreatedStep = (host: Named, component: Named): StepId => stepId(host.name, component.name, 'remade');
/** A stopped daemon is up again, with its existing settings. */
export const runsAgainStep = (host: Named, component: Named): StepId => stepId(host.name, component.name, 'runs-again');
/** etcd accepts writes again after exceeding its quota. */
export const spaceStep = (host: Named): StepId => stepId(host.name, 'etcd', 'space');
/** The new etcd member votes and serves clients. `by`: the control plane that promotes it. */
export const promotedStep = (by: Named, host: Named): StepId => stepId(by.name, 'etcd', `promote-${host.name}`);
/** The host's load balancer has reloaded its server list. */
export const reloadStep = (host: Named): StepId => stepId(host.name, 'api-endpoint', 'reload');
/** An API server is reachable from the host through the external load balancer. */
export const balancerStep = (host: Named): StepId => stepId(host.name, 'api-endpoint', 'balancer');
/** The host's firewall allow-list is up to date. */
export const allowListStep = (host: Named): StepId => stepId(host.name, 'forwarding', 'admission');
/** The kubelet of a new node is up, and registers it. */
export const kubeletUpStep = (host: Named): StepId => stepId(host.name, 'kubelet', 'up');
/** All units of the host are up. */
export const readyStep = (host: Named): StepId => stepId(host.name, 'ready', 'units');

/** The API server of the observer is ready. */
export const apiStep = (observer: Named): StepId => stepId(observer.name, 'addons', 'api');
/** A built-in add-on is applied. */
export const addonStep = (observer: Named, slug: string): StepId => stepId(observer.name, 'addons', slug);
/** The node, which the API had lost, is registered again. */
export const registerStep = (host: Named): StepId => stepId(host.name, 'nodes', 'register');

/** Hosts that were removed as dead may register their nodes again. */
export const readmitStep = (observer: Named): StepId => stepId(observer.name, 'removed-hosts', 'readmit');

/** The pre-upgrade etcd snapshot is saved, and the hosts have all artifacts for the upgrade. */
export const etcdSnapshotStep = (host: Named): StepId => stepId(host.name, 'save-etcd', 'snapshot');
/** The node is drained. */
export const drainStep = (observer: Named, host: Named): StepId => stepId(observer.name, 'drain-nodes', `drain-${host.name}`);
/** The node is schedulable again. */
export const uncordonStep = (observer: Named, host: Named): StepId => stepId(observer.name, 'drain-nodes', `uncordon-${host.name}`);

/** A step that the observer runs for a departing host. */
export const removalStep = (observer: Named, what: RemovalPart, host: Named): StepId =>
  stepId(observer.name, 'remove', `${what}-${host.name}`);
/** A step of resetting a host. */
export const resetStep = (host: Named, slug: string): StepId => stepId(host.name, 'reset', slug);

export type RemovalPart = 'drain' | 'leave-etcd' | 'etcd-user' | 'volumes' | 'node';
