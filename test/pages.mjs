// The pages of docs/ that are made from the code as a whole. `npm run build` comes first.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const dist = join(import.meta.dirname, '../dist/src');
const { componentVersions } = await import(`${dist}/artifacts/catalog.js`);
const { commands, sections } = await import(`${dist}/cli/commands/index.js`);
const { optionsOf } = await import(`${dist}/cli/commands/command.js`);
const { schemaFileOf } = await import(`${dist}/cli/result/documents.js`);
const { declarations } = await import(`${dist}/components/declare.js`);
const { componentsOf } = await import(`${dist}/components/index.js`);
const { providers } = await import(`${dist}/providers/index.js`);
const { parseCluster } = await import(`${dist}/config/parse.js`);
const { parseFacts } = await import(`${dist}/facts/parse.js`);

const table = (head, rows) =>
  [head, head.map(() => '---'), ...rows].map((row) => `| ${row.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`).join('\n');
const code = (words) => words.map((word) => `\`${word}\``).join(', ');

/** What is between the marks of docs/commands.md. */
export function commandReference() {
  const shared = optionsOf({ name: '', cluster: true, documents: [] });
  const parts = Object.entries(sections).flatMap(([heading, names]) => [
    `## ${heading.replace(':', '')}`,
    ...commands.filter(({ name }) => names.includes(name.split(' ')[0])).flatMap((spec) => command(spec, shared)),
  ]);
  return ['## Common options', options(shared), ...parts, ''].join('\n\n');
}

function command(spec, shared) {
  const own = optionsOf(spec).filter(({ flags }) => !(spec.cluster || spec.documents) || !shared.some((each) => each.flags === flags));
  return [
    `### slipway ${spec.name}`,
    `\`slipway ${spec.name}${spec.arguments ? ` ${spec.arguments}` : ''}\`: ${spec.summary}.`,
    ...(own.length === 0 ? [] : [options(own)]),
    ...(spec.examples ? [`\`\`\`sh\n${spec.examples.join('\n')}\n\`\`\``] : []),
    ...(spec.documents ? [`With \`-o json\`: ${spec.documents.map((kind) => `[${kind}](../${schemaFileOf(kind)})`).join(' or ')}.`] : []),
  ];
}

const options = (some) =>
  table(
    ['Option', 'Description'],
    some.map(({ flags, description, default: fallback, choices }) => [
      `\`${flags}\``,
      `${description}${choices ? `: ${choices.join(', ')}` : ''}${typeof fallback === 'string' ? ` (default: ${fallback})` : ''}`,
    ]),
  );

const peers = {
  local: 'localhost',
  nodes: 'nodes',
  'control-plane': 'control plane nodes',
  etcd: 'etcd members',
  anyone: 'API clients',
};

const sample = `spec:
  network: { nodeCidrs: [10.0.0.0/24] }
  addons: { coredns: { nodeLocalCache: true }, metricsServer: true, charts: [{ name: shop, chart: shop }] }
  backup: { recipients: [age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj] }
  hosts:
    - { name: cp-1, address: 10.0.0.11, interface: eth0, roles: [control-plane] }
    - { name: w-1, address: 10.0.0.21, interface: eth0 }
`;

/** What is between the marks of docs/components.md: a control plane and a worker with everything that there is by default, a DNS cache, metrics-server, a chart, and backups. */
export function componentReference() {
  const { cluster: parsed } = parseCluster(sample, 'cluster.yaml');
  const cluster = { ...parsed, hosts: parsed.hosts.map((host) => ({ ...host, privateAddress: host.address })) };
  const recorded = parseFacts(readFileSync(join(import.meta.dirname, 'fixtures/facts/bookworm.txt'), 'utf8'), 0);
  const facts = Object.fromEntries(cluster.hosts.map(({ name }) => [name, recorded]));
  const versions = componentVersions(cluster.kubernetes.version);
  const declared = cluster.hosts.map((host) => declarations({ cluster, providers, facts, versions }, host));
  const components = componentsOf({ cluster, providers });
  const of = ({ name }) => declared.map((all) => all.find(({ component }) => component.name === name)?.declaration);
  const ports = components.flatMap((component) =>
    (of(component).find((each) => each !== undefined)?.ports ?? []).map((port) => ({ ...port, component: component.name })),
  );
  const seen = ports.sort((a, b) => a.port - b.port || a.protocol.localeCompare(b.protocol));
  return [
    '## Ports',
    table(
      ['Port', 'Component', 'Purpose', 'Used by'],
      seen.map(({ port, protocol, component, purpose, from, pods }) => [
        `${port}/${protocol}`,
        component,
        purpose,
        `${peers[from]}${pods ? ', pods' : ''}`,
      ]),
    ),
    ...components.flatMap((component) => described(component, of(component))),
    '',
  ].join('\n\n');
}

function described({ name, summary, rollout, ownedPaths, sharedPaths = [] }, [controlPlane, worker]) {
  const { artifacts = [], packages = [], user, unit, health, inCluster } = controlPlane ?? worker;
  const place = controlPlane && worker ? 'every node' : 'control plane nodes';
  const rows = [
    ['Location', inCluster ? 'in the cluster, applied from a control plane node' : place],
    ['Unit', unit && `\`${unit.path}\``],
    ['User', user && `\`${user.name}\``],
    ['Binaries', code(artifacts)],
    ['Packages', code(packages.map((each) => each.name))],
    ['Managed paths', code(ownedPaths)],
    ['Shared paths', code(sharedPaths)],
    ['Created at runtime', code(unit?.creates ?? [])],
    ['Health endpoint', health && `\`${health.scheme}://127.0.0.1:${health.port}${health.path}\``],
    ['Rolling update', { 'one-by-one': 'one host at a time', batches: 'in batches' }[rollout]],
  ];
  return [
    `## ${name}`,
    summary,
    table(
      ['Property', 'Value'],
      rows.filter(([, cell]) => cell),
    ),
  ];
}
