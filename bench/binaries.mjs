import { createWriteStream, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';

const arch = process.arch === 'arm64' ? 'arm64' : 'amd64';

/** A directory with all binaries that a cluster of this version of Kubernetes is made of, for what is done by hand: links into the cache. */
export async function binariesDirectory({ work, quiet }, kubernetesVersion) {
  const { artifactsFor } = await import('../dist/src/artifacts/catalog.js');
  const { defaultCacheDirectory } = await import('../dist/src/artifacts/directories.js');
  const { goSource } = await import('../dist/src/artifacts/go/source.js');
  const { createStore } = await import('../dist/src/artifacts/store.js');
  const directory = join(defaultCacheDirectory(), 'bench', kubernetesVersion);
  if (existsSync(join(directory, 'complete'))) return directory;
  mkdirSync(join(directory, 'cni'), { recursive: true });
  const store = createStore({ cacheDirectory: defaultCacheDirectory(), source: goSource() });
  for (const locked of await store.resolve(artifactsFor({ kubernetesVersion, arch }).filter(({ name }) => name !== 'helm'))) {
    for (const file of Object.keys(locked.files)) {
      const path = await store.path(locked, file);
      if (!file.endsWith('.tar')) {
        const place = join(directory, locked.name === 'cni-plugins' ? 'cni' : '.', file);
        rmSync(place, { force: true });
        symlinkSync(path, place);
        continue;
      }
      // The one binary of an image is in the one layer of its archive.
      const name = locked.name.replace('image-', '');
      const unpacked = mkdtempSync(join(work, 'image-'));
      await quiet`tar -xf ${path} -C ${unpacked}`;
      await quiet`cd ${unpacked}/blobs/sha256 && for blob in *; do tar -xf $blob -C ${directory} ${name} 2>/dev/null || tar -xf $blob -C ${directory} ./${name} 2>/dev/null || :; done`;
    }
  }
  await quiet`touch ${join(directory, 'complete')}`;
  return directory;
}

/**
 * Beside these binaries, in `kubeadm/`: the program, built from the same module, and an archive for each image that it asks for, with the one binary that
 * runs in it.
 */
export async function addKubeadm({ work, quiet }, { directory, kubernetesVersion }) {
  const place = join(directory, 'kubeadm');
  if (existsSync(join(place, 'version'))) return;
  const { componentVersions, imageReference } = await import('../dist/src/artifacts/catalog.js');
  const { buildGo } = await import('../dist/src/artifacts/go/build.js');
  const { recipeOf } = await import('../dist/src/artifacts/go/recipes.js');
  const { findToolchain } = await import('../dist/src/artifacts/go/toolchain.js');
  const { ociArchive } = await import('../dist/src/artifacts/oci.js');
  const { bytesOfFile } = await import('../dist/src/artifacts/tar.js');
  mkdirSync(place, { recursive: true });
  const [build] = recipeOf({ name: 'kubectl', version: kubernetesVersion, arch }).go;
  const { kubeadm } = await buildGo(
    { ...build, packages: { kubeadm: 'k8s.io/kubernetes/cmd/kubeadm' } },
    { directory: mkdtempSync(join(work, 'kubeadm-')), arch, toolchain: await findToolchain('/', process.env) },
  );
  await quiet`cp ${kubeadm} ${place}/kubeadm`;
  const { stdout } = await quiet`${place}/kubeadm config images list --kubernetes-version v${kubernetesVersion}`;
  for (const asked of stdout.trim().split('\n')) {
    const name = /([\w-]+):[^:]*$/.exec(asked)[1];
    // kube-proxy needs more than its binary, and runs as a unit.
    if (name === 'kube-proxy') continue;
    const binary = join(directory, name);
    const archive = await ociArchive({
      // Which one sandboxes are made of is said to containerd.
      reference: name === 'pause' ? imageReference('image-pause', componentVersions(kubernetesVersion).pause) : asked,
      arch,
      entrypoint: [`/usr/local/bin/${name}`],
      root: [
        { name: 'tmp/', mode: 0o1777 },
        ...['usr/', 'usr/local/', 'usr/local/bin/'].map((path) => ({ name: path, mode: 0o755 })),
        { name: `usr/local/bin/${name}`, mode: 0o755, content: bytesOfFile(binary, statSync(binary).size) },
      ],
    });
    await pipeline(Readable.from(archive.read()), createWriteStream(join(place, `${name}.tar.new`)));
    renameSync(join(place, `${name}.tar.new`), join(place, `${name}.tar`));
  }
  writeFileSync(join(place, 'version'), `v${kubernetesVersion}\n`);
}
