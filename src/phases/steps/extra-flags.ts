import type { Flag } from '../../components/component.ts';

/** Who names one of these means one more, as with upstream's defaults: in the place of ours it would take NodeRestriction away unseen. */
const LISTS = ['enable-admission-plugins', 'feature-gates'];

/** A flag of ours, and the user's with which the daemon would not start beside it (kubernetes, pkg/kubeapiserver/options/authorization.go). */
const GIVES_WAY: Readonly<Record<string, string>> = { 'authorization-mode': 'authorization-config' };

const itemsOf = (list = ''): string[] => list.split(',').flatMap((item) => item.trim() || []);
const nameOf = (item: string): string => item.split('=')[0]!;

/** The user's own flags win over ours, and in a list each item does. */
export function withExtra(flags: readonly Flag[], extra: Readonly<Record<string, string>>): Flag[] {
  // EventRateLimit ends the API server unless that file has a section for it.
  const unconfigured = 'admission-control-config-file' in extra ? ['EventRateLimit'] : [];
  const disabled = [...itemsOf(extra['disable-admission-plugins']), ...unconfigured];
  const kept = flags.flatMap((flag): Flag[] => {
    const { name, value } = flag;
    if (!LISTS.includes(name)) return name in extra || (GIVES_WAY[name] ?? name) in extra ? [] : [flag];
    const own = itemsOf(extra[name]);
    const ours = itemsOf(value).filter((item) => ![...own.map(nameOf), ...disabled].includes(nameOf(item)));
    return [{ name, value: [...ours, ...own].join(',') }];
  });
  const others = Object.entries(extra).filter(([name]) => !kept.some((flag) => flag.name === name));
  return [...kept, ...others.map(([name, value]) => ({ name, value }))];
}
