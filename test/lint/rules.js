import { existsSync, readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isOpenToPure, isPure, packageRooms, roomOf, rooms } from './rooms.js';
import { generic } from './generic.js';
import { longText } from './long-text.js';
import { exceptions, rawParts } from './shell.js';

const root = join(dirname(fileURLToPath(import.meta.url)), '../..');

/** Everything by which a module can bring in another one. */
function onImports(context, check) {
  const from = (node, typeOnly) => {
    if (typeof node.source?.value === 'string') check({ node, source: node.source.value, typeOnly });
  };
  const allTypes = (specifiers, kind) => specifiers.length > 0 && specifiers.every((specifier) => specifier[kind] === 'type');
  return {
    ImportDeclaration: (node) => from(node, node.importKind === 'type' || allTypes(node.specifiers, 'importKind')),
    ExportNamedDeclaration: (node) => from(node, node.exportKind === 'type' || allTypes(node.specifiers, 'exportKind')),
    ExportAllDeclaration: (node) => from(node, node.exportKind === 'type'),
    ImportExpression: (node) => from(node, false),
    TSImportType: (node) => from(node, true),
  };
}

function fileOf(context) {
  return relative(root, context.filename);
}

/** The project's file that a relative import means, or undefined for a package. */
function targetOf(context, source) {
  return source.startsWith('.') ? relative(root, join(dirname(context.filename), source)) : undefined;
}

function packageOf(source) {
  return source.startsWith('@') ? source.split('/').slice(0, 2).join('/') : source.split('/')[0];
}

const roomsRule = {
  meta: {
    type: 'problem',
    schema: [],
    messages: {
      room: '{{from}} may not import from {{to}}: rooms know only those below them (test/lint/rooms.js).',
      types: '{{from}} may import only types from {{to}}: write `import type`.',
      outside: '{{source}} lies in no room that {{from}} may import from.',
      package: '{{name}} belongs to {{owner}}; {{from}} goes through it.',
    },
  },
  create(context) {
    const from = roomOf(fileOf(context));
    const known = rooms[from];
    if (known === undefined) return {};
    return onImports(context, ({ node, source, typeOnly }) => {
      const target = targetOf(context, source);
      if (target === undefined) {
        const name = packageOf(source);
        if (!(name in packageRooms) || packageRooms[name] === from) return;
        context.report({ node, messageId: 'package', data: { name, owner: packageRooms[name] ?? 'no room', from } });
        return;
      }
      const to = roomOf(target);
      if (to === from || known.values.includes(to) || known.files?.some((file) => target.startsWith(file))) return;
      if (to === undefined) context.report({ node, messageId: 'outside', data: { source, from } });
      else if (!known.types?.includes(to)) context.report({ node, messageId: 'room', data: { from, to } });
      else if (!typeOnly) context.report({ node, messageId: 'types', data: { from, to } });
    });
  },
};

const imported = new Map();

/** The project's files that a file imports, for values or types, as its text on disk has them. */
function importsOf(file) {
  if (!imported.has(file)) {
    const text = existsSync(join(root, file)) ? readFileSync(join(root, file), 'utf8') : '';
    const sources = [...text.matchAll(/\b(?:from|import|import\()\s*'(\.[^']+)'/g)].map(([, source]) => join(dirname(file), source));
    imported.set(file, [...new Set(sources)]);
  }
  return imported.get(file);
}

/** The files by which one leads to another; undefined: it does not. */
function wayBetween(from, to, seen = new Set([from])) {
  if (from === to) return [from];
  for (const next of importsOf(from)) {
    if (seen.has(next)) continue;
    seen.add(next);
    const way = wayBetween(next, to, seen);
    if (way !== undefined) return [from, ...way];
  }
  return undefined;
}

const circlesRule = {
  meta: { type: 'problem', schema: [], messages: { circle: 'This closes a circle of imports: {{way}}.' } },
  create(context) {
    const file = fileOf(context);
    return onImports(context, ({ node, source }) => {
      const target = targetOf(context, source);
      const way = target === undefined ? undefined : wayBetween(target, file);
      if (way !== undefined) context.report({ node, messageId: 'circle', data: { way: [file, ...way].join(' > ') } });
    });
  },
};

const pureBuiltins = new Set(['path', 'path/posix', 'util', 'buffer', 'url', 'assert', 'zlib']);
/** Of node:crypto only what gives the same for the same bytes. */
const pureCrypto = new Set(['createHash', 'hash', 'createHmac', 'X509Certificate', 'timingSafeEqual']);
const impurePackages = new Set(['execa', 'node-ssh', 'ssh2', 'zx', '@inquirer/core', 'inquirer', 'listr2', 'commander', '@peculiar/x509']);
const impureGlobals = new Set(
  'fetch process performance crypto console globalThis setTimeout setInterval setImmediate queueMicrotask WebSocket require'.split(' '),
);

const pureRule = {
  meta: {
    type: 'problem',
    schema: [],
    messages: {
      import: 'This file is pure and may not use {{source}}: what it has to give is passed in.',
      impure: 'This file is pure and may not import values from {{target}}, which is not.',
      global: 'This file is pure and may not use {{name}}: pass in what it gives.',
    },
  },
  create(context) {
    if (!isPure(fileOf(context))) return {};
    return {
      ...onImports(context, ({ node, source, typeOnly }) => {
        if (typeOnly) return;
        const target = targetOf(context, source);
        if (target !== undefined) {
          if (!isOpenToPure(target)) context.report({ node, messageId: 'impure', data: { target } });
          return;
        }
        if (isBuiltin(source)) {
          const name = source.replace(/^node:/, '');
          const specifiers = node.specifiers ?? [];
          const named = specifiers.length > 0 && specifiers.every(({ imported }) => pureCrypto.has(imported?.name));
          if (pureBuiltins.has(name) || (name === 'crypto' && named)) return;
          context.report({ node, messageId: 'import', data: { source } });
        } else if (impurePackages.has(packageOf(source))) context.report({ node, messageId: 'import', data: { source } });
      }),
      'Program:exit'(node) {
        for (const identifier of globalReferences(context.sourceCode.getScope(node))) {
          const name = impurityOf(identifier);
          if (name !== undefined) context.report({ node: identifier, messageId: 'global', data: { name } });
        }
      },
    };
  },
};

function globalReferences(moduleScope) {
  let scope = moduleScope;
  while (scope.upper !== null) scope = scope.upper;
  const declared = scope.variables.filter((variable) => variable.defs.length === 0).flatMap((variable) => variable.references);
  const references = new Set([...scope.through, ...declared]);
  return [...references].filter((reference) => reference.isValueReference !== false).map((reference) => reference.identifier);
}

function impurityOf(identifier) {
  const { name, parent } = identifier;
  if (impureGlobals.has(name)) return name;
  const member =
    parent.type === 'MemberExpression' && parent.object === identifier ? (parent.property.name ?? parent.property.value) : undefined;
  if (name === 'Math' && member === 'random') return 'Math.random';
  if (name !== 'Date') return undefined;
  if (member === 'now') return 'Date.now';
  if (parent.type === 'NewExpression' && parent.callee === identifier && parent.arguments.length === 0) return 'new Date()';
  if (parent.type === 'CallExpression' && parent.callee === identifier) return 'Date()';
  return undefined;
}

const shellRule = {
  meta: {
    type: 'problem',
    schema: [],
    messages: {
      raw: 'Quote {{text}} with sh or quote (src/base/quote.ts): it may come from a stranger. What is shell text already is declared as Shell.',
      unused: 'The exception for {{text}} in test/lint/shell.js is not needed any more.',
    },
  },
  create(context) {
    const { program, esTreeNodeToTSNodeMap, tsNodeToESTreeNodeMap } = context.sourceCode.parserServices;
    if (!program) return {};
    const checker = program.getTypeChecker();
    const allowed = exceptions[fileOf(context)]?.raw ?? [];
    const used = new Set();
    const look = (node) => {
      for (const raw of rawParts(esTreeNodeToTSNodeMap.get(node), checker)) {
        const text = raw.getText();
        if (allowed.includes(text)) used.add(text);
        else context.report({ node: tsNodeToESTreeNodeMap.get(raw) ?? node, messageId: 'raw', data: { text } });
      }
    };
    return {
      TemplateLiteral: look,
      CallExpression: look,
      Property: look,
      'Program:exit'(node) {
        for (const text of allowed.filter((one) => !used.has(one))) context.report({ node, messageId: 'unused', data: { text } });
      },
    };
  },
};

export default { rules: { rooms: roomsRule, circles: circlesRule, pure: pureRule, shell: shellRule, 'long-text': longText, generic } };
