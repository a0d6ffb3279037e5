import { PKI } from '../../components/topology.ts';
import { OPERATOR, stepId, type StepId } from '../../engine/step.ts';

type Named = Readonly<{ name: string }>;

// The steps that others wait for, each spelt here and nowhere else.

/** The cluster's authorities and keys are made. */
export const sharedStep = stepId(OPERATOR, 'issue-certificates', 'cluster');
/** Nothing in etcd is encrypted with the former key any more; whoever has seen to it. */
export const rewrittenStep = stepId(OPERATOR, 'rotation', 'rewritten');
/** The host's certificates are issued. */
export const issueStep = (host: Named): StepId => stepId(OPERATOR, 'issue-certificates', host.name);
/** What hosts lack is in the operator's cache. */
export const fetchStep = stepId(OPERATOR, 'fetch-artifacts', 'fetch');
/** Hosts may give each other what they have. */
export const shareStep = stepId(OPERATOR, 'deliver-artifacts', 'share');

/** What ran with the authorities of another state directory is stopped. */
export const stopForeignStep = (host: Named): StepId => stepId(host.name, 'prepare-host', 'stop-foreign');
/** The host carries the cluster's id. */
export const identityStep = (host: Named): StepId => stepId(host.name, 'prepare-host', 'cluster-id');
export const deliveryStep = (host: Named, artefact: string): StepId => stepId(host.name, 'deliver-artifacts', artefact);
export const packageStep = (host: Named, name: string): StepId => stepId(host.name, 'deliver-artifacts', `package-${name}`);

/** The host knows which authority vouches for API servers. */
export const trustStep = (host: Named): StepId => fileStep(host, { name: 'node' }, `${PKI}/ca.crt`);
/** The component's file is written. */
export const fileStep = (host: Named, component: Named, path: string): StepId => stepId(host.name, component.name, `file${path}`);
/** The component's unit is started, with what it runs from. */
export const unitStep = (host: Named, component: Named): StepId => stepId(host.name, component.name, 'unit');
/** The component serves again after its turn. */
export const servesStep = (host: Named, component: Named): StepId => stepId(host.name, component.name, 'serves');
/** What ran with certificates that have ended runs anew. */
export const revivedStep = (host: Named, part: 'servers' | 'node'): StepId => stepId(host.name, 'revive', part);
/** A daemon is up again that was restarted for what it had lost. */
export const remadeStep = (host: Named, component: Named): StepId => stepId(host.name, component.name, 'remade');
/** One that was stopped is up, with the settings that it had. */
export const runsAgainStep = (host: Named, component: Named): StepId => stepId(host.name, component.name, 'runs-again');
/** etcd, which had used up its quota, takes writes again. */
export const spaceStep = (host: Named): StepId => stepId(host.name, 'etcd', 'space');
/** The new member of etcd votes, and answers clients. `by`: the control plane that sees to it. */
export const promotedStep = (by: Named, host: Named): StepId => stepId(by.name, 'etcd', `promote-${host.name}`);
/** The load balancer of the host has read its list again. */
export const reloadStep = (host: Named): StepId => stepId(host.name, 'api-endpoint', 'reload');
/** The user's own load balancer leads from the observer to an API server. */
export const balancerStep = (host: Named): StepId => stepId(host.name, 'api-endpoint', 'balancer');
/** The host's firewall lets in whom it is to let in. */
export const admissionStep = (host: Named): StepId => stepId(host.name, 'forwarding', 'admission');
/** The kubelet of a new node is up, and registers it. */
export const kubeletUpStep = (host: Named): StepId => stepId(host.name, 'kubelet', 'up');
/** All units of the host are up. */
export const readyStep = (host: Named): StepId => stepId(host.name, 'ready', 'units');

/** The API server of the observer is ready. */
export const apiStep = (observer: Named): StepId => stepId(observer.name, 'addons', 'api');
/** A service of the cluster's own is applied. */
export const addonStep = (observer: Named, slug: string): StepId => stepId(observer.name, 'addons', slug);
/** flannel has its user in etcd. */
export const flannelStoreStep = (observer: Named): StepId => stepId(observer.name, 'flannel-store', 'users');
/** The node, which the API had lost, is registered again. */
export const registerStep = (host: Named): StepId => stepId(host.name, 'nodes', 'register');

/** Hosts that were removed as dead may register their nodes again. */
export const readmitStep = (observer: Named): StepId => stepId(observer.name, 'removed-hosts', 'readmit');

/** What etcd has is saved before an upgrade, and all that it needs is on the hosts. */
export const savedStep = (host: Named): StepId => stepId(host.name, 'save-etcd', 'snapshot');
/** The node has no pods that another one could have. */
export const drainStep = (observer: Named, host: Named): StepId => stepId(observer.name, 'drain-nodes', `drain-${host.name}`);
/** The node takes pods again. */
export const uncordonStep = (observer: Named, host: Named): StepId => stepId(observer.name, 'drain-nodes', `uncordon-${host.name}`);

/** What the observer does for a host that leaves. */
export const removalStep = (observer: Named, what: RemovalPart, host: Named): StepId =>
  stepId(observer.name, 'remove', `${what}-${host.name}`);
/** A part of giving a host back. */
export const resetStep = (host: Named, slug: string): StepId => stepId(host.name, 'reset', slug);

export type RemovalPart = 'drain' | 'leave-etcd' | 'etcd-user' | 'volumes' | 'node';
