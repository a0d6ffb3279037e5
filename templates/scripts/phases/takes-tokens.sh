# `s_tokens_as_before` fails if this host's API server rejects a token that it has just signed, or rejects a token from before the change
# because of its audiences. Pods and controllers authenticate with such tokens, and /readyz does not cover them. The test tokens belong to a
# ServiceAccount without permissions, and never appear on a command line.
#
# KUBECTL is the kubectl command. EARLIER is a file with a token issued before the change.

s_token() { $KUBECTL create token default --namespace=kube-node-lease --request-timeout=5s; }
s_review() {
  printf '{ "apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview", "spec": { "token": "%s" } }' "$1" |
    $KUBECTL create --validate=false --request-timeout=5s -f - -o 'jsonpath={.status.authenticated}{.status.error}'
}
s_has_audiences() { grep -qz -e ^--api-audiences= "/proc/$(systemctl show -P MainPID kube-apiserver.service)/cmdline"; }
s_note_token() { s_new=$(s_token) && [ "$(s_review "$s_new")" = true ] && (umask 077 && printf %s "$s_new" >"$EARLIER"); }
s_tokens_as_before() {
  [ -s "$EARLIER" ] || return 0
  s_said=$(s_review "$(s_token)") || :
  [ "$s_said" = true ] || { echo "kube-apiserver.service is ready, but rejects the tokens that it signs: $s_said"; exit 1; }
  # Only an audience error counts: replacing the signing key is meant to invalidate old tokens.
  s_said=$(s_review "$(cat "$EARLIER")") || :
  case $s_said in *'token audiences'*) echo "kube-apiserver.service is ready, but rejects the tokens of existing pods: $s_said"; exit 1 ;; esac
}
