import type { Cluster } from '../config/cluster.ts';
import type { Component, Flag } from './component.ts';
import { signingKeyFile } from './kube-apiserver.ts';
import { kubeconfig, servingClient } from './kubernetes-client.ts';
import { giveLeaseBack } from './leader-lease.ts';
import { BIN, isControlPlane, localApiServer, PKI, UNITS } from './topology.ts';

const identity = { name: 'controller-manager', user: 'system:kube-controller-manager', server: localApiServer };
const serving = servingClient(identity);
const CONFIG = `/etc/kubernetes/${identity.name}.conf`;

/** The default of --cluster-signing-duration. */
const SIGNING_DAYS = 365;

/** `pki.certificateDays` also limits the client certificates that kubelets renew automatically. */
const signingDuration = ({ pki: { certificateDays = SIGNING_DAYS } }: Cluster): Flag[] =>
  certificateDays < SIGNING_DAYS ? [{ name: 'cluster-signing-duration', value: `${certificateDays * 24}h` }] : [];

export const kubeControllerManager: Component = {
  name: 'kube-controller-manager',
  summary: 'Runs the Kubernetes controllers and signs renewed kubelet client certificates.',
  runsOn: isControlPlane,
  rollout: 'one-by-one',
  ownedPaths: [`${UNITS}/kube-controller-manager.service`],
  declare: ({ cluster, network }) => ({
    artifacts: ['kube-controller-manager'],
    files: [
      kubeconfig(identity),
      // The only CA whose key leaves the operator's machine, and only to hosts where root has full access anyway (docs/security.md).
      { path: `${PKI}/kubelet-client-ca.crt`, from: { ref: 'signer:kubelet-client' }, mode: '0644' },
      { path: `${PKI}/kubelet-client-ca.key`, from: { ref: 'authority-key:kubelet-client', secret: true } },
    ],
    certificates: [serving.certificate],
    unit: {
      name: 'kube-controller-manager.service',
      path: `${UNITS}/kube-controller-manager.service`,
      scored: true,
      template: 'kube-controller-manager/kube-controller-manager.service.hbs',
      data: { binary: `${BIN}/kube-controller-manager`, giveLeaseBack: giveLeaseBack('kube-controller-manager') },
      reads: ['authority:kubernetes', 'document:service-account.key'],
      flags: [
        { name: 'kubeconfig', value: CONFIG },
        { name: 'authentication-kubeconfig', value: CONFIG },
        { name: 'authorization-kubeconfig', value: CONFIG },
        { name: 'bind-address', value: '127.0.0.1' },
        ...serving.flags,
        { name: 'allocate-node-cidrs', value: String(!network.leasesInEtcd(cluster)) },
        { name: 'cluster-cidr', value: cluster.network.podCidr },
        { name: 'node-cidr-mask-size', value: String(cluster.network.nodeCidrMaskSize) },
        { name: 'service-cluster-ip-range', value: cluster.network.serviceCidr },
        { name: 'cluster-name', value: cluster.name },
        { name: 'cluster-signing-kubelet-client-cert-file', value: `${PKI}/kubelet-client-ca.crt` },
        { name: 'cluster-signing-kubelet-client-key-file', value: `${PKI}/kubelet-client-ca.key` },
        ...signingDuration(cluster),
        { name: 'controllers', value: '*' },
        { name: 'root-ca-file', value: `${PKI}/ca.crt` },
        { name: 'service-account-private-key-file', value: signingKeyFile(cluster) },
        { name: 'use-service-account-credentials', value: 'true' },
        { name: 'terminated-pod-gc-threshold', value: '1000' },
        { name: 'profiling', value: 'false' },
        // The default of 20 requests per second slows a cluster's first minute: every ServiceAccount and lease is throttled.
        { name: 'kube-api-qps', value: '200' },
        { name: 'kube-api-burst', value: '400' },
      ],
    },
    ports: [{ port: 10257, protocol: 'tcp', from: 'local', purpose: 'controller-manager health and metrics' }],
    health: { scheme: 'https', port: 10257, path: '/healthz' },
  }),
};
