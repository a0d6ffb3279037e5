import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../../base/errors.ts';
import type { Inventory } from './ansible-parse.ts';
import { type Collector, HostListError, mappingOf } from './host-list.ts';
import { readText, readYaml } from './read-text.ts';

const EXTENSION = /\.(?:ya?ml|json)$/;

/** Adds the variables in group_vars and host_vars beside the inventory, which take precedence over those in it. */
export function addVariableFiles({ groups, hosts }: Inventory, directory: string, into: Collector): void {
  for (const [folder, owners] of [['group_vars', groups] as const, ['host_vars', hosts] as const]) {
    if (!existsSync(join(directory, folder))) continue;
    for (const entry of readdirSync(join(directory, folder), { withFileTypes: true })) {
      const owner = owners.get(entry.name) ?? owners.get(entry.name.replace(EXTENSION, ''));
      if (owner === undefined) continue;
      const path = join(folder, entry.name);
      for (const file of entry.isDirectory() ? filesIn(directory, path) : [path]) {
        try {
          const text = readText(join(directory, file));
          if (text.startsWith('$ANSIBLE_VAULT')) into.differs('not read, because it is encrypted', file);
          else owner.variables.push(mappingOf(readYaml(text)));
        } catch (error) {
          throw new HostListError(`${file}: ${messageOf(error)}`);
        }
      }
    }
  }
}

const filesIn = (directory: string, folder: string): string[] =>
  readdirSync(join(directory, folder), { withFileTypes: true })
    .filter((entry) => !entry.isDirectory() && (EXTENSION.test(entry.name) || !entry.name.includes('.')))
    .map(({ name }) => join(folder, name))
    .sort();
