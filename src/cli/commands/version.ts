import { componentVersions, kubernetesVersions, minorOf, newestPatches } from '../../artifacts/catalog.ts';
import { API_VERSION } from '../../base/api-version.ts';
import { ownVersion } from '../../base/package-root.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../config/schema.ts';
import type { Document } from '../result/documents.ts';
import { exitCodes } from '../result/exit-code.ts';
import { formatted } from '../result/formatted.ts';
import type { Handler } from './command.ts';

/** Prints the version of Slipway and the versions that it installs. */
export const version: Handler = async ({ options }, io) => {
  const data = {
    apiVersion: API_VERSION,
    kind: 'Version',
    version: ownVersion(),
    node: process.versions.node,
    kubernetes: { default: DEFAULT_KUBERNETES_VERSION, versions: kubernetesVersions.map((each) => ({ ...componentVersions(each) })) },
  } satisfies Document;
  const text = (): string =>
    `slipway ${data.version}, Node.js ${data.node}\ninstalls Kubernetes ${data.kubernetes.default}; supports any patch of ${newestPatches().map(minorOf).join(', ')}`;
  io.stdout.write(formatted(options['output'] as 'text', { data, text }));
  return exitCodes.ok;
};
