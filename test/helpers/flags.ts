import { expect } from '@jest/globals';
import { printedFlags } from '../../src/artifacts/help.ts';
import { declarations } from '../../src/components/declare.ts';
import type { Facts } from '../../src/facts/facts.ts';
import type { Context } from '../../src/phases/context/context.ts';
import { flagsFor } from '../../src/phases/steps/install.ts';
import { contextOf } from '../unit/phases/context.ts';
import { binaryOf } from './binaries.ts';

/** With all that makes components get other flags. */
function unusual(version: string): Context {
  const context = contextOf(`  kubernetes: { version: ${version} }\n  network: { flannel: { store: etcd } }`, (cluster) => ({
    ...cluster,
    hosts: cluster.hosts.map((host) => ({ ...host, interface: 'eth0' })),
  }));
  const facts = Object.entries(context.facts).map(([host, found]): [string, Facts] => [
    host,
    { ...found, containerdBeside: true, hostname: 'renamed', cluster: { ...found.cluster!, host } },
  ]);
  return { ...context, facts: Object.fromEntries(facts) };
}

/** The flags that a component gets with this version of Kubernetes, and that its binary does not print. Builds it where the cache lacks it. */
export async function unknownFlags(component: string, version: string): Promise<string[]> {
  const printed = (await printedFlags(await binaryOf(component, version)))!;
  expect(printed.length).toBeGreaterThan(4);
  return [contextOf(`  kubernetes: { version: ${version} }`), unusual(version)]
    .flatMap((context) => context.cluster.hosts.flatMap((host) => declarations(context, host)))
    .filter((declared) => declared.component.name === component)
    .flatMap(({ declaration }) => flagsFor(declaration.unit!.flags ?? [], version).map(({ name }) => name))
    .filter((name) => !printed.includes(name));
}
