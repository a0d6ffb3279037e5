import { ETCDCTL } from '../../src/components/etcd.ts';

/** On a control plane: prints the keys that values in etcd are encrypted with. */
export const KEYS = `${ETCDCTL} get --prefix /registry --print-value-only | grep -ao '^k8s:enc:secretbox:v1:[^:]*' | sort -u`;
