import { join } from 'node:path';
import { codenameOf } from '../../artifacts/package-names.ts';
import { isSlipwayError } from '../../base/errors.ts';
import { attempt } from '../../lab/command.ts';
import { debianSources, parseAptOptions, rewriteSources } from '../../lab/sources.ts';

/** Debian's official archives, for a machine that has no Debian sources of its own. */
const official = (codename: string): string[] => [
  `deb http://deb.debian.org/debian ${codename} main`,
  `deb http://deb.debian.org/debian ${codename}-updates main`,
  `deb http://deb.debian.org/debian-security ${codename}-security main`,
];

/**
 * The apt sources for an operating system: the given mirror, else this machine's sources, else Debian's official ones. Throws
 * BUNDLE_SYSTEM_UNKNOWN (usage).
 */
export async function aptSources(
  system: string,
  { mirror, cacheDirectory }: { mirror: string | undefined; cacheDirectory: string },
): Promise<string[]> {
  const codename = codenameOf(system);
  if (mirror !== undefined)
    return [codename, `${codename}-updates`].map((suite) => `deb ${mirror.replace(/(?<!\/)\/+$/, '')} ${suite} main`);
  try {
    return rewriteSources(await debianSources(join(cacheDirectory, 'apt-sources.json')), codename);
  } catch (error) {
    // This machine has no Debian sources, or no apt at all. A missing apt is reported by the next apt command.
    if (isSlipwayError(error) && ['LAB_NO_MIRROR', 'LAB_COMMAND_FAILED'].includes(error.code)) return official(codename);
    throw error;
  }
}

/** The apt settings of this machine that are needed to reach an archive: its proxy. */
export async function aptOptions(): Promise<string[]> {
  return parseAptOptions(
    await attempt('apt-config', ['dump']).then(
      ({ stdout }) => stdout,
      () => '',
    ),
  );
}
