import Handlebars from 'handlebars';
import { ownVersion, packageText } from '../../base/package-root.ts';

/** Renders a self-contained HTML report, with no external resources and no scripts. Host output is escaped. */
export function htmlPage(template: 'run' | 'verify', data: Readonly<Record<string, unknown>>): string {
  const handlebars = Handlebars.create();
  handlebars.registerPartial('style', packageText('templates/report/style.css.hbs'));
  return handlebars.compile(packageText(`templates/report/${template}.html.hbs`))({ ...data, version: ownVersion() });
}

/** `21 November 2026 at 12:00 UTC`. */
export const moment = (time: string): string =>
  `${new Date(time).toLocaleString('en-GB', { dateStyle: 'long', timeStyle: 'short', timeZone: 'UTC' })} UTC`;
