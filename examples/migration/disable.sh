#!/bin/sh
# Stop and mask the old etcd on these machines, unless another unit would stop with it on any of them.
# The mask keeps a package upgrade from starting it again. Usage: sh disable.sh HOST...
# shellcheck disable=SC2029,SC2086  # $unit is expanded here, and $units is joined into one line.
set -eu
unit=etcd.service # Write the name of the old unit.
for host; do
  units=$(ssh "root@$host" systemctl show $unit --value -p RequiredBy,RequisiteOf,BoundBy,ConsistsOf,PropagatesStopTo)
  test -z "$units" || { echo "$host:" $units "would stop with $unit; etcd-cluster inspect shows the fix"; exit 1; }
done
for host; do
  ssh "root@$host" "systemctl disable --now $unit"
  ssh "root@$host" "systemctl mask $unit" || echo "$host: $unit is not masked; delete its file"
done
