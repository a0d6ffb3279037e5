import { readFile } from 'node:fs/promises';
import { packageText, templateNames } from '../dist/src/base/package-root.js';
import { precompile } from '../dist/src/phases/context/templates.js';

/** What ssh2 has a compiler make at its installation stays in its package. It does without where that is not found. */
const compiledParts = {
  name: 'compiled parts',
  setup({ onResolve }) {
    onResolve({ filter: /sshcrypto\.node$/ }, ({ path }) => ({ path: `ssh2/lib/protocol/${path.slice(2)}`, external: true }));
    onResolve({ filter: /^cpu-features$/ }, () => ({ external: true }));
  },
};

/** Handlebars keeps track of every piece of a template if it finds this library, for source maps that nobody asks it for. */
const noSourceMaps = {
  name: 'no source maps',
  setup: ({ onLoad }) => onLoad({ filter: /node_modules\/source-map\// }, () => ({ contents: 'module.exports = {};' })),
};

/** yaml looks into the environment at every token, and prints them all if LOG_TOKENS or LOG_STREAM is set there: those of Secrets too. */
const quietYaml = {
  name: 'quiet yaml',
  setup: ({ onLoad }) =>
    onLoad({ filter: /node_modules\/yaml\/dist\/(parse\/parser|compose\/composer)\.js$/ }, async ({ path }) => ({
      contents: (await readFile(path, 'utf8')).replaceAll(/\w+\.env\.LOG_(TOKENS|STREAM)\b/g, 'false'),
    })),
};

/** See the file in whose place it comes. */
const precompiledTemplates = {
  name: 'precompiled templates',
  setup: ({ onLoad }) =>
    onLoad({ filter: /src\/phases\/context\/precompiled\.ts$/ }, () => {
      const texts = templateNames().map((name) => packageText(`templates/${name}`));
      return {
        contents: `export const precompiled = new Map([${texts.map((text) => `[${JSON.stringify(text)}, ${precompile(text)}]`)}]);`,
      };
    }),
};

/** Options of esbuild that the package and the executable have in common. */
export const bundling = {
  bundle: true,
  platform: 'node',
  alias: { '@peculiar/x509': '@peculiar/x509/build/x509.es.js' },
  plugins: [compiledParts, noSourceMaps, quietYaml, precompiledTemplates],
  logLevel: 'warning',
};
