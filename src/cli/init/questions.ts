import { existsSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { newestPatches, supportEnds } from '../../artifacts/catalog.ts';
import { sha256Of } from '../../base/digest.ts';
import { andMore } from '../../base/words.ts';
import * as fields from '../../config/fields.ts';
import { overlaps } from '../../config/addresses.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../config/schema.ts';
import { stateDirectory } from '../../pki/state.ts';
import { back, type Back, type Prompter } from '../ask/prompter.ts';
import type { Answers, Known, Question } from './answers.ts';
import { backupQuestion } from './backup-question.ts';
import { completePath, privateKeyProblem, privateKeys } from './files.ts';
import { some } from './hosts-text.ts';
import { askHosts } from './hosts-question.ts';
import { hostText, keyOf, nameOf } from './hosts-input.ts';
import {
  chooseNetworks,
  type ClusterNetworks,
  nodeNetworks,
  proposeNodeNetwork,
  defaultNetworkText,
  whyNetwork,
  whyNodeNetwork,
} from './networks.ts';
import { hostsFromFlags } from './options.ts';
import { followsHostList, possibleCounts, proposeControlPlanes, proposeSharing, whyCount, whyShared } from './roles.ts';

const keys = ({ answers }: Known): string[] => answers.hosts.map(keyOf);

/** The questions in their order; each may build on those before. */
export const questions: { readonly [K in keyof Answers]: Question<Answers[K]> } = {
  hosts: {
    title: 'Hosts',
    always: true,
    given: (options, home) => hostsFromFlags(options, home)?.hosts,
    propose: () => undefined,
    ask: askHosts,
    shown: (hosts) => `${hosts.length}: ${andMore(hosts.map(hostText), 20)}`,
  },
  name: {
    title: 'Name',
    always: true,
    given: ({ name }) => name,
    propose: proposeName,
    ask: (prompter, now) =>
      prompter.text({
        message: 'Name of the cluster:',
        default: now,
        check: (text) => faultOf(fields.clusterName.safeParse(text)),
      }),
    shown: (name) => name,
  },
  user: {
    title: 'Log in as',
    given: ({ user }) => user,
    propose: () => '',
    ask: (prompter, now) =>
      prompter.text({
        message: 'Log in as:',
        default: now === '' ? undefined : now,
        hint: 'root, or a user who may use sudo',
        check: (text) => faultOf(fields.userName.safeParse(text)),
      }),
    entails: (prompter, known) => askForOwners('user', prompter, known),
    shown: (user, known) => `${user || 'as ssh does'}${butOwners('user', known)}`,
  },
  identityFile: {
    title: 'With the key',
    given: ({ identityFile }) => identityFile,
    propose: () => '',
    ask: askKey,
    entails: (prompter, known) => askForOwners('identityFile', prompter, known),
    shown: (file, known) => `${file || 'as ssh does: the agent, ~/.ssh/id_*'}${butOwners('identityFile', known)}`,
  },
  kubernetesVersion: {
    title: 'Kubernetes',
    given: ({ kubernetesVersion }) => kubernetesVersion,
    propose: () => DEFAULT_KUBERNETES_VERSION,
    ask: (prompter, now) =>
      prompter.choose({
        message: 'Which Kubernetes?',
        choices: [...new Set([...newestPatches(), ...(now === undefined ? [] : [now])])]
          .sort((a, b) => b.localeCompare(a, 'en', { numeric: true }))
          .map((version) => ({ value: version, name: `${version.padEnd(8)}${supported(version)}` })),
        default: now,
      }),
    shown: (version) => version,
    why: (version) => supported(version),
  },
  controlPlanes: {
    title: 'Control planes',
    // The flag gives the number, and the choice of hosts is a suggestion: see proposeControlPlanes.
    given: () => undefined,
    propose: ({ options, answers, facts }) => proposeControlPlanes(answers.hosts, facts, options.controlPlanes),
    holds: (chosen, known) => new Set([...keys(known), ...chosen]).size === known.answers.hosts.length,
    ask: askControlPlanes,
    shown: (chosen, known) =>
      known.answers.hosts
        .filter((host) => chosen.includes(keyOf(host)))
        .map((host) => nameOf(host, known))
        .join(', '),
    why: (chosen, { answers }) => whyCount(chosen.length, answers.hosts.length),
  },
  shared: {
    title: 'Ordinary pods',
    given: ({ controlPlanePods }) => controlPlanePods,
    propose: ({ answers }) => proposeSharing(answers),
    holds: (shared, { answers }) =>
      shared === 'listed' ? followsHostList(answers) : shared || answers.controlPlanes.length < answers.hosts.length,
    ask: (prompter, now) => prompter.confirm({ message: 'Shall control planes take ordinary pods too?', default: now === true }),
    shown: (shared) => (shared === 'listed' ? 'as in the host list' : shared ? 'on every host' : 'on workers only'),
    why: (shared, { answers }) =>
      whyShared(shared, { controlPlanes: answers.controlPlanes.length, workers: answers.hosts.length - answers.controlPlanes.length }),
  },
  nodeNetwork: {
    title: 'Node network',
    given: ({ privateNetwork }) => privateNetwork,
    propose: ({ answers, facts }) => proposeNodeNetwork(answers.hosts, facts),
    holds: (cidr, { answers, facts }) => cidr === '' || nodeNetworks(answers.hosts, facts).some((network) => network.cidr === cidr),
    ask: (prompter, now, { answers, facts }) =>
      prompter.choose({
        message: "Where shall the cluster's own traffic go?",
        choices: [
          { value: '', name: `Where ${defaultNetworkText(answers.hosts, facts)}` },
          ...nodeNetworks(answers.hosts, facts).map(({ cidr, places }) => ({
            value: cidr,
            name: `${cidr} (${[...new Set(places.map((place) => place.interface))].join(', ')})`,
          })),
        ],
        default: now,
      }),
    shown: (cidr, { answers, facts }) => cidr || `where ${defaultNetworkText(answers.hosts, facts)}`,
    why: (cidr, { answers, facts }) => whyNodeNetwork(cidr, answers.hosts, facts),
  },
  podCidr: {
    title: 'Pod network',
    given: ({ podCidr }) => podCidr,
    propose: (known) => proposeNetworks(known).podCidr,
    ask: (prompter, now) => askNetwork(prompter, { message: 'Network for pods:', now }),
    shown: (cidr) => cidr,
    why: (cidr, { facts }) => whyNetwork(cidr, [...facts.values()]),
  },
  serviceCidr: {
    title: 'Service network',
    given: ({ serviceCidr }) => serviceCidr,
    propose: (known) => proposeNetworks(known).serviceCidr,
    holds: (cidr, { answers }) => !overlaps(cidr, answers.podCidr),
    ask: (prompter, now, { answers }) => askNetwork(prompter, { message: 'Network for services:', now, beside: answers.podCidr }),
    shown: (cidr) => cidr,
    why: (cidr, { facts }) => whyNetwork(cidr, [...facts.values()]),
  },
  flannel: {
    title: 'Between nodes',
    given: ({ flannel }) => flannel,
    propose: () => 'vxlan',
    ask: (prompter, now) =>
      prompter.choose({
        message: 'How shall pods reach pods on other nodes?',
        choices: Object.entries(backends).map(([value, why]) => ({ value, name: `${value}: ${why}` })),
        default: now,
      }) as Promise<Answers['flannel'] | Back>,
    shown: (backend) => backend,
    why: (backend) => backends[backend],
  },
  metricsServer: {
    title: 'metrics-server',
    given: ({ metricsServer }) => metricsServer,
    propose: () => false,
    ask: (prompter, now) => prompter.confirm({ message: 'Install metrics-server (kubectl top, autoscaling)?', default: now === true }),
    shown: (wanted) => (wanted ? 'yes' : 'no'),
    why: () => 'It is what kubectl top and autoscaling need; it can be added later.',
  },
  backup: backupQuestion,
};

const backends: Readonly<Record<string, string>> = {
  vxlan: 'works on any network',
  'host-gw': 'fastest, when all nodes are in one layer-2 network',
  wireguard: 'encrypted, for networks that others can read',
};

function proposeNetworks({ answers: { hosts }, facts }: Known): ClusterNetworks {
  const addresses = hosts.flatMap(({ address, privateAddress }) => [address, privateAddress ?? address]);
  return chooseNetworks([...facts.values()], hosts.length, addresses);
}

type Login = 'user' | 'identityFile';

/** The hosts with their own user or key, which overrides the cluster-wide one. */
const owners = (field: Login, { answers }: Known): string[] => answers.hosts.filter((host) => host[field] !== undefined).map(keyOf);

function butOwners(field: Login, known: Known): string {
  const { length } = owners(field, known);
  return length === 0 ? '' : ` (${length === 1 ? 'one host has its' : `${length} hosts have their`} own)`;
}

async function askForOwners(field: Login, prompter: Prompter, known: Known): Promise<Partial<Answers>> {
  const { hosts } = known.answers;
  const own = owners(field, known);
  if (own.length === 0) return {};
  const message = `Also for ${some(own)}, in place of ${own.length === 1 ? 'its' : 'their'} own?`;
  const forAll = await prompter.confirm({ message, default: own.length === hosts.length });
  return forAll === true ? { hosts: hosts.map((host) => ({ ...host, [field]: undefined })) } : {};
}

const USUAL = '';
const OTHER = ' ';

async function askKey(prompter: Prompter, now: string | undefined, { home }: Known): Promise<string | Back> {
  for (;;) {
    const answer = await prompter.choose({
      message: 'With which key?',
      choices: [
        { value: USUAL, name: 'As ssh does: the agent, then ~/.ssh/id_*' },
        ...privateKeys(home).map((path) => ({ value: path, name: path })),
        { value: OTHER, name: 'Another file' },
      ],
      default: now,
    });
    if (answer !== OTHER) return answer;
    const path = await prompter.text({
      message: 'Path of the private key:',
      hint: 'Tab completes',
      check: (text) => privateKeyProblem(text, home),
      complete: (word) => completePath(word, home),
    });
    if (path !== back) return path;
  }
}

async function askControlPlanes(prompter: Prompter, now: readonly string[] | undefined, known: Known): Promise<readonly string[] | Back> {
  const { answers, facts } = known;
  const counts = possibleCounts(answers.hosts.length);
  for (;;) {
    const count =
      counts.length === 1
        ? '1'
        : await prompter.choose({
            message: 'How many control planes?',
            choices: counts.map((one) => ({ value: String(one), name: String(one), description: whyCount(one, answers.hosts.length) })),
            default: String(now?.length),
          });
    if (count === back) return back;
    const proposed = now?.length === Number(count) ? now : proposeControlPlanes(answers.hosts, facts, Number(count));
    const choices = answers.hosts.map((host) => ({
      value: keyOf(host),
      name: nameOf(host, known),
      checked: proposed.includes(keyOf(host)),
    }));
    const chosen =
      count === '1'
        ? await prompter.choose({ message: 'Which host shall be the control plane?', choices, default: proposed[0] })
        : await prompter.pick({
            message: `Which ${count} hosts shall be control planes?`,
            choices,
            check: (picked) => (picked.length === Number(count) ? undefined : `${picked.length} are chosen, and it should be ${count}`),
          });
    if (chosen !== back) return typeof chosen === 'string' ? [chosen] : chosen;
    if (counts.length === 1) return back;
  }
}

function askNetwork(
  prompter: Prompter,
  { message, now, beside }: { message: string; now: string | undefined; beside?: string },
): Promise<string | Back> {
  return prompter.text({
    message,
    default: now,
    check: (text) =>
      faultOf(fields.cidr.safeParse(text)) ??
      (beside !== undefined && overlaps(text, beside) ? `overlaps ${beside}, where pods are` : undefined),
  });
}

/**
 * Suggests the name of the cluster file's directory, unless it is generic or another cluster's state directory has that name. Otherwise
 * derives a name from the hosts that is unlikely to collide.
 */
function proposeName({ file, home, answers }: Known): string {
  const directory = dirname(file);
  const name = basename(directory).toLowerCase();
  const saysSomething = directory !== home && !/^(?:tmp|home|root|src|work|kubernetes|k8s|slipway|clusters?)$/.test(name);
  const isTaken = !existsSync(file) && existsSync(stateDirectory(file, name));
  if (saysSomething && !isTaken && fields.clusterName.safeParse(name).success) return name;
  return `k8s-${sha256Of(answers.hosts.map(hostText).join()).slice(0, 4)}`;
}

function supported(version: string): string {
  const end = supportEnds(version);
  return end === undefined ? 'supported upstream' : `end of upstream's support: ${end}`;
}

function faultOf(result: { success: boolean; error?: { issues: readonly { message: string }[] } | undefined }): string | undefined {
  return result.error?.issues[0]?.message;
}
