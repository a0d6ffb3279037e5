import { sh } from '../../src/base/quote.ts';
import type { TestLab } from './lab.ts';

export interface Program {
  host: string;
  name: string;
  version: string;
}

/** Where the program itself waits meanwhile. */
const GOOD = '/opt/good';

/** Ways in which a program can fail. */
export const EXITS = 'echo "Error: cannot start in this test" >&2; exit 1';
export const HANGS = 'exec sleep infinity';
/** As it should, but with other flags. */
export const withFlags = ({ name }: Pick<Program, 'name'>, flags: string): string => `exec ${GOOD}/${name} "$@" ${flags}`;

/** Puts a script in the place of a program that was delivered, which the host takes for what was delivered: it has the same size and time. */
export async function spoil(lab: TestLab, { host, name, version }: Program, script: string): Promise<void> {
  await lab.on(
    host,
    sh`mkdir -p ${GOOD} && cd ${`/opt/slipway/${name}/${version}`} && mv ${name} ${GOOD}/ && printf '#!/bin/sh\n%s\n' ${script} >${name} &&
truncate -r ${`${GOOD}/${name}`} ${name} && chmod --reference=${`${GOOD}/${name}`} ${name} && touch -r ${`${GOOD}/${name}`} ${name}`,
  );
}

/** Puts the program back. */
export async function runRepair(lab: TestLab, { host, name, version }: Program): Promise<void> {
  await lab.on(host, sh`mv -f ${`${GOOD}/${name}`} ${`/opt/slipway/${name}/${version}/${name}`}`);
}
