import { unusedAddonCertificates } from '../addons/components.ts';
import { sh } from '../base/quote.ts';
import type { Cluster } from '../config/cluster.ts';
import type { Component } from './component.ts';
import { MEMBER_PKI } from './etcd.ts';
import { startTimer } from './systemd.ts';
import { isControlPlane, isServer, KUBECTL, PKI, UNITS } from './topology.ts';

const DIRECTORY = '/etc/slipway/certificates';
const SCRIPT = `${DIRECTORY}/look`;
const SERVICE = 'slipway-certificates.service';
const TIMER = 'slipway-certificates.timer';
const AT_BOOT = `${UNITS}/timers.target.wants/${TIMER}`;

/** Days before expiry at which the timer warns: long after `apply` would have renewed a certificate. */
const warningDays = ({ pki: { certificateDays = Infinity } }: Cluster): number => Math.min(60, Math.floor(certificateDays / 2));

/** The node condition that is set when the host's certificates expire soon. */
export const EXPIRES_SOON_CONDITION = 'CertificatesEndSoon';

/** The directories of node_exporter's textfile collector, as used by its packages and by its documentation. */
const METRICS = ['/var/lib/prometheus/node-exporter', '/var/lib/node_exporter/textfile_collector'];
const METRICS_FILE = 'slipway-certificates.prom';

/** Prints `timer active` where the timer runs. */
export const CERTIFICATES_PROBE = {
  name: 'certificates',
  script: `[ ! -e ${UNITS}/${TIMER} ] || echo "timer $(systemctl is-active ${TIMER})"`,
};

export const START_CERTIFICATE_TIMER = startTimer(TIMER, SERVICE);

export const LOOK = sh`systemctl start ${SERVICE}`;

export const certificates: Component = {
  name: 'certificates',
  summary: 'A timer that warns before control plane or etcd certificates expire.',
  runsOn: isServer,
  ownedPaths: [
    DIRECTORY,
    `${UNITS}/${SERVICE}`,
    `${UNITS}/${TIMER}`,
    AT_BOOT,
    ...METRICS.map((directory) => `${directory}/${METRICS_FILE}`),
  ],
  declare: ({ cluster, host }) => ({
    directories: [{ path: DIRECTORY, mode: '0755' }],
    files: [
      {
        path: SCRIPT,
        from: {
          template: 'certificates/look.sh.hbs',
          data: {
            certificates: [PKI, MEMBER_PKI].map((directory) => `${directory}/*.crt`).join(' '),
            condition: EXPIRES_SOON_CONDITION,
            days: warningDays(cluster),
            former: unusedAddonCertificates(host, cluster),
            kubectl: KUBECTL,
            metrics: METRICS.join(' '),
            metricsFile: METRICS_FILE,
            node: isControlPlane(host) ? host.name : undefined,
          },
        },
        mode: '0755',
      },
      {
        path: `${UNITS}/${SERVICE}`,
        from: { template: 'certificates/slipway-certificates.service.hbs', data: { script: SCRIPT } },
        mode: '0644',
      },
      { path: `${UNITS}/${TIMER}`, from: { template: 'certificates/slipway-certificates.timer.hbs', data: {} }, mode: '0644' },
    ],
    links: { [AT_BOOT]: `${UNITS}/${TIMER}` },
    companions: [{ name: TIMER, loss: 'there is no warning before certificates expire' }],
  }),
};
