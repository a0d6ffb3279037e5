# `s_print_probe NAME` runs the function `s_probe` in a subshell and prints its output as a section once it has finished. Empty lines are
# dropped, and the others are indented by a space so that none is mistaken for a section marker. No other process is started, because a host
# has about twenty probes and most print nothing.

s_print_probe() {
  s_said=$(s_probe 2>/dev/null </dev/null)
  printf '@probe %s\n' "$1"
  set -f
  IFS='
'
  printf ' %s\n' $s_said
  unset IFS
  set +f
}
