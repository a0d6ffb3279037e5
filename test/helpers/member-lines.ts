// A short notation for etcd members, as in etcdctl's table, and its translation to and from the JSON that the probe of members prints.
//
//   member, ID, started, NAME, PEER-URL, CLIENT-URL, IS-LEARNER
import { parseMembers } from '../../src/kube/etcd.ts';

const isMember = (line: string): boolean => line.startsWith('member, ');

function memberJson(line: string): string {
  const [, id, , name, peerUrl, , learner] = line.split(', ');
  const fields = JSON.stringify({ name, peerURLs: [peerUrl], isLearner: learner === 'true' });
  return `{"ID":${/^[\da-f]+$/.test(id!) ? BigInt(`0x${id}`) : JSON.stringify(id)},${fields.slice(1)}`;
}

const memberLines = (output: string): string =>
  output.replace(/^members (.*)$/m, (_, json: string) =>
    parseMembers(json)!
      .map(
        ({ id, started, name, peerUrl, learner }) =>
          `member, ${id}, ${started ? 'started' : 'unstarted'}, ${name}, ${peerUrl}, x, ${learner}`,
      )
      .join('\n'),
  );

/** The probe's output for these lines, which may follow earlier output. Lines about other things stay as they are. */
export function membersProbe(text: string): string {
  const lines = memberLines(text).split('\n');
  const members = lines.filter(isMember).map(memberJson);
  return [...lines.filter((line) => !isMember(line)), ...(members.length > 0 ? [`members {"members":[${members.join()}]}`] : [])].join(
    '\n',
  );
}

/** Edits the probe's output in the short notation. */
export const editMembers = (output: string, edit: (lines: string) => string): string => membersProbe(edit(memberLines(output)));
