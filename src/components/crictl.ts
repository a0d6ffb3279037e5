import { sh, type Shell } from '../base/quote.ts';
import type { Component } from './component.ts';
import { BIN, isNode, TOOLS } from './topology.ts';

const COMMAND = '/usr/local/bin/crictl';

export const crictl: Component = {
  name: 'crictl',
  summary: 'A CLI that lets root inspect a node’s pods and containers, even when the API is unavailable.',
  runsOn: isNode,
  ownedPaths: [COMMAND],
  declare: ({ runtime }) => ({
    artifacts: ['crictl'],
    files: [
      {
        path: `${TOOLS}/crictl`,
        from: { template: 'crictl/crictl.sh.hbs', data: { crictl: `${BIN}/crictl`, socket: runtime.socket } },
        mode: '0755',
      },
    ],
    conveniences: { [COMMAND]: `${TOOLS}/crictl` },
  }),
};

/** The crictl command for this socket, whatever /etc/crictl.yaml says. */
export const crictlAt = (socket: string): Shell =>
  `${BIN}/crictl --config=/dev/null ` + sh`--runtime-endpoint=${`unix://${socket}`} --image-endpoint=${`unix://${socket}`}`;
