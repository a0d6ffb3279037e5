# Behind steps.sh: makes what is missing of a user of the system and its group, both called NAME. HOME_AT is its home, which is not made. For reset, `users` and
# `groups` are those that we made; the group of such a user is ours too, unless it is in `their-groups`.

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
