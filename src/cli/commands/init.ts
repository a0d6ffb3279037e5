import type { Io } from '../io.ts';
import type { Handler } from './command.ts';
import { runInit, type Next } from '../init/init.ts';
import { wholeNumber } from './options.ts';

/** Runs the setup wizard, then plan or apply if the user chooses to. */
export const init: Handler = (call, io) => initThen(call, io, { later: { output: 'text' } });

/** Like `init`. `later` holds the options for the plan or apply that follows. */
export async function initThen(
  { args, options: given }: Parameters<Handler>[0],
  io: Io,
  { later, wanted }: Pick<Next, 'wanted'> & { later: Readonly<Record<string, unknown>> },
): Promise<number> {
  const text = (name: string): string | undefined => given[name] as string | undefined;
  const list = (name: string): readonly string[] | undefined => given[name] as readonly string[] | undefined;
  const number = (name: string, flag: string): number | undefined =>
    given[name] === undefined ? undefined : wholeNumber(given[name], flag);
  return runInit(
    {
      file: args[0] ?? 'cluster.yaml',
      yes: given['yes'] === true,
      input: given['input'] !== false,
      force: given['force'] === true,
      connect: given['connect'] !== false,
      host: list('host'),
      user: text('user'),
      port: number('port', '--port'),
      identityFile: text('identityFile'),
      knownHosts: text('knownHosts'),
      jump: list('jump'),
      name: text('name'),
      kubernetesVersion: text('kubernetesVersion'),
      controlPlanes: /^\d*$/.test(text('controlPlanes') ?? '')
        ? number('controlPlanes', '--control-planes')
        : text('controlPlanes')!.split(','),
      controlPlanePods: given['controlPlanePods'] === undefined ? undefined : given['controlPlanePods'] === 'yes',
      privateNetwork: text('privateNetwork'),
      podCidr: text('podCidr'),
      serviceCidr: text('serviceCidr'),
      backupTo: text('backupTo'),
      backupRecipient: text('backupRecipient'),
      backupCredentials: text('backupCredentials'),
      metricsServer: given['metricsServer'] === true ? true : undefined,
      flannel: given['flannel'] as 'vxlan' | undefined,
    },
    io,
    {
      next: {
        wanted,
        async run(verb, file, confided) {
          const options = { ...later, file };
          return verb === 'plan'
            ? (await import('./plan.ts')).plan({ args: [], options }, { ...io, confided })
            : (await import('./apply.ts')).apply({ args: [], options }, { ...io, confided });
        },
      },
    },
  );
}
