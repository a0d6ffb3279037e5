import { API_VERSION } from '../../base/api-version.ts';
import { gatherErrors } from '../../base/errors.ts';
import { openRbac } from '../../verbs/users/rbac.ts';
import { listUsers, revokeUser } from '../../verbs/users/users.ts';
import { printClosingMessage } from '../io.ts';
import { exitCodes } from '../result/exit-code.ts';
import { formatted } from '../result/formatted.ts';
import { accessText, usersText } from '../result/users-text.ts';
import { withSession } from '../run/session.ts';
import { columnsOf } from '../writer.ts';
import type { Handler } from './command.ts';
import { globalOptions } from './options.ts';

/** Lists the users who have a kubeconfig, with their permissions. */
export const list: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  return withSession('users list', { options, io }, async (session) => {
    const users = await listUsers({ rbac: await openRbac(session), inventory: session.state.inventory(), now: Date.now() });
    await session.settleDisplay();
    const data = { apiVersion: API_VERSION, kind: 'UserList', users } as const;
    io.stdout.write(formatted(options.output, { data, text: () => usersText(users, columnsOf(io.stdout)) }));
    return exitCodes.ok;
  });
};

/** Revokes the access of one user. Fails if any access remains. */
export const revoke: Handler = async ({ args: [user], options: given }, io) =>
  withSession('users revoke', { options: globalOptions(given), io }, async (session) => {
    const sources = { rbac: await openRbac(session), inventory: session.state.inventory(), now: Date.now() };
    const { grants, remaining } = await revokeUser(sources, user!);
    await session.settleDisplay();
    for (const grant of grants) printClosingMessage(io, `Revoked from ${grant.user}: ${accessText(grant)}.\n`);
    if (remaining.length > 0) throw gatherErrors(remaining, `${user!} still has access`);
    return exitCodes.ok;
  });
