# Behind remove.sh: drops the record in VAR, when all that was given back is on the disks: from here on nothing tells that we were there. The run's lock leaves the rest when it ends.
#
# Only file systems that we have written to are flushed, each once: another may be of a server that is gone, and a plain sync would wait for that for ever.

{ printf '%s\n' / /etc /usr /var; sed 'p; s|/[^/]*$||' "$VAR/owned" 2>/dev/null || :; } | sort -u |
  while read -r s_p; do [ ! -d "$s_p" ] || stat -L -c '%d %n' "$s_p"; done | sort -u -k 1,1 | cut -d ' ' -f 2- | xargs -d '\n' sync -f
# Without the rest, `owned` would tell the next reset that all which was put back is ours. The directory may be a mount point.
rm -f "$VAR/owned"
s_remove "$VAR"
[ ! -d "$VAR" ] || sync "$VAR"
sync "${VAR%/*}"
