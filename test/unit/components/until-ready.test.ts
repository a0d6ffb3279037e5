import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { loadTemplates } from '../../../src/verbs/open/templates.ts';

const SCRIPT = loadTemplates()('kube-apiserver/until-ready.sh.hbs', { kubectl: 'kubectl', port: 6443, certificate: 'a.crt', key: 'a.key' });

/** At each look, the status that openssl gets and whether kubectl succeeds. What the script did; `goes on` after the last look. */
async function course(looks: readonly string[]): Promise<string[]> {
  const world = `exec 3>&1; looks='${looks.join(' ')} '
openssl() { case $looks in none*) return 127 ;; *) printf 'HTTP/1.0 %s Words\\r\\n\\r\\nbody' "\${looks%%,*}" ;; esac; }
kubectl() { echo kubectl >&3; case \${looks%% *} in *,no) return 1 ;; esac; }
sleep() { echo pause; looks=\${looks#* }; [ -n "$looks" ] || { echo 'goes on'; exit; }; }`;
  const { stdout } = await promisify(execFile)('sh', ['-c', `${world}\n${SCRIPT}`]);
  return stdout.trimEnd().split('\n');
}

test.each([
  ['by openssl alone', ['500,no', '500,no', '200,yes'], ['pause', 'pause']],
  ['by kubectl where there is no openssl', ['none,no', 'none,yes'], ['kubectl', 'pause', 'kubectl']],
  ['by kubectl where openssl is not let in', ['401,no', '401,yes'], ['kubectl', 'pause', 'kubectl']],
  ['for as long as it is not ready', ['500,no'], ['pause', 'goes on']],
])('an API server that starts is asked %s', async (_, looks, expected) => {
  expect(await course(looks)).toEqual(expected);
});
