import * as z from 'zod';
import { bug } from '../../base/errors.ts';
import { parseJson } from '../../base/json.ts';
import { imageReference } from '../catalog.ts';
import { platformOf } from '../platform.ts';
import type { Artifact } from '../types.ts';

/** Where a checksum is published, and in what form. */
export interface Checksum {
  url: string;
  /** `bare`: nothing but the digest; `sums`: lines of sha256sum; `github`: GitHub's description of a release, which has asset digests. */
  form: 'bare' | 'sums' | 'github';
}

/** A keyless signature, made with a certificate that was valid for minutes. Sigstore's transparency log records the time and identity. */
export interface Signature {
  signature: string;
  certificate: string;
  identity: string;
  issuer: string;
}

export interface Download {
  kind: 'download';
  url: string;
  checksum: Checksum;
  /** The signature's URLs and the expected signer, if upstream signs the file. */
  signature?: Signature;
  /** The path in the tar.gz of each artifact file. If omitted, the download is the artifact's only file. */
  members?: Readonly<Record<string, string>>;
}

export interface Pull {
  kind: 'pull';
  /** Tagged image reference. */
  reference: string;
}

/** Where upstream publishes an artifact. */
export function publishedAt({ name, version, arch, files }: Artifact): Download | Pull {
  const v = `v${version}`;
  if (name.startsWith('image-')) return { kind: 'pull', reference: imageReference(name, version) };
  const { program, os } = platformOf(name);
  switch (program) {
    case 'kube-apiserver':
    case 'kube-controller-manager':
    case 'kube-scheduler':
    case 'kubelet':
    case 'kube-proxy':
    case 'kubectl': {
      const url = `https://dl.k8s.io/release/${v}/bin/${os}/${arch}/${program}`;
      return { kind: 'download', url, checksum: { url: `${url}.sha256`, form: 'bare' }, signature: signatureOfKubernetes(url) };
    }
    case 'etcd': {
      const base = `etcd-${v}-linux-${arch}`;
      return {
        kind: 'download',
        url: github('etcd-io/etcd', v, `${base}.tar.gz`),
        checksum: { url: github('etcd-io/etcd', v, 'SHA256SUMS'), form: 'sums' },
        members: inDirectory(base, files),
      };
    }
    case 'containerd': {
      // The other archive of a release needs the glibc of the distribution that it was built on.
      const url = github('containerd/containerd', v, `containerd-static-${version}-linux-${arch}.tar.gz`);
      return { kind: 'download', url, checksum: { url: `${url}.sha256sum`, form: 'sums' }, members: inDirectory('bin', files) };
    }
    case 'runc':
      return {
        kind: 'download',
        url: github('opencontainers/runc', v, `runc.${arch}`),
        checksum: { url: github('opencontainers/runc', v, 'runc.sha256sum'), form: 'sums' },
      };
    case 'cni-plugins': {
      const url = github('containernetworking/plugins', v, `cni-plugins-linux-${arch}-${v}.tgz`);
      return { kind: 'download', url, checksum: { url: `${url}.sha256`, form: 'sums' }, members: inDirectory('.', files) };
    }
    case 'flanneld':
      return {
        kind: 'download',
        url: github('flannel-io/flannel', v, `flanneld-${arch}`),
        // flannel publishes no checksum file.
        checksum: { url: `https://api.github.com/repos/flannel-io/flannel/releases/tags/${v}`, form: 'github' },
      };
    case 'kube-router':
      return {
        kind: 'download',
        url: github('cloudnativelabs/kube-router', v, `kube-router_${version}_linux_${arch}.tar.gz`),
        checksum: { url: github('cloudnativelabs/kube-router', v, 'checksums.txt'), form: 'sums' },
        members: inDirectory('.', files),
      };
    case 'age':
      return {
        kind: 'download',
        url: github('FiloSottile/age', v, `age-${v}-linux-${arch}.tar.gz`),
        // age publishes no checksum file either.
        checksum: { url: `https://api.github.com/repos/FiloSottile/age/releases/tags/${v}`, form: 'github' },
        members: inDirectory('age', files),
      };
    case 'crictl': {
      const url = github('kubernetes-sigs/cri-tools', v, `crictl-${v}-linux-${arch}.tar.gz`);
      return { kind: 'download', url, checksum: { url: `${url}.sha256`, form: 'bare' }, members: inDirectory('.', files) };
    }
    case 'helm': {
      const url = `https://get.helm.sh/helm-${v}-${os}-${arch}.tar.gz`;
      return { kind: 'download', url, checksum: { url: `${url}.sha256sum`, form: 'sums' }, members: inDirectory(`${os}-${arch}`, files) };
    }
    default:
      throw bug(`nobody publishes ${name}`);
  }
}

/** https://kubernetes.io/docs/tasks/administer-cluster/verify-signed-artifacts/ */
function signatureOfKubernetes(url: string): Signature {
  return {
    signature: `${url}.sig`,
    certificate: `${url}.cert`,
    identity: 'krel-staging@k8s-releng-prod.iam.gserviceaccount.com',
    issuer: 'https://accounts.google.com',
  };
}

/** The URL that is used to test whether the release sites are reachable. */
export const PROBE = 'https://dl.k8s.io/release/stable.txt';

/** The same URL on a mirror, which has every site as a directory: BASE/dl.k8s.io/release/... */
export function onMirror(url: string, base: string): string {
  const { host, pathname, search } = new URL(url);
  return `${base.replace(/(?<!\/)\/+$/, '')}/${host}${pathname}${search}`;
}

const releaseSchema = z.object({ assets: z.array(z.object({ name: z.string(), digest: z.string().nullish() })) });

/** Finds the digest of `fileName` in what a checksum URL returned; undefined when it is not there. */
export function digestIn(text: string, form: Checksum['form'], fileName: string): string | undefined {
  switch (form) {
    case 'bare':
      return /^([0-9a-f]{64})\b/.exec(text.trim())?.[1];
    case 'sums':
      return text
        .split('\n')
        .map((line) => /^([0-9a-f]{64})[ \t]+\*?(\S+)$/.exec(line.trimEnd()))
        .find((match) => match?.[2]!.split('/').at(-1) === fileName)?.[1];
    case 'github': {
      const asset = parseJson(text, releaseSchema)?.assets.find(({ name }) => name === fileName);
      return /^sha256:([0-9a-f]{64})$/.exec(asset?.digest ?? '')?.[1];
    }
  }
}

function github(repository: string, tag: string, asset: string): string {
  return `https://github.com/${repository}/releases/download/${tag}/${asset}`;
}

function inDirectory(directory: string, files: readonly string[]): Record<string, string> {
  return Object.fromEntries(files.map((file) => [file, `${directory}/${file}`]));
}
