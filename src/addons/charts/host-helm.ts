import { SlipwayError } from '../../base/errors.ts';
import { sh, type Shell } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { BIN } from '../../components/topology.ts';
import { RUN } from '../../engine/state.ts';
import type { Kube } from '../../kube/client.ts';
import type { Runner, RunResult } from '../../remote/runner.ts';
import type { LoadedChart, ReleaseId } from './chart.ts';

/** helm on a control plane, with the same rights as KUBECTL. */
export const HELM: Shell = `${BIN}/helm --kubeconfig=/etc/kubernetes/super-admin.conf`;

/** What a command that takes the chart calls it and its values. */
export const CHART_ARGUMENTS: readonly string[] = ['./chart.tgz', '--values=values.yaml'];

/** Exit codes of the script, and of a shell that does not find helm. */
const BUSY = 75;
const NOT_FOUND = 127;

/** Helm applies its timeout to each hook and to the wait for readiness, so a command may take several of them. */
const TIMEOUTS_PER_COMMAND = 10;

/** A control plane that has helm. The tools of an API task fit. */
export interface ReleaseTools {
  kube: Kube;
  runner: Runner;
  signal?: AbortSignal | undefined;
  progress?(text: string): void;
}

export interface HelmCall {
  release: ReleaseId & Pick<LoadedChart, 'timeoutSeconds'>;
  /** Nothing secret. The namespace is added. */
  args: readonly string[];
  input?: Pick<LoadedChart, 'archive' | 'values'>;
  signal?: AbortSignal | undefined;
}

/**
 * Runs helm on a control plane, after any helm that an interrupted run left there for the same release has ended. Resolves whatever helm's exit code is.
 * Throws RELEASE_BUSY (locked), HELM_MISSING (failed), and what the Runner throws.
 */
export async function runHelm(runner: Runner, { release, args, input, signal }: HelmCall): Promise<RunResult> {
  const { name, namespace, timeoutSeconds } = release;
  const prepare = scriptOf('addons/helm', {
    DIRECTORY: `${RUN}/helm/${namespace}.${name}`,
    WAIT_SECONDS: timeoutSeconds,
    CHART_BYTES: input?.archive.length ?? 0,
  });
  const result = await runner.run(`${prepare}${HELM} ${sh`--namespace=${namespace} ${args}`}`, {
    stdin: input && Buffer.concat([input.archive, Buffer.from(input.values.text)]),
    timeoutMs: (TIMEOUTS_PER_COMMAND * timeoutSeconds + 60) * 1000,
    outputTimes: 8,
    signal,
  });
  const where = { host: runner.host };
  if (result.code === BUSY)
    throw new SlipwayError(`an earlier helm command for the release ${namespace}/${name} is still running`, {
      code: 'RELEASE_BUSY',
      category: 'locked',
      where,
      hint: 'Wait until it has ended, then run the command again.',
    });
  if (result.code === NOT_FOUND)
    throw new SlipwayError(`helm is not installed on ${runner.host}`, {
      code: 'HELM_MISSING',
      category: 'failed',
      where,
      evidence: result.stderr.trim().slice(-1000),
      hint: 'Control planes get helm while spec.addons.charts has an entry. Restore the entry and run slipway apply, then remove it again.',
    });
  return result;
}
