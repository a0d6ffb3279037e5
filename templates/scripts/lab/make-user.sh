# Uses the host's own tools to create a user who can log in with the lab's key and use sudo, as on a rented server. $1 is the host's
# directory and $3 is the user. $4 is `password` if sudo should require one; the user name and password are then read from standard input.

chroot "$1/root" useradd --create-home --shell /bin/bash --groups sudo "$3"
chroot "$1/root" install -d -m 0700 -o "$3" -g "$3" "/home/$3/.ssh"
chroot "$1/root" install -m 0600 -o "$3" -g "$3" /root/.ssh/authorized_keys "/home/$3/.ssh/authorized_keys"
if [ "$4" = password ]; then
  chroot "$1/root" chpasswd
else
  echo "$3 ALL=(ALL:ALL) NOPASSWD: ALL" > "$1/root/etc/sudoers.d/$3"
  chmod 0440 "$1/root/etc/sudoers.d/$3"
fi
