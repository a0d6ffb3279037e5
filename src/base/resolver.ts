export const RESOLV_CONF = '/etc/resolv.conf';

/** The name servers that the stub of systemd-resolved asks: systemd-resolved.service(8), "/etc/resolv.conf". */
export const BEHIND_STUB = '/run/systemd/resolve/resolv.conf';
