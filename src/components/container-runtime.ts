import type { Cluster } from '../config/cluster.ts';
import type { CgroupDriver, Facts } from '../facts/facts.ts';

/** What the rest of a cluster needs to know about its container runtime. Everything else goes through `crictl`. */
export interface ContainerRuntime {
  kind: 'runtime';
  name: Cluster['runtime']['kind'];
  /** For messages, as the subject of a sentence. */
  program: string;
  /** The component that runs it, by name. Undefined: the user installs the runtime. */
  daemon?: string;
  on(cluster: Cluster, facts: Facts): RuntimeOnHost;
  /** Whether nodes get the cluster's images as artifacts. Otherwise the runtime pulls them. */
  importsImages: boolean;
  /** How a pod of the smoke test refers to an image that every node has. */
  testImage(artifact: string, version: string): TestImage;
  /** Every directory in which it may keep an OCI bundle for each running container; empty: unknown. */
  bundleDirectories: readonly string[];
}

export interface TestImage {
  reference: string;
  pullPolicy: 'Never' | 'IfNotPresent';
}

export interface RuntimeOnHost {
  /** The path of its CRI socket. */
  socket: string;
  cgroupDriver: CgroupDriver;
  /** These three are undefined for a runtime that Slipway does not manage. */
  unit?: string;
  dataDirectory?: string;
  bundleDirectory?: string;
  /** The flag that points the kubelet's cAdvisor to this runtime, if it would otherwise query another one. */
  cadvisorFlag?: string | undefined;
}

/** The cgroup driver for a new node: the kubelet and the runtime must use the same. */
export const defaultCgroupDriver = ({ kernelFeatures }: Facts): CgroupDriver => (kernelFeatures.cgroup === 2 ? 'systemd' : 'cgroupfs');
