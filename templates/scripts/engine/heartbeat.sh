# For scripts that last as long as the operator is there: `s_next_word` prints his next line, and fails when input has ended, or no line has come for GIVE_UP seconds.
#
# On a slow link lines wait for minutes behind an archive that is being sent. While something was written to INCOMING within SILENT seconds, he is there.

s_next_word() {
  until timeout "$GIVE_UP" sh -c 'read -r word && echo "$word"'; do
    [ $? = 124 ] && find "$INCOMING" -type f -newermt "-$SILENT seconds" 2>/dev/null | grep -q . || return 1
  done
}
