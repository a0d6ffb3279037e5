import { createRedactor } from './redact.ts';

/**
 * The secrets known to this process. Code that reads, generates or receives a secret registers it immediately with `hide`, so that all
 * output can be redacted.
 */
const known = createRedactor();

export const hide = known.add;
export const redact = known.redact;

const ours = /^SLIPWAY_.*(?:PASSWORD|PASSPHRASE)$/;

/** Removes Slipway's passwords and passphrases from the environment, so that child processes do not inherit them, and returns them. */
export function takeSecrets(environment: Record<string, string | undefined>): Readonly<Record<string, string | undefined>> {
  const taken = Object.entries(environment).filter(([name]) => ours.test(name));
  for (const [name] of taken) delete environment[name];
  return Object.fromEntries(taken);
}

/** Registers the secrets in the environment for redaction: Slipway's own passwords and those of proxies. */
export function hideEnvironment(environment: Readonly<Record<string, string | undefined>>): void {
  for (const [name, value = ''] of Object.entries(environment)) {
    if (ours.test(name)) hide(value);
    if (/_proxy$/i.test(name) && value.includes('@')) hidePassword(value.includes('://') ? value : `http://${value}`);
  }
}

/** A URL may contain a password, and may appear in error messages. */
function hidePassword(url: string): void {
  if (!URL.canParse(url)) return;
  const { password } = new URL(url);
  hide(password);
  try {
    hide(decodeURIComponent(password));
  } catch {
    // The password contains a literal percent sign.
  }
}
