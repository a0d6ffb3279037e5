import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { sha256Of } from '../../../src/base/digest.ts';
import { KUBECTL } from '../../../src/components/topology.ts';
import { parseManifests } from '../../../src/config/manifests.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState, RUN, type HostState } from '../../../src/engine/state.ts';
import type { ScriptAction, Step } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { userManifests } from '../../../src/phases/user-manifests.ts';
import { contextOf, statesAfter } from './context.ts';

const SECRET = 'c2VjcmV0LXZhbHVl';
const object = (kind: string, name: string, namespace?: string): string =>
  `apiVersion: v1\nkind: ${kind}\nmetadata: { name: ${name}${namespace === undefined ? '' : `, namespace: ${namespace}`} }\ndata: { a: ${SECRET} }\n`;
const manifests = (...texts: string[]) => parseManifests(texts.map((text, i) => ({ path: `${i}.yaml`, text })));
const recorded = (kind: string, name: string, namespace?: string): string =>
  JSON.stringify({ apiVersion: 'v1', kind, metadata: { ...(namespace === undefined ? {} : { namespace }), name } });

/** With a cluster that remembers these lines. */
function planned(context: Context, ...lines: string[]): readonly Step[] {
  const states: Record<string, HostState> = { 'cp-1': { ...emptyState, probes: { objects: lines.join('\n') } } };
  return makePlan({ phases: [userManifests] }, { ...context, states }, states).steps;
}

describe('manifests of the cluster file', () => {
  const wanted = manifests(object('Namespace', 'shop'), object('Secret', 'keys', 'shop'), object('ConfigMap', 'plain'));
  const context: Context = { ...contextOf(), manifests: wanted };

  test('are applied by one control plane, and once', () => {
    const steps = planned(context);
    expect(steps.map(({ id, summary: words }) => `${id}: ${words}`)).toEqual([
      'cp-1/user-manifests/apply: apply 3 objects of spec.addons.manifests',
    ]);
    const states = statesAfter(steps, {});
    expect(makePlan({ phases: [userManifests] }, { ...context, states }, states).steps).toEqual([]);
  });

  test('are in no plan with their text, which may hold secrets', () => {
    expect(JSON.stringify(planned(context))).not.toContain(SECRET);
  });

  test('are applied again when their text changed, or one of their objects is gone', () => {
    const states = statesAfter(planned(context), {});
    const edited = { ...context, states, manifests: { ...wanted, text: `${wanted.text}# a word\n` } };
    expect(makePlan({ phases: [userManifests] }, edited, states).steps.map(({ reason }) => reason)).toEqual(['not done']);
    const lines = states['cp-1']!.probes['objects']!.split('\n').filter((line) => !line.includes('keys'));
    expect(planned(context, ...lines).map(({ reason }) => reason)).toEqual(['missing: object v1 Secret shop/keys']);
  });

  test('are not applied again for a Job that the cluster was to delete when it is done', () => {
    const job = (name: string, spec: string): string => `{ apiVersion: batch/v1, kind: Job, metadata: { name: ${name} }, spec: ${spec} }`;
    const jobs = manifests(job('goes', '{ ttlSecondsAfterFinished: 0 }'), job('stays', '{}'));
    const reasons = (...lines: string[]) =>
      planned({ ...context, manifests: jobs }, `manifests ${sha256Of(jobs.text)}`, ...lines).map(({ reason }) => reason);
    expect(reasons('object batch/v1 Job /stays')).toEqual([]);
    expect(reasons()).toEqual(['missing: object batch/v1 Job /stays']);
  });

  test('are deleted by name when they left the files, what others live in last', () => {
    const steps = planned(
      { ...context, deleteData: true, manifests: manifests(object('ConfigMap', 'plain', 'default')) },
      recorded('Namespace', 'shop'),
      recorded('Secret', 'keys', 'shop'),
      recorded('ConfigMap', 'plain'),
    );
    expect(steps.map(({ summary: words }) => words)).toEqual([
      'apply the object of spec.addons.manifests',
      'delete 2 objects no longer in spec.addons.manifests',
    ]);
    expect(steps[1]!.deletes).toEqual([{ what: 'Secret shop/keys' }, { what: 'Namespace shop, with everything in it' }]);
    const { script } = steps[1]!.action as ScriptAction;
    expect(script.indexOf(recorded('Secret', 'keys', 'shop'))).toBeLessThan(script.indexOf(recorded('Namespace', 'shop')));
  });

  test('are deleted only where the object itself tells that it was applied: anybody may have written the record', () => {
    const steps = planned(
      { ...context, manifests: manifests() },
      recorded('ConfigMap', 'ours'),
      'object v1 ConfigMap /ours',
      'made object v1 ConfigMap /ours',
      recorded('Namespace', 'precious'),
      'object v1 Namespace /precious',
      recorded('Namespace; reboot', 'x'),
      recorded('ConfigMap', '../x'),
      '{"apiVersion":"v1","kind":"List","items":[]}',
      '{ broken',
    );
    expect(steps.map(({ summary: words }) => words)).toEqual([
      'delete 1 object no longer in spec.addons.manifests; leave what is not of spec.addons.manifests, though it is listed there: Namespace precious',
    ]);
    const { script } = steps[0]!.action as ScriptAction;
    expect(script).toContain(recorded('ConfigMap', 'ours'));
    expect(script).not.toMatch(/precious|reboot|\.\.\/x|"List"|broken/);
  });

  test('are named where somebody changed them, before their new text goes over that', () => {
    const told = (manager: string, fields: object): string =>
      `owner ${JSON.stringify({ manager, subresource: '', object: 'ConfigMap/default/plain', fields })}`;
    const edited = [told('slipway-manifests', { 'f:data': {} }), told('kubectl-edit', { 'f:data': { 'f:a': {} } })].map((line) =>
      line.replace('"f:data":{}', '"f:data":{".":{}}'),
    );
    expect(planned(context, ...edited).map(({ summary: words }) => words)).toEqual([
      'apply 3 objects of spec.addons.manifests, overwriting external changes: data.a of ConfigMap plain',
    ]);
  });

  test('are not deleted because another version of their API, or the namespace default, is written now', () => {
    const steps = planned({ ...context, manifests: manifests(object('ConfigMap', 'plain', 'default')) }, recorded('ConfigMap', 'plain'));
    expect(steps.at(-1)!.summary).toBe('update the record of applied objects');
    expect((steps.at(-1)!.action as ScriptAction).script).not.toContain('kubectl delete');
  });

  test('are the same when their kind was written in lower case before', () => {
    const steps = planned({ ...context, manifests: manifests(object('Namespace', 'shop')) }, recorded('namespace', 'shop'));
    expect(steps.at(-1)!.summary).toBe('update the record of applied objects');
  });

  test('are the same whatever namespace is written into one that belongs to none', () => {
    const there = [
      recorded('Namespace', 'shop', 'stray'),
      'object v1 Namespace /shop',
      'made object v1 Namespace /shop',
      'unscoped v1 Namespace',
    ];
    const stray = manifests(object('Namespace', 'shop', 'stray'));
    expect(planned({ ...context, manifests: stray }, ...there, `manifests ${sha256Of(stray.text)}`)).toEqual([]);
    const steps = planned({ ...context, manifests: manifests(object('Namespace', 'shop')) }, ...there);
    expect((steps.at(-1)!.action as ScriptAction).script).toContain("LEFT=''\n");
  });

  test('are planned as they were read: with many aliases, with merge keys, and in a List', () => {
    const aliases = Array.from({ length: 200 }, (_, i) => `k${i}: *a`).join(', ');
    const item = `{ apiVersion: v1, kind: Secret, metadata: { name: keys }, data: { <<: { a: &a ${SECRET} }, ${aliases} } }`;
    const edit = { manager: 'kubectl-edit', subresource: '', object: 'Secret/default/keys', fields: { 'f:data': { 'f:a': {} } } };
    const steps = planned(
      { ...context, manifests: manifests(`apiVersion: v1\nkind: List\nitems: [${item}]`) },
      `owner ${JSON.stringify(edit)}`,
    );
    expect(steps[0]!.summary).toBe('apply the object of spec.addons.manifests, overwriting external changes: data.a of Secret keys');
    expect(JSON.stringify(steps)).not.toContain(SECRET);
  });

  test.each(['default', 'kube-system', 'kube-public', 'kube-node-lease', 'shop'])('do not take the needed Namespace %s along', (name) => {
    const rest = manifests(object('Secret', 'keys', 'shop'));
    const prune = planned({ ...context, manifests: rest }, recorded('Namespace', name)).at(-1)!;
    expect(prune.summary).toBe(`keep but stop tracking objects that left spec.addons.manifests and are still needed: Namespace ${name}`);
    expect((prune.action as ScriptAction).script).toContain("LEFT=''\n");
  });

  test('do not take along a definition that one of them may be of', () => {
    const type = { apiVersion: 'apiextensions.k8s.io/v1', kind: 'CustomResourceDefinition' };
    const definition = (name: string, spec?: object): string => JSON.stringify({ ...type, metadata: { name }, spec });
    const lamp = '{ apiVersion: example.com/v1, kind: Lamp, metadata: { name: desk } }';
    const lamps = definition('lamps.example.com', { group: 'example.com', names: { kind: 'Lamp' } });
    const pruned = (name: string, ...texts: string[]) =>
      planned({ ...context, deleteData: true, manifests: manifests(...texts) }, definition(name)).at(-1)!.summary;
    expect(pruned('lamps.example.com', lamp)).toMatch(/^keep but stop tracking /);
    expect(pruned('lamps.example.org', lamp)).toMatch(/^delete /);
    expect(pruned('desks.example.com', lamp, lamps)).toMatch(/^delete /);
  });

  test('leave nothing of ours behind when the field is emptied', () => {
    const steps = planned({ ...context, manifests: manifests() }, recorded('ConfigMap', 'plain'));
    expect(steps.map(({ summary: words }) => words)).toEqual(['delete 1 object no longer in spec.addons.manifests']);
    expect((steps[0]!.action as ScriptAction).script).toContain("WANTED=''\n");
    expect(planned({ ...context, manifests: manifests() })).toEqual([]);
  });

  test('are left alone where they were not read, and where the control plane is outside of the limit', () => {
    expect(planned(contextOf(), recorded('ConfigMap', 'plain'))).toEqual([]);
    expect(planned({ ...context, limit: ['w-1'] })).toEqual([]);
  });

  // As Kubernetes 1.37 says it.
  const typed = 'Error from server: failed to create typed patch object (default/a; /v1, Kind=Secret): .stringData';
  const parsing = 'error: error parsing a.yaml: error converting YAML to JSON: yaml:';
  test.each([
    [`${typed}.pin: expected string`, ', got &value.valueUnstructured{Value:48151623}'],
    [`${typed}: expected map`, ', got &{a=b\nc=hunter22}'],
    [`${parsing} invalid map key`, ': map[interface {}]interface {}{"hunter22":interface {}(nil)}'],
    [`${parsing} cannot decode !!str`, ' `hunter22` as a !!int'],
    ['The Secret "a" is invalid: one\nThe Secret "b" is invalid: two', ''],
  ])('are refused without the value that is quoted: %s', async (words, quoted) => {
    const directory = await mkdtemp(join(tmpdir(), 'slipway-manifests-'));
    const kubectl = `kubectl() { case $* in *' -f /'*) printf '%s\\n' "$SAID" >&2; return 1 ;; *' -f -') cat ;; esac; }\n`;
    const script = (planned(context)[0]!.action as ScriptAction).script.replaceAll(KUBECTL, 'kubectl').replaceAll(RUN, directory);
    const { all, exitCode } = await execa('sh', ['-c', kubectl + script], {
      input: wanted.text,
      env: { SAID: words + quoted },
      all: true,
      reject: false,
    });
    await rm(directory, { recursive: true });
    expect(exitCode).toBe(1);
    expect(all.slice(-words.length)).toBe(words);
  });

  test.each([
    ['nothing where the cluster has them', sha256Of(wanted.text), ':', false],
    [
      'nothing where it tells so at the second attempt',
      sha256Of(wanted.text),
      '[ -e asked ] || { : >asked; echo refused >&2; false; }',
      false,
    ],
    ['all where it has another text', sha256Of('another'), ':', true],
    ['all where an object is gone', sha256Of(wanted.text), 'echo "Error from server (NotFound): gone" >&2; false', true],
  ])('that were planned while the API was down apply %s', async (_, digest, get, applies) => {
    const directory = await mkdtemp(join(tmpdir(), 'slipway-manifests-'));
    const objects = [recorded('Namespace', 'shop'), recorded('Secret', 'keys', 'shop'), recorded('ConfigMap', 'plain')].join('\n');
    const kubectl = `kubectl() { case $* in
  *.digest*) echo ${digest} ;; *.objects*) echo "$OBJECTS" ;; get*) ${get} ;; *' -f /'*) : >applied ;; *) cat ;;
esac; }\n`;
    const script = (planned(context)[0]!.action as ScriptAction).script.replaceAll(KUBECTL, 'kubectl').replaceAll(RUN, directory);
    await execa('sh', ['-ec', kubectl + script], { input: wanted.text, env: { OBJECTS: objects }, cwd: directory });
    const left = await readdir(directory);
    await rm(directory, { recursive: true });
    expect(left.includes('applied')).toBe(applies);
  });

  test('are forgotten when their kind is gone, whatever the API server warns of', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'slipway-manifests-'));
    const kubectl = `kubectl() { case $1 in get) printf '%s\\n' "$SAID" >&2; return 1 ;; *) echo "$*" >asked ;; esac; }\n`;
    const [step] = planned({ ...context, manifests: manifests() }, recorded('Lamp', 'desk'));
    const script = (step!.action as ScriptAction).script.replaceAll(KUBECTL, 'kubectl').replaceAll(RUN, directory);
    const SAID = 'Warning: v1 Endpoints is deprecated in v1.33+\nerror: no matches for kind "Lamp" in version "v1"';
    await execa('sh', ['-ec', kubectl + script], { env: { SAID }, cwd: directory, timeout: 4000 });
    const left = await readdir(directory);
    await rm(directory, { recursive: true });
    expect(left).toEqual(['asked']);
  });

  test('become scripts that a POSIX shell can read', async () => {
    for (const { action } of planned(context, recorded('ConfigMap', 'gone')))
      await execa('sh', ['-n'], { input: (action as ScriptAction).script });
  });
});
