import { sh } from '../../../base/quote.ts';
import { ENDPOINT_BACKEND, ENDPOINT_SOCKET } from './haproxy.ts';

const COMMAND = `show servers state ${ENDPOINT_BACKEND}`;
const PERL =
  'socket($s, PF_UNIX, SOCK_STREAM, 0) && connect($s, sockaddr_un($ARGV[0])) or exit 1; syswrite $s, "$ARGV[1]\\n"; print while <$s>';
const PYTHON =
  'import socket, sys; s = socket.socket(socket.AF_UNIX); s.connect(sys.argv[1]); s.sendall((sys.argv[2] + "\\n").encode()); print(s.makefile().read())';

/**
 * Shell text that prints one line per API server, as the node's load balancer sees it: its host, `up` or `down`, and its address. Debian
 * and SUSE always have perl, and RHEL has platform-python; without perl or python it prints nothing.
 * @see https://docs.haproxy.org/3.0/management.html ("show servers state": srv_op_state is 0 where a server is down)
 */
export const SERVER_STATES = sh`for s_p in perl python3 /usr/libexec/platform-python; do
  command -v "$s_p" >/dev/null || continue
  case $s_p in
    perl) perl -MSocket -e ${PERL} ${ENDPOINT_SOCKET} ${COMMAND} ;;
    *) "$s_p" -c ${PYTHON} ${ENDPOINT_SOCKET} ${COMMAND} ;;
  esac && break
done 2>/dev/null | awk -v backend=${ENDPOINT_BACKEND} '$2 == backend { print $4, ($6 == 0 ? "down" : "up"), $5 }'`;
