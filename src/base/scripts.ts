import { bug } from './errors.ts';
import { packageText } from './package-root.ts';
import { quote, type Shell } from './quote.ts';

/** A list is passed as space-separated words: `for one in $LIST`. */
export type Value = string | number | readonly string[];

interface Script {
  text: Shell;
  /** The upper-case variables that the script reads but does not set. */
  takes: readonly string[];
}

const read = new Map<string, string>();
const scripts = new Map<string, Script>();

/** Variables that the shell or the system sets. */
const given = new Set('HOME IFS LC_ALL PATH PPID'.split(' '));

/** Reads a program from templates/scripts, without its comment lines, which need not be sent to hosts. */
export function programOf(file: string): string {
  let text = read.get(file);
  if (text === undefined) {
    text = packageText(`templates/scripts/${file}`).replaceAll(/^(?: *# .*| *#|)\n/gm, '');
    read.set(file, text);
  }
  return text;
}

/**
 * Returns templates/scripts/NAME.sh, preceded by assignments of its input variables. The values must match those variables exactly: an
 * unset variable could turn the path of one directory into that of its parent.
 */
export function scriptOf(name: string, values: Readonly<Record<string, Value>> = {}): Shell {
  const { text, takes } = scriptIn(name);
  const names = Object.keys(values);
  const wrong = [...takes.filter((one) => !names.includes(one)), ...names.filter((one) => !takes.includes(one))];
  if (wrong.length > 0) throw bug(`${name}.sh and its caller do not agree about ${wrong.join(', ')}`);
  return names.map((one) => `${one}=${quote(words(values[one]!))}\n`).join('') + text;
}

function scriptIn(name: string): Script {
  let script = scripts.get(name);
  if (script === undefined) {
    const text = programOf(`${name}.sh`);
    const set = new Set([...text.matchAll(/(?:^|[\s;(])([A-Z][A-Z_]*)=/g)].map(([, one]) => one!));
    const used = new Set([...text.matchAll(/(?<!\\)\$\{?([A-Z][A-Z_]*)\b/g)].map(([, one]) => one!));
    script = { text, takes: [...used].filter((one) => !set.has(one) && !given.has(one)) };
    scripts.set(name, script);
  }
  return script;
}

function words(value: Value): string {
  if (typeof value !== 'object') return String(value);
  const split = value.find((word) => !/^[^\s*?[\\]+$/.test(word));
  if (split !== undefined) throw bug(`a shell would take ${JSON.stringify(split)} for other words`);
  return value.join(' ');
}
