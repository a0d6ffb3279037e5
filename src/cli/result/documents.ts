import * as z from 'zod';
import { API_VERSION } from '../../base/api-version.ts';
import { planSchema } from '../../verbs/plan-schema.ts';

/**
 * The documents that -o json and -o yaml print, by kind. schema/v1 is generated from them. The compiler checks the commands' types against
 * them, and a test checks their actual output.
 */

const text = z.string();
const when = (what: string): z.ZodString => text.describe(`${what}, ISO 8601 in UTC.`);
const many = <T extends z.ZodType>(entry: T): z.ZodReadonly<z.ZodArray<T>> => z.array(entry).readonly();
const texts = many(text);
const sha256 = text.describe('sha256 in hex.');

const kind = <K extends string, Shape extends z.ZodRawShape>(name: K, shape: Shape) =>
  z.strictObject({ apiVersion: z.literal(API_VERSION), kind: z.literal(name), ...shape });

const cluster = text.describe('Name of the cluster.');
const seconds = z.number().describe('How long it took.');

const why = {
  code: text.describe('As in docs/errors.md.'),
  message: text.describe('What happened. The wording may change.'),
  hint: text.optional().describe('What to do next. The wording may change.'),
};

const cause = z.strictObject({
  ...why,
  where: z
    .strictObject({
      host: text.optional(),
      phase: text.optional(),
      step: text.optional(),
      file: text.optional(),
      line: z.int().optional().describe('From 1.'),
      column: z.int().optional().describe('From 1.'),
    })
    .describe('As far as it is known.'),
  evidence: text.optional().describe('Supporting output, such as the last log lines of a unit.'),
});

const drift = z.strictObject({
  host: text,
  step: text.describe('Id of the step that would repair it, as in a plan.'),
  found: text.describe('The drift that was found.'),
  repair: text.describe('What slipway repair does about it.'),
});

const addon = z.strictObject({
  name: text,
  source: z.enum(['built-in', 'manifests', 'kustomize', 'chart']),
  state: z
    .enum(['healthy', 'unhealthy', 'failed', 'not-installed', 'removed'])
    .describe('failed: its last change did not complete. removed: it has left the cluster file, and still has objects.'),
  objects: z.number().describe('How many objects its inventory lists.'),
  chart: text.optional().describe('Name and version of the installed chart.'),
  catalog: text.optional().describe('For a chart from the catalog: its field in spec.addons.'),
  note: text.optional().describe('For a chart from the catalog: not tested on hosts.'),
  problem: text.optional().describe('What is wrong.'),
  next: text.optional().describe('What to do about it.'),
});

const hostStatus = z.strictObject({
  name: text,
  address: text,
  roles: texts,
  node: z
    .enum(['Ready', 'NotReady', 'Unknown', 'absent'])
    .describe('The node’s condition as reported by the API; also Unknown when no API server responded, absent when it is not registered.'),
  version: text.optional().describe('The kubelet version, as reported by the API.'),
  versions: z.record(text, text).describe('Versions of the daemons running on the host, by name.'),
  units: many(
    z.strictObject({
      name: text,
      active: text.describe('As reported by systemd, or "not installed".'),
      enabled: z.boolean().describe('It starts at boot.'),
      restarts: z.int().describe('How often systemd had to restart it.'),
      why: text.optional().describe('Why it is not running, if known.'),
    }),
  ),
  summary: text.describe('Such as "9/9 active".'),
  certificates: text.describe('Days until the first certificate expires, in words.'),
  firstCertificateEnds: when('When the first certificate expires').optional(),
  error: z.strictObject(why).optional().describe('Why the host could not be read: nothing is known of its units and certificates then.'),
  owed: z
    .strictObject({ since: when('Since when'), verb: text.describe('The command that skipped the host.'), reason: text })
    .optional()
    .describe('The host was unreachable during a run and does not match the cluster file.'),
});

const finding = {
  hosts: texts.describe('The affected hosts; empty: the cluster as a whole.'),
  what: text.describe('What was found, without the hosts’ names.'),
};

const check = z.strictObject({
  id: text.describe('Stable name of the check.'),
  title: text,
  ok: z.enum(['pass', 'warn', 'fail', 'untried']).describe('untried: the check could not run because something else is broken.'),
  message: text.describe('One sentence: what was found, and of what.'),
  unseen: texts.optional().describe('Hosts that the check should have covered but did not.'),
  hint: text.optional().describe('What to do next.'),
  evidence: text.optional().describe('Supporting output.'),
  data: z.unknown().optional().describe('Machine-readable data, specific to the check.'),
  findings: many(z.strictObject({ ...finding, ok: z.enum(['warn', 'fail']), hint: text.optional(), evidence: text.optional() }))
    .optional()
    .describe('The findings behind the message, when the check does not pass.'),
});

const artifact = {
  name: text,
  version: text,
  arch: z.enum(['amd64', 'arm64', 'all']),
  files: z.record(text, text).readonly().describe('sha256 of each file, by name.'),
};
const locked = z.strictObject({ ...artifact, source: text.describe('Where the bytes came from.') });

interface Field {
  path: string;
  type: string;
  default?: string | undefined;
  required: boolean;
  description: string;
  examples: readonly string[];
  fields: readonly Field[];
}
const field = {
  path: text.describe('As in the file; [] is every entry of a list, NAME a user-defined key. Empty: the whole file.'),
  type: text,
  default: text.optional().describe('As YAML writes it.'),
  required: z.boolean(),
  description: text,
  examples: texts,
};
const inner: z.ZodType<Field> = z.strictObject({ ...field, fields: z.lazy(() => many(inner)) });

/** Each document has a one-sentence description that names its command. */
export const documents = {
  Error: kind('Error', {
    error: cause.extend({
      exitCode: z.int(),
      log: text.optional().describe('The log of the run, on this machine.'),
      errors: many(cause).optional().describe('The individual errors, if there are several.'),
    }),
  }).describe('What a command with -o json or -o yaml prints when it fails, instead of its result.'),

  Run: kind('Run', {
    cluster,
    command: text.describe('The command, such as apply.'),
    result: z
      .enum(['changed', 'unchanged', 'declined'])
      .describe('unchanged: there was nothing to do. declined: the user did not confirm.'),
    hosts: texts.describe('The hosts that were changed.'),
    steps: z.int().describe('How many steps were done.'),
    pending: z.int().optional().describe('Other steps that the cluster file requires, left for slipway apply.'),
    leftOut: texts.optional().describe('Hosts that could not be reached, and phases that were skipped, in words.'),
    waitsFor: z
      .enum(['signatures', 'pods', 'tokens'])
      .optional()
      .describe('A rotation is unfinished: certificates must be signed elsewhere, pods restarted, or their tokens replaced.'),
    seconds,
    log: text.describe('The log of the run, on this machine.'),
  }).describe('What a command that changes hosts has done.'),

  Plan: planSchema,

  Validation: kind('Validation', {
    valid: z.literal(true).describe('A file that is not valid is an Error.'),
    cluster: z.unknown().describe('What the file says, with every default. Not part of the contract.'),
    warnings: many(z.strictObject({ ...why, where: cause.shape.where })).describe('Settings that are valid but probably unintended.'),
  }).describe('slipway validate: the cluster file alone.'),

  Status: kind('Status', {
    cluster,
    kubernetes: text.describe('The version in the cluster file.'),
    versions: z.strictObject({
      running: texts.describe('Versions of API servers and kubelets; several while an upgrade is stopped.'),
      next: text.optional().describe('The target version of slipway upgrade.'),
      back: text.optional().describe('The target version of slipway upgrade --rollback.'),
      supportEnds: text.optional().describe('When upstream ends its support.'),
      overrides: z.record(text, text).optional().describe('spec.artifacts.versions of the cluster file.'),
    }),
    time: when('When the hosts were read'),
    ok: z.boolean().describe('Nothing is wrong. There may be warnings.'),
    problems: many(
      z.strictObject({
        severity: z.enum(['error', 'warning']),
        hosts: texts.describe('The affected hosts; empty: the cluster as a whole.'),
        what: text,
        next: text.optional().describe('What to do about it.'),
      }),
    ).describe('Problems, with causes before their effects.'),
    hosts: many(hostStatus),
    addons: many(addon).optional().describe('Missing if the API does not respond.'),
    backups: z
      .strictObject({
        last: z.strictObject({ host: text, time: when('When it was made'), bytes: z.int(), path: text }).optional(),
        failed: z.strictObject({ host: text, time: when('When it began'), why: text }).optional(),
      })
      .optional()
      .describe('Scheduled backups: the last one, and a later one that failed.'),
    snapshots: many(z.strictObject({ name: text, host: text, time: when('When it was taken'), bytes: z.int() })).describe(
      'Local etcd snapshots, newest first.',
    ),
    offHostBackups: z.boolean().optional().describe('Whether scheduled backups go to a bucket or a network file system.'),
    problem: z.strictObject(why).optional().describe('Why these may be the hosts of another cluster.'),
    drift: many(drift).optional().describe('With --drift: changes made on the hosts outside Slipway.'),
    pending: z.int().optional().describe('With --drift: how many other steps the cluster file requires.'),
    notCompared: texts.optional().describe('With --drift: hosts that could not be checked for drift.'),
  }).describe('slipway status: the state of the cluster.'),

  VerifyReport: kind('VerifyReport', {
    cluster,
    kubernetes: text,
    hosts: texts,
    time: when('When it began'),
    seconds,
    ok: z.boolean().describe('Every check ran and none failed; there may be warnings.'),
    summary: z.strictObject({ pass: z.int(), warn: z.int(), fail: z.int(), untried: z.int() }),
    machines: many(
      z.strictObject({
        name: text,
        address: text,
        roles: texts,
        system: text,
        kernel: text,
        processors: z.int(),
        memory: z.int().describe('Bytes.'),
        programs: z
          .record(text, text)
          .readonly()
          .describe('Binaries and images that were delivered: NAME/VERSION, and sha256 over their files.'),
      }),
    ).describe('Details of the hosts, as far as they could be read.'),
    checks: many(check),
  }).describe('slipway verify: whether everything really works. Also what --report FILE.json writes.'),

  NetworkReport: kind('NetworkReport', {
    cluster,
    hosts: texts,
    time: when('When it began'),
    seconds,
    ok: z.boolean().describe('Nothing that is needed is blocked, and no finding is an error.'),
    pairs: many(
      z.strictObject({
        from: text,
        to: text,
        ports: many(
          z.strictObject({
            protocol: z.enum(['tcp', 'udp']),
            port: z.int(),
            by: text.describe('The component that listens there.'),
            state: z.enum(['ok', 'blocked', 'unknown']),
            why: text.optional(),
          }),
        ),
        size: z
          .strictObject({ needed: z.int(), passed: z.int() })
          .optional()
          .describe('Size of the largest packet in bytes, as far as it was tested.'),
      }),
    ).describe('Every pair in which one host must reach the other, in this direction.'),
    clocks: z.record(text, z.number()).readonly().describe('Milliseconds by which a host’s clock is ahead of this machine’s.'),
    findings: many(
      z.strictObject({ ...finding, check: text, severity: z.enum(['error', 'warning']), hint: text.describe('How to fix it.') }),
    ),
  }).describe('slipway verify --network: connectivity between hosts.'),

  CertificateList: kind('CertificateList', {
    certificates: many(
      z.strictObject({
        host: text.describe('operator: certificates known only to the state directory (CAs and user certificates).'),
        name: text,
        path: text.optional(),
        ends: when('When it expires').optional().describe('Absent if the file is missing or is not a certificate.'),
        days: z.int().optional().describe('Whole days from now; negative when it has expired.'),
        renewedBy: when('The kubelet renews this certificate automatically by then').optional(),
        ca: text.optional().describe('For a CA that Slipway did not create: the name in its certificate.'),
        signsElsewhere: z.boolean().optional().describe('For such a CA: its certificates are signed externally, where its key is kept.'),
      }),
    ).describe('Sorted by expiry, earliest first.'),
    unread: many(z.strictObject({ host: text, message: text })).describe('Hosts that could not be read, and why.'),
  }).describe('slipway certs status: every certificate as found on its host.'),

  AddonList: kind('AddonList', {
    addons: many(addon).describe('Those of the cluster file, then removed ones that still have objects.'),
  }).describe('slipway addons list: the add-ons and their health.'),

  UserList: kind('UserList', {
    users: many(
      z.strictObject({
        user: text,
        role: text.optional(),
        namespace: text.optional().describe('Limits the role; missing: all namespaces.'),
        groups: texts,
        expires: when('When the last kubeconfig with these rights expires'),
        valid: z.boolean().describe('False after expiry, or after a rotation of the CA.'),
        revocable: z.boolean().describe('Whether slipway users revoke can revoke it.'),
      }),
    ).describe('One entry for each user and set of rights, sorted by user.'),
  }).describe('slipway users list: who has a kubeconfig.'),

  ArtifactList: kind('ArtifactList', {
    cluster,
    kubernetes: text,
    cache: text.describe('The directory of the cache.'),
    artifacts: many(
      z.strictObject({
        ...artifact,
        source: text.optional().describe('Where the bytes come from; missing while unknown.'),
        digest: sha256.optional().describe('sha256 over all files, used to check that a host has them.'),
        size: z.int().optional().describe('Bytes; missing when it is not in the cache.'),
        locked: z.boolean().describe('It is listed in cluster.lock.'),
        cached: z.boolean(),
      }),
    ),
  }).describe('slipway artifacts list and fetch: what the cluster file needs.'),

  ArtifactLock: kind('ArtifactLock', {
    path: text,
    artifacts: many(locked),
    changes: many(z.strictObject({ change: z.enum(['added', 'changed']), name: text, version: text, arch: artifact.arch })).describe(
      'Compared with the previous lock file.',
    ),
  }).describe('slipway artifacts lock: the current contents of cluster.lock.'),

  Bundle: kind('Bundle', {
    path: text,
    artifacts: many(locked),
    members: many(z.strictObject({ name: text, size: z.int(), sha256 })).describe('In the order of the file.'),
    digest: text.describe('Two bundles with the same digest are identical.'),
  }).describe('slipway bundle verify: what is in a bundle.'),

  Field: kind('Field', { ...field, fields: many(inner) }).describe('slipway explain: a field of the cluster file.'),

  ErrorCode: kind('ErrorCode', {
    code: text,
    exit: text.optional().describe('The exit code; missing for checks, whose errors determine it.'),
    means: text,
    next: text.optional().describe('What to do.'),
  }).describe('slipway explain CODE: what an error means.'),

  RunList: kind('RunList', {
    directory: text.describe('Where the logs are.'),
    runs: many(
      z.strictObject({
        run: text.describe('As slipway logs RUN takes it.'),
        cluster: text.optional(),
        began: when('When it began'),
        verb: text,
        result: text.describe('In words.'),
      }),
    ),
  }).describe('slipway logs: the last runs of this machine.'),

  RunLog: kind('RunLog', {
    file: text,
    entries: many(z.looseObject({ time: text, code: text })).describe('As in docs/events.md, with what was done on each host.'),
  }).describe('slipway logs RUN: what one run did.'),

  LabList: kind('LabList', {
    labs: many(
      z.strictObject({
        name: text,
        state: z.enum(['up', 'incomplete']),
        createdAt: when('When it was made'),
        directory: text.describe('Where its cluster file is.'),
        range: text.describe('Its network.'),
        offline: z.boolean(),
        refused: many(z.strictObject({ protocol: z.enum(['tcp', 'udp', 'other']), port: z.int().optional(), packets: z.int() })).describe(
          'Packets from its hosts that this machine rejected.',
        ),
        user: text.describe('The login user.'),
        hosts: many(
          z.strictObject({
            name: text,
            address: text,
            release: text,
            roles: texts,
            kind: z.enum(['container', 'virtual machine']),
            power: z.enum(['on', 'off', 'paused']),
            network: z.enum(['connected', 'cut off']),
            ssh: z.enum(['answers', 'silent']),
            memoryBytes: z.int().optional(),
          }),
        ),
      }),
    ),
  }).describe('slipway lab status: the labs of this machine.'),

  SnapshotList: kind('SnapshotList', {
    snapshots: many(
      z.strictObject({
        label: text,
        lab: text.describe('The lab that it was taken from.'),
        createdAt: when('When it was taken'),
        hosts: texts,
        bytes: z.int(),
        usedBy: texts.describe('Labs whose hosts are based on it.'),
      }),
    ),
  }).describe('slipway lab snapshots: the snapshots of this machine.'),

  Version: kind('Version', {
    version: text.describe('Of Slipway.'),
    node: text.describe('Of Node.js.'),
    kubernetes: z.strictObject({
      default: text.describe('What a cluster file without a version gets.'),
      versions: many(z.record(text, text)).describe(
        'Every version of Kubernetes that can be installed, with those of the other components.',
      ),
    }),
  }).describe('slipway version: which Slipway this is, and what it installs.'),
};

export type DocumentKind = keyof typeof documents;
export type Document = { [K in DocumentKind]: z.output<(typeof documents)[K]> }[DocumentKind];

/** `schema/v1/verify-report.json`. */
export const schemaFileOf = (name: DocumentKind): string =>
  `schema/v1/${name.replaceAll(/(?<=[a-z])[A-Z]/g, (letter) => `-${letter}`).toLowerCase()}.json`;

/** The contents of a file in schema/v1 (JSON Schema, draft 2020-12). It allows additional fields, which later versions may add. */
export function schemaText(name: DocumentKind): string {
  const { $schema, ...shape } = z.toJSONSchema(documents[name], { override: ({ jsonSchema }) => openEnded(jsonSchema) });
  return `${JSON.stringify({ $schema, title: `Slipway ${name}, version 1`, ...shape }, null, 2)}\n`;
}

function openEnded(schema: { additionalProperties?: unknown; readOnly?: unknown }): void {
  if (schema.additionalProperties === false) delete schema.additionalProperties;
  // readOnly comes from the TypeScript types and is irrelevant to consumers.
  delete schema.readOnly;
}
