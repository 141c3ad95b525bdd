#!/bin/sh
# Ask a learner for its status, with etcdctl 3.7 or later. No learner accepts a password, so this
# gets a token from a voter. First run: eval "$(etcd-cluster etcdctl)"
# Usage: sh learner-status.sh https://10.10.10.13:2379
set -eu
learner=${1:?name the HTTPS URL of the learner}
token=$(python3 -c 'import json, os; print(json.dumps({"name": "root", "password": os.environ["ETCDCTL_PASSWORD"]}))' |
  curl -sS --cacert "$ETCDCTL_CACERT" --cert "$ETCDCTL_CERT" --key "$ETCDCTL_KEY" -d @- "${ETCDCTL_ENDPOINTS%%,*}/v3/auth/authenticate" |
  sed 's/.*"token":"\([^"]*\)".*/\1/')
unset ETCDCTL_USER ETCDCTL_PASSWORD
ETCDCTL_AUTH_JWT_TOKEN=$token ETCDCTL_ENDPOINTS=$learner etcdctl endpoint status
