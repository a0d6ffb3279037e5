import { isEnabled, type Addon, type HostFile, type Template } from '../../addons/addon.ts';
import { catalog } from '../../addons/catalog/index.ts';
import { entriesIn, type ObjectSet } from '../../addons/object-set.ts';
import type { TemplateSets } from '../../addons/state.ts';
import { sha256Of } from '../../base/digest.ts';
import { once } from '../../base/once.ts';
import { controlPlanes } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { oncePerContext, plannedHosts, type Context } from '../context/context.ts';
import { certificateState, referenceState } from '../issue-certificates.ts';
import { observerOf } from '../observer.ts';

/** One template of a built-in add-on. */
export interface BuiltIn {
  addon: Addon;
  template: Template;
}

/** The templates of the whole catalog, enabled or not. */
export const builtIns = oncePerContext((context): BuiltIn[] =>
  catalog.flatMap((addon) => addon.source(context).map((template) => ({ addon, template }))),
);

export const enabledBuiltIns = (context: Context): BuiltIn[] => builtIns(context).filter(({ addon }) => isEnabled(addon, context.cluster));

/**
 * The control plane that applies the add-on: the one with its certificates, or else the observer. Undefined if the plan may not touch it.
 */
export function hostFor(context: Context, addon: Addon | undefined): Host | undefined {
  const first = controlPlanes(context.cluster)[0]!;
  const observer = observerOf(context);
  if (!addon?.certificates) return observer;
  return first === observer || (observer && plannedHosts(context).includes(first)) ? first : undefined;
}

/** The template's text. Without `files`, its host files are empty, which is enough to know its objects and their fields. */
export function textOf(context: Context, { path, data, hostFiles = {} }: Template, files: Readonly<Record<string, string>> = {}): string {
  return context.render(path, { ...data, ...Object.fromEntries(Object.keys(hostFiles).map((name) => [name, files[name] ?? ''])) });
}

const setsIn = oncePerContext((context) =>
  once(({ addon, template }: BuiltIn): ObjectSet => {
    const text = textOf(context, template);
    const issued = [...new Set(Object.values(template.hostFiles ?? {}).map(({ from }) => generationOf(context, from)))].join(', ');
    return { name: template.name, addon: addon.name, source: 'built-in', entries: entriesIn(text), digest: sha256Of(text + issued) };
  }),
);

export const setOf = (context: Context, builtIn: BuiltIn): ObjectSet => setsIn(context)(builtIn);

export const templateSets =
  (context: Context): TemplateSets =>
  (name) => {
    const builtIn = builtIns(context).find(({ template }) => template.name === name);
    return builtIn && setOf(context, builtIn);
  };

/** A value that changes whenever the file is reissued, and is known before the file exists. */
function generationOf(context: Context, from: HostFile['from']): string {
  if (typeof from === 'string') return `${from} ${referenceState(context, from).generation}`;
  const host = controlPlanes(context.cluster)[0]!;
  // Certificate generations are counted per host, so the host name is needed too.
  return `certificate ${certificateState(context, host, from).generation} of ${host.name}`;
}
