export const RESOLV_CONF = '/etc/resolv.conf';

/** Lists the upstream name servers of the systemd-resolved stub: systemd-resolved.service(8), "/etc/resolv.conf". */
export const UPSTREAM_RESOLV_CONF = '/run/systemd/resolve/resolv.conf';
