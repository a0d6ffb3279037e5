# `s_print_probe NAME` runs the function `s_probe` in a subshell, and prints a section of its lines: none before all are there, no empty ones, and each behind a
# blank, so that none is taken for one of ours. It starts no other process: a host has twenty probes, and most have nothing to say.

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
