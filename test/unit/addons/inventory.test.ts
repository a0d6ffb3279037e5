import { expect, test } from '@jest/globals';
import { configMapsOf, emptyInventory, inventoriesIn, type Inventory } from '../../../src/addons/inventory.ts';
import { sha256Of } from '../../../src/base/digest.ts';

const inventoryOf = (count: number, name: (i: number) => string = (i) => `object-${i}`): Inventory => ({
  ...emptyInventory({ name: 'manifests', addon: 'manifests', source: 'manifests' }),
  digest: 'abc',
  entries: Array.from({ length: count }, (_, i) => ({ apiVersion: 'v1', kind: 'ConfigMap', namespace: 'n'.repeat(63), name: name(i) })),
});
const namesIn = (inventory: Inventory | undefined): string[] => inventory!.entries.map(({ name }) => name).toSorted();

test('an inventory of 20,000 objects with the longest names fits into its ConfigMaps, and reads back', () => {
  const inventory = inventoryOf(20_000, (i) => sha256Of(String(i)).padEnd(253, 'x'));
  const configMaps = configMapsOf(inventory);
  expect(Math.max(...configMaps.map((one) => JSON.stringify(one).length))).toBeLessThan(2 ** 19);
  const read = inventoriesIn(configMaps).get('manifests');
  expect([read!.digest, read!.stored.shards, namesIn(read).join() === namesIn(inventory).join()]).toEqual(['abc', 32, true]);
});

test('an interrupted write of a growing inventory loses no object', () => {
  const before = inventoryOf(1500);
  const written = configMapsOf({ ...inventoryOf(5000), stored: { shards: 2, legacy: false } });
  for (const done of written.keys()) {
    const stored = new Map([...configMapsOf(before), ...written.slice(0, done)].map((one) => [one.metadata.name, one]));
    const listed = new Set(namesIn(inventoriesIn([...stored.values()]).get('manifests')));
    expect(namesIn(before).filter((name) => !listed.has(name))).toEqual([]);
  }
});

test('the ConfigMaps of earlier releases are read as inventories, without lines that name no object', () => {
  const objects = [
    '{"apiVersion":"v1","kind":"Secret","metadata":{"namespace":"shop","name":"keys"}}',
    '{"apiVersion":"v1","kind":"Namespace; reboot","metadata":{"name":"x"}}',
    '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"../x"}}',
    '{"apiVersion":"v1","kind":"List","items":[]}',
    '{ broken',
  ].join('\n');
  const read = inventoriesIn([
    { metadata: { name: 'slipway' }, data: { coredns: 'c0' } },
    { metadata: { name: 'slipway-manifests' }, data: { digest: '', objects } },
  ]);
  expect([...read.values()]).toMatchObject([
    { name: 'coredns', source: 'built-in', digest: 'c0', pending: false, stored: { legacy: true } },
    { name: 'manifests', pending: true, entries: [{ apiVersion: 'v1', kind: 'Secret', namespace: 'shop', name: 'keys' }] },
  ]);
});
