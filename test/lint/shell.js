import ts from 'typescript';

/**
 * Shell text is made of what our own sources have and of words that `sh` or `quote` (src/base/quote.ts) have quoted. What is declared as `Shell` is such text
 * already, and looked at where it is given. Everything else is raw, and has its reason here, by file.
 */
export const exceptions = {
  'src/checks/preflight/reachability.ts': {
    why: 'Commands for people to read.',
    raw: ['several(firewalld)', "what.map((one) => one.replace(/^(\\w+) port (\\d+).*/, '--add-port=$2/$1')).join(' ')"],
  },
  'src/engine/batch.ts': { why: 'Put together step by step, each of which is looked at.', raw: ["script.join('')", 'text'] },
  'src/engine/state.ts': { why: 'Probes, which are declared as `Shell`.', raw: ['text'] },
};

/** What no sentence has: a template with it is shell text. */
const signs = [
  /\$\(|\|\| |&& |[12&]?>&?[12"/]|<\/dev|; (do|then|esac|done|fi|exit|return)\b|;;/,
  /"\$[\w{@*]|\$\{?s_|\bs_\w+=|\[ -\w |\] \|\|/,
  /(^|\n|\| *|; )(awk|cat|chmod|chown|cp|echo|grep|ip|iptables|journalctl|ln|mkdir|mv|printf|rm|sed|systemctl|timeout|umount) /,
  /--(request|command)-timeout=/,
];
/** Where text is for people, commands in it too. */
const forPeople = /^(description|evidence|hint|message|summary|what|why)$/;

/** What is wrong in a file: the raw parts of its shell text, as nodes of TypeScript. */
export function rawParts(node, checker) {
  const within = ({ templateSpans }) =>
    templateSpans.filter(({ expression }) => isRaw(expression, checker)).map(({ expression }) => expression);
  const given = (value) => {
    if (!ts.isTemplateExpression(value)) return isRaw(value, checker) ? [value] : [];
    // By its own words it is looked at anyway.
    return isShellText(value) ? [] : within(value);
  };
  if (ts.isTemplateExpression(node)) return !ts.isTaggedTemplateExpression(node.parent) && isShellText(node) ? within(node) : [];
  if (ts.isCallExpression(node)) {
    const parameters = checker.getResolvedSignature(node)?.parameters ?? [];
    return node.arguments.flatMap((value, i) => (isShell(parameters[i]) ? given(value) : []));
  }
  if (!ts.isPropertyAssignment(node) || !ts.isIdentifier(node.name)) return [];
  const wanted = checker.getContextualType(node.parent);
  const any = wanted?.isUnion() ? wanted.types : [wanted];
  return any.some((type) => isShell(type?.getProperty(node.name.text))) ? given(node.initializer) : [];
}

function isShellText(node) {
  const text = [node.head.text, ...node.templateSpans.map(({ literal }) => literal.text)].join('\u0001');
  if (!signs.some((sign) => sign.test(text))) return false;
  for (let above = node.parent; above && !ts.isBlock(above) && !ts.isSourceFile(above); above = above.parent) {
    if ((ts.isPropertyAssignment(above) || ts.isVariableDeclaration(above)) && forPeople.test(above.name.getText())) return false;
    if (ts.isNewExpression(above) && /Errors?$/.test(above.expression.getText())) return false;
    if (ts.isCallExpression(above) && /\.write$/.test(above.expression.getText())) return false;
  }
  return true;
}

/** Whether somebody has declared it as `Shell`. */
function isShell(symbol) {
  return symbol?.declarations?.some(({ type }) => type !== undefined && /\bShell\b/.test(type.getText())) === true;
}

const isRaw = (node, checker) => part(node, { checker, called: [], seen: new Set() });

/** What functions give back, with their parameters left out or not; one that calls itself adds nothing to it. */
const known = { all: new WeakMap(), apart: new WeakMap() };

function givesRaw(made, context, which) {
  const verdicts = known[which];
  if (!verdicts.has(made)) {
    verdicts.set(made, false);
    const called = which === 'apart' ? [...context.called, made] : [];
    verdicts.set(made, part(made, { ...context, seen: new Set(), called }));
  }
  return verdicts.get(made);
}

/** Whether a value may come from elsewhere than our sources, and nobody has quoted it. `called`: functions whose parameters are looked at where they are called. */
function part(node, context) {
  const { checker, seen, called } = context;
  const some = (nodes) => nodes.some((one) => part(one, context));
  if (seen.has(node)) return false;
  seen.add(node);
  if (ts.isParenthesizedExpression(node) || ts.isAsExpression(node) || ts.isNonNullExpression(node) || ts.isSpreadElement(node))
    return part(node.expression, context);
  if (ts.isStringLiteralLike(node) || isKnown(checker.getTypeAtLocation(node))) return false;
  if (ts.isTaggedTemplateExpression(node)) return node.tag.getText() !== 'sh' && ts.isTemplateExpression(node.template);
  // Shell text is looked at by itself.
  if (ts.isTemplateExpression(node)) return !isShellText(node) && some(node.templateSpans.map(({ expression }) => expression));
  if (ts.isConditionalExpression(node)) return some([node.whenTrue, node.whenFalse]);
  if (ts.isBinaryExpression(node)) return some([node.left, node.right]);
  if (ts.isArrayLiteralExpression(node)) return some(node.elements);
  if (ts.isObjectLiteralExpression(node)) return some(node.properties.map((one) => one.initializer ?? one.name ?? one.expression));
  if (ts.isNewExpression(node)) return node.expression.getText() !== 'Set' || some(node.arguments ?? []);
  if (ts.isFunctionLike(node)) return some(returned(node));
  if (ts.isCallExpression(node)) return call(node, context);
  if (!ts.isIdentifier(node) && !ts.isPropertyAccessExpression(node)) return true;
  const symbol = symbolOf(node, checker);
  if (isShell(symbol)) return false;
  const declared = symbol?.valueDeclaration;
  if (declared === undefined) return true;
  if (ts.isBindingElement(declared)) {
    const name = (declared.propertyName ?? declared.name).getText();
    if (isShell(checker.getTypeAtLocation(declared.parent).getProperty(name))) return false;
  }
  if (called.some(({ parameters }) => parameters.some((one) => isWithin(declared, one)))) return false;
  if (ts.isVariableDeclaration(declared) && declared.initializer)
    return !(declared.parent.flags & ts.NodeFlags.Const) || part(declared.initializer, context);
  if (ts.isPropertyAssignment(declared)) return part(declared.initializer, context);
  return ts.isFunctionDeclaration(declared) ? part(declared, context) : true;
}

const isWithin = (node, outer) => node.getSourceFile() === outer.getSourceFile() && node.pos >= outer.pos && node.end <= outer.end;

const KEEPS_QUOTING = new Set([
  'concat',
  'filter',
  'flat',
  'join',
  'replace',
  'replaceAll',
  'slice',
  'sort',
  'toReversed',
  'toSorted',
  'trim',
  'trimEnd',
  'trimStart',
]);

function call(node, context) {
  const { expression, arguments: given } = node;
  const some = (nodes) => nodes.some((one) => part(one, context));
  if (isShell(symbolOf(expression, context.checker))) return false;
  if (ts.isIdentifier(expression)) {
    if (expression.text === 'quote') return false;
    const made = functionOf(expression, context.checker);
    if (!made) return true;
    // When its parameters are all that is raw, it is the arguments that count.
    return givesRaw(made, context, 'all') && (givesRaw(made, context, 'apart') || some(given));
  }
  if (!ts.isPropertyAccessExpression(expression)) return true;
  const { name, expression: of } = expression;
  if (['JSON', 'Object'].includes(of.getText())) return some(given);
  if (name.text !== 'map' && name.text !== 'flatMap') return !KEEPS_QUOTING.has(name.text) || part(of, context) || some(given);
  const [change] = given;
  if (change.getText() === 'quote') return false;
  const made = ts.isIdentifier(change) ? functionOf(change, context.checker) : change;
  return !made || (givesRaw(made, context, 'all') && (givesRaw(made, context, 'apart') || part(of, context)));
}

function functionOf(name, checker) {
  const declared = symbolOf(name, checker)?.valueDeclaration;
  const made = declared && ts.isVariableDeclaration(declared) ? declared.initializer : declared;
  return made && ts.isFunctionLike(made) && made.body ? made : undefined;
}

/** The expressions that a function gives back. */
function returned({ body }) {
  if (!ts.isBlock(body)) return [body];
  const found = [];
  const visit = (node) => {
    if (ts.isReturnStatement(node) && node.expression) found.push(node.expression);
    if (!ts.isFunctionLike(node)) ts.forEachChild(node, visit);
  };
  ts.forEachChild(body, visit);
  return found;
}

function symbolOf(node, checker) {
  const symbol = checker.getSymbolAtLocation(node);
  return symbol && symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
}

/** Numbers, and words of which our sources have every one. */
function isKnown(type) {
  if (type.isUnion()) return type.types.every(isKnown);
  const { NumberLike, BooleanLike, Undefined, Null, Never } = ts.TypeFlags;
  return type.isStringLiteral() || (type.flags & (NumberLike | BooleanLike | Undefined | Null | Never)) !== 0;
}
