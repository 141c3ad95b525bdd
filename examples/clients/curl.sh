#!/bin/sh
# Write and read a key through etcd's HTTP gateway, which takes JSON with keys and values in base64.
# Source the etcdctl.env of a client with the prefix /tool/ first.
# The password and the token go through standard input, because other users can read arguments.

etcd() { # etcd PATH JSON: send a request to the first endpoint, with $token if set
  printf 'url = "%s/v3/%s"\nheader = "Authorization: %s"\ndata = "%s"\n' "${ETCDCTL_ENDPOINTS%%,*}" "$1" \
    "${token:-}" "$(quoted "$2")" |
    curl -sS -K - --cacert "$ETCDCTL_CACERT" --cert "$ETCDCTL_CERT" --key "$ETCDCTL_KEY"
}
quoted() { printf '%s' "$1" | sed 's/[\\"]/\\&/g'; }
encoded() { printf '%s' "$1" | base64 | tr -d '\n'; }

login=$(printf '{"name": "%s", "password": "%s"}' "$ETCDCTL_USER" "$(quoted "$ETCDCTL_PASSWORD")")
token=$(etcd auth/authenticate "$login" | sed 's/.*"token":"\([^"]*\)".*/\1/')
etcd kv/put "{\"key\": \"$(encoded /tool/greeting)\", \"value\": \"$(encoded hello)\"}"
etcd kv/range "{\"key\": \"$(encoded /tool/greeting)\"}"
