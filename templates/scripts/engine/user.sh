# Follows steps.sh. Creates the system user and the group NAME, if missing. HOME_AT is the home directory, which is not created. For reset,
# the lists `users` and `groups` record what Slipway created. A created user's group counts as created too, unless it is in `their-groups`.

s_group=--user-group
if getent group "$NAME" >/dev/null; then
  s_group=--gid=$NAME
  grep -qsxF "$NAME" "$VAR/before/users" "$VAR/before/groups" || note their-groups "$NAME"
elif getent passwd "$NAME" >/dev/null; then
  note groups "$NAME"
  groupadd --system "$NAME"
fi
if ! getent passwd "$NAME" >/dev/null; then
  note users "$NAME"
  useradd --system "$s_group" --no-create-home --home-dir "$HOME_AT" --shell /usr/sbin/nologin "$NAME"
fi
