import { describe, expect, test } from '@jest/globals';
import { parseAllDocuments } from 'yaml';
import { apply } from '../../../playbooks/apply.ts';
import { packageText, templateNames } from '../../../src/base/package-root.ts';
import { programDirectories } from '../../../src/checks/preflight/fapolicyd.ts';
import { CONTROL_PLANE_TAINT } from '../../../src/config/taints.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { createRenderer, unitWord } from '../../../src/phases/context/templates.ts';
import { contextOf } from './context.ts';

const templates = templateNames();

describe('rendering', () => {
  test('escapes nothing as HTML, and refuses a name that the data does not have', () => {
    const render = createRenderer({ a: '{{x}}', b: '{{yaml x}}' });
    expect(render('a', { x: '"a" & b=c' })).toBe('"a" & b=c');
    expect(() => render('a', {})).toThrow();
    expect(render('b', { x: 'one\ntwo: 3' })).toBe('"one\\ntwo: 3"');
  });

  test('writes words of ExecStart as systemd reads them', () => {
    expect(unitWord('--a=b')).toBe('--a=b');
    expect(unitWord('--a=50%')).toBe('--a=50%%');
    expect(unitWord('--a=$HOME')).toBe('--a=$$HOME');
    expect(unitWord('--a=b c "d" \\')).toBe('"--a=b c \\"d\\" \\\\"');
  });
});

describe('what the cluster file says', () => {
  const written = (context: Context, ending: string): string =>
    makePlan(apply, context, {})
      .steps.flatMap(({ host, action }) =>
        host === 'cp-1' && action.kind === 'file' && action.path.endsWith(ending) && 'text' in action.content ? action.content.text : [],
      )
      .join();

  test('of kube-proxy is not beside a --config, with which it would be ignored', () => {
    const unit = written(
      contextOf("  components: { kube-proxy: { args: { metrics-bind-address: '0.0.0.0:10249' } } }"),
      'kube-proxy.service',
    );
    expect(unit.match(/--(config|metrics-bind-address)\S*/g)).toEqual(['--metrics-bind-address=0.0.0.0:10249']);
  });

  test('of a slow load balancer is time that systemd leaves an API server', () => {
    const unit = written(contextOf('  api: { endpoint: { host: lb.example, noticeSeconds: 60 } }'), 'kube-apiserver.service');
    expect(unit.match(/(TimeoutStopSec|shutdown-delay-duration)=\d+/g)).toEqual(['TimeoutStopSec=86', 'shutdown-delay-duration=60']);
  });

  test('of a taint that a control plane has anyway is there once', () => {
    const context = contextOf('', (cluster) => ({
      ...cluster,
      hosts: cluster.hosts.map((host) => ({ ...host, taints: [CONTROL_PLANE_TAINT] })),
    }));
    expect(written(context, '10-taints.conf').split(CONTROL_PLANE_TAINT.key)).toHaveLength(2);
  });
});

describe('templates', () => {
  test.each(templates.filter((name) => /\.yaml\.hbs$|^kubeconfig/.test(name)))(
    '%s interpolates values through a helper, so that none can add a key',
    (name) => {
      const text = packageText(`templates/${name}`);
      const bare = [...text.matchAll(/\{\{\s*([^#/!}][^}]*)\}\}/g)]
        .map((match) => match[1]!.trim())
        .filter((inner) => !/^(yaml|json|flag|else)\b/.test(inner));
      // Checked by the cluster file's own schema: domain names, numbers, addresses, a fixed list. Paths and names of our own.
      const checked = ['clusterDomain', 'address', 'replicas', 'this', 'port', '../port', 'this.domain', 'this.servers', 'upstream'];
      const safe = [...checked, 'pod', 'certificate', 'key', 'authority', 'kubeletAuthorities', 'removed', 'record', 'flannelGroup'];
      expect(bare.filter((inner) => !safe.includes(inner))).toEqual([]);
    },
  );

  test('of scripts are written where fapolicyd lets them run', () => {
    const scripts = makePlan(apply, contextOf(), {}).steps.flatMap(({ action }) =>
      action.kind === 'file' && action.mode.startsWith('07') ? [action.path] : [],
    );
    expect(scripts).not.toEqual([]);
    expect(scripts.filter((path) => !programDirectories(contextOf()).some((directory) => path.startsWith(`${directory}/`)))).toEqual([]);
  });

  test('render, for a whole cluster, to files that their readers can parse', () => {
    const { steps } = makePlan(apply, contextOf(), {});
    const files = steps.flatMap(({ action }) =>
      action.kind === 'file' && 'text' in action.content ? [{ path: action.path, text: action.content.text }] : [],
    );
    expect(files.length).toBeGreaterThan(40);
    for (const { path, text } of files) {
      expect(text).not.toMatch(/undefined|\[object|\{\{/);
      if (path.endsWith('.json')) JSON.parse(text);
      if (/\.(yaml|conf)$/.test(path) && !/sysctl|modules|service\.d|logind|tmpfiles/.test(path))
        for (const document of parseAllDocuments(text)) expect(document.errors).toEqual([]);
      if (path.endsWith('.service') && !/-(defrag|certificates|fence|snapshot|boot)\.service$/.test(path))
        for (const section of ['[Unit]', '[Service]', '[Install]\nWantedBy=multi-user.target\n', 'SLIPWAY_INPUTS='])
          expect(text).toContain(section);
    }
  });
});
