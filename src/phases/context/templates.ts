import Handlebars from 'handlebars';
import { bug } from '../../base/errors.ts';
import { onceForEqual, oncePerText } from '../../base/once.ts';
import type { Flag } from '../../components/component.ts';
import { precompiled } from './precompiled.ts';

export type Render = (template: string, data: Readonly<Record<string, unknown>>) => string;

/**
 * Renders templates whose texts are passed in, keyed by their path under templates/. Nothing is HTML-escaped, and a name that is missing
 * from the data is an error. Values that could break out of their line go through a helper: `yaml`, `json`, `flag` or `word`.
 */
export function createRenderer(texts: Readonly<Record<string, string>>): Render {
  const handlebars = Handlebars.create();
  handlebars.registerHelper(helpers);
  const compiled = oncePerText((template) => {
    const text = texts[template];
    if (text === undefined) throw bug(`there is no template ${template}`);
    const known = precompiled.get(text);
    return onceForEqual(known === undefined ? handlebars.compile(text, options()) : handlebars.template(known));
  });
  return (template, data) => compiled(template)(data);
}

/** The JavaScript source of the `precompiled` entry for this text. */
export const precompile = (text: string): string => Handlebars.precompile(text, options()) as string;

const options = (): CompileOptions => ({
  noEscape: true,
  strict: true,
  // Otherwise every name in a template is first looked up as a helper.
  knownHelpers: Object.fromEntries(Object.keys(helpers).map((name) => [name, true])),
  knownHelpersOnly: true,
});

const helpers = {
  // JSON is a subset of YAML, so the same encoding works for both.
  yaml: (value: unknown) => JSON.stringify(value),
  json: (value: unknown) => JSON.stringify(value),
  flag: ({ name, value }: Flag) => unitWord(`--${name}=${value}`),
  word: (value: string) => unitWord(value),
};

/** One word of an ExecStart line: systemd.service(5), "Command lines", and the % specifiers of systemd.unit(5). */
export function unitWord(word: string): string {
  const escaped = word.replaceAll('%', '%%').replaceAll('$', '$$$$');
  return /^[\w@%+=:,./*$-]+$/.test(escaped)
    ? escaped
    : `"${escaped.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')}"`;
}
