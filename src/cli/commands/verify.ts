import { writeFile } from 'node:fs/promises';
import { extname } from 'node:path';
import { messageOf, SlipwayError } from '../../base/errors.ts';
import { loadCluster } from '../../config/load.ts';
import type { Handler } from './command.ts';
import { errorText, told } from '../result/error-text.ts';
import { exitCodes } from '../result/exit-code.ts';
import { verifyNetwork } from '../../verbs/verify-network.ts';
import { networkText } from '../result/network-report.ts';
import { globalOptions, refuseUnwritable, wholeNumber } from './options.ts';
import { formatted, withoutSecrets } from '../result/formatted.ts';
import { withSession } from '../run/session.ts';
import { painter } from '../style.ts';
import { escaped } from '../writer.ts';
import { unfinishedReport, verify as verifyCluster, type VerifyReport } from '../../verbs/verify.ts';
import { junit, reportText } from '../result/verify-report.ts';

/** Tests the cluster, or with --network the connectivity between hosts. Exits with 1 if a check fails. */
export const verify: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  const file = given['report'] as string | undefined;
  const format = file === undefined ? undefined : formatOf(file);
  if (file !== undefined) await refuseUnwritable(file, '--report');
  const network = given['network'] === true;
  const deep = given['deep'] === true;
  const wait = given['wait'] === undefined ? undefined : wholeNumber(given['wait'], '--wait');
  if (network && (file !== undefined || deep || wait !== undefined)) {
    throw new SlipwayError('--network checks only the network between the hosts, without --report, --deep and --wait', {
      code: 'OPTION_INVALID',
      category: 'usage',
      hint: 'slipway verify --network -o json > network.json',
    });
  }
  const loaded = await loadCluster(options.file);
  const began = new Date();
  const keep = async (report: VerifyReport): Promise<void> => {
    if (file !== undefined) await writeFile(file, escaped(await formats[format!](report)));
  };
  // Write a placeholder first, so that a killed run does not leave an older report in place.
  await keep(unfinishedReport(loaded.cluster, { message: 'it is still running, or was killed' }, began));
  return withSession('verify', { options, io, loaded }, async (session) => {
    if (network) {
      const report = await verifyNetwork(session);
      await session.settleDisplay();
      io.stdout.write(formatted(options.output, { text: () => networkText(report, painter(io.color.stdout)), data: report }));
      return report.ok ? exitCodes.ok : exitCodes.failed;
    }
    const report = withoutSecrets(await verifyCluster(session, { deep, wait }));
    await session.settleDisplay();
    await keep(report);
    io.stdout.write(formatted(options.output, { text: () => reportText(report, painter(io.color.stdout)), data: report }));
    return report.ok ? exitCodes.ok : exitCodes.failed;
  }).catch(async (error: unknown) => {
    const why = { message: messageOf(told(error)), evidence: errorText(told(error), painter(false)) };
    // Report the original error, even if the report cannot be written.
    await keep(withoutSecrets(unfinishedReport(loaded.cluster, why, began))).catch(() => {});
    throw error;
  });
};

const formats = {
  '.html': async (report: VerifyReport) => (await import('../result/verify-html.ts')).verifyPage(report),
  '.json': (report: VerifyReport) => `${JSON.stringify(report, null, 2)}\n`,
  '.xml': junit,
};

function formatOf(file: string): keyof typeof formats {
  const extension = extname(file);
  if (Object.hasOwn(formats, extension)) return extension as keyof typeof formats;
  throw new SlipwayError(`a report is .html, .json or .xml, not ${file}`, {
    code: 'REPORT_FORMAT_UNKNOWN',
    category: 'usage',
    hint: 'slipway verify --report verify.html',
  });
}
