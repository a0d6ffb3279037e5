# Follows remove.sh. Deletes the record in VAR once everything that was restored is flushed to disk. After this, no trace of Slipway
# remains, except what lock.sh removes when the run ends.
#
# Flushes only the file systems that Slipway wrote to, once each. A plain sync would hang on a mount whose server is gone.

{ printf '%s\n' / /etc /usr /var; sed 'p; s|/[^/]*$||' "$VAR/owned" 2>/dev/null || :; } | sort -u |
  while read -r s_p; do [ ! -d "$s_p" ] || stat -L -c '%d %n' "$s_p"; done | sort -u -k 1,1 | cut -d ' ' -f 2- | xargs -d '\n' sync -f
# Delete `owned` first: on its own, it would make the next reset treat the restored files as Slipway's. VAR may be a mount point.
rm -f "$VAR/owned"
s_remove "$VAR"
[ ! -d "$VAR" ] || sync "$VAR"
sync "${VAR%/*}"
