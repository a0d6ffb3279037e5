# The loader for every script that runs on a host. It is passed as one single-quoted word on the command line. Its lines are joined into
# one, and must contain no single quotes, backslashes or exclamation marks, so that sh, bash, zsh, fish and csh all parse it the same way as
# login shells.
#
# It discards lines up to the marker, $1, so a password that sudo did not ask for is never executed. It then reads a byte count and that
# many bytes, and evaluates them with the rest of the stream as standard input. It prints the marker with its PID and process group at the
# start, and with its PID at the end. NOT_RUN is the exit code if the script arrived incomplete.

cd /
umask 022
read -r a b c d g r </proc/$$/stat
echo "$1 $$ ${g:-$$}"
echo "$1" >&2
l=
until [ "$l" = "$1" ]
do IFS= read -r l || exit $NOT_RUN
done
IFS= read -r n || exit $NOT_RUN
s=$(head -c "$n" && echo .)
s=${s%.}
[ "${#s}" = "$n" ] || exit $NOT_RUN
echo "$1"
(eval "set --; unset a b c d g r l n s NOT_RUN; $s")
c=$?
printf %s "$1.$$"
exit $c
