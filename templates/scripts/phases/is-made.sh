# Succeeds as soon as the object NAME exists in OBJECTS, an API path, and fails after ten seconds. It uses a watch because
# `kubectl wait --for=create` polls only twice a second. KUBECTL is kubectl with its flags.

sh -c 'echo $$; exec "$@" 2>&1' sh $KUBECTL get --raw "$OBJECTS?watch=1&fieldSelector=metadata.name=$NAME&timeoutSeconds=10" | {
  read -r s_watch
  read -r s_event || :
  kill "$s_watch" 2>/dev/null || :
  case $s_event in '{"type":"ADDED"'*) ;; *) echo "${s_event:-there is no $OBJECTS/$NAME}"; exit 1 ;; esac
}
