import { groupBy } from '../../base/group.ts';
import type { Kube } from '../../kube/client.ts';
import { endpointSliceSchema, webhookConfigurationSchema } from '../../kube/objects.ts';
import { resources } from '../../kube/resources.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/** The API accepts nothing that a mandatory webhook covers while it is down. If it covers pods, evicted pods are not replaced. */
export const webhooks: UpgradeCheck = {
  id: 'webhooks',
  title: 'Required admission webhooks are available',
  async run({ drained, kube }) {
    const findings = [];
    for (const [service, hooks] of groupBy(await mandatoryWebhooks(kube), ({ service: { namespace, name } }) => `${namespace}/${name}`)) {
      if (await hasReadyEndpoint(kube, hooks[0]!.service)) continue;
      for (const { configuration, coversPods } of hooks)
        findings.push(
          finding(
            coversPods && drained.length > 0 ? 'error' : 'warning',
            `the webhook ${configuration} must answer (failurePolicy: Fail), and its Service ${service} has no endpoint that is ready`,
            'restore its backend, or delete its configuration',
          ),
        );
    }
    return findings;
  },
};

interface Webhook {
  configuration: string;
  service: { namespace: string; name: string };
  coversPods: boolean;
}

/** The mandatory webhooks that are served from inside the cluster. */
async function mandatoryWebhooks(kube: Kube): Promise<Webhook[]> {
  const kinds = [resources.validatingWebhookConfigurations, resources.mutatingWebhookConfigurations];
  const configurations = await Promise.all(kinds.map((kind) => kube.list(kind, webhookConfigurationSchema)));
  return configurations.flat().flatMap(({ metadata, webhooks: hooks }) =>
    hooks.flatMap(({ failurePolicy, clientConfig: { service }, rules }) => {
      const coversPods = rules.some((rule) => rule.resources.some((resource) => ['pods', '*', '*/*'].includes(resource)));
      return failurePolicy === 'Fail' && service ? [{ configuration: metadata.name, service, coversPods }] : [];
    }),
  );
}

async function hasReadyEndpoint(kube: Kube, { namespace, name }: Webhook['service']): Promise<boolean> {
  const slices = await kube.list(resources.endpointSlices, endpointSliceSchema, {
    namespace,
    labelSelector: `kubernetes.io/service-name=${name}`,
  });
  // An endpoint without the condition counts as ready (k8s.io/api/discovery/v1).
  return slices.some(({ endpoints }) => endpoints?.some(({ conditions }) => conditions.ready !== false));
}
