import { realpath, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { parseDocument } from 'yaml';
import { SlipwayError } from '../base/errors.ts';
import { exists } from '../base/files.ts';
import { mapTexts } from '../base/redact.ts';
import type { KustomizationConfig } from '../config/addon-sources.ts';
import type { ManifestFile } from '../config/manifests.ts';
import { readNamedFile } from './charts/access.ts';
import { kubectlFor, runProgram, type SourceTools } from './charts/tools.ts';
import { evidenceOf } from './charts/values.ts';

const FILE_NAMES: readonly string[] = ['kustomization.yaml', 'kustomization.yml', 'Kustomization'];

/** Fields whose entries may be other kustomizations, or Git repositories. */
const BASE_FIELDS: readonly string[] = ['resources', 'bases', 'components', 'generators', 'transformers', 'validators'];
/** Fields whose files kustomize also loads from URLs. */
const FILE_FIELDS: readonly string[] = ['crds', 'configurations', 'patchesStrategicMerge', 'path', 'files', 'envs', 'env'];

/**
 * Builds a kustomization with the kubectl of the cluster's version, on the operator's machine. The result is a YAML stream for `parseManifests`, and may
 * hold secrets. Throws KUSTOMIZATION_INVALID, KUSTOMIZATION_REMOTE, ADDON_FILE_UNREADABLE (usage), and as the artifact store does.
 */
export async function buildKustomization({ name, path }: KustomizationConfig, tools: SourceTools): Promise<ManifestFile> {
  const invalid = (why: string, evidence?: string): SlipwayError =>
    new SlipwayError(`the kustomization ${name} ${why}`, {
      code: 'KUSTOMIZATION_INVALID',
      category: 'usage',
      where: { file: path },
      evidence,
      hint: `Check it with kubectl kustomize ${path}. Paths under spec.addons.kustomize are relative to the directory of the cluster file.`,
    });
  if (!(await kustomizationIn(path))) throw invalid(`cannot be built: there is no ${join(path, FILE_NAMES[0]!)}`);
  await refuseRemoteSources(path, new Set());
  const kubectl = await tools.fetch(kubectlFor(tools));
  // Without a PATH it finds neither git nor plugins.
  const { failed, stdout, stderr } = await runProgram(kubectl, ['kustomize', path], { env: { KUBERC: 'off' }, signal: tools.signal });
  if (failed) throw invalid('cannot be built', evidenceOf(stderr));
  // An empty result is usually a mistake, and would delete every object that came from it.
  if (stdout.trim() === '') throw invalid('has no objects');
  return { path, text: stdout };
}

async function kustomizationIn(directory: string): Promise<string | undefined> {
  for (const name of FILE_NAMES) if (await exists(join(directory, name))) return join(directory, name);
  return undefined;
}

/** Nothing pins a remote base, so it could change the cluster without any change to the user's files. Other mistakes are left to kustomize. */
async function refuseRemoteSources(directory: string, visited: Set<string>): Promise<void> {
  const file = await kustomizationIn(directory);
  if (file === undefined) return;
  const real = await realpath(directory);
  if (visited.has(real)) return;
  visited.add(real);
  const document = parseDocument(readNamedFile(file, 'kustomization').toString(), { merge: true, logLevel: 'silent' });
  if (document.errors.length > 0) return;
  const bases: string[] = [];
  mapTexts(document.toJS(), (text, field) => {
    if (BASE_FIELDS.includes(field) && !text.includes('\n')) bases.push(text);
    if (FILE_FIELDS.includes(field) && /^(?:[\w.-]+=)?https?:\/\//i.test(text)) throw remote(text, file);
    return text;
  });
  for (const base of bases) {
    const path = resolve(real, base);
    if (!(await exists(path))) {
      if (/^(?:git::|[a-z]+:\/\/|[\w.-]+@[\w.-]+[:/]|github\.com[:/])/i.test(base)) throw remote(base, file);
    } else if ((await stat(path)).isDirectory()) await refuseRemoteSources(path, visited);
  }
}

const remote = (address: string, file: string): SlipwayError =>
  new SlipwayError(`the kustomization refers to ${address}, which is remote and could change at any time`, {
    code: 'KUSTOMIZATION_REMOTE',
    category: 'usage',
    where: { file },
    hint: 'Keep a copy beside your own files, for example with kustomize localize or a Git submodule, and refer to that.',
  });
