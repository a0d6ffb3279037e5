import { SlipwayError } from '../../base/errors.ts';
import type { HostInput } from '../../config/edit.ts';
import { readClusterFile } from '../../config/load.ts';
import { parseCluster } from '../../config/parse.ts';
import { join as joinHosts, withHost } from '../../verbs/join.ts';
import { hostsFromArguments, knownHosts } from '../../verbs/open/limit.ts';
import { confirmPlan } from '../ask/confirm-plan.ts';
import { ending } from '../result/ending.ts';
import { withSession } from '../run/session.ts';
import type { Handler } from './command.ts';
import { globalOptions } from './options.ts';

/** Adds hosts to a running cluster through one control plane host, regardless of the state of the other hosts. */
export const join: Handler = async ({ args, options: given }, io) => {
  const shared = globalOptions(given);
  const { file } = shared;
  const before = await readClusterFile(file);
  const described = newHost(args, given);
  const withNew = (text: string): string => (described ? withHost(text, { added: described, file }) : text);
  const after = withNew(before);
  const edit = after === before ? undefined : withNew;
  const loaded = parseCluster(after, file);
  const told = described ? [described.name ?? described.address] : args;
  const names = hostsFromArguments(await knownHosts(loaded.cluster, { file, given: told }), told);
  if (names.length === 0)
    throw usage('which hosts?', 'slipway join w-7 w-8, or slipway join --address ADDRESS for one that is not in the cluster file');
  const options = { ...shared, limit: told };
  return withSession('join', { options, io, loaded }, async (session) => {
    const finish = await joinHosts(session, { ...options, edit, confirm: confirmPlan(session, { options, io }) });
    return ending(session, { finish, options, io }, (took) =>
      finish.kind === 'unchanged'
        ? `Nothing to change: ${names.join(', ')} is in the cluster (${took}).`
        : `Done in ${took}: ${names.join(', ')} joined.`,
    );
  });
};

/** The new host that the options describe; undefined if the named hosts are already in the cluster file. Throws OPTION_INVALID (usage). */
function newHost(args: readonly string[], given: Readonly<Record<string, unknown>>): HostInput | undefined {
  const [address, name, roles] = [given['address'], given['name'], given['role']] as [string?, string?, string[]?];
  const privateAddress = given['privateAddress'] as string | undefined;
  if (address === undefined) {
    if (name !== undefined || roles !== undefined || privateAddress !== undefined)
      throw usage(
        '--name, --private-address and --role describe a host that --address adds',
        'give --address too, or write them to the cluster file',
      );
    return undefined;
  }
  if (args.length > 1 || (args.length === 1 && name !== undefined))
    throw usage('--address adds one host, and takes one name', 'slipway join w-9 --address 10.0.0.29');
  const named = name ?? args[0];
  return {
    ...(named === undefined ? {} : { name: named }),
    address,
    ...(privateAddress === undefined ? {} : { privateAddress }),
    ...(roles === undefined ? {} : { roles: roles as NonNullable<HostInput['roles']> }),
  };
}

function usage(message: string, hint: string): SlipwayError {
  return new SlipwayError(message, { code: 'OPTION_INVALID', category: 'usage', hint });
}
