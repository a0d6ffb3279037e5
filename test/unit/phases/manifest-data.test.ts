import { describe, expect, test } from '@jest/globals';
import { sha256Of } from '../../../src/base/digest.ts';
import { parseManifests, type ManifestObject } from '../../../src/config/manifests.ts';
import type { EngineEvent } from '../../../src/engine/events.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState } from '../../../src/engine/state.ts';
import type { ScriptAction, Step } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { presence, stub } from '../../../src/phases/manifests/record.ts';
import { userManifests } from '../../../src/phases/user-manifests.ts';
import { warnOfKeptData } from '../../../src/verbs/guards/kept-data.ts';
import { contextOf } from './context.ts';

const objectOf = (apiVersion: string, kind: string): ManifestObject => ({ apiVersion, kind, name: 'shop' });
const applied = (object: ManifestObject): string[] => [stub(object), `object ${presence(object)}`, `made object ${presence(object)}`];

/** The files are empty now, and the probe printed these lines. */
function outcome(lines: readonly string[], deleteData = false): { steps: readonly Step[]; warnings: EngineEvent[] } {
  const states = { 'cp-1': { ...emptyState, probes: { objects: [`manifests ${sha256Of('')}`, ...lines].join('\n') } } };
  const context: Context = { ...contextOf(), manifests: parseManifests([]), states, deleteData };
  const warnings: EngineEvent[] = [];
  warnOfKeptData(context, { emit: (event) => void warnings.push(event) });
  return { steps: makePlan({ phases: [userManifests] }, context, states).steps, warnings };
}

const scriptOf = ([step]: readonly Step[]): string => (step!.action as ScriptAction).script;

describe('an object that is no longer in the manifests', () => {
  test.each([
    ['v1', 'Namespace'],
    ['v1', 'PersistentVolumeClaim'],
    ['v1', 'PersistentVolume'],
    ['apiextensions.k8s.io/v1', 'CustomResourceDefinition'],
    ['postgresql.example.com/v1', 'Cluster'],
    ['snapshot.storage.k8s.io/v1', 'VolumeSnapshot'],
  ])('is kept and listed without --delete-data, and deleted with it: %s %s', (apiVersion, kind) => {
    const lines = applied(objectOf(apiVersion, kind));
    expect(outcome(lines)).toMatchObject({
      steps: [],
      warnings: [{ message: expect.stringContaining(`${kind} shop`), hint: expect.stringContaining('--delete-data') }],
    });
    expect(outcome(lines, true)).toMatchObject({
      steps: [{ deletes: [{ what: expect.stringContaining(`${kind} shop, with `) }] }],
      warnings: [],
    });
  });

  test.each([
    ['v1', 'ConfigMap'],
    ['apps/v1', 'StatefulSet'],
    ['rbac.authorization.k8s.io/v1', 'ClusterRoleBinding'],
    ['networking.k8s.io/v1', 'Ingress'],
  ])('is deleted when it holds no user data: %s %s', (apiVersion, kind) => {
    expect(outcome(applied(objectOf(apiVersion, kind)))).toMatchObject({ steps: [{ deletes: [{ what: `${kind} shop` }] }], warnings: [] });
  });

  test('is kept when it is a StatefulSet that would take its claims along', () => {
    const set = objectOf('apps/v1', 'StatefulSet');
    expect(outcome([...applied(set), `deletes-claims object ${presence(set)}`])).toMatchObject({ steps: [], warnings: [{}] });
  });

  test('stays in the record while it is kept and others are deleted', () => {
    const [namespace, note] = [objectOf('v1', 'Namespace'), objectOf('v1', 'ConfigMap')];
    const script = scriptOf(outcome([...applied(namespace), ...applied(note)]).steps);
    expect(script).toContain(`LEFT='${stub(note)}'\nWANTED='${stub(namespace)}'\n`);
  });

  test.each([objectOf('v1', 'Namespace'), objectOf('apps/v1', 'StatefulSet')])(
    'is not deleted when the probe did not see it: $kind',
    (object) => {
      expect(scriptOf(outcome([stub(object)]).steps)).toContain("LEFT=''\n");
    },
  );
});
