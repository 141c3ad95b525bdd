# shellcheck shell=sh disable=SC2034  # what is set here is used where this is sourced
# The lab: Linux nodes on this machine, on which the stacks one, three and five run. Sourced after common.sh.

: "${root:?}" "${venv:?must be set by common.sh}"

# Its Pulumi state lives with the lab, not with the checkout: a second checkout continues the same cluster.
lab="${PULUMI_ETCD_LAB:-/var/lib/etcd-lab/demo}"
lab_name=${lab##*/}
lab_backend="file://$lab/pulumi"
lab_states="$lab/pulumi/.pulumi/stacks/etcd"
# Both are public. Pulumi writes a salt into each stack file that has none: the lab's stack files have this one, so that
# git stays clean.
lab_passphrase=lab
lab_salt=v1:p6u+v/jV0TY=:v1:kjmHzk6mumJ1BTEt:VFvA9wgagJtRdP2mME7nIZ94xNEMjA==

# is_lab_stack NAME : whether a stack runs on the lab, or on somebody's own machines. Its addresses would not
# tell, because the lab's network may be in use elsewhere.
is_lab_stack() {
	case "$1" in
	one | three | five) return 0 ;;
	*) return 1 ;;
	esac
}

lab_is_up() {
	[ -r "$lab/site.yaml" ]
}

# refuse_lab_salt STACK : ends where the file of somebody's own stack is a copy that still has the lab's salt.
refuse_lab_salt() {
	! grep -qsF "$lab_salt" "$root/stacks/Pulumi.$1.yaml" ||
		fail "stacks/Pulumi.$1.yaml has the encryptionsalt of the lab, whose passphrase is public." \
			"Delete that line; Pulumi then writes one for your own passphrase."
}

# The client of the newest release in the lab's own archive.
unpack_client() (
	[ ! -d "$lab/client" ] || exit 0
	locked "$lab/client"
	[ ! -d "$lab/client" ] || exit 0
	newest=$(printf '%s\n' "$lab"/archive/v*/*.tar.gz | sort -V | tail -n 1)
	rm -rf "$lab/client.new" # of a run that was killed; the lock is ours
	mkdir "$lab/client.new"
	tar -xzf "$newest" -C "$lab/client.new" --strip-components=1 --wildcards '*/etcdctl' '*/etcdutl'
	mv "$lab/client.new" "$lab/client"
)

# Prints the shell lines that direct Pulumi to the lab, which must be up.
lab_environment() {
	(umask 077 && mkdir -p "$lab/pulumi")
	set_variable ETCD_SITE "$lab/site.yaml"
	set_variable PULUMI_BACKEND_URL "$lab_backend"
	set_variable PULUMI_CONFIG_PASSPHRASE "$lab_passphrase"
	# The lab's tools read its state as JSON.
	echo 'unset PULUMI_DIY_BACKEND_ZSTD PULUMI_DIY_BACKEND_GZIP'
}

lab_addresses() {
	sed 's/#.*//' "$root/stacks/Pulumi.$1.yaml" | grep -oE '\b10(\.[0-9]+){3}'
}

# The database servers of PATRONI=1 are the nodes 40 and 41.
lab_server='\.4[01]$'

names_servers() {
	[ -f "$root/stacks/Pulumi.$1.yaml" ] && lab_addresses "$1" | grep -q "$lab_server"
}

has_servers() {
	[ -d "$lab/nodes/40" ]
}

# servers STEP STACK : takes a step of dev/demo.
servers() {
	"$venv/bin/python" -m dev.demo "$1" "$lab_name" "stacks/Pulumi.$2.yaml"
}

start_patroni() {
	! names_servers "$1" || servers start "$1"
	[ -z "${PATRONI:-}" ] || servers explain "$1"
}

# Their Patroni belongs to the destroyed cluster, so the next cluster gets new servers.
remove_unused_servers() {
	has_cluster "$lab_states"/*.json || servers remove "$1"
}

# has_cluster STATE... : whether one of these files has a cluster.
has_cluster() {
	grep -qsF '"command:remote:Command"' "$@"
}

# lab_nodes STACK : how many other nodes the stack's file asks for. They are number 10 and up of a network, without gaps.
lab_nodes() {
	lab_addresses "$1" | grep -v "$lab_server" | sort -u -t . -k 4 -n | tail -n 1 | awk -F . '{ print $4 - 9 }'
}

# require_alone STACK : ends if another stack has a cluster. Two on the same addresses would fail somewhere in the middle.
require_alone() {
	for _state in "$lab_states"/*.json; do
		_other=$(basename "$_state" .json)
		[ "$_other" = "$1" ] || ! has_cluster "$_state" ||
			fail "The stack $_other has a cluster on the lab's nodes, which $1 needs, too." \
				"Remove it first: make destroy STACK=$_other"
	done
}

# check_lab STACK : ends unless the stack can run on a lab here. Builds nothing, and sets $python.
check_lab() {
	require_alone "$1"
	_nodes=$(lab_nodes "$1")
	# A mistyped address, such as 10.10.10.120, would start a hundred.
	[ "${_nodes:-1}" -le 30 ] ||
		fail "stacks/Pulumi.$1.yaml has the address of node $((_nodes + 9)), and the lab has 10 to 39. Correct the address."
	find_python || { (check_python) && find_python; } ||
		fail "The lab also needs root on Debian. Or try it in a privileged container, with Docker or Podman: make container"
	"${python:?}" -m dev.demo.prepare check "$lab_name"
}

# build_lab STACK : fills the caches with all that the stack needs. After check_lab.
build_lab() {
	"$python" -m dev.demo.prepare build "stacks/Pulumi.$1.yaml"
}

# start_lab STACK : has the nodes of a stack running, and Pulumi directed to them. After `make env`, and its Python.
start_lab() {
	_nodes=$(lab_nodes "$1")
	python -m dev.demo.briefly nodes /dev/null \
		python -m dev.lab --lab "$lab_name" up "${_nodes:-1}" --stack-file "stacks/Pulumi.$1.yaml" ${MONITOR:+--monitor} >&2
	[ -z "${PATRONI:-}" ] || servers declare "$1"
	! names_servers "$1" || servers boot "$1"
	unpack_client # a shell of a former lab still has it on its PATH
	_lines=$(lab_environment)
	eval "$_lines"
}

has_lab_stack() {
	[ -e "$lab_states/$1.json" ]
}

# create_lab_stack STACK : makes the stack's state, unless it has one.
create_lab_stack() (
	! has_lab_stack "$1" || exit 0
	locked "$lab/state"
	has_lab_stack "$1" || pulumi stack init "$1" >&2
)

# With the machines goes the state that describes them.
remove_lab() {
	"$root/scripts/python"
	"$venv/bin/python" -m dev.lab --lab "$lab_name" down >&2
	for _stack in one three five; do
		! names_servers "$_stack" || servers undeclare "$_stack"
	done
}
