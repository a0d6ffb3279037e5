/** The rooms that work with any provider and any add-on. */
export const GENERIC_ROOMS = ['checks', 'engine', 'phases', 'verbs'];

/** The programs of providers and add-ons, as part of any word: `containerdPlace` and `FLANNEL_SUBNET` count too. */
const NAMES = [
  /flannel|kube.?router|calico|cilium/,
  /containerd|cri-o|crio(?![a-z])/,
  /haproxy|kube-vip|keepalived/,
  /core.?dns|metrics.?server|traefik|metallb/,
];
/** These are also parts of ordinary words and names, such as `truncate` and `runCommand`. */
const WORDS = /(?<![A-Za-z])(?:runc|RUNC|ctr|CTR)(?![A-Za-z])/;

/** The names in a text, with their offsets. `ContainerData` is no `containerd`: within a name, case changes only where a word begins. */
function namesIn(text) {
  const found = [...NAMES.map(({ source }) => new RegExp(source, 'gi')), new RegExp(WORDS, 'g')].flatMap((name) => [
    ...text.matchAll(name),
  ]);
  return found.filter(([name]) => !/^[cC]ontainerD$/.test(name)).sort((a, b) => a.index - b.index);
}

export const generic = {
  meta: {
    type: 'problem',
    schema: [],
    messages: { name: 'This room names no provider and no add-on, but has "{{name}}": ask the provider or add-on (CONTRIBUTING.md).' },
  },
  create: (context) => ({
    Program() {
      const { sourceCode } = context;
      for (const { 0: name, index } of namesIn(sourceCode.text)) {
        const loc = { start: sourceCode.getLocFromIndex(index), end: sourceCode.getLocFromIndex(index + name.length) };
        context.report({ loc, messageId: 'name', data: { name } });
      }
    },
  }),
};
