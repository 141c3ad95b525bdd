#!/bin/sh
# sh -c "$(cat launcher.sh)" etcd-ssh NAME=VALUE... LINE
#
# Runs a command line on a machine through the system's ssh, with the configuration of the person who runs it.
# The state records this text with every step, and a plain `pulumi destroy` runs it from there, so it needs no
# other file of this project. It is recorded without indentation, and without the lines that hold only a comment.
#
# Variables begin with `_`, so that no assignment changes one that a person has exported for their ProxyCommand.
# Besides the arguments, which launcher.py explains, the sections share these:
#
#   _own       the private directory of this person
#   _work      the directory of this process in it
#   _home      the home that has their SSH configuration
#   _resolved  that configuration for this machine, as `ssh -G` prints it
#   _proxy     its ProxyJump or ProxyCommand, if any
#   _forced    the options that outrank it
#   _hops      the ControlPath of the hops

main() {
	read_arguments "$@"
	make_directories
	forbid_prompts
	read_configuration
	choose_user
	force_options
	configure_hops
	if [ -n "$_learn" ]; then
		share_nothing
	else
		log_in
	fi
	if [ -n "$_line" ]; then
		run_line
	else
		print_sockets
	fi
}

fail() {
	printf 'etcd-ssh: %s\n' "$1" >&2
	exit 255
}

# ---- The set-up ----

read_arguments() {
	_host='' _port='' _user='' _key='' _name='' _pin=''
	_via='' _via_port='' _via_user='' _via_key='' _via_name='' _via_pin=''
	_upload='' _before='' _options='' _learn='' _seconds=5 _pauses='1 3 7'
	while [ $# -gt 1 ]; do
		eval "_${1%%=*}=\${1#*=}"
		shift
	done
	_line=$1
	_key=${_key:+$(existing_file "$_key")}
	_via_key=${_via_key:+$(existing_file "$_via_key")}
}

# A person who lacks the stack's key file uses their own keys. ssh would warn, and it ignores HOME.
existing_file() {
	case $1 in
	\~/*) set -- "${HOME:-~}/${1#??}" ;;
	esac
	[ ! -e "$1" ] || printf %s "$1"
}

make_directories() {
	# ssh refuses to include a file that a group can write.
	umask go-w
	# The path of a socket has only about 100 bytes, which rules out HOME and TMPDIR.
	_own=/tmp/etcd-ssh-$(id -u)
	[ -d "$_own" ] || mkdir -m 700 "$_own" 2>/dev/null
	# shellcheck disable=SC3067 # dash, bash, ksh and BusyBox have it
	if [ -L "$_own" ] || [ ! -O "$_own" ]; then
		fail "$_own is not a directory of yours; remove it"
	fi
	_work=$(mktemp -d "$_own/run-XXXXXX") || exit 255
	trap clean_up EXIT
	trap 'exit 255' HUP INT TERM
}

clean_up() {
	[ -z "$_learn" ] || cp "$_work/node.known" "$_work/bastion.known" "$_learn" 2>/dev/null
	rm -rf "$_work"
}

# Nothing may prompt, not even a ProxyCommand: a read from the terminal would stop Pulumi's plugin for good.
forbid_prompts() {
	export SSH_ASKPASS=false SSH_ASKPASS_REQUIRE=force
	trap '' TTIN TTOU
}

# ---- The person's configuration ----

# dial WRAPPER ARGUMENT...: runs ssh with our configuration, under a program such as setsid, or under none.
dial() {
	_wrapper=$1
	shift
	# ProxyJump would refuse a bastion that is the machine itself. The variable keeps the command equal in all runs.
	_jump="-oProxyCommand=ssh -F \$ETCD_SSH_BASTION ${_via_port:+-p $_via_port }-W '[%h]:%p' -- '$_via'"
	# shellcheck disable=SC2086 # lists of words
	$_wrapper ssh -F "$_work/config" ${_port:+-p "$_port"} ${_user:+-l "$_user"} ${_key:+-i "$_key"} \
		${_via:+"$_jump" -oProxyUseFdpass=no} $_forced "$@"
}

read_configuration() {
	command -v ssh >/dev/null || fail 'ssh is not installed'
	# The person's programs, such as a ProxyCommand, need none of Pulumi's secrets.
	unset PULUMI_CONFIG PULUMI_CONFIG_PASSPHRASE PULUMI_ACCESS_TOKEN
	export ETCD_SSH_BASTION="$_work/bastion"
	_forced=''
	find_home
	write_config /etc/ssh/ssh_config
	resolve
}

# Without a configuration in HOME, take the home that passwd names, as ssh does.
find_home() {
	_home=${HOME:-}
	[ ! -e "$_home/.ssh/config" ] || return
	set -- "$(id -un)"
	case $1 in
	'' | *[!A-Za-z0-9._@-]*) ;;
	*) eval "_home=~$1" ;;
	esac
}

# write_config [SYSTEM_FILE]: ssh passes this file on to the hops of a ProxyJump, but none of its options.
# The first value of a keyword counts.
write_config() {
	printf 'Include "%s"\n' "$_work/first" "${_home:-~}/.ssh/config" "$@" "$_work/last" "$_work/share" >"$_work/config"
}

resolve() {
	try_resolve && return
	# An ssh with its own prefix, as Homebrew's, may not know a keyword of the distribution's file.
	write_config
	try_resolve && return
	cat "$_work/log" >&2
	fail "the SSH configuration of $_host is invalid"
}

try_resolve() {
	# With a pipe in place of the file, this shell would wait for ssh after a signal too.
	(dial "$(time_limit)" -TG -- "$_host") </dev/null >"$_work/resolved" 2>"$_work/log"
	case $? in
	0) _resolved=$(cat "$_work/resolved") ;;
	# BusyBox's timeout has the second status.
	124 | 143) fail "a \`Match exec\` or a DNS lookup hangs in the SSH configuration of $_host" ;;
	*) return 1 ;;
	esac
}

# ssh waits for a `Match exec` without a limit. Under timeout alone, one that reads from the terminal would be stopped.
time_limit() {
	if command -v setsid >/dev/null && command -v timeout >/dev/null; then
		echo setsid timeout 30
	fi
}

value_of() {
	printf '%s\n' "$_resolved" | sed -n "s/^$1 //p"
}

# ssh's default is the local name, and ours is root. Only a second pass shows whether the configuration names a user.
choose_user() {
	[ -z "$_user" ] || return
	set -- "$(id -un)"
	if [ "$1" != root ] && [ "$(value_of user)" = "$1" ]; then
		printf 'Match final all\nUser root\n' >"$_work/last"
		resolve
		rm "$_work/last"
		[ "$(value_of user)" = "$1" ] || _user=root
		resolve
	fi
	_user=$(value_of user)
}

# ---- The options that a person cannot change ----

force_options() {
	_proxy=$(value_of 'proxy[jc][a-z]*')
	# A hop gets 10 s, so its failure is reported before this limit ends.
	_timeout=$_seconds
	[ -z "$_proxy" ] || _timeout=$((_seconds + 15))
	_forced=-T
	for _option in $(pin_options node "$_name" "$_pin") \
		ClearAllForwardings=yes ForwardAgent=no ForwardX11=no Tunnel=no PermitLocalCommand=no RemoteCommand=none \
		SetEnv=ETCD_SSH=1 LogLevel=ERROR "ConnectTimeout=$_timeout" "ControlPath=$(socket "$_name $_pin $_resolved")" \
		$(if_known stdinnull=no sessiontype=default forkafterauthentication=no gssapidelegatecredentials=no channeltimeout=none); do
		_forced="$_forced -o$_option"
	done
}

# An older ssh refuses newer keywords, and IgnoreUnknown would displace the person's own.
if_known() {
	for _option; do
		case $_resolved in
		*"${_option%=*} "*) echo "$_option" ;;
		esac
	done
}

# pin_options HOP NAME PIN: the options with which a hop is accepted only with its pinned host key.
pin_options() {
	# Each of these would skip the check. The second is Apple's.
	echo NoHostAuthenticationForLocalhost=no
	if_known nohostauthenticationforproxycommand=no gssapikeyexchange=no
	[ -z "$3" ] || echo StrictHostKeyChecking=yes
	[ "$3" != own ] || return
	printf '%s\n' "$3" >"$_work/$1.known"
	grep -hs '^@revoked' "${HOME:-}/.ssh/known_hosts" "$_home/.ssh/known_hosts" /etc/ssh/ssh_known_hosts >>"$_work/$1.known"
	[ -n "$3" ] || echo StrictHostKeyChecking=no
	echo "HostKeyAlias=${2:-$1} UserKnownHostsFile=$_work/$1.known GlobalKnownHostsFile=/dev/null"
	echo VerifyHostKeyDNS=no UpdateHostKeys=no CheckHostIP=no HashKnownHosts=no
	# ssh prints KnownHostsCommand only where it is set. The other keyword came with it, in 8.5.
	case $_resolved in
	*hostbasedacceptedalgorithms* | *knownhostscommand*) echo KnownHostsCommand=none ;;
	esac
	# This replaces a personal list that lacks the pin's type. Before 8.2, ssh would then no longer prefer that type.
	case ${3:+$_resolved} in
	*securitykeyprovider*) host_key_algorithms "$1" "$3" ;;
	esac
}

# host_key_algorithms HOP PIN: the default list; for an RSA pin with SHA-1, if the person allows that for this hop.
host_key_algorithms() {
	_list=-ssh-dss
	case $2 in
	*' ssh-rsa '*) allows_sha1 "$1" && _list=+ssh-rsa ;;
	esac
	echo "HostKeyAlgorithms=$_list"
}

allows_sha1() {
	case $1 in
	node) printf '%s\n' "$_resolved" ;;
	*) $(time_limit) ssh -F "$_work/config" -TG -- "$_via" </dev/null 2>/dev/null ;;
	esac | grep -Eq '^hostkeyalgorithms (.*,)?ssh-rsa(,|$)'
}

# A connection is shared only among runs with the same pins, configuration and agent.
socket() {
	_sum=$(echo "$* $_via_user $_via_key $_via_name $_via_pin ${HOME:-} ${SSH_AUTH_SOCK:-}" | cksum)
	echo "$_own/${_sum%% *}-%C"
}

configure_hops() {
	_hops=$(socket "$_proxy")
	printf '%s\n' BatchMode=yes LogLevel=INFO FingerprintHash=sha256 ConnectTimeout=10 ConnectionAttempts=1 \
		ServerAliveInterval=2 ServerAliveCountMax=30 "$(if_known stdinnull=no)" >"$_work/first"
	printf '%s\n' 'SendEnv -*' "ControlPath $_hops" >"$_work/last"
	printf '%s\n' ControlMaster=auto ControlPersist=5 >"$_work/share"
	[ -z "$_via" ] || bastion_config >"$_work/bastion"
}

bastion_config() {
	# The person's own sharing would keep the connection for longer, and hide the host key from a first use.
	printf '%s\n' "Match originalhost $_via" "Include $_work/first $_work/share" ControlMaster=no ControlPersist=no "ControlPath $_hops"
	# shellcheck disable=SC2046 # a list of words
	printf '%s\n' $(pin_options bastion "$_via_name" "$_via_pin")
	printf '%s\n' ${_via_user:+"User \"$_via_user\""} ${_via_key:+"IdentityFile \"$_via_key\""}
	printf '%s\n' 'Match all' "Include $_work/config" "Match originalhost $_via" 'User root'
}

# ---- The login ----

# Only a new connection learns the host keys.
share_nothing() {
	rm "$_work/share"
	_forced="-oControlPath=none -oLogLevel=DEBUG1 $_forced"
}

# The login comes first, so that a retry never repeats the line, and the shared connection holds none of its streams.
log_in() {
	dial '' -O check -- "$_host" </dev/null >/dev/null 2>&1 && return
	_sharing='-oControlMaster=auto -oControlPersist=30'
	for _pause in ${_proxy:+0} $_pauses last; do
		try_login "$_sharing" && return
		_log=$(filter_log "$_work/log")
		case $_pause${_proxy:+ proxy }$_log in
		last* | *'Permission denied ('* | *'Too many auth'* | *'Host key verif'* | ?' proxy '*'during banner'*) fail_login "$_log" ;;
		esac
		# A shared connection hides what its proxy prints, so with a proxy only the first attempt shares.
		[ -z "$_proxy" ] || _sharing='-oControlMaster=no -oControlPersist=no'
		rm -f "$_work/share"
		sleep "$_pause"
	done
}

# try_login OPTIONS
try_login() (
	# Only at this level does every ssh show how far a login has come.
	# shellcheck disable=SC2030 # for this attempt alone
	_forced="-oLogLevel=DEBUG1 $1 $_forced"
	# The shared proxy must outlive a line's process group. A mere login has a session of its own already.
	dial "${_line:+$(command -v setsid)}" -- "$_host" 'exit 0'
	[ $? != 255 ]
) </dev/null >/dev/null 2>"$_work/log"

# fail_login LOG
fail_login() {
	case $1 in
	*'Session open refused'*) show_prohibition ;;
	esac
	printf '%s\n' "$1" >&2
	fail "no login as $(destination)"
}

# The shared connection of a hop does not tell why it has not forwarded, so ask on a new one.
# Its other failures do not count, because the person's own connection to that hop may have needed a prompt.
show_prohibition() {
	echo ControlPath=none >>"$_work/first"
	# shellcheck disable=SC2031 # the value from before the attempts
	_forced="-oControlPath=none -oConnectTimeout=$_seconds $_forced"
	dial '' -- "$_host" 'exit 0' </dev/null >/dev/null 2>"$_work/log"
	grep 'administratively prohibited' "$_work/log" >&2
}

# launcher_log.py reads the lines that are kept.
filter_log() {
	sed -e '/^debug1: Authenticating to /b' -e '/: banner line 0: /b' -e '/^debug[1-3]: /d' -e '/^\*\* /d' "$1" 2>/dev/null
}

destination() {
	printf %s "$_user@$_host port $(value_of port)${_proxy:+ through a proxy}"
}

print_sockets() {
	dial '' -G -- "$_host" | sed -n 's/^controlpath //p'
	echo "$_hops"
}

# ---- The line ----

# Ctrl-C kills the first shell alone. This subshell lets the line finish, and still cleans up.
run_line() (
	trap clean_up EXIT
	[ -z "$_upload" ] || exec <"$_own/$_upload"
	rm -f "$_work/share"
	# The state records a step's stderr, and ssh's warnings name personal files. So its log is shown only after a failure.
	# A caller that chooses the level reads the log itself.
	case $_options in
	*LogLevel*) _forced="$_options $_forced" ;;
	*) _forced="-E$_work/line.log $_options $_forced" ;;
	esac
	case $_line in
	'sudo -n '*) send_as_root "${_line#sudo -n }" ;;
	*) send "$_line" ;;
	esac
	_status=$?
	[ $_status = 255 ] || exit $_status
	filter_log "$_work/line.log" >&2
	[ -z "$_learn" ] || fail "no login as $(destination)"
	fail "the connection as $(destination) was lost"
)

send() {
	dial '' -oControlMaster=no -oControlPersist=no -- "$_host" "$_before$1"
}

# Root's line runs as in root's own login, so that no path on the machine depends on the person.
send_as_root() {
	set -- "sh -c 'unset SUDO_UID SUDO_USER; cd ~root && exec \"\$@\"' sh $1"
	if [ "$_user" = root ]; then
		send "$1"
	else
		send "sudo -n $1"
	fi
}

set -fu
main "$@"
