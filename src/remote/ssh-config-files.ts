import { readFile } from 'node:fs/promises';
import { matchesPattern } from './known-hosts.ts';

/**
 * Returns a test for whether ssh's configuration may have host-specific settings for an address. Takes the output of `ssh -v`, which names
 * the configuration files. Returns undefined if no file was named, one cannot be read, or the settings depend on more than Host patterns
 * (Match, host tokens, canonical names).
 */
export async function hostSpecificMatcher(printed: string): Promise<((address: string) => boolean) | undefined> {
  const files = [...printed.matchAll(/^debug1: Reading configuration data (.+?)\r?$/gm)].map(([, file]) => file!);
  // ssh names everything that an Include pattern matched, including directories.
  const texts = await Promise.all([...new Set(files)].map((file) => readFile(file, 'utf8').catch(() => undefined)));
  if (texts.includes(undefined)) return undefined;
  const lines = texts.flatMap((text) =>
    text!
      .split('\n')
      .map((line) => line.trim())
      .filter((line) => line !== '' && !line.startsWith('#')),
  );
  const depends = lines.some(
    (line) => /%[hnk]|^canonical/i.test(line) || /^match\b(?![\s=]+(?:(?:final|canonical)\s+)?all\s*$)/i.test(line),
  );
  if (files.length === 0 || depends) return undefined;
  const patterns = lines.flatMap((line) => {
    const [keyword = '', ...words] = line.toLowerCase().split(/[\s="]+/);
    return keyword === 'host' ? words.filter((word) => word !== '' && word !== '*') : [];
  });
  return (address) => /[A-Z]/.test(address) || patterns.some((pattern) => matchesPattern(pattern.replace(/^!/, ''), address));
}
