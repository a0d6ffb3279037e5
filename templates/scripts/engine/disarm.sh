# `s_disarm` cancels the rollback at the next boot. SCRIPT is the rollback script, UNIT_FILE its unit, and UNIT_LINK enables the unit.

s_disarm() {
  [ -e "$SCRIPT" ] || [ -L "$UNIT_LINK" ] || return 0
  rm -f "$SCRIPT" "$UNIT_LINK" "$UNIT_FILE"
  # A finished change must not be rolled back after a power cut.
  sync "${SCRIPT%/*}"
}
