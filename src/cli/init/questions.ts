import { existsSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { kubernetesVersions, newestPatches, supportEnds } from '../../artifacts/catalogue.ts';
import { sha256Of } from '../../base/digest.ts';
import * as fields from '../../config/fields.ts';
import { overlaps } from '../../config/addresses.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../config/schema.ts';
import type { Facts } from '../../facts/facts.ts';
import { stateDirectory } from '../../pki/state.ts';
import { back, type Back, type Person } from '../ask/person.ts';
import { completePath, keyComplaint, privateKeys, readHosts } from './files.ts';
import { some } from './found.ts';
import { hostsOfLines, hostText, keyOf, type HostEntry } from './hosts-input.ts';
import { chooseNetworks, nodeNetworks, proposeNodeNetwork, usualWay, whyNetwork, whyNodeNetwork } from './networks.ts';
import { hostsFromFlags, type InitOptions } from './options.ts';
import { possibleCounts, proposeControlPlanes, proposeRoles, whyCount, whyShared } from './roles.ts';
import { hostsOfText } from './hosts-of-text.ts';

/** What a person decides. Empty texts mean: as ssh does it, as the hosts have it. */
export interface Answers {
  hosts: readonly HostEntry[];
  name: string;
  user: string;
  identityFile: string;
  kubernetesVersion: string;
  /** Their keys. */
  controlPlanes: readonly string[];
  /** Whether control planes take ordinary pods. */
  shared: boolean;
  /** The network of the nodes' own traffic. */
  nodeNetwork: string;
  podCidr: string;
  serviceCidr: string;
  flannel: 'vxlan' | 'host-gw' | 'wireguard' | 'udp';
  metricsServer: boolean;
}

/** What is known when a question comes up. */
export interface Known {
  options: InitOptions;
  home: string;
  /** The cluster file to be, absolute. */
  file: string;
  /** By key of the host. */
  facts: ReadonlyMap<string, Facts>;
  /** The answers to the questions that stand before this one. */
  answers: Answers;
  /** Is told of hosts while they are typed. */
  typed?: ((hosts: readonly HostEntry[]) => void) | undefined;
}

/** One thing to decide. What asks, shows, changes, keeps and proposes it goes by this. */
export interface Question<T> {
  /** How the summary calls it. */
  title: string;
  /** Put to everybody; the others have proposals that the summary shows, where each can be opened. */
  always?: boolean;
  /** What a flag says. */
  given(options: InitOptions, home: string): T | undefined;
  /** The answer without a person; undefined when only a person can tell. */
  propose(known: Known): T | undefined;
  /** Whether an earlier answer is still good. Default: yes. */
  holds?(answer: T, known: Known): boolean;
  /** `now` is the answer as it stands. */
  ask(person: Person, now: T | undefined, known: Known): Promise<T | Back>;
  /** What else changes once a person has answered. */
  entails?(person: Person, known: Known): Promise<Partial<Answers>>;
  shown(answer: T, known: Known): string;
  /** The reason for the answer. */
  why?(answer: T, known: Known): string | undefined;
}

const keys = ({ answers }: Known): string[] => answers.hosts.map(keyOf);

/** The questions in their order; each may build on those before. */
export const questions: { readonly [K in keyof Answers]: Question<Answers[K]> } = {
  hosts: {
    title: 'Hosts',
    always: true,
    given: hostsFromFlags,
    propose: () => undefined,
    ask: askHosts,
    shown: (hosts) => `${hosts.length}: ${hosts.map(hostText).join(', ')}`,
  },
  name: {
    title: 'Name',
    always: true,
    given: ({ name }) => name,
    propose: proposeName,
    ask: (person, now) =>
      person.text({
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
    ask: (person, now) =>
      person.text({
        message: 'Log in as:',
        default: now === '' ? undefined : now,
        hint: 'root, or a user who may use sudo',
        check: (text) => faultOf(fields.userName.safeParse(text)),
      }),
    entails: (person, known) => askForOwners('user', person, known),
    shown: (user, known) => `${user || 'as ssh does'}${butOwners('user', known)}`,
  },
  identityFile: {
    title: 'With the key',
    given: ({ identityFile }) => identityFile,
    propose: () => '',
    ask: askKey,
    entails: (person, known) => askForOwners('identityFile', person, known),
    shown: (file, known) => `${file || 'as ssh does: the agent, ~/.ssh/id_*'}${butOwners('identityFile', known)}`,
  },
  kubernetesVersion: {
    title: 'Kubernetes',
    given: ({ kubernetesVersion }) => kubernetesVersion,
    propose: () => DEFAULT_KUBERNETES_VERSION,
    ask: (person, now) =>
      person.choose({
        message: 'Which Kubernetes?',
        choices: kubernetesVersions
          .filter((version) => version === now || newestPatches().includes(version))
          .reverse()
          .map((version) => ({ value: version, name: `${version.padEnd(8)}${supported(version)}` })),
        default: now,
      }),
    shown: (version) => version,
    why: (version) => supported(version),
  },
  controlPlanes: {
    title: 'Control planes',
    // The number is a flag, and which hosts they are a proposal: see proposeControlPlanes.
    given: () => undefined,
    propose: ({ options, answers, facts }) => proposeControlPlanes(answers.hosts, facts, options.controlPlanes),
    holds: (chosen, known) => chosen.every((key) => keys(known).includes(key)),
    ask: askControlPlanes,
    shown: (chosen, known) => chosen.map((key) => nameOf(key, known)).join(', '),
    why: (chosen, { answers }) => whyCount(chosen.length, answers.hosts.length),
  },
  shared: {
    title: 'Ordinary pods',
    given: ({ controlPlanePods }) => controlPlanePods,
    propose: ({ answers }) => proposeRoles(answers.hosts.length, answers.controlPlanes.length).shared,
    holds: (shared, { answers }) => shared || answers.controlPlanes.length < answers.hosts.length,
    ask: (person, now) => person.confirm({ message: 'Shall control planes take ordinary pods too?', default: now === true }),
    shown: (shared) => (shared ? 'on every host' : 'on workers only'),
    why: (shared, { answers }) =>
      whyShared(shared, { controlPlanes: answers.controlPlanes.length, workers: answers.hosts.length - answers.controlPlanes.length }),
  },
  nodeNetwork: {
    title: 'Node network',
    given: ({ privateNetwork }) => privateNetwork,
    propose: ({ answers, facts }) => proposeNodeNetwork(answers.hosts, facts),
    holds: (cidr, { answers, facts }) => cidr === '' || nodeNetworks(answers.hosts, facts).some((network) => network.cidr === cidr),
    ask: (person, now, { answers, facts }) =>
      person.choose({
        message: "Where shall the cluster's own traffic go?",
        choices: [
          { value: '', name: `Where ${usualWay(answers.hosts, facts)}` },
          ...nodeNetworks(answers.hosts, facts).map(({ cidr, places }) => ({
            value: cidr,
            name: `${cidr} (${[...new Set(places.map((place) => place.interface))].join(', ')})`,
          })),
        ],
        default: now,
      }),
    shown: (cidr, { answers, facts }) => cidr || `where ${usualWay(answers.hosts, facts)}`,
    why: (cidr, { answers, facts }) => whyNodeNetwork(cidr, answers.hosts, facts),
  },
  podCidr: {
    title: 'Pod network',
    given: ({ podCidr }) => podCidr,
    propose: ({ answers, facts }) => chooseNetworks([...facts.values()], answers.hosts.length).podCidr,
    ask: (person, now) => askNetwork(person, { message: 'Network for pods:', now }),
    shown: (cidr) => cidr,
    why: (cidr, { facts }) => whyNetwork(cidr, [...facts.values()]),
  },
  serviceCidr: {
    title: 'Service network',
    given: ({ serviceCidr }) => serviceCidr,
    propose: ({ answers, facts }) => chooseNetworks([...facts.values()], answers.hosts.length).serviceCidr,
    holds: (cidr, { answers }) => !overlaps(cidr, answers.podCidr),
    ask: (person, now, { answers }) => askNetwork(person, { message: 'Network for services:', now, beside: answers.podCidr }),
    shown: (cidr) => cidr,
    why: (cidr, { facts }) => whyNetwork(cidr, [...facts.values()]),
  },
  flannel: {
    title: 'Between nodes',
    given: ({ flannel }) => flannel,
    propose: () => 'vxlan',
    ask: (person, now) =>
      person.choose({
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
    ask: (person, now) => person.confirm({ message: 'Install metrics-server (kubectl top, autoscaling)?', default: now === true }),
    shown: (wanted) => (wanted ? 'yes' : 'no'),
    why: () => 'It is what kubectl top and autoscaling need; it can be added later.',
  },
};

const backends: Readonly<Record<string, string>> = {
  vxlan: 'works on any network',
  'host-gw': 'fastest, when all nodes are in one layer-2 network',
  wireguard: 'encrypted, for networks that others can read',
};

async function askHosts(
  person: Person,
  now: readonly HostEntry[] | undefined,
  { home, typed }: Known,
): Promise<readonly HostEntry[] | Back> {
  const pasted: HostEntry[] = [];
  for (;;) {
    const text = await person.text({
      message: 'Hosts:',
      value: now?.map(hostText).join(' '),
      hint: '10.0.0.[11-14] stands for four. Paste a column, or name a file: ~/.ssh/config, an Ansible inventory, k0sctl.yaml',
      check: (given) => {
        const { hosts, problems } = readHosts(given, home);
        return problems[0] ?? (hosts.length === 0 ? 'at least one host is needed' : undefined);
      },
      complete: (word) => completePath(word, home),
      pasted(lines) {
        const hosts = hostsOfText(lines);
        pasted.unshift(...(hosts ?? []));
        return hosts?.map(hostText).join(' ') ?? hostsOfLines(lines);
      },
      typing(given) {
        // The last word may still grow. Nobody logs in to the hosts of a file before they are chosen.
        const { hosts, fromFile } = readHosts(given.replace(/[^\s,;]*$/, ''), home);
        if (!fromFile) typed?.(hosts);
      },
    });
    if (text === back) return back;
    const { hosts, fromFile } = readHosts(text, home);
    const earlier = [...pasted, ...(now ?? [])];
    const known = hosts.map((host) => ({ ...besideText(earlier.find((before) => keyOf(before) === keyOf(host))), ...host }));
    if (!fromFile || hosts.length === 1) return known;
    const picked = await person.pick({
      message: 'Which of them?',
      choices: known.map((host) => ({ value: keyOf(host), name: hostText(host), checked: !/\.ssh\/config/.test(text) })),
      check: (chosen) => (chosen.length === 0 ? 'at least one host is needed' : undefined),
    });
    if (picked !== back) return known.filter((host) => picked.includes(keyOf(host)));
    now = undefined;
  }
}

/** What another tool's file said of a host, and its text does not. */
const besideText = ({ identityFile, controlPlane }: Partial<HostEntry> = {}): Partial<HostEntry> => ({
  ...(identityFile !== undefined && { identityFile }),
  ...(controlPlane !== undefined && { controlPlane }),
});

type Login = 'user' | 'identityFile';

/** The hosts that have a user or a key of their own, which comes before that for all. */
const owners = (field: Login, { answers }: Known): string[] => answers.hosts.filter((host) => host[field] !== undefined).map(keyOf);

function butOwners(field: Login, known: Known): string {
  const { length } = owners(field, known);
  return length === 0 ? '' : ` (${length === 1 ? 'one host has its' : `${length} hosts have their`} own)`;
}

async function askForOwners(field: Login, person: Person, known: Known): Promise<Partial<Answers>> {
  const { hosts } = known.answers;
  const own = owners(field, known);
  if (own.length === 0) return {};
  const message = `Also for ${some(own)}, in place of ${own.length === 1 ? 'its' : 'their'} own?`;
  const forAll = await person.confirm({ message, default: own.length === hosts.length });
  return forAll === true ? { hosts: hosts.map((host) => ({ ...host, [field]: undefined })) } : {};
}

const USUAL = '';
const OTHER = ' ';

async function askKey(person: Person, now: string | undefined, { home }: Known): Promise<string | Back> {
  for (;;) {
    const answer = await person.choose({
      message: 'With which key?',
      choices: [
        { value: USUAL, name: 'As ssh does: the agent, then ~/.ssh/id_*' },
        ...privateKeys(home).map((path) => ({ value: path, name: path })),
        { value: OTHER, name: 'Another file' },
      ],
      default: now,
    });
    if (answer !== OTHER) return answer;
    const path = await person.text({
      message: 'Path of the private key:',
      hint: 'Tab completes',
      check: (text) => keyComplaint(text, home),
      complete: (word) => completePath(word, home),
    });
    if (path !== back) return path;
  }
}

async function askControlPlanes(person: Person, now: readonly string[] | undefined, known: Known): Promise<readonly string[] | Back> {
  const { answers, facts } = known;
  const counts = possibleCounts(answers.hosts.length);
  for (;;) {
    const count =
      counts.length === 1
        ? '1'
        : await person.choose({
            message: 'How many control planes?',
            choices: counts.map((one) => ({ value: String(one), name: String(one), description: whyCount(one, answers.hosts.length) })),
            default: String(now?.length),
          });
    if (count === back) return back;
    const proposed = now?.length === Number(count) ? now : proposeControlPlanes(answers.hosts, facts, Number(count));
    const choices = keys(known).map((key) => ({ value: key, name: nameOf(key, known), checked: proposed.includes(key) }));
    const chosen =
      count === '1'
        ? await person.choose({ message: 'Which host shall be the control plane?', choices, default: proposed[0] })
        : await person.pick({
            message: `Which ${count} hosts shall be control planes?`,
            choices,
            check: (picked) => (picked.length === Number(count) ? undefined : `${picked.length} are chosen, and it should be ${count}`),
          });
    if (chosen !== back) return typeof chosen === 'string' ? [chosen] : chosen;
    if (counts.length === 1) return back;
  }
}

function askNetwork(
  person: Person,
  { message, now, beside }: { message: string; now: string | undefined; beside?: string },
): Promise<string | Back> {
  return person.text({
    message,
    default: now,
    check: (text) =>
      faultOf(fields.cidr.safeParse(text)) ??
      (beside !== undefined && overlaps(text, beside) ? `overlaps ${beside}, where pods are` : undefined),
  });
}

/**
 * The name of the directory that the file will be in, if that says something and no other cluster has its keys there by that name; else one that no other
 * cluster is likely to have.
 */
function proposeName({ file, home, answers }: Known): string {
  const directory = dirname(file);
  const name = basename(directory).toLowerCase();
  const saysSomething = directory !== home && !/^(?:tmp|home|root|src|work|kubernetes|k8s|slipway|clusters?)$/.test(name);
  const isTaken = !existsSync(file) && existsSync(stateDirectory(file, name));
  if (saysSomething && !isTaken && fields.clusterName.safeParse(name).success) return name;
  return `k8s-${sha256Of(answers.hosts.map(hostText).join()).slice(0, 4)}`;
}

function nameOf(key: string, { answers, facts }: Known): string {
  return answers.hosts.find((host) => keyOf(host) === key)?.name ?? facts.get(key)?.hostname ?? key;
}

function supported(version: string): string {
  const end = supportEnds(version);
  return end === undefined ? 'supported upstream' : `end of upstream's support: ${end}`;
}

function faultOf(result: { success: boolean; error?: { issues: readonly { message: string }[] } | undefined }): string | undefined {
  return result.error?.issues[0]?.message;
}
