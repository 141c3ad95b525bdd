#!/bin/sh
# sh -c "$(cat launcher.sh)" etcd-ssh NAME=VALUE... LINE
#
# Runs a command line on a machine through the system's ssh, with the configuration of the person who runs it.
# The state records this text with every step, and a plain `pulumi destroy` runs it from there, so it needs no
# other file of this project. launcher.py explains the arguments. Lines that hold only a comment are not recorded.
set -fu
# ssh refuses to include a file that a group can write.
umask go-w
host='' port='' user='' key='' name='' pin='' via='' via_port='' via_user='' via_key='' via_name='' via_pin=''
upload='' before='' options='' forced='' detached='' learn='' seconds=5 pauses='1 3 7'
while [ $# -gt 1 ]; do eval "${1%%=*}=\${1#*=}" && shift; done
fail() { printf 'etcd-ssh: %s\n' "$@" >&2 && exit 255; }
command -v ssh >/dev/null || fail 'ssh is not installed'

# The path of a socket has only about 100 bytes, which rules out HOME and TMPDIR.
own=/tmp/etcd-ssh-$(id -u)
[ -d "$own" ] || mkdir -m 700 "$own" 2>/dev/null
# shellcheck disable=SC3067 # dash, bash, ksh and BusyBox have it
if [ -L "$own" ] || [ ! -O "$own" ]; then fail "$own is not a directory of yours; remove it"; fi
work=$(mktemp -d "$own/run-XXXXXX") || exit 255
trap 'rm -rf "$work"' EXIT
trap 'exit 255' HUP INT TERM
# Nothing may prompt, not even a ProxyCommand: a read from the terminal would stop Pulumi's plugin for good.
export SSH_ASKPASS=false SSH_ASKPASS_REQUIRE=force
trap '' TTIN TTOU
unset PULUMI_CONFIG PULUMI_CONFIG_PASSPHRASE PULUMI_ACCESS_TOKEN

# A person who lacks the stack's key file uses their own keys. ssh would warn, and it ignores HOME.
found() { case $1 in \~/*) set -- "${HOME:-~}/${1#??}" ;; esac; [ ! -e "$1" ] || printf %s "$1"; }
key=${key:+$(found "$key")} via_key=${via_key:+$(found "$via_key")}

# ssh passes this file on to the hops of a ProxyJump, but none of its options. The first value of a keyword counts.
printf 'Include "%s"\n' "$work/first" "${HOME:-~}/.ssh/config" /etc/ssh/ssh_config "$work/last" "$work/share" >"$work/config"
# ProxyJump would refuse a bastion that is the machine itself. The variable keeps the command equal in all runs.
export ETCD_SSH_BASTION="$work/bastion"
jump="-oProxyCommand=ssh -F \$ETCD_SSH_BASTION ${via_port:+-p $via_port }-W '[%h]:%p' -- '$via'"
# shellcheck disable=SC2086 # lists of words
dial() { $detached ssh -F "$work/config" ${port:+-p "$port"} ${user:+-l "$user"} ${key:+-i "$key"} ${via:+"$jump" -oProxyUseFdpass=no} $forced "$@"; }
look() { seen=$(dial -TG -- "$host" </dev/null 2>"$work/log") || { cat "$work/log" >&2; fail "the SSH configuration of $host is invalid"; }; }
value() { printf '%s\n' "$seen" | sed -n "s/^$1 //p"; }
look
# ssh's default is the local name, and ours is root. Only a second pass shows whether the configuration names a user.
if [ -z "$user" ] && me=$(id -un) && [ "$me" != root ] && [ "$(value user)" = "$me" ]; then
	printf 'Match final all\nUser root\n' >"$work/last" && look && rm "$work/last"
	[ "$(value user)" = "$me" ] || user=root
	look
fi
# A person may export `proxy` for their ProxyCommand, so no variable here has that name.
user=$(value user) relay=$(value 'proxy[jc][a-z]*')
# A hop gets 10 s, so its failure is reported before this limit ends.
[ -z "$relay" ] || seconds=$((seconds + 15))

# trust HOP NAME PIN: the options with which a hop is accepted only with its pinned host key.
trust() {
	[ "$3" != own ] || { echo StrictHostKeyChecking=yes && return; }
	{ printf '%s\n' "$3" && grep -hs '^@revoked' "${HOME:-}/.ssh/known_hosts" /etc/ssh/ssh_known_hosts; } >"$work/$1.known"
	echo "${3:+StrictHostKeyChecking=yes} StrictHostKeyChecking=no HostKeyAlias=${2:-$1}" \
		"UserKnownHostsFile=$work/$1.known GlobalKnownHostsFile=/dev/null VerifyHostKeyDNS=no UpdateHostKeys=no" \
		CheckHostIP=no HashKnownHosts=no NoHostAuthenticationForLocalhost=no
	if_known gssapikeyexchange=no
	# This replaces a personal list that lacks the pin's type. Before 8.2, ssh would then no longer prefer that type.
	case ${3:+$seen} in *securitykeyprovider*) echo HostKeyAlgorithms=-ssh-dss ;; esac
	case $seen in *stdinnull* | *knownhostscommand*) echo KnownHostsCommand=none ;; esac
}
# An older ssh refuses newer keywords, and IgnoreUnknown would displace the person's own.
if_known() { for option; do case $seen in *"${option%=*} "*) echo "$option" ;; esac done; }
for option in $(trust node "$name" "$pin") ClearAllForwardings=yes ForwardAgent=no ForwardX11=no Tunnel=no \
	PermitLocalCommand=no RemoteCommand=none SetEnv=ETCD_SSH=1 LogLevel=ERROR "ConnectTimeout=$seconds" \
	$(if_known stdinnull=no sessiontype=default forkafterauthentication=no gssapidelegatecredentials=no channeltimeout=none); do
	forced="$forced -o$option"
done

# A connection is shared only among runs with the same pins, configuration and agent.
socket() { sum=$(echo "$* $via_user $via_key $via_pin ${HOME:-} ${SSH_AUTH_SOCK:-}" | cksum) && echo "$own/${sum%% *}-%C"; }
printf '%s\n' BatchMode=yes LogLevel=INFO ConnectTimeout=10 ServerAliveInterval=2 ServerAliveCountMax=30 "$(if_known stdinnull=no)" >"$work/first"
printf '%s\n' 'SendEnv -*' "ControlPath $(socket "$relay")" >"$work/last"
printf '%s\n' ControlMaster=auto ControlPersist=5 >"$work/share"
if [ -n "$via" ]; then
	# The person's own sharing would keep the connection for longer, and hide the host key from a first use.
	# shellcheck disable=SC2046 # a list of words
	printf '%s\n' "Match originalhost $via" "Include $work/share" ControlMaster=no ControlPersist=no "ControlPath $(socket "$relay")" \
		$(trust bastion "$via_name" "$via_pin") ${via_user:+"User \"$via_user\""} ${via_key:+"IdentityFile \"$via_key\""} \
		'Match all' "Include $work/config" "Match originalhost $via" 'User root' >"$work/bastion"
fi
forced="-T $forced -oControlPath=$(socket "$name $pin $seen")"
where="$user@$host port $(value port)${relay:+ through a proxy}"
# Only at this level does every ssh report a closed proxy, which tells a hop's failure from the machine's.
level=${relay:+-oLogLevel=INFO}

# Log in first, so that a retry never repeats the line, and the shared connection holds none of its streams.
if [ -n "$learn" ]; then
	rm "$work/share" && forced="-oControlPath=none $level $forced"
	trap 'cp "$work/node.known" "$work/bastion.known" "$learn" 2>/dev/null; rm -rf "$work"' EXIT
elif ! dial -O check -- "$host" </dev/null >/dev/null 2>&1; then
	# A shared connection hides what its proxy prints, so with a proxy only the first attempt shares.
	share='-oControlMaster=auto -oControlPersist=30'
	for pause in ${relay:+0} $pauses last; do
		# The shared proxy must outlive a line's process group. A mere login has a session of its own already.
		# shellcheck disable=SC2086,SC2030 # a list of words; only for this attempt
		(detached=${1:+$(command -v setsid)} forced="$level $forced"; dial $share -- "$host" 'exit 0') </dev/null >/dev/null 2>"$work/log"
		[ $? = 255 ] || break
		log=$(cat "$work/log")
		[ -z "$relay" ] || share='-oControlMaster=no -oControlPersist=no'
		case $pause${relay:+ proxy }$log in
		last* | *'Permission denied ('* | *'Too many auth'* | *'Host key verif'* | ?' proxy '*'during banner'*)
			printf '%s\n' "$log" >&2 && fail "no login as $where"
			;;
		esac
		rm -f "$work/share" && sleep "$pause"
	done
fi
[ -n "$1" ] || { dial -G -- "$host" | sed -n 's/^controlpath //p' && exit; }

# Root's line runs as in root's own login, so that no path on the machine depends on the person.
line=$1
case $line in 'sudo -n '*)
	line="sh -c 'unset SUDO_UID SUDO_USER; cd ~root && exec \"\$@\"' sh ${line#sudo -n }"
	[ "$user" = root ] || line="sudo -n $line"
	;;
esac
[ -z "$upload" ] || exec <"$own/$upload"
rm -f "$work/share"
# shellcheck disable=SC2031 # the value from before the attempts
forced="$options $forced"
# The state records a step's stderr, and ssh's warnings name personal files. So its log is shown only after a failure.
[ -n "$learn" ] || forced="-E$work/said $forced"
# Ctrl-C kills this shell alone. The subshell lets the line finish, and still cleans up.
(
	[ -n "$learn" ] || trap 'rm -rf "$work"' EXIT
	dial -oControlMaster=no -oControlPersist=no -- "$host" "$before$line"
	status=$?
	[ $status = 255 ] || exit $status
	[ -z "$learn" ] || fail "no login as $where"
	cat "$work/said" >&2
	fail "the connection as $where was lost"
)
