import { SlipwayError } from '../base/errors.ts';

/** Throws LAB_NAME unless the name is valid in directory, unit and cgroup names. */
export function checkName(name: string): void {
  checkWord(name, { most: 40, what: 'the name of a lab', code: 'LAB_NAME' });
  // The lock file of a lab named `all` would be the lock of all labs.
  if (name !== 'all') return;
  throw new SlipwayError('"all" cannot be the name of a lab', {
    code: 'LAB_NAME',
    category: 'usage',
    hint: 'Name one lab; `slipway lab status` lists them.',
  });
}

/** Throws LAB_LABEL unless the label is a valid name for a snapshot directory. */
export function checkLabel(label: string): void {
  checkWord(label, { most: 64, what: 'the label of a snapshot', code: 'LAB_LABEL' });
}

function checkWord(word: string, { most, what, code }: { most: number; what: string; code: string }): void {
  if (word.length <= most && /^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/.test(word)) return;
  throw new SlipwayError(`"${word}" cannot be ${what}`, {
    code,
    category: 'usage',
    hint: `Use at most ${String(most)} lower-case letters, digits and dashes.`,
  });
}
