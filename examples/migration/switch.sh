#!/bin/sh
# Point one paused Patroni at a new etcd cluster, and restart it while PostgreSQL keeps running.
# Usage: sh switch.sh CLIENT_DIRECTORY SERVER. Read `etcd-cluster help move-patroni` first.
set -eu
client=$1 server=root@$2
ssh "$server" mkdir -p /etc/patroni/etcd
scp -p "$client"/* "$server":/etc/patroni/etcd/
ssh "$server" sh -eu <<'END'
# Write your own paths: Patroni's file with the section `etcd` or `etcd3`, and PostgreSQL's data.
config=/etc/patroni/config.yml
data=/var/lib/postgresql/15/main

chown -R postgres: /etc/patroni/etcd
grep -q '"pause": true' $data/patroni.dynamic.json || { echo "Patroni is not paused here"; exit 1; }
systemctl show patroni | grep -qx KillMode=process || { echo "patroni.service needs KillMode=process"; exit 1; }
test -e $config.old || cp -p $config $config.old

# Keep each line, except from `etcd:` or `etcd3:` up to the next key that is not indented.
kept=$(awk '/^[^ #]/ { skip = /^etcd3?:/ } !skip' $config)
new=$(sed -n '/^etcd3:/,$p' /etc/patroni/etcd/patroni.yml)

# The new section has the password.
chown postgres: $config
chmod 600 $config
printf '%s\n' "$kept" "$new" > $config
systemctl restart patroni
END
