# Restores the contents, mode and owner of every path that Slipway wrote, or deletes the path if it is new. Other mounts below it are left
# alone. VAR holds the record: `owned` lists the paths, and `before` has the originals. OPT is Slipway's installation directory.
#
# Follows remove.sh, and requires three predicates: `s_is_open` (unmanaged files in the directory are kept), `s_is_data` (everything new in
# the directory belongs to the cluster's daemons) and `s_is_delivered` (the name in OPT is Slipway's).

s_before=$VAR/before
s_spared=$s_before/entries
s_open() { s_directory "$1" && s_is_open "$1"; }
s_was() { while read -r s_mode s_owner s_path; do [ "$s_path" = "$1" ] && return; done 2>/dev/null <"$s_before/directories"; }
s_as_it_was() { [ ! -d "$1" ] || { chown "$s_owner" "$1"; chmod "$s_mode" "$1"; }; }
s_listed() { grep -qsxF -e "$2" "$s_before/$1"; }

# Complete lines only: after a power loss, the last line may read /usr/local instead of /usr/local/bin/kubectl.
s_owned_paths() { head -n "$(wc -l <"$VAR/owned")" "$VAR/owned"; }

s_owned_paths 2>/dev/null | sort -ru | while read -r s_p; do
  case $s_p in "$OPT"/bin/*) ;; "$VAR" | "$VAR"/* | "$OPT" | "$OPT"/*) continue ;; /*/*) ;; *) continue ;; esac
  # Other programs have data there: see spare-runtime.sh.
  ! s_listed kept "$s_p" || continue
  # A partial file left by a power loss during a write.
  rm -f "${s_p%/*}/.${s_p##*/}.slipway-new"
  if [ -e "$s_before/files$s_p" ] || [ -L "$s_before/files$s_p" ]; then
    s_remove "$s_p"
    mkdir -p "${s_p%/*}"
    cp -a "$s_before/files$s_p" "$s_p"
  elif s_was "$s_p"; then
    if ! s_open "$s_p" && s_listed empty "$s_p" || { s_is_data "$s_p" && s_listed entries "$s_p/"; }; then s_clear "$s_p"; fi
    s_as_it_was "$s_p"
  elif s_open "$s_p"; then
    rmdir "$s_p" 2>/dev/null || :
  else
    s_remove "$s_p"
  fi
done
# Shared directories that Slipway created are removed only if empty, because other software may use them by now.
for s_p in $(cat "$s_before/made" 2>/dev/null); do rmdir "$s_p" 2>/dev/null || :; done
# Remove only Slipway's entries: a user may keep a checkout there, or the cluster file and its state directory.
for s_p in "$OPT"/* "$OPT"/.[!.]*; do ! s_is_delivered "${s_p##*/}" || s_remove "$s_p"; done
find "$OPT/bin" -maxdepth 1 \( -lname '../*' -o -name '.*.slipway-new' \) -delete 2>/dev/null || :
rmdir "$OPT/bin" "$OPT" 2>/dev/null || :
[ ! -L "$OPT" ] || rm -f "$OPT"
! s_was "$OPT" || s_as_it_was "$OPT"
