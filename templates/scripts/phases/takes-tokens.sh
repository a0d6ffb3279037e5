# A function `s_tokens_as_before`: fails where the API server of this host does not take a token that it has just signed, or one of before a change for its audiences.
# Pods and controllers log in with such tokens, and /readyz knows nothing of them. They are of a ServiceAccount without rights, and stand on no command line.
#
# KUBECTL is the command; EARLIER is a file that has a token which was taken before the change.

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
  # Whoever replaces the key means its tokens to end.
  s_said=$(s_review "$(cat "$EARLIER")") || :
  case $s_said in *'token audiences'*) echo "kube-apiserver.service is ready, but rejects the tokens of existing pods: $s_said"; exit 1 ;; esac
}
