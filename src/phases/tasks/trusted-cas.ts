import { sh } from '../../base/quote.ts';
import { publishedCaFlags } from '../../components/kube-apiserver.ts';
import { configMapSchema } from '../../kube/objects.ts';
import { resources } from '../../kube/resources.ts';
import { apiTask, type TaskTools } from '../steps/api-task.ts';
import { retry, stepFailed } from './retry.ts';

/** Where API servers publish the CAs that extension API servers should trust. */
const published = { resource: resources.configMaps, namespace: 'kube-system', name: 'extension-apiserver-authentication' };

/**
 * An API server whose watch of a file has failed reads it again after a minute (apiserver, dynamiccertificates/dynamic_cafile_content.go).
 */
const RELOAD_SECONDS = 120;

/** The first API server to write the ConfigMap may not be the one that still has the old CA. */
const REWRITE_MS = 2000;

const certificatesIn = (pem: string): string[] =>
  [...pem.matchAll(/-----BEGIN CERTIFICATE-----([^-]+)/g)].map(([, body]) => body!.replaceAll(/\s/g, ''));

/**
 * Removes previous CAs from the ConfigMap. API servers only add to it, but recreate it when it is deleted (kubernetes,
 * pkg/controlplane/controller/clusterauthenticationtrust).
 */
export async function republishCas(tools: TaskTools): Promise<void> {
  const { kube, runner, context, clock, signal } = tools;
  const verify = async ({ name: key, value: path }: { name: string; value: string }): Promise<void> => {
    const file = await runner.run(sh`cat ${path}`);
    if (file.code !== 0) throw stepFailed(`could not read ${path}`, { evidence: file.stderr.trim() });
    const configMap = await kube.get(published, configMapSchema);
    if (configMap === undefined) throw stepFailed(`no API server has published the ConfigMap kube-system/${published.name}`);
    const trusted = certificatesIn(file.stdout);
    if (certificatesIn(configMap.data[key] ?? '').every((certificate) => trusted.includes(certificate))) return;
    await kube.delete(published);
    await clock.sleep(REWRITE_MS, signal);
    throw stepFailed(
      `an API server still trusts a CA that ${path} does not have: see ${key} in the ConfigMap kube-system/${published.name}`,
    );
  };
  const verifyAll = async (): Promise<void> => {
    for (const flag of publishedCaFlags(context.cluster)) await verify(flag);
  };
  await retry(tools, verifyAll, RELOAD_SECONDS);
}

export const republishTrustedCas = apiTask<Record<string, never>>('republish-trusted-cas', (_, tools) => republishCas(tools));
