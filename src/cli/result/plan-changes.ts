import { groupBy } from '../../base/group.ts';
import { several } from '../../base/words.ts';
import { OPENED_PORTS } from '../../components/forwarding.ts';
import { OPERATOR, type Step } from '../../engine/step.ts';
import { fetchStep, shareStep } from '../../phases/steps/step-ids.ts';
import { ownerOf, reasoned, reasonsAmong, versionChange } from './plan-reasons.ts';

/** The kinds of change, in the order in which a plan lists them, and what each counts as. */
export const KINDS = {
  install: 'add',
  package: 'add',
  firewall: 'add',
  create: 'add',
  update: 'change',
  restart: 'change',
  run: 'change',
  remove: 'delete',
} as const;

/** One change on one host, as the user thinks of it. Installing a component is one change, although it takes many steps. */
export interface Change {
  kind: keyof typeof KINDS;
  text: string;
  step: Step;
}

const FILES: readonly Step['action']['kind'][] = ['file', 'directory', 'link', 'artefact'];
const TASKS: readonly Step['action']['kind'][] = ['script', 'user', 'sysctl', 'local'];

export const componentOf = (unit: string): string => unit.replace(/\.service$/, '');

/** The component that a step starts, if any. */
const startedBy = ({ action }: Step): string | undefined =>
  action.kind === 'unit' && action.running !== false ? componentOf(action.name) : undefined;

/** Every host runs one of these, so a host that gets one is being installed. */
const installsHost = (step: Step): boolean => step.reason === 'new' && ['kubelet', 'etcd'].includes(startedBy(step) ?? '');

/** The changes that the steps amount to. Waits, and the files and tasks that a listed change implies, are omitted. */
export function changesOf(steps: readonly Step[]): Change[] {
  const newHosts = new Set(steps.filter(installsHost).map(({ host }) => host));
  const why = reasonsAmong(steps);
  const versions = new Map(
    steps.flatMap(({ host, action }) => (action.kind === 'artefact' ? [[`${host} ${action.name}`, action.version]] : [])),
  );
  const change = (kind: Change['kind'], step: Step, text = reasoned(step.summary, why(step))): Change => ({ kind, text, step });

  const describe = (step: Step): Change[] => {
    const { id, host, action, reason, summary } = step;
    const component = startedBy(step);
    if (component !== undefined) {
      if (reason !== 'new') return [change('restart', step, `restart ${component} (${why(step)})`)];
      return [change('install', step, `install ${component} ${versions.get(`${host} ${component}`) ?? ''}`.trimEnd())];
    }
    if (action.kind === 'package') return action.names.map((name) => change('package', step, `install the package ${name}`));
    if (action.kind === 'file' && action.path === OPENED_PORTS && 'text' in action.content && reason === 'missing')
      return openings(action.content.text).map((text) => change('firewall', step, text));
    if (!TASKS.includes(action.kind) || id === fetchStep) return [];
    if (id === shareStep) return [change('run', step, summary)];
    if (/^(?:remove|delete) /.test(summary)) return [change('remove', step)];
    const isPartOfInstallation = host === OPERATOR ? newHosts.size > 0 : newHosts.has(host);
    return isPartOfInstallation ? [] : [change('run', step)];
  };

  const changes = steps.flatMap(describe);
  // Without its files, a host that gets nothing else would not appear in the plan.
  const listed = new Set(changes.map(({ step }) => step.host));
  // A program without a unit, such as crictl, has no restart that would show its new version.
  const restarted = new Set(changes.map(({ step }) => ownerOf(step)));
  const isUpdatedTool = (step: Step): boolean => versionChange(step) !== undefined && !restarted.has(ownerOf(step));
  const files = steps.filter((step) => FILES.includes(step.action.kind) && (!listed.has(step.host) || isUpdatedTool(step)));
  return [
    ...changes,
    ...files.map((step) => change(step.reason === 'missing' || step.action.kind === 'artefact' ? 'create' : 'update', step)),
  ];
}

/** One description for each set of ports, from a host's lines of NETWORK PROTOCOL PORT. */
function openings(text: string): string[] {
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
  return [...groupBy(byNetwork, ({ ports }) => ports)].map(([ports, same]) => {
    const networks = same.map(({ network }) => network);
    return `open ${ports} to ${several(networks, 'networks')}`;
  });
}
