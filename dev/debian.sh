# shellcheck shell=sh
# Programs out of Debian's packages, for the cache: nothing is installed, and no service started. Sourced after
# scripts/common.sh.

: "${cache:?must be set by common.sh}"

keyring=/usr/share/keyrings/debian-archive-keyring.gpg

# apt WORD... : apt-get with lists of its own, so that it changes nothing of the machine's.
apt() {
	apt-get --quiet --option Dir::State="$unpacking/state" --option Dir::Cache="$unpacking/cache" \
		--option Dir::Etc::SourceList="$unpacking/sources.list" --option Dir::Etc::SourceParts=/dev/null \
		--option APT::Sandbox::User= "$@" >>"$unpacking/log" 2>&1 ||
		{
			tail -n 5 "$unpacking/log" >&2
			fail "Downloading Debian's packages failed; the lines above say why."
		}
}

# begin_unpacking NAME RELEASE : an empty directory $unpacking, for `apt` and `extract`, removed at the end of the ( ).
# Only one run at a time may use a NAME.
begin_unpacking() {
	{ have apt-get && have dpkg-deb; } || fail "These programs come from Debian's packages, and here is no apt-get."
	[ -r "$keyring" ] || fail "$keyring is missing: install the package debian-archive-keyring."
	rm -rf "$cache/unpacking-$1".* # of runs that were killed
	unpacking=$(mktemp -d "$cache/unpacking-$1.XXXXXX")
	trap 'rm -rf "$unpacking"' EXIT
	trap 'exit 130' INT TERM HUP
	mkdir -p "$unpacking/state/lists/partial" "$unpacking/cache/archives/partial"
	: >"$unpacking/state/status"
	find_python || fail "Python 3.11 or newer is needed to find the Debian mirror."
	_mirror=$(cd "${root:?}" && "${python:?}" -c 'from dev.lab import mirrors; print(mirrors.archive())')
	echo "deb [signed-by=$keyring] $_mirror $2 main" >"$unpacking/sources.list"
	cd "$unpacking" || exit
	apt update
}

# extract PACKAGE... : the files of downloaded packages, into $unpacking/tree.
extract() {
	for _package in "$@"; do
		dpkg-deb --extract "$_package" "$unpacking/tree"
	done
}
