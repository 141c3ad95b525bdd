# shellcheck shell=sh disable=SC2034  # what is set here is used where this is sourced
# What the scripts of this directory share. Sourced, never run:
#
#   root=$(CDPATH='' cd -- "$(dirname "$0")/.." && pwd)
#   . "$root/scripts/common.sh"
#
# Everything a person reads goes to stderr, because stdout may be on its way into an `eval`.

: "${root:?must be set before common.sh is sourced}"

# For the programs started from here, which may be in another directory then.
case "${PULUMI_ETCD_CACHE:-/}" in
/*) ;;
*) export PULUMI_ETCD_CACHE="$PWD/$PULUMI_ETCD_CACHE" ;;
esac
# Outside the checkout, so that a second checkout needs seconds.
cache="${PULUMI_ETCD_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/pulumi-etcd}"
venv="$root/.venv"

say() {
	printf '%s\n' "$*" >&2
}

fail() {
	say "$@"
	exit 1
}

have() {
	command -v "$1" >/dev/null 2>&1
}

# install_packages WHY PACKAGE... : Debian packages, as root only; anybody else is told what to type.
install_packages() {
	_why=$1
	shift
	if ! have apt-get; then
		fail "$_why. Install what this system calls: $*"
	fi
	if [ "$(id -u)" -ne 0 ]; then
		fail "$_why. Type: sudo apt-get install $*"
	fi
	say "$_why: installing $* with apt-get."
	(
		# The lab's own name for it: see dev/lab/check.py.
		locked .packages
		log="$cache/apt-get.log"
		export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
		# A fresh image has no package lists yet.
		apt_install "$@" >"$log" 2>&1 || { apt-get update && apt_install "$@"; } >"$log" 2>&1 || {
			tail -n 5 "$log" >&2
			fail "apt-get could not install $*; all it said is in $log."
		}
	)
}

# A machine that has just booted installs something itself, which is waited for.
apt_install() {
	apt-get -o DPkg::Lock::Timeout=600 install -y --no-install-recommends "$@" 9>&-
}

# hash_of FILE... : eight characters that change when any of the files does.
hash_of() {
	cat "$@" | sha256sum | cut -c1-8
}

# locked NAME : from here to the end of the script or ( ), no other run of any checkout does what NAME names. A NAME
# without a directory is of the cache. What is started meanwhile and may stay must not have the lock: 9>&- (not on the
# last command of a ( ), which some shells become).
locked() {
	case "$1" in
	/*) _file="$1.lock" ;;
	*) _file="$cache/$1.lock" ;;
	esac
	mkdir -p "${_file%/*}"
	# Whoever can open a file can lock it.
	_umask=$(umask)
	umask 077
	exec 9>"$_file"
	umask "$_umask"
	if have flock && ! flock --nonblock 9; then
		say "Waiting for another run that is at work in ${_file%/*}."
		flock 9
	fi
}

# path_of_others : PATH without the engines that were built here, which `make env` of any checkout puts there.
path_of_others() {
	_ifs=$IFS
	IFS=:
	_rest=
	for _dir in $PATH; do
		[ -e "$_dir/../built-here" ] || _rest="${_rest:+$_rest:}$_dir"
	done
	IFS=$_ifs
	printf '%s\n' "$_rest"
}

# not_older VERSION THAN : compares versions such as v3.219.0.
not_older() {
	[ "$(printf '%s\n' "${1#v}" "${2#v}" | sort -V | head -n 1)" = "${2#v}" ]
}

# check_python : sets $python to a Python that is new enough and can make virtual environments, or ends the script.
check_python() {
	have python3 || find_python || install_packages "Python is missing" python3 python3-venv
	find_python || fail \
		"Python 3.11 or newer is needed, and this python3 is $(python3 -V 2>&1)." \
		"Install one beside it: the package python3.12 on RHEL, python3.11 on Amazon Linux and Ubuntu 22.04, python311 on SUSE."
	# Debian splits the module that venv needs into a package of its own.
	"$python" -c 'import ensurepip, venv' 2>/dev/null || install_packages "Python's venv module is missing" "$python-venv"
}

# find_python : sets $python, or fails. On RHEL and others, python3 stays old when a newer one is installed.
find_python() {
	# The newest ones last: they may lack wheels for the versions of uv.lock.
	for python in python3 python3.13 python3.12 python3.11 python3.14 python3.15; do
		! "$python" -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null || return 0
	done
	return 1
}

# set_up_for_tests : makes .venv with the tools of developers. It prefers the distribution's build of the same Python,
# which is a third faster than one that pyenv has built.
set_up_for_tests() {
	_path=$PATH _minor='import ensurepip, sys; print(sys.version_info[:2])'
	if _system=$(/usr/bin/python3 -c "$_minor" 2>/dev/null) && [ "$_system" = "$(python3 -c "$_minor" 2>/dev/null)" ]; then
		_path="/usr/bin:$PATH"
	fi
	PATH=$_path "$root/scripts/python" dev standin
}

# set_variable NAME VALUE : prints the shell line that does so.
set_variable() {
	printf "export %s='%s'\n" "$1" "$(printf '%s' "$2" | sed "s/'/'\\\\''/g")"
}

# Saves a third of the compiler's time. Builds with the same flags share Go's cache: see dev/lab/releases.py.
compile_quickly() {
	export CGO_ENABLED=0 GOGC=400 GOMEMLIMIT=2GiB GOFLAGS="${GOFLAGS:-} -trimpath -gcflags=all=-dwarf=false"
}

# For the programs that tests build. Asked for here, where a person is told how to cure its absence.
add_go_to_path() {
	_go=$("$root/dev/engine/get-go")
	PATH="$PATH:$(dirname "$_go")"
}
