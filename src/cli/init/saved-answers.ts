import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import writeFileAtomic from 'write-file-atomic';
import * as z from 'zod';
import { sha256Of } from '../../base/digest.ts';
import { logDirectory } from '../run/log-file.ts';
import type { Answers } from './answers.ts';
import { ROLES } from './host-lists/host-list.ts';
import { hostText, parseHostList } from './hosts-input.ts';
import { questions } from './questions.ts';
import type { Wizard } from './wizard.ts';

const text = z.string().max(1000);
const answers = z
  .strictObject({
    hosts: z
      .array(
        z.strictObject({
          address: text,
          name: text.optional(),
          user: text.optional(),
          port: z.number().optional(),
          identityFile: text.optional(),
          privateAddress: text.optional(),
          jump: z.array(text).optional(),
          roles: z.array(z.enum(ROLES)).optional(),
        }),
      )
      .min(1)
      .refine((hosts) => parseHostList(hosts.map(hostText).join(' ')).problems.length === 0),
    name: text,
    user: text,
    identityFile: text,
    kubernetesVersion: text,
    controlPlanes: z.array(text).min(1),
    shared: z.union([z.boolean(), z.literal('listed')]),
    nodeNetwork: text,
    podCidr: text,
    serviceCidr: text,
    flannel: z.enum(['vxlan', 'host-gw', 'wireguard', 'udp']),
    metricsServer: z.boolean(),
    backup: z.union([z.literal(false), z.strictObject({ to: text, recipient: text, credentialsFile: text.optional() })]),
    /** A digest of the flags of the run that saved the answers. */
    flags: text,
  })
  .partial();

/** The saved answers of an interrupted wizard, for the next one that writes the same file. They contain no passwords. */
export interface Kept {
  /** Empty if nothing was saved or it cannot be read. If the flags have changed, answers that a flag now gives are dropped. */
  read(): Partial<Answers>;
  write(said: Partial<Answers>): void;
  forget(): void;
}

export function savedAnswersFor({ file, io, options, home }: Wizard): Kept {
  const path = join(dirname(logDirectory(io)), 'init', `${sha256Of(file).slice(0, 16)}.json`);
  const flags = sha256Of(JSON.stringify({ ...options, file: undefined, force: undefined }));
  const isOpen = (key: string): boolean =>
    (key === 'controlPlanes' ? options.controlPlanes : questions[key as keyof Answers].given(options, home)) === undefined;
  return {
    read() {
      try {
        const { flags: then, ...said } = answers.parse(JSON.parse(readFileSync(path, 'utf8')));
        return Object.fromEntries(Object.entries(said).filter(([key]) => then === flags || isOpen(key)));
      } catch {
        return {};
      }
    },
    write(said) {
      try {
        mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
        writeFileAtomic.sync(path, JSON.stringify({ ...said, flags }), { mode: 0o600 });
      } catch {
        // Saving is only a convenience, so a read-only home directory is not an error.
      }
    },
    forget() {
      try {
        rmSync(path, { force: true });
      } catch {
        // Then nothing could be saved there either.
      }
    },
  };
}
