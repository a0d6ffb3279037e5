import type { Component } from './component.ts';
import { containerdPlace } from './containerd.ts';
import { BIN, isNode, TOOLS } from './topology.ts';

const COMMAND = '/usr/local/bin/crictl';

export const crictl: Component = {
  name: 'crictl',
  summary: 'A CLI that lets root inspect a node’s pods and containers, even when the API is unavailable.',
  runsOn: isNode,
  ownedPaths: [COMMAND],
  declare: ({ facts }) => ({
    artefacts: ['crictl'],
    files: [
      {
        path: `${TOOLS}/crictl`,
        from: { template: 'crictl/crictl.sh.hbs', data: { crictl: `${BIN}/crictl`, socket: containerdPlace(facts).socket } },
        mode: '0755',
      },
    ],
    conveniences: { [COMMAND]: `${TOOLS}/crictl` },
  }),
};
