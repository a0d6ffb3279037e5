# Removes iptables chains, the rules that jump to them, and ipsets. Other rules are kept.
#
# CHAINS and IPSETS are prefixes of names, up to a dash, separated by |.

# One transaction for each table.
s_clean='
function ours(chain) { return chain ~ "^(" kinds ")-" }
/^\*/ { table = $0; n = 0; print table; next }
/^:/ { name = substr($1, 2); if (ours(name)) { print ":" name " - [0:0]"; chains[++n] = name }; next }
/^-A / { if (ours($2)) next; rule = $0; gsub(/"[^"]*"/, "-"); for (i = 3; i <= NF; i++) if (($i == "-j" || $i == "-g") && ours($(i + 1))) { sub(/^-A/, "-D", rule); print rule; break }; next }
/^COMMIT/ { for (i = 1; i <= n; i++) print "-X " chains[i]; print }'
for s_t in iptables ip6tables; do
  command -v $s_t-save >/dev/null || continue
  s_rules=$($s_t-save 2>/dev/null | awk -v kinds="$CHAINS" "$s_clean")
  case $s_rules in *-X*) printf '%s\n' "$s_rules" | $s_t-restore -w --noflush || exit 1 ;; esac
done
for s_set in $(ipset list -name 2>/dev/null | grep -E "^($IPSETS)-"); do ipset destroy "$s_set" || exit 1; done
