import { sh } from '../../base/quote.ts';
import { nodeNameComplaint } from '../../config/syntax.ts';
import { finding, perHost, type PreflightCheck } from './preflight.ts';

/** Users find a host by its node name, so it must match the hostname. An installed host keeps its node name, so it only gets a warning. */
export const hostname: PreflightCheck = {
  id: 'hostname',
  title: 'Hostnames are valid and match the cluster file',
  run: (context) =>
    perHost(context, ({ name, named }, facts) => {
      const actual = facts.hostname.toLowerCase();
      if (facts.cluster?.host === name && actual !== name)
        return [
          finding('warning', name, {
            what: `its hostname is ${facts.hostname || 'empty'} now, and it stays the node ${name}`,
            hint: `Restore its hostname with ${sh`hostnamectl set-hostname ${name}`}; to make it another node, remove it and join it again.`,
          }),
        ];
      if (named && actual !== name)
        return [
          finding('error', name, {
            what: `its hostname is ${facts.hostname || 'empty'}, but the cluster file says ${name}`,
            hint: `Run ${sh`hostnamectl set-hostname ${name}`} there${facts.hostname === '' ? '' : `, or write name: ${facts.hostname} in the cluster file`}.`,
          }),
        ];
      if (/^localhost(\.|$)/.test(actual))
        return [
          finding('error', name, {
            what: `its hostname is ${facts.hostname}`,
            hint: 'Give it a name of its own: hostnamectl set-hostname NAME.',
          }),
        ];
      if (nodeNameComplaint(actual) !== undefined && facts.cluster?.host !== name)
        return [
          finding('error', name, {
            what: `its hostname ${facts.hostname === '' ? 'is empty' : `${facts.hostname} cannot be a node name`}`,
            hint: 'A node name has at most 63 lower case letters, digits, dots and dashes, starts and ends with a letter or digit, and is not an IP address: hostnamectl set-hostname NAME.',
          }),
        ];
      return [];
    }),
};
