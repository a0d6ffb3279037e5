import { back, type Back, type Prompter } from '../ask/prompter.ts';
import type { Known } from './answers.ts';
import { completePath } from './files.ts';
import { hostsOfText } from './host-lists/read.ts';
import { hostText, keyOf, parseHostList, type HostEntry } from './hosts-input.ts';
import { readHosts, splitHosts } from './read-hosts.ts';
import { differencesText } from './report.ts';

/** Asks for hosts, which may be typed, pasted or named as a file. */
export async function askHosts(
  prompter: Prompter,
  now: readonly HostEntry[] | undefined,
  known: Known,
): Promise<readonly HostEntry[] | Back> {
  const { home, typed, say } = known;
  const reading = { home, user: known.options.user };
  // The input line cannot show keys, roles, jump hosts and private addresses: they are remembered by host.
  const earlier = new Map(now?.map((host) => [keyOf(host), host]));
  for (let value = now?.map(hostText).join(' '); ; value = undefined) {
    const pastedDifferences: string[] = [];
    const text = await prompter.text({
      message: 'Hosts:',
      value,
      hint: '10.0.0.[11-14] stands for four. Paste a list, or name a file: text, CSV, Ansible inventory, ~/.ssh/config',
      check: (given) => {
        const { hosts, problems } = readHosts([given], reading);
        return problems[0] ?? (hosts.length === 0 ? 'at least one host is needed' : undefined);
      },
      complete: (word) => completePath(word, home),
      pasted(lines) {
        const { hosts, problems, differences } = hostsOfText(lines, reading);
        const isTyped = !/[\r\n]/.test(lines.trim()) && hosts[0]?.name === undefined;
        if (isTyped || problems.length > 0) return lines.trim().replaceAll(/\s+/g, ' ');
        for (const host of hosts) earlier.set(keyOf(host), host);
        pastedDifferences.push(...differences);
        return hosts.map(hostText).join(' ');
      },
      typing(given) {
        // The last word may still grow, and the hosts of a file are not contacted before they are chosen.
        const complete = splitHosts([given.replace(/(?<![^\s,;])[^\s,;]*$/, '')], home);
        if (complete.files.length === 0 && !/^[~./"']/.test(given)) typed?.(parseHostList(complete.typed).hosts.map(withEarlier));
      },
    });
    if (text === back) return back;
    const read = readHosts([text], reading);
    const differences = [...pastedDifferences, ...read.differences];
    if (differences.length > 0) say(differencesText(differences));
    const hosts = read.hosts.map(withEarlier);
    if (read.files.length === 0 || hosts.length === 1) return hosts;
    const picked = await prompter.pick({
      message: 'Which of them?',
      choices: hosts.map((host) => ({ value: keyOf(host), name: hostText(host), checked: !text.includes('.ssh/config') })),
      check: (chosen) => (chosen.length === 0 ? 'at least one host is needed' : undefined),
    });
    if (picked === back) continue;
    const chosen = new Set(picked);
    return hosts.filter((host) => chosen.has(keyOf(host)));
  }

  function withEarlier(host: HostEntry): HostEntry {
    const { name: _name, user: _user, ...remembered } = earlier.get(keyOf(host)) ?? host;
    return { ...remembered, ...host };
  }
}
