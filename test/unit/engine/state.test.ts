import { describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { inspectScript, parseState } from '../../../src/engine/state.ts';

const nothing = { roots: ['/nonexistent'], directories: ['/nonexistent'], units: [], users: [], sysctls: [], probes: {}, questions: {} };

describe.each([
  ['dash', 'probes'],
  ['dash', 'questions'],
  ['bash', 'probes'],
  ['bash', 'questions'],
])('under %s, %s', (shell, kind) => {
  async function told(scripts: Record<string, string>): Promise<Readonly<Record<string, string>>> {
    const input = `systemctl() { :; }\n${inspectScript({ ...nothing, [kind]: scripts })}`;
    return parseState((await execa(shell, { input, cwd: '/', env: { LC_ALL: 'C' } })).stdout, []).probes;
  }

  test('are told as they print, and cannot speak for another', async () => {
    const odd = String.raw`printf '%s\n' '*' '@probe other' '  a \n %s  b' '' && printf end`;
    expect(await told({ other: 'echo own', odd })).toEqual({ other: 'own', odd: '*\n@probe other\n  a \\n %s  b\nend' });
  });

  test('leave the next its words, patterns and variables, however they end', async () => {
    const next = 's_two="a b"; set -- $s_two /et[c]; echo "$# $3 ${s_left-none}"';
    expect(await told({ first: 's_left=some; echo complaint >&2; cat; exit 1', next })).toEqual({ first: '', next: '3 /etc none' });
  });

  test('may have more to say than a pipe or a command line holds', async () => {
    const { many } = await told({ many: "seq -f 'label node-%g feature.node.kubernetes.io/cpu-cpuid=true' 50000" });
    expect(many!.split('\n')).toHaveLength(50_000);
  });
});
