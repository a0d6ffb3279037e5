// Brings src/artifacts/release/digests.ts up to the catalog: asks the sites that publish what is in it. Run `npm run build` first.
// What is there already is compared, never replaced: a site that has other bytes now than it had is something for a person. With `--mirror URL` a mirror is asked.
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

const dist = join(dirname(fileURLToPath(import.meta.url)), '../dist/src/artifacts');
const { artifactsFor, kubernetesVersions } = await import(`${dist}/catalog.js`);
const { digestKey, digests } = await import(`${dist}/release/digests.js`);
const { onMirror } = await import(`${dist}/release/layout.js`);
const { publishedDigest } = await import(`${dist}/release/published.js`);

const { mirror } = parseArgs({ options: { mirror: { type: 'string' } } }).values;
const locate = (url) => (mirror ? onMirror(url, mirror) : url);

const wanted = new Map();
for (const kubernetesVersion of kubernetesVersions)
  for (const arch of ['amd64', 'arm64'])
    for (const artifact of artifactsFor({ kubernetesVersion, arch })) wanted.set(digestKey(artifact), artifact);

const lines = [];
for (const [key, artifact] of [...wanted].sort(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }))) {
  const known = digests[key];
  const published = await publishedDigest(artifact, { locate, known }).catch((error) => {
    console.error(`${key}: ${error.message}`);
    process.exitCode = 1;
  });
  if (known && published && known !== published) {
    console.error(`${key}: was ${known}, and its site has ${published} now`);
    process.exitCode = 1;
  }
  const digest = known ?? published;
  if (digest) lines.push(`  '${key}': '${digest}',\n`);
  if (!known && published) console.log(`${key}: added`);
}

const path = join(dist, '../../../src/artifacts/release/digests.ts');
const text = readFileSync(path, 'utf8');
writeFileSync(
  path,
  text.replace(/(?<=string>> = \{\n).*?(?=\};\n)/s, () => lines.join('')),
);
