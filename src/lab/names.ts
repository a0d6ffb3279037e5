import { SlipwayError } from '../base/errors.ts';

/** LAB_NAME unless the name can be part of a directory's, a unit's and a control group's name. */
export function checkName(name: string): void {
  checkWord(name, { most: 40, what: 'the name of a lab', code: 'LAB_NAME' });
  // Its lock would be that of all labs.
  if (name !== 'all') return;
  throw new SlipwayError('"all" cannot be the name of a lab', {
    code: 'LAB_NAME',
    category: 'usage',
    hint: 'Name one lab; `slipway lab status` lists them.',
  });
}

/** LAB_LABEL unless it can be the name of a directory of a snapshot. */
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
