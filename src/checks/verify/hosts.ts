import { count } from '../../base/words.ts';
import { wrongClocks } from '../preflight/clock.ts';
import { failing, verdict, warning, type VerifyCheck } from './verify.ts';

export const hosts: VerifyCheck = {
  id: 'hosts',
  title: 'Every host is reachable',
  run({ cluster, facts, statesAreCurrent, unread, unreachable }) {
    const silent = [
      ...unread.map(({ host: { name }, ...rest }) => ({ name, ...rest })),
      ...Object.entries(unreachable).map(([name, why]) => ({ name, why })),
    ];
    const findings = silent.map(({ name, why, hint = 'check that it is up and reachable' }: Silent) =>
      failing(name, withoutName(why, name), { hint }),
    );
    // Such a host sees certificates as not yet valid or expired, and no other check says why. A run has checked clocks in preflight.
    const clocks = (statesAreCurrent ? wrongClocks({ cluster, hosts: facts }) : [])
      .filter(({ severity }) => severity === 'error')
      .map(({ hosts: where, what, hint }) => warning(where, what, { hint }));
    return verdict([...findings, ...clocks], { message: count(cluster.hosts.length, 'host') });
  },
};

interface Silent {
  name: string;
  why: string;
  hint?: string | undefined;
}

/** Removes the host's name, which is shown as a prefix, so that equal messages can be merged. Only whole words are replaced. */
function withoutName(why: string, name: string): string {
  const rest = why.startsWith(`${name}: `) ? why.slice(name.length + 2) : why;
  return rest.replace(/[\w.@-]+/g, (word) => (word === name ? 'it' : word));
}
