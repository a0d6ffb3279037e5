import type { Flag } from '../../components/component.ts';

/** List flags whose user values are added to Slipway's, as with upstream defaults. Replacing them would silently drop NodeRestriction. */
const LISTS = ['enable-admission-plugins', 'feature-gates'];

/** Maps a default flag to the user flag that conflicts with it and replaces it (kubernetes, pkg/kubeapiserver/options/authorization.go). */
const REPLACED_BY: Readonly<Record<string, string>> = { 'authorization-mode': 'authorization-config' };

const itemsOf = (list = ''): string[] => list.split(',').flatMap((item) => item.trim() || []);
const nameOf = (item: string): string => item.split('=')[0]!;

/** Merges the user's flags over the defaults. List flags are merged item by item. */
export function withExtra(flags: readonly Flag[], extra: Readonly<Record<string, string>>): Flag[] {
  // With EventRateLimit, the API server exits unless that file has a section for the plugin.
  const unconfigured = 'admission-control-config-file' in extra ? ['EventRateLimit'] : [];
  const disabled = [...itemsOf(extra['disable-admission-plugins']), ...unconfigured];
  const kept = flags.flatMap((flag): Flag[] => {
    const { name, value } = flag;
    if (!LISTS.includes(name)) return name in extra || (REPLACED_BY[name] ?? name) in extra ? [] : [flag];
    const own = itemsOf(extra[name]);
    const ours = itemsOf(value).filter((item) => ![...own.map(nameOf), ...disabled].includes(nameOf(item)));
    return [{ name, value: [...ours, ...own].join(',') }];
  });
  const others = Object.entries(extra).filter(([name]) => !kept.some((flag) => flag.name === name));
  return [...kept, ...others.map(([name, value]) => ({ name, value }))];
}
