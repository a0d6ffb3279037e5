import { gatherErrors, SlipwayError } from '../../base/errors.ts';
import { sh } from '../../base/quote.ts';
import { componentsOf } from '../../components/index.ts';
import type { Host } from '../../config/cluster.ts';
import type { Step } from '../../engine/step.ts';
import { plannedHosts, type Context } from '../../phases/context/context.ts';
import { unitStep } from '../../phases/steps/step-ids.ts';
import type { CheckTools } from '../tools.ts';

/** Flags that name a file to read, and the few with such a name that the daemon creates itself. */
const NAMES_FILE = /(?:-file|config)$/;
const OUTPUTS = ['log-file', 'lock-file', 'subnet-file', 'kubeconfig'];

interface FlagFile {
  component: string;
  flag: string;
  path: string;
}

/** Refuses to start a component whose flags in the cluster file name a file that its host lacks. Throws FLAG_FILE_MISSING (refused). */
export async function refuseMissingFlagFiles(steps: readonly Step[], context: Context, open: Pick<CheckTools, 'runner'>): Promise<void> {
  const named = flagFiles(context);
  if (named.length === 0) return;
  const planned = new Set(steps.flatMap(({ id, host, action }) => [id, ...(action.kind === 'file' ? [`${host} ${action.path}`] : [])]));
  const missingOn = async (host: Host): Promise<SlipwayError[]> => {
    const starting = componentsOf(context)
      .filter((component) => planned.has(unitStep(host, component)))
      .map(({ name }) => name);
    const needed = named.filter(({ component, path }) => starting.includes(component) && !planned.has(`${host.name} ${path}`));
    if (needed.length === 0) return [];
    const script = needed.map(({ path }, i) => sh`[ -e ${path} ] || echo ${i}`).join('\n');
    const missing = (await (await open.runner(host.name)).run(script)).stdout.split('\n');
    return needed.filter((_, i) => missing.includes(String(i))).map((file) => refusal(host, file));
  };
  const errors = (await Promise.all(plannedHosts(context).map(missingOn))).flat();
  if (errors.length > 0) throw gatherErrors(errors, 'flags name files that the hosts do not have');
}

const flagFiles = ({ cluster }: Context): FlagFile[] =>
  Object.entries(cluster.components).flatMap(([component, { args }]) =>
    Object.entries(args)
      .filter(([flag, path]) => NAMES_FILE.test(flag) && !OUTPUTS.includes(flag) && /^\/[^,]*$/.test(path))
      .map(([flag, path]) => ({ component, flag, path })),
  );

const refusal = ({ name }: Host, { component, flag, path }: FlagFile): SlipwayError =>
  new SlipwayError(`${path} does not exist, so ${component} would not start`, {
    code: 'FLAG_FILE_MISSING',
    category: 'refused',
    where: { host: name },
    hint: `copy the file to every host that runs ${component}, or correct spec.components.${component}.args.${flag}`,
  });
