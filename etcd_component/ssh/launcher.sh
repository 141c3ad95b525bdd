#!/bin/sh
# sh -c "$(cat launcher.sh)" etcd-ssh NAME=VALUE... LINE
#
# Runs a command line on a machine through the system's ssh, with the configuration of the person who runs it.
# The state records this text with every step, and a plain `pulumi destroy` runs it from there, so it needs no
# other file of this project. launcher.py explains the arguments. Lines that hold only a comment are not recorded.
set -fu
# ssh refuses to include a file that a group can write.
umask go-w
# An assignment would change a variable that a person has exported for their ProxyCommand, so all names begin with `_`.
_host='' _port='' _user='' _key='' _name='' _pin='' _via='' _via_port='' _via_user='' _via_key='' _via_name='' _via_pin=''
_upload='' _before='' _options='' _forced='' _detached='' _learn='' _seconds=5 _pauses='1 3 7'
while [ $# -gt 1 ]; do eval "_${1%%=*}=\${1#*=}" && shift; done
fail() { printf 'etcd-ssh: %s\n' "$@" >&2 && exit 255; }
command -v ssh >/dev/null || fail 'ssh is not installed'

# The path of a socket has only about 100 bytes, which rules out HOME and TMPDIR.
_own=/tmp/etcd-ssh-$(id -u)
[ -d "$_own" ] || mkdir -m 700 "$_own" 2>/dev/null
# shellcheck disable=SC3067 # dash, bash, ksh and BusyBox have it
if [ -L "$_own" ] || [ ! -O "$_own" ]; then fail "$_own is not a directory of yours; remove it"; fi
_work=$(mktemp -d "$_own/run-XXXXXX") || exit 255
trap 'rm -rf "$_work"' EXIT
trap 'exit 255' HUP INT TERM
# Nothing may prompt, not even a ProxyCommand: a read from the terminal would stop Pulumi's plugin for good.
export SSH_ASKPASS=false SSH_ASKPASS_REQUIRE=force
trap '' TTIN TTOU
unset PULUMI_CONFIG PULUMI_CONFIG_PASSPHRASE PULUMI_ACCESS_TOKEN

# A person who lacks the stack's key file uses their own keys. ssh would warn, and it ignores HOME.
found() { case $1 in \~/*) set -- "${HOME:-~}/${1#??}" ;; esac; [ ! -e "$1" ] || printf %s "$1"; }
_key=${_key:+$(found "$_key")} _via_key=${_via_key:+$(found "$_via_key")}

# Without a configuration in HOME, take the home that passwd names, as ssh does.
find_home() {
	_home=${HOME:-} _me=''
	[ ! -e "$_home/.ssh/config" ] || return
	_me=$(id -un)
	case $_me in '' | *[!A-Za-z0-9._@-]*) return ;; esac
	eval "_home=~$_me"
}
# configure [SYSTEM_FILE]: ssh passes this file on to the hops of a ProxyJump, but none of its options.
# The first value of a keyword counts.
configure() {
	printf 'Include "%s"\n' "$_work/first" "${_home:-~}/.ssh/config" "$@" "$_work/last" "$_work/share" >"$_work/config"
}
find_home
configure /etc/ssh/ssh_config
# ProxyJump would refuse a bastion that is the machine itself. The variable keeps the command equal in all runs.
export ETCD_SSH_BASTION="$_work/bastion"
_jump="-oProxyCommand=ssh -F \$ETCD_SSH_BASTION ${_via_port:+-p $_via_port }-W '[%h]:%p' -- '$_via'"
# shellcheck disable=SC2086 # lists of words
dial() { $_detached ssh -F "$_work/config" ${_port:+-p "$_port"} ${_user:+-l "$_user"} ${_key:+-i "$_key"} ${_via:+"$_jump" -oProxyUseFdpass=no} $_forced "$@"; }
# ssh waits for a `Match exec` without a limit. Under timeout alone, one that reads from the terminal would be stopped.
_limit='setsid timeout 30'
{ command -v setsid && command -v timeout; } >/dev/null || _limit=''
resolve() {
	# With a pipe in place of the file, this shell would wait for ssh after a signal too.
	(_detached=$_limit && dial -TG -- "$_host") </dev/null >"$_work/seen" 2>"$_work/log" && _seen=$(cat "$_work/seen") && return
	# BusyBox's timeout has the second status.
	case $? in 124 | 143) fail "a \`Match exec\` or a DNS lookup hangs in the SSH configuration of $_host" ;; esac
	return 1
}
look() {
	resolve && return
	# An ssh with its own prefix, as Homebrew's, may not know a keyword of the distribution's file.
	configure
	resolve && return
	cat "$_work/log" >&2
	fail "the SSH configuration of $_host is invalid"
}
value() { printf '%s\n' "$_seen" | sed -n "s/^$1 //p"; }
look
# ssh's default is the local name, and ours is root. Only a second pass shows whether the configuration names a user.
if [ -z "$_user" ] && _me=${_me:-$(id -un)} && [ "$_me" != root ] && [ "$(value user)" = "$_me" ]; then
	printf 'Match final all\nUser root\n' >"$_work/last" && look && rm "$_work/last"
	[ "$(value user)" = "$_me" ] || _user=root
	look
fi
_user=$(value user) _relay=$(value 'proxy[jc][a-z]*')
# A hop gets 10 s, so its failure is reported before this limit ends.
_timeout=$_seconds
[ -z "$_relay" ] || _timeout=$((_seconds + 15))

# trust HOP NAME PIN: the options with which a hop is accepted only with its pinned host key.
trust() {
	# Each of these would skip the check. The second is Apple's.
	echo NoHostAuthenticationForLocalhost=no
	if_known nohostauthenticationforproxycommand=no gssapikeyexchange=no
	[ "$3" != own ] || { echo StrictHostKeyChecking=yes && return; }
	{ printf '%s\n' "$3" && grep -hs '^@revoked' "${HOME:-}/.ssh/known_hosts" "$_home/.ssh/known_hosts" /etc/ssh/ssh_known_hosts; } >"$_work/$1.known"
	echo "${3:+StrictHostKeyChecking=yes} StrictHostKeyChecking=no HostKeyAlias=${2:-$1}" \
		"UserKnownHostsFile=$_work/$1.known GlobalKnownHostsFile=/dev/null VerifyHostKeyDNS=no UpdateHostKeys=no" \
		CheckHostIP=no HashKnownHosts=no
	# ssh prints KnownHostsCommand only where it is set. The other keyword came with it, in 8.5.
	case $_seen in *hostbasedacceptedalgorithms* | *knownhostscommand*) echo KnownHostsCommand=none ;; esac
	# This replaces a personal list that lacks the pin's type. Before 8.2, ssh would then no longer prefer that type.
	case ${3:+$_seen} in *securitykeyprovider*) host_key_algorithms "$1" "$3" ;; esac
}
# host_key_algorithms HOP PIN: the default list; for an RSA pin with SHA-1, if the person allows that for this hop.
host_key_algorithms() {
	_list=-ssh-dss
	case $2 in *' ssh-rsa '*) allows_sha1 "$1" && _list=+ssh-rsa ;; esac
	echo "HostKeyAlgorithms=$_list"
}
allows_sha1() {
	case $1 in
	node) printf '%s\n' "$_seen" ;;
	*) $_limit ssh -F "$_work/config" -TG -- "$_via" </dev/null 2>/dev/null ;;
	esac | grep -Eq '^hostkeyalgorithms (.*,)?ssh-rsa(,|$)'
}
# An older ssh refuses newer keywords, and IgnoreUnknown would displace the person's own.
if_known() { for _option; do case $_seen in *"${_option%=*} "*) echo "$_option" ;; esac done; }
for _option in $(trust node "$_name" "$_pin") ClearAllForwardings=yes ForwardAgent=no ForwardX11=no Tunnel=no \
	PermitLocalCommand=no RemoteCommand=none SetEnv=ETCD_SSH=1 LogLevel=ERROR "ConnectTimeout=$_timeout" \
	$(if_known stdinnull=no sessiontype=default forkafterauthentication=no gssapidelegatecredentials=no channeltimeout=none); do
	_forced="$_forced -o$_option"
done

# A connection is shared only among runs with the same pins, configuration and agent.
socket() { _sum=$(echo "$* $_via_user $_via_key $_via_name $_via_pin ${HOME:-} ${SSH_AUTH_SOCK:-}" | cksum) && echo "$_own/${_sum%% *}-%C"; }
printf '%s\n' BatchMode=yes LogLevel=INFO FingerprintHash=sha256 ConnectTimeout=10 ConnectionAttempts=1 \
	ServerAliveInterval=2 ServerAliveCountMax=30 "$(if_known stdinnull=no)" >"$_work/first"
_hops=$(socket "$_relay")
printf '%s\n' 'SendEnv -*' "ControlPath $_hops" >"$_work/last"
printf '%s\n' ControlMaster=auto ControlPersist=5 >"$_work/share"
if [ -n "$_via" ]; then
	# The person's own sharing would keep the connection for longer, and hide the host key from a first use.
	# shellcheck disable=SC2046 # a list of words
	printf '%s\n' "Match originalhost $_via" "Include $_work/first $_work/share" ControlMaster=no ControlPersist=no "ControlPath $_hops" \
		$(trust bastion "$_via_name" "$_via_pin") ${_via_user:+"User \"$_via_user\""} ${_via_key:+"IdentityFile \"$_via_key\""} \
		'Match all' "Include $_work/config" "Match originalhost $_via" 'User root' >"$_work/bastion"
fi
_forced="-T $_forced -oControlPath=$(socket "$_name $_pin $_seen")"
where() {
	printf %s "$_user@$_host port $(value port)${_relay:+ through a proxy}"
}
# Only at this level does every ssh show how far a login has come. launcher_log.py reads the lines that are kept.
_level=-oLogLevel=DEBUG1
essence() {
	sed -e '/^debug1: Authenticating to /b' -e '/: banner line 0: /b' -e '/^debug[1-3]: /d' -e '/^\*\* /d' "$1" 2>/dev/null
}
# The shared connection of a hop does not tell why it has not forwarded, so ask on a new one.
# Its other failures do not count, because the person's own connection to that hop may have needed a prompt.
show_prohibition() {
	case $_log in *'Session open refused'*) ;; *) return ;; esac
	echo ControlPath=none >>"$_work/first"
	_forced="-oControlPath=none -oConnectTimeout=$_seconds $_forced"
	dial -- "$_host" 'exit 0' </dev/null >/dev/null 2>"$_work/log"
	grep 'administratively prohibited' "$_work/log" >&2
}

# Log in first, so that a retry never repeats the line, and the shared connection holds none of its streams.
if [ -n "$_learn" ]; then
	rm "$_work/share" && _forced="-oControlPath=none $_level $_forced"
	trap 'cp "$_work/node.known" "$_work/bastion.known" "$_learn" 2>/dev/null; rm -rf "$_work"' EXIT
elif ! dial -O check -- "$_host" </dev/null >/dev/null 2>&1; then
	# A shared connection hides what its proxy prints, so with a proxy only the first attempt shares.
	_share='-oControlMaster=auto -oControlPersist=30'
	for _pause in ${_relay:+0} $_pauses last; do
		# The shared proxy must outlive a line's process group. A mere login has a session of its own already.
		# shellcheck disable=SC2086,SC2030 # a list of words; only for this attempt
		(_detached=${1:+$(command -v setsid)} _forced="$_level $_forced"; dial $_share -- "$_host" 'exit 0') </dev/null >/dev/null 2>"$_work/log"
		[ $? = 255 ] || break
		_log=$(essence "$_work/log")
		[ -z "$_relay" ] || _share='-oControlMaster=no -oControlPersist=no'
		case $_pause${_relay:+ proxy }$_log in
		last* | *'Permission denied ('* | *'Too many auth'* | *'Host key verif'* | ?' proxy '*'during banner'*)
			show_prohibition
			printf '%s\n' "$_log" >&2 && fail "no login as $(where)"
			;;
		esac
		rm -f "$_work/share" && sleep "$_pause"
	done
fi
[ -n "$1" ] || { dial -G -- "$_host" | sed -n 's/^controlpath //p' && echo "$_hops" && exit; }

# Root's line runs as in root's own login, so that no path on the machine depends on the person.
_line=$1
case $_line in 'sudo -n '*)
	_line="sh -c 'unset SUDO_UID SUDO_USER; cd ~root && exec \"\$@\"' sh ${_line#sudo -n }"
	[ "$_user" = root ] || _line="sudo -n $_line"
	;;
esac
[ -z "$_upload" ] || exec <"$_own/$_upload"
rm -f "$_work/share"
# shellcheck disable=SC2031 # the value from before the attempts
_forced="$_options $_forced"
# The state records a step's stderr, and ssh's warnings name personal files. So its log is shown only after a failure.
# A caller that chooses the level reads the log itself.
case $_options in *LogLevel*) ;; *) _forced="-E$_work/said $_forced" ;; esac
# Ctrl-C kills this shell alone. The subshell lets the line finish, and still cleans up.
(
	[ -n "$_learn" ] || trap 'rm -rf "$_work"' EXIT
	dial -oControlMaster=no -oControlPersist=no -- "$_host" "$_before$_line"
	_status=$?
	[ $_status = 255 ] || exit $_status
	essence "$_work/said" >&2
	[ -z "$_learn" ] || fail "no login as $(where)"
	fail "the connection as $(where) was lost"
)
