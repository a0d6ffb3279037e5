import { API_VERSION } from '../../base/api-version.ts';
import { listAddons } from '../../verbs/addons.ts';
import { addonsText } from '../result/addons-text.ts';
import { exitCodes } from '../result/exit-code.ts';
import { formatted } from '../result/formatted.ts';
import { withSession } from '../run/session.ts';
import { columnsOf } from '../writer.ts';
import type { Handler } from './command.ts';
import { globalOptions } from './options.ts';

export const list: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  return withSession('addons list', { options, io }, async (session) => {
    const addons = await listAddons(session);
    await session.settleDisplay();
    const data = { apiVersion: API_VERSION, kind: 'AddonList', addons } as const;
    io.stdout.write(formatted(options.output, { data, text: () => addonsText(addons, columnsOf(io.stdout)) }));
    return exitCodes.ok;
  });
};
