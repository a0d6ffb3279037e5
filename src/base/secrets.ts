import { createRedactor } from './redact.ts';

/**
 * The secrets that this process knows. Who reads, makes or is told one hides it there and then, so that whatever writes text for a person or a
 * file can leave it out.
 */
const known = createRedactor();

export const hide = known.add;
export const redact = known.redact;

const ours = /^SLIPWAY_.*(?:PASSWORD|PASSPHRASE)$/;

/** Our passwords and passphrases, taken out of the environment: no program that is started inherits them. */
export function takeSecrets(environment: Record<string, string | undefined>): Readonly<Record<string, string | undefined>> {
  const taken = Object.entries(environment).filter(([name]) => ours.test(name));
  for (const [name] of taken) delete environment[name];
  return Object.fromEntries(taken);
}

/** What a CI system or a shell hands over: our own passwords, and those of proxies. */
export function hideEnvironment(environment: Readonly<Record<string, string | undefined>>): void {
  for (const [name, value = ''] of Object.entries(environment)) {
    if (ours.test(name)) hide(value);
    if (/_proxy$/i.test(name) && value.includes('@')) hidePassword(value.includes('://') ? value : `http://${value}`);
  }
}

/** A URL may carry a password, and be shown by whoever fails with it. */
function hidePassword(url: string): void {
  if (!URL.canParse(url)) return;
  const { password } = new URL(url);
  hide(password);
  try {
    hide(decodeURIComponent(password));
  } catch {
    // A percent sign that stands for itself.
  }
}
