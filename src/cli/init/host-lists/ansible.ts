import { once } from '../../../base/once.ts';
import type { Role } from '../../../config/cluster.ts';
import { MAX_DEPTH } from '../../../config/input-limits.ts';
import type { Inventory } from './ansible-parse.ts';
import { type Collector, HostListError, isInfrastructure, type Mapping, roleNamed, type SourceHost, textOf } from './host-list.ts';
import { jumpsOfArguments, jumpText } from './jump.ts';

/** The variables that are read. `ip` is Kubespray's, `k8s_nodename` kubeasz's. */
const VARIABLES = {
  address: ['ansible_host', 'ansible_ssh_host'],
  privateAddress: ['ip', 'private_ip', 'node_ip'],
  name: ['k8s_nodename'],
  user: ['ansible_user', 'ansible_ssh_user'],
  port: ['ansible_port', 'ansible_ssh_port'],
  identityFile: ['ansible_ssh_private_key_file', 'ansible_private_key_file'],
  sshArguments: ['ansible_ssh_common_args', 'ansible_ssh_extra_args'],
  connection: ['ansible_connection'],
} as const;

type Field = keyof typeof VARIABLES;
type Values = Partial<Record<Field, string>>;

const FIELD_OF = new Map(
  Object.entries(VARIABLES).flatMap(([field, names]) => names.map((name): [string, Field] => [name, field as Field])),
);

/** What a group passes on to its members, including what it has from its parents. */
interface Inherited {
  depth: number;
  roles: ReadonlySet<Role>;
  /** Whether the group is one of bastions or load balancers. */
  isInfrastructure: boolean;
  values: ReadonlyMap<Field, { value: string; depth: number; group: string }>;
}

/** Reads the hosts of an inventory with the variables and roles that they inherit from their groups. */
export function readInventory(inventory: Inventory, into: Collector): void {
  const valuesOf = once((variables: Mapping) => knownValues(variables, into));
  const ownValues = (sets: readonly Mapping[]): Values => sets.reduce<Values>((all, set) => ({ ...all, ...valuesOf(set) }), {});
  const inheritedFrom = inheritance(inventory, ownValues);
  const hosts = [...inventory.hosts].map(([alias, { groups, variables, line }]) => {
    const inherited = merge([...groups].map((group) => inheritedFrom(group)));
    const values: Values = {
      ...Object.fromEntries([...inherited.values].map(([field, { value }]) => [field, value])),
      ...ownValues(variables),
    };
    const isOutside = inherited.roles.size === 0 && (inherited.isInfrastructure || isInfrastructure(alias));
    return { alias, line, values, isOutside, roles: [...inherited.roles], isBastion: alias === 'bastion' || groups.has('bastion') };
  });
  // Kubespray connects to every host through the one in the group "bastion".
  const bastion = hosts.find(({ isBastion, isOutside }) => isBastion && isOutside);
  const defaultJump = bastion && [jumpText({ ...bastion.values, host: bastion.values.address ?? bastion.alias })];
  const namesCluster = hosts.some(({ roles }) => roles.includes('control-plane')) && hosts.some(({ roles }) => roles.includes('worker'));
  for (const host of hosts) {
    const { alias, line, values, roles } = host;
    if (host === bastion) into.differs('used as the jump host, not as a node', alias);
    else if (host.isOutside) into.differs('skipped, because it is a jump host or load balancer', alias);
    else if (values.connection === 'local' && roles.length === 0) into.differs('skipped, because its connection is local', alias);
    else if (namesCluster && roles.length === 0) into.differs('skipped, because it is in no control plane, etcd or worker group', alias);
    else into.add({ roles, ...sourceHost(alias, withoutTemplates(host, into), { into, defaultJump }) }, line);
  }
}

function knownValues(variables: Mapping, into: Collector): Values {
  const values: Values = {};
  for (const [name, value] of Object.entries(variables)) {
    const [field, text] = [FIELD_OF.get(name), textOf(value)];
    if (field === undefined) into.differs('variables not used', name);
    else if (text !== undefined) values[field] = text;
  }
  return values;
}

/** Only Ansible can evaluate Jinja and decrypt a vault. */
function withoutTemplates({ alias, line, values }: { alias: string; line: number | undefined; values: Values }, into: Collector): Values {
  const entries = (Object.entries(values) as [Field, string][]).filter(([field, value]) => {
    if (!/\{[{%]|^\$ANSIBLE_VAULT/.test(value)) return true;
    if (field === 'address')
      throw new HostListError(`the ansible_host of ${alias} is a template or encrypted; write the address itself`, line);
    into.differs(`${VARIABLES[field][0]} is a template or encrypted, and is not used for`, alias);
    return false;
  });
  return Object.fromEntries(entries);
}

function sourceHost(
  alias: string,
  values: Values,
  { into, defaultJump }: { into: Collector; defaultJump: string[] | undefined },
): SourceHost {
  const { address, name, sshArguments, connection = 'ssh', ...login } = values;
  const jump = jumpsOfArguments(sshArguments ?? '');
  if (sshArguments !== undefined && !(jump && /^(?:-J|-o ?["']?ProxyJump=) ?\S+$/i.test(sshArguments)))
    into.differs('SSH arguments other than the jump host are not used', VARIABLES.sshArguments[0]);
  if (!['ssh', 'smart', 'paramiko'].includes(connection)) into.differs('connected with SSH instead of its ansible_connection', alias);
  return { ...login, address: address ?? alias, name: name ?? (address === undefined ? undefined : alias), jump: jump ?? defaultJump };
}

/** Computes each group once, so that the time is linear in the size of the inventory. */
function inheritance({ groups }: Inventory, ownValues: (sets: readonly Mapping[]) => Values): (group: string) => Inherited {
  // "servers" are control planes next to "agents", as for k3s; on its own it is the group of all hosts.
  const hasWorkers = [...groups.keys()].some((group) => roleNamed(group) === 'worker');
  const known = new Map<string, Inherited>();
  const inheritedFrom = (group: string, below: readonly string[] = []): Inherited => {
    const found = known.get(group);
    if (found !== undefined) return found;
    if (below.includes(group)) throw new HostListError(`the group ${group} is a child of itself`);
    if (below.length > MAX_DEPTH) throw new HostListError(`groups are nested more than ${MAX_DEPTH} levels deep, which is the limit`);
    const { parents, variables } = groups.get(group)!;
    const above = [...parents].map((parent) => inheritedFrom(parent, [...below, group]));
    const depth = merge(above).depth + 1;
    const role = hasWorkers || !/^servers?$/i.test(group) ? roleNamed(group) : undefined;
    const values = (Object.entries(ownValues(variables)) as [Field, string][]).map(
      ([field, value]) => [field, { value, depth, group }] as const,
    );
    const own = { depth, roles: new Set(role && [role]), isInfrastructure: isInfrastructure(group), values: new Map(values) };
    const inherited = merge([...above, own]);
    known.set(group, inherited);
    return inherited;
  };
  return inheritedFrom;
}

/** Ansible's precedence: a child group over its parents, and among groups of equal depth the last in alphabetical order. */
function merge(groups: readonly Inherited[]): Inherited {
  const values = groups
    .flatMap((group) => [...group.values])
    .sort(([, a], [, b]) => a.depth - b.depth || Number(a.group > b.group) - Number(a.group < b.group));
  return {
    depth: groups.reduce((deepest, { depth }) => Math.max(deepest, depth), 0),
    roles: new Set(groups.flatMap(({ roles }) => [...roles])),
    isInfrastructure: groups.some((group) => group.isInfrastructure),
    values: new Map(values),
  };
}
