# Behind program.sh, a condition: systemd is not preparing a start of UNIT any more. Its program runs, ready or not; or that start has failed.

s_said=$(systemctl show -p MainPID,SubState "$UNIT")
s_main=${s_said#*MainPID=}
case $s_said in
  *SubState=start*) s_runs_program "${s_main%%[!0-9]*}" || { echo "the start of $UNIT is still being prepared"; exit 1; } ;;
esac
