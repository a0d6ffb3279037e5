import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { repair } from '../../../playbooks/repair.ts';
import { sha256Of } from '../../../src/base/digest.ts';
import { packageText } from '../../../src/base/package-root.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { HostState } from '../../../src/engine/state.ts';
import type { Step } from '../../../src/engine/step.ts';
import { inEarlierWording, REWORDINGS } from '../../../src/formats/rewordings.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { contextOf, statesAfter } from './context.ts';
import { digest, installed } from './installed.ts';

const UNIT = '/etc/systemd/system/kubelet.service';
const CONFIG = '/var/lib/kubelet/config.yaml';

/** A cluster that was installed in the earlier wording, as this release plans for it with `spec` in the cluster file. */
function earlierCluster(spec = ''): Context {
  const fresh = contextOf();
  const render: Context['render'] = (template, data) => inEarlierWording(template, fresh.render(template, data));
  // `installed` caches by JSON, which does not include the renderer.
  const { states } = installed({ ...fresh, render, now: fresh.now - 1 });
  return { ...installed(contextOf(spec)).context, states };
}

const withWorker = (context: Context, change: (state: HostState) => Partial<HostState>): Context => ({
  ...context,
  states: { ...context.states, 'w-1': { ...context.states['w-1']!, ...change(context.states['w-1']!) } },
});

const planned = (context: Context, playbook = apply): readonly Step[] => makePlan(playbook, context, context.states).steps;

/** The digests of the files that the steps write from templates on w-1, by path. */
const written = (steps: readonly Step[]): Record<string, string> =>
  Object.fromEntries(
    steps.flatMap(({ host, action }) =>
      host === 'w-1' && action.kind === 'file' && 'text' in action.content ? [[action.path, sha256Of(action.content.text)]] : [],
    ),
  );

const onWorker = ({ states }: Context, ...paths: string[]): Record<string, string> =>
  Object.fromEntries(paths.map((path) => [path, states['w-1']!.files[path]!.sha256]));

// If a template has changed in more than its wording, its hosts are updated anyway: remove its rewordings.
test.each(Object.keys(REWORDINGS))('%s in the earlier wording is the template of commit 6b6f7f8f', (template) => {
  const released = readFileSync('test/fixtures/formats/6b6f7f8f/templates.sha256', 'utf8').split('\n');
  expect(released).toContain(`${sha256Of(inEarlierWording(template, packageText(`templates/${template}`)))}  ${template}`);
});

describe('a cluster that was installed before comments were reworded', () => {
  test('has other files than a new cluster, and nothing to apply', () => {
    const context = earlierCluster();
    const { context: recent } = installed(contextOf());
    for (const path of [UNIT, CONFIG]) expect(onWorker(context, path)).not.toEqual(onWorker(recent, path));
    expect(planned(context)).toEqual([]);
  });

  test('keeps its files on a host that has lost its record', () => {
    expect(written(planned(withWorker(earlierCluster(), () => ({ recorded: {} }))))).toEqual({});
  });

  test.each([UNIT, CONFIG])('has an edit of %s repaired as drift, to the text that the running unit was started with', (path) => {
    const context = earlierCluster();
    const edited = withWorker(context, ({ files }) => ({ files: { ...files, [path]: { ...files[path]!, sha256: digest('e') } } }));
    const steps = planned(edited, repair);
    expect(written(steps)).toEqual(onWorker(context, path));
    const digests = steps.flatMap(({ action }) => (action.kind === 'unit' ? [action.digest] : []));
    expect(digests.filter((one) => one !== context.states['w-1']!.units['kubelet.service']!.digest)).toEqual([]);
  });

  test('gets the current wording in the files that a real change touches, and is up to date afterwards', () => {
    const context = earlierCluster('  components: { kubelet: { args: { v: 3 } } }');
    const steps = planned(context);
    expect(Object.keys(written(steps))).toEqual([UNIT]);
    expect(steps.find(({ id }) => id === `w-1/kubelet/file${UNIT}`)!.action).toMatchObject({
      content: { text: expect.stringContaining(REWORDINGS['kubelet/kubelet.service.hbs']![0]![0]) },
    });
    expect(planned({ ...context, states: statesAfter(steps, context.states) })).toEqual([]);
  });

  test('installs a new host in the current wording', () => {
    const { context: recent } = installed(contextOf());
    const context = withWorker(earlierCluster(), ({ files }) => ({
      files: Object.fromEntries(Object.entries(files).filter(([path]) => /\.(crt|key)$/.test(path))),
      units: {},
      recorded: {},
    }));
    expect(written(planned(context))).toMatchObject(onWorker(recent, UNIT, CONFIG));
  });
});
