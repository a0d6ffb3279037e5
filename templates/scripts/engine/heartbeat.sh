# For scripts that run as long as the operator is connected. `s_next_word` prints the next input line, and fails at the end of input or
# after GIVE_UP seconds without a line.
#
# On a slow link, lines can be queued for minutes behind an archive transfer. A write to INCOMING within the last SILENT seconds therefore
# also counts as a heartbeat.

s_next_word() {
  until timeout "$GIVE_UP" sh -c 'read -r word && echo "$word"'; do
    [ $? = 124 ] && find "$INCOMING" -type f -newermt "-$SILENT seconds" 2>/dev/null | grep -q . || return 1
  done
}
