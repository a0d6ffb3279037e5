import { count } from '../../base/words.ts';
import { podNetworkOf } from '../../components/provider.ts';
import { isNode } from '../../components/topology.ts';
import {
  failing,
  list,
  notTried,
  verdict,
  type CheckResult,
  type VerifyFinding,
  type SmokeTestResult,
  type VerifyCheck,
} from './verify.ts';

export const podNetwork: VerifyCheck = {
  id: 'pod-network',
  title: 'Pods can reach each other across all nodes',
  covers: isNode,
  smokeTest: true,
  run: (context) => judge(context.smokeTest, podNetworkOf(context).hints.connectivity),
};

/** Reports which pods cannot reach which, summarized by node where one node is at fault. */
function judge(smokeTest: SmokeTestResult, hint: string): CheckResult {
  const nodes = Object.keys(smokeTest.pods).filter((node) => smokeTest.pods[node]!.address !== undefined);
  if (nodes.length === 0) return notTried('no pod runs');
  const nodeOf = new Map(nodes.map((node) => [smokeTest.pods[node]!.name, node]));
  const called = nodes.flatMap((from) =>
    smokeTest.calls[from]!.filter(({ kind }) => kind === 'pod').map((call) => ({
      ...call,
      from,
      to: nodeOf.get(call.to)!,
      wrong: call.ok && call.answer !== call.to,
    })),
  );
  const deaf = nodes.filter((node) => smokeTest.calls[node]!.some(({ kind, ok }) => kind === 'host' && !ok));
  const findings: VerifyFinding[] = deaf.map((node) => {
    const { answer } = smokeTest.calls[node]!.find(({ kind, ok }) => kind === 'host' && !ok)!;
    return failing(node, 'the host does not reach its own pod', {
      hint: 'check the pod’s interface and the INPUT and OUTPUT rules of the host',
      evidence: `${node} to ${smokeTest.pods[node]!.address}: ${answer}`,
    });
  });
  const bad = called.filter(({ from, ok, wrong }) => !deaf.includes(from) && (!ok || wrong));
  const ways = new Set(bad.map(({ from, to }) => `${from} ${to}`));
  const isBad = (from: string, to: string): boolean => ways.has(`${from} ${to}`);
  const judged = nodes.filter((node) => !deaf.includes(node));
  const between = called.filter(({ from, to }) => from !== to && !deaf.includes(from) && !deaf.includes(to));
  const cutOff = judged.filter((node) => {
    const own = between.filter(({ from, to }) => from === node || to === node);
    return own.length > 0 && own.every(({ from, to }) => isBad(from, to));
  });
  const evidenceOf = (calls: typeof bad): string =>
    calls
      .slice(0, 4)
      .map(({ from, to, answer, wrong }) => `${from} to ${to} (${smokeTest.pods[to]!.address}): ${wrong ? `${answer} answered` : answer}`)
      .join('\n');
  if (cutOff.length > 0 && cutOff.length === judged.length) {
    findings.push(
      failing(cutOff, 'no pod reaches a pod on another node', { hint, evidence: evidenceOf(bad.filter(({ from, to }) => from !== to)) }),
    );
  } else {
    for (const node of cutOff)
      findings.push(
        failing(node, 'pods here and pods on other nodes do not reach each other', {
          hint,
          evidence: evidenceOf(bad.filter(({ from, to }) => from !== to && (from === node || to === node))),
        }),
      );
  }
  const rest = bad.filter(({ from, to }) => from === to || (!cutOff.includes(from) && !cutOff.includes(to)));
  for (const from of new Set(rest.map((call) => call.from))) {
    const calls = rest.filter((call) => call.from === from);
    findings.push(
      failing(from, `a pod here does not reach ${list(calls.map(({ to }) => (to === from ? 'itself' : `the pod on ${to}`)))}`, {
        hint,
        evidence: evidenceOf(calls),
      }),
    );
  }
  return verdict(findings, {
    message: `${count(called.length, 'pair')} of ${count(nodes.length, 'node')}`,
    data: { pairs: called.map(({ from, to, ok, wrong }) => ({ from, to, ok: ok && !wrong })) },
  });
}
