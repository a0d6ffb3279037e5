import { groupBy } from '../../base/group.ts';
import { andMore, several } from '../../base/words.ts';
import { OPENED_PORTS } from '../../components/forwarding.ts';
import { OPERATOR, type Step } from '../../engine/step.ts';
import { fetchStep, shareStep } from '../../phases/steps/step-ids.ts';
import { joined } from '../writer.ts';

/** Reasons that say no more than that the step is planned. */
const plain = ['new', 'missing', 'not done', 'to be done', 'to be seen'];

const FILES: readonly Step['action']['kind'][] = ['file', 'directory', 'link', 'artefact'];

/** The daemon that a step starts, without `.service`; undefined: it starts none. */
const daemonOf = ({ action }: Step): string | undefined =>
  action.kind === 'unit' && action.running !== false ? action.name.replace(/\.service$/, '') : undefined;

const isInstalled = (step: Step): boolean => daemonOf(step) !== undefined && step.reason === 'new';

/** What a plan comes to: each kind of thing, and what of it on which hosts. */
export function summaryOf(steps: readonly Step[]): { kind: string; lines: string[] }[] {
  const fresh = new Set(steps.filter(isInstalled).map(({ host }) => host));
  const why = reasonsAmong(steps);
  const versions = new Map(
    steps.flatMap(({ host, action }) => (action.kind === 'artefact' ? [[`${host} ${action.name}`, action.version]] : [])),
  );
  const kinds: Record<string, (step: Step) => string | undefined> = {
    install(step) {
      if (!isInstalled(step)) return undefined;
      const name = daemonOf(step)!;
      const version = versions.get(`${step.host} ${name}`);
      return version === undefined ? name : joined(`${name} ${version}`);
    },
    packages: ({ action }) => (action.kind === 'package' ? action.names.join(', ') : undefined),
    firewall: ({ action, reason }) =>
      action.kind === 'file' && action.path === OPENED_PORTS && 'text' in action.content && reason === 'missing'
        ? openedText(action.content.text)
        : undefined,
    restart: (step) => (daemonOf(step) === undefined || isInstalled(step) ? undefined : joined(`${daemonOf(step)!} (${why(step)})`)),
    // What belongs to an installation goes without saying, but for what hosts do for each other.
    do(step) {
      if (step.id === shareStep) return step.summary;
      if (!['script', 'user', 'sysctl', 'local'].includes(step.action.kind) || step.id === fetchStep) return undefined;
      if (fresh.has(step.host) || (step.host === OPERATOR && fresh.size > 0)) return undefined;
      return reasoned(step.summary, why(step));
    },
  };
  const said = Object.entries(kinds).flatMap(([kind, wordsOf]) =>
    steps.flatMap((step) => {
      const text = wordsOf(step);
      return text === undefined || text === '' ? [] : [{ kind, host: step.host, text }];
    }),
  );
  // Files go without saying beside what they are for, but a host that gets nothing else would not be named at all.
  const named = new Set(said.map(({ host }) => host));
  const unsaid = steps.filter(({ host, action }) => !named.has(host) && FILES.includes(action.kind));
  const files = [...groupBy(unsaid, ({ host }) => host)].map(([host, own]) => {
    const words = own.map((step) => reasoned(step.summary, why(step)));
    return { kind: 'files', host, text: andMore(words, 2) };
  });
  return [...groupBy([...said, ...files], ({ kind }) => kind)].map(([kind, words]) => {
    const byHost = [...groupBy(words, ({ host }) => host)].map(([host, own]) => ({
      host: host === OPERATOR ? 'here' : host,
      text: own.map(({ text }) => text).join(kind === 'do' ? '; ' : ', '),
    }));
    const lines = [...groupBy(byHost, ({ text }) => text)].map(([text, same]) => `${several(same.map(({ host }) => host))}: ${text}`);
    return { kind, lines };
  });
}

/** A step with what is worth knowing of its reason. */
export const reasoned = (summary: string, reason: string): string => (plain.includes(reason) ? summary : `${summary} (${reason})`);

/** Why steps are planned, as somebody sees it who does not know how a host is compared: `1.36.3 -> 1.36.1`. */
export function reasonsAmong(steps: readonly Step[]): (step: Step) => string {
  const component = ({ id }: Step): string => id.split('/').slice(0, 2).join('/');
  const beside = groupBy(steps, component);
  return (step) => {
    const own = versionChange(step);
    if (own !== undefined) return own;
    if (step.action.kind !== 'unit' || step.reason !== 'runs with other settings') return step.reason;
    const inputs = beside.get(component(step))!;
    const version = inputs.map(versionChange).find((change) => change !== undefined);
    if (version !== undefined) return version;
    const certificates = inputs.filter(({ action }) => action.kind === 'file' && 'ref' in action.content);
    const others = inputs.filter(({ action, id }) => action.kind === 'file' && !certificates.some((one) => one.id === id));
    return certificates.length > 0 && others.length < 2 ? 'new certificate' : 'new settings';
  };
}

/** Of a link to a binary that goes to another version of it. */
function versionChange({ action, reason }: Step): string | undefined {
  if (action.kind !== 'link') return undefined;
  const [before, after] = [reason, action.target].map((text) => /\.\.\/([\w.-]+)\/(\d[\w.+-]*)\//.exec(text));
  return before && after && before[1] === after[1] && before[2] !== after[2] ? `${before[2]} -> ${after[2]}` : undefined;
}

/** The lines NETWORK PROTOCOL PORT of a host, by network. */
function openedText(text: string): string {
  const lines = text.split('\n').flatMap((line) => {
    const [network, protocol, port] = line.split(' ');
    return port === undefined ? [] : [{ network: network!.replace(/\/32$/, ''), protocol: protocol!, port }];
  });
  const byNetwork = [...groupBy(lines, ({ network }) => network)].map(([network, own]) => ({
    network,
    ports: [...groupBy(own, ({ protocol }) => protocol)]
      .map(([protocol, some]) => `${protocol} ${[...new Set(some.map(({ port }) => port))].join(', ')}`)
      .join(', '),
  }));
  const openings = [...groupBy(byNetwork, ({ ports }) => ports)].map(([ports, same]) => {
    const networks = same.map(({ network }) => network);
    return `${ports} to ${several(networks, 'networks')}`;
  });
  return openings.length === 0 ? '' : `opens ${openings.join('; ')}`;
}
