#!/bin/sh
# install-packages.sh POLICY PACKAGE...: installs Debian packages, starts none of their services, and leaves no SSH server or registry for the next boot; also when it is
# interrupted. POLICY is the program that invoke-rc.d(8) asks first; 101 means no.
set -eu
policy=$1
shift
packages=" $* "
mark='# Written by the set-up of the Slipway tests: no service starts while packages are installed.'

tidy() {
  ! grep -qsF "$mark" "$policy" || rm -f "$policy"
  case $packages in
  *' openssh-server '*) systemctl --quiet disable ssh.socket ssh.service 2>/dev/null || update-rc.d ssh disable || : ;;
  esac
  case $packages in
  *' docker-registry '*) systemctl --quiet disable docker-registry.service 2>/dev/null || update-rc.d docker-registry disable || : ;;
  esac
}
trap tidy EXIT
trap 'exit 130' HUP INT TERM

if [ ! -e "$policy" ]; then
  printf '#!/bin/sh\n%s\nexit 101\n' "$mark" >"$policy"
  chmod 755 "$policy"
fi
DEBIAN_FRONTEND=noninteractive apt-get install --yes --quiet --no-install-recommends "$@"
