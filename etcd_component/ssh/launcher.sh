#!/bin/sh
# sh -c "$(cat launcher.sh)" etcd-ssh NAME=VALUE... LINE
#
# Runs a command line on a machine through the system's ssh, with the configuration of the person who runs it.
# The state records this text with every step that a destroy runs, and a plain `pulumi destroy` runs it from there,
# so it needs no other file of this project. The other steps source it; see launcher_stub.py. Both get it without
# indentation, and without the lines that hold only a comment.
#
# Variables begin with `_`, so that no assignment changes one that a person has exported for their ProxyCommand.
# POSIX has no local ones. Each belongs to one function, except the arguments, which launcher.py explains, and these:
#
#   _own       the private directory of this person
#   _work      the directory of this process in it
#   _home      the home that has their SSH configuration
#   _limit     the programs that limit the time of `ssh -G`, if any
#   _resolved  that configuration for this machine, as `ssh -G` prints it; _resolved_user and _resolved_port are from it
#   _proxy     its ProxyJump or ProxyCommand, if any
#   _hash      ssh's hash of its host, port and user
#   _forced    the options that outrank it
#   _timeout   the ConnectTimeout of the machine
#   _socket    its ControlPath
#   _hops      the ControlPath of the hops
#   _sender    the function that runs ssh for the line
#
# The sections on sudo list theirs.

main() {
	read_arguments "$@"
	make_directories
	forbid_prompts
	read_configuration
	choose_user
	name_connection
	# Most runs end here, so all of the above starts as few programs as it can.
	try_open_connection
	force_options
	configure_hops
	if [ -n "$_learn" ]; then
		share_nothing
	else
		log_in
	fi
	if [ -n "$_line" ]; then
		_sender=send_with_configuration
		run_line
	else
		printf '%s\n' "$_socket" "$_hops"
	fi
}

fail() {
	# Without its files, ssh fails as if the machine were down, or had another host key.
	[ -z "$_work" ] || require_space
	printf 'etcd-ssh: %s\n' "$1" >&2
	exit 255
}

require_space() {
	(printf %8192s '' >"$_work/probe") 2>/dev/null || fail_locally "$_own"
}

# fail_locally DIRECTORY: launcher_log.py reads this form.
# shellcheck disable=SC2016 # the backticks quote commands
fail_locally() {
	printf 'etcd-ssh: this machine cannot write to %s. Fix: %s\n' "$1" \
		'free space and inodes there (see `df -h` and `df -i`), or make it writable. Then repeat the command' >&2
	exit 255
}

# ---- The set-up ----

read_arguments() {
	_host='' _port='' _user='' _key='' _name='' _pin=''
	_via='' _via_port='' _via_user='' _via_key='' _via_name='' _via_pin=''
	_upload='' _before='' _options='' _learn='' _seconds=5 _pauses='1 3 7' _attempt=etcd
	while [ $# -gt 1 ]; do
		# Only the name is evaluated, which launcher.py has written. The value is assigned as it is.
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
	_work=''
	# Another launcher may create it at the same time.
	[ -d "$_own" ] || mkdir -m 700 "$_own" 2>/dev/null || [ -e "$_own" ] || [ -L "$_own" ] || fail_locally /tmp
	# shellcheck disable=SC3067 # dash, bash, ksh and BusyBox have it
	if [ -L "$_own" ] || [ ! -O "$_own" ]; then
		fail "$_own is not a directory of yours; remove it"
	fi
	_work=$(mktemp -d "$_own/run-XXXXXX") || fail_locally "$_own"
	trap clean_up EXIT
	trap 'exit 255' HUP INT TERM
}

clean_up() {
	[ -z "$_learn" ] || cp "$_work/node.known" "$_work/bastion.known" "$_learn" 2>/dev/null
	[ ! -d "$_work" ] || rm -rf "$_work"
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
	find_limit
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
	printf 'Include "%s"\n' "$_work/first" "${_home:-~}/.ssh/config" "$@" "$_work/last" "$_work/share" >"$_work/config" ||
		fail_locally "$_own"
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
	(dial "$_limit" -oControlPath=%C -TG -- "$_host") </dev/null >"$_work/resolved" 2>"$_work/log"
	case $? in
	0) read_resolved ;;
	# BusyBox's timeout has the second status.
	124 | 143) fail "a \`Match exec\` or a DNS lookup hangs in the SSH configuration of $_host" ;;
	*) return 1 ;;
	esac
}

# ssh waits for a `Match exec` without a limit. Under timeout alone, one that reads from the terminal would be stopped.
find_limit() {
	_limit=''
	if command -v setsid >/dev/null && command -v timeout >/dev/null; then
		_limit='setsid timeout 30'
	fi
}

# `read` would cost more than `cat`, because it makes a system call for each byte.
read_resolved() {
	_resolved=$(cat "$_work/resolved") _resolved_user='' _resolved_port='' _proxy='' _hash=''
	IFS='
'
	for _setting in $_resolved; do
		case $_setting in
		'user '*) _resolved_user=${_setting#* } ;;
		'port '*) _resolved_port=${_setting#* } ;;
		'proxyjump '* | 'proxycommand '*) _proxy=${_setting#* } ;;
		'controlpath '*) _hash=${_setting#* } ;;
		esac
	done
	unset IFS
	# ssh ignores a failed write. Without the hash, different machines would share one connection.
	[ -n "$_hash" ] || require_space
}

# ssh's default is the local name, and ours is root. Only a second pass shows whether the configuration names a user.
choose_user() {
	[ -z "$_user" ] || return
	set -- "$(id -un)"
	if [ "$1" != root ] && [ "$_resolved_user" = "$1" ]; then
		printf 'Match final all\nUser root\n' >"$_work/last"
		resolve
		true >"$_work/last"
		[ "$_resolved_user" = "$1" ] || _user=root
		resolve
	fi
	_user=$_resolved_user
}

# ---- A connection that is open ----

name_connection() {
	checksum "$_name $_pin $_resolved"
	_socket=$_own/$_sum-$_hash
	# A hop gets 10 s, so its failure is reported before this limit ends.
	_timeout=$_seconds
	[ -z "$_proxy" ] || _timeout=$((_seconds + 15))
}

# checksum TEXT: sets _sum. A connection is shared only among runs with the same pins, configuration and agent.
checksum() {
	_sum=$(printf %s "$1 $_via_user $_via_key $_via_name $_via_pin ${HOME:-} ${SSH_AUTH_SOCK:-}" | cksum)
	_sum=${_sum%% *}
}

# Exits with the line's status, and returns only if the line has not started.
try_open_connection() {
	[ -S "$_socket" ] && [ -n "$_line" ] && [ -z "$_learn$_options" ] || return
	_sender=send_through_socket
	run_line
	_status=$?
	[ -e "$_work/unsent" ] || exit $_status
	rm -f "$_work/unsent" "$_work/line.log" "$_work/problem"
}

# The login has checked the pins, and without a configuration there is nothing to override.
# If the socket gives it no session, ssh connects by itself. This ProxyCommand prevents that, and records it.
send_through_socket() {
	SHELL=/bin/sh ssh -F /dev/null -T -S "$_socket" "-oProxyCommand=true >$_work/unsent" "-oConnectTimeout=$_timeout" \
		-oSetEnv=ETCD_SSH=1 -oLogLevel=ERROR "-E$_work/line.log" -- "$_host" "$1"
}

# ---- The options that a person cannot change ----

force_options() {
	_forced=-T
	for _option in $(pin_options node "$_name" "$_pin") \
		ClearAllForwardings=yes ForwardAgent=no ForwardX11=no Tunnel=no PermitLocalCommand=no RemoteCommand=none \
		SetEnv=ETCD_SSH=1 LogLevel=ERROR "ConnectTimeout=$_timeout" "ControlPath=$_socket" \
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
	*) $_limit ssh -F "$_work/config" -TG -- "$_via" </dev/null 2>/dev/null ;;
	esac | grep -Eq '^hostkeyalgorithms (.*,)?ssh-rsa(,|$)'
}

configure_hops() {
	checksum "$_proxy"
	_hops=$_own/$_sum-%C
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
	[ -S "$_socket" ] && dial '' -O check -- "$_host" </dev/null >/dev/null 2>&1 && return
	_sharing='-oControlMaster=auto -oControlPersist=30'
	for _pause in ${_proxy:+0} $_pauses last; do
		try_login "$_sharing" && return
		_log=$(filter_log "$_work/log")
		[ "$_pause" != last ] || fail_login "$_log"
		case $_log in
		*'Permission denied ('* | *'Too many auth'* | *'Host key verif'*) fail_login "$_log" ;;
		# A proxy that hangs has used up its long limit.
		*'during banner'*) [ -z "$_proxy" ] || fail_login "$_log" ;;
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
	printf %s "$_user@$_host port $_resolved_port${_proxy:+ through a proxy}"
}

# ---- The line ----

# Ctrl-C kills the first shell alone. This subshell lets the line finish, and still cleans up.
# The state records a step's stderr, and ssh's warnings name personal files. So its log is shown only after a failure.
run_line() (
	trap '[ -e "$_work/unsent" ] || clean_up' EXIT
	[ -z "$_upload" ] || open_upload
	case $_line in
	'sudo -n '*) send_as_root "${_line#sudo -n }" ;;
	*) send "$_line" ;;
	esac
	_status=$?
	[ $_status = 255 ] && [ ! -e "$_work/unsent" ] || exit $_status
	filter_log "$_work/line.log" >&2
	[ -z "$_learn" ] || fail "no login as $(destination)"
	fail "the connection as $(destination) was lost"
)

# Each checkout has a link of its own, and another one may be deleted or changed at any time. So the file is opened
# before its hash is compared. The link without a suffix is that of an earlier release, or of the last checkout.
open_upload() {
	set +f
	set -- "$_own/$_upload"-*
	set -f
	for _link; do
		{ command exec <"$_link"; } 2>/dev/null || continue
		case $({ sha256sum || shasum -a 256; } 2>/dev/null <"$_link") in
		"$_upload "*) return ;;
		esac
	done 2>/dev/null
	exec <"$_own/$_upload"
}

send() {
	"$_sender" "$_before$1"
}

send_with_configuration() {
	true >"$_work/share"
	# A caller that chooses the level reads the log itself.
	case $_options in
	*LogLevel*) _forced="$_options $_forced" ;;
	*) _forced="-E$_work/line.log $_options $_forced" ;;
	esac
	dial '' -oControlMaster=no -oControlPersist=no -- "$_host" "$1"
}

# Root's line runs as in root's own login, so that no path on the machine depends on the person.
send_as_root() {
	set -- "sh -c 'unset SUDO_UID SUDO_USER; cd ~root && exec \"\$@\"' sh $1"
	if [ "$_user" = root ]; then
		send "$1"
	elif [ -z "${ETCD_SUDO_ASKPASS:-}" ]; then
		send "sudo -n $1"
	else
		send_with_password "$1"
	fi
}

# ---- A password for sudo ----
#
#   ETCD_SUDO_ASKPASS --> talk_to_sudo --> ssh --> remote_script --> sudo -S --> the line
#                              ^------------------ standard error -----'
#
# The password passes only through pipes and builtins, and only after sudo's prompt: a sudo that does not ask would
# hand it to the line, and might record it. `sudo -n` is no way to find that out, because before 0.2.9 sudo-rs counts
# it as a wrong password.
#
#   _event     what sudo has done last: asks, accepts, hangs or ends
#   _text      the line of that event
#   _said      its last line before that
#   _account   the user whose password it wants
#   _password  what the program has printed
#   _run       the prefix of the files that the launchers of this run share
#   _machine   the same for this login
#   _timer     the process of the running timer

send_with_password() {
	[ -p "$_work/stderr" ] || mkfifo "$_work/stderr" "$_work/askpass" || fail_locally "$_own"
	# shellcheck disable=SC2094 # a named pipe
	talk_to_sudo 3<"$_work/stderr" | send "sh -s -- $1" 2>"$_work/stderr"
	_status=$?
	[ -s "$_work/problem" ] && [ ! -e "$_work/unsent" ] || return $_status
	cat "$_work/problem" >&2
	return 1
}

# The login's own sh runs this on the machine. At a prompt, sudo takes the end of its input for a wrong password, and
# sudo-rs for three. So if the launcher gives up or the connection breaks, `feed` kills sudo before that input ends.
# The script is an argument of a second shell, because bash 4.4 crashes if it reads this from its standard input.
# It must therefore have no single quote.
remote_script() {
	cat <<-'END'
		exec sh -c '
		feed() {
			LC_ALL=C
			unset line
			while IFS= read -r line; do
				printf "%s\n" "${line#password }"
				[ "$line" != start ] || exec cat
			done
			# Until its prompt, sudo may be beyond the signals of this user. If the shell has ended, so has sudo.
			for try in 1 2 3 4 5 6 7 8 9; do
				kill -0 $$ || break
				kill -KILL "$1" && break
				sleep 1
			done
		}
		# Descriptor 3 is the input of the session. `feed` writes it to 5, a pipe that sudo reads as 4.
		supervise() {
			# Linux opens the other end of a pipe by this name.
			exec 4<&0 5>/proc/self/fd/0
			# The prompt names the login and the owner of the password. Its newline lets the launcher read it.
			LANGUAGE=C sudo -S -k -p ":%u:%p:etcd-sudo-asks
			" sh -c "echo etcd-sudo-accepts >&2 && read -r start && exec \"\$@\"" sh "$@" <&4 3<&- 4<&- 5>&- &
			sudo=$!
			exec >&5 2>/dev/null 4<&- 5>&-
			feed $sudo <&3 &
			exec >&-
			wait $sudo
		}
		exec 3<&0
		: | supervise "$@"
		' sh "$@"
	END
}

# Prints the input of the session, and reads its standard error from descriptor 3.
talk_to_sudo() {
	remote_script
	if ! authenticate <&3 3<&- 2>/dev/null; then
		[ -s "$_work/problem" ] || cat "$_work/sudo.log" >&2
		return
	fi
	# The line's own input comes only now, because sudo-rs reads beyond the password.
	echo start
	exec 4<&0
	(exec cat <&4 2>/dev/null) &
	exec cat <&3 >&2
}

authenticate() {
	await_sudo 60
	if [ "$_event" = asks ]; then
		[ "$_attempt" != none ] || give_up 'sudo: a password is required'
		[ "$(command -v printf)" = printf ] || give_up 'etcd-ssh: /bin/sh has no builtin printf, which a password needs'
		find_account
		find_run
		give_up_after "$_run.refused"
		read_password
		try_password
	fi
	[ "$_event" != hangs ] || give_up "sudo: no answer on $_host; check its name servers, its PAM modules, and any ForceCommand"
	[ "$_event" = accepts ]
}

# With targetpw, rootpw or runaspw, the two names in the prompt differ, and a failure counts against the second.
find_account() {
	_names=${_text%:*}
	_account=${_names##*:}
	case $_names in
	*":$_account:$_account" | *%p) _account=$_user ;;
	esac
}

# await_sudo SECONDS: reads up to the next event, and keeps the other lines in sudo.log.
await_sudo() {
	_event=ends _said=''
	start_timer "$1" report_hang
	while [ "$_event" = ends ] && IFS= read -r _text; do
		case $_text in
		*etcd-sudo-asks | *etcd-sudo-accepts | *etcd-sudo-hangs) _event=${_text##*-} ;;
		?*)
			# sudo-rs adds "] Password: " to the prompt.
			_said=${_text#]*: }
			printf '%s\n' "$_said"
			;;
		esac
	done >"$_work/sudo.log"
	stop_timer
}

report_hang() {
	echo etcd-sudo-hangs 1<>"$_work/stderr"
}

# start_timer SECONDS COMMAND...: runs the command after that time. macOS has no `timeout`.
start_timer() {
	count_down "$@" >/dev/null &
	_timer=$!
}

count_down() {
	_left=$1
	shift
	# A signal that ends the launcher removes its directory, and so ends the time.
	trap '' HUP TERM
	# A `sleep` outlives a stopped timer, so each is short.
	while [ $((_left -= 1)) -ge 0 ] && [ -d "$_work" ]; do
		sleep 1
	done
	"$@"
}

stop_timer() {
	kill -KILL "$_timer"
	wait "$_timer"
}

# give_up ERROR: ends the session's input before the line has started.
give_up() {
	printf '%s\n' "$1" >"$_work/problem"
	exit 1
}

# give_up_after FILE: with the error that this run has recorded there, if any.
give_up_after() {
	[ ! -s "$1" ] || give_up "$(cat "$1")"
}

# give_up_for_run FILE PROBLEM FIX: records the error there for the other launchers. launcher_log.py reads this form.
give_up_for_run() {
	printf 'etcd-sudo: %s. Fix: %s\n' "$2" "$3" >"$_work/problem"
	ln "$_work/problem" "$1"
	exit 1
}

# ---- The program that prints the password ----

read_password() {
	# A program that fails for one machine may work for the others.
	give_up_after "$_machine.failed"
	run_askpass >"$_work/askpass" &
	# From here on, lengths are in bytes, and the variable is not exported even if the person had one of that name.
	LC_ALL=C
	unset _password
	{
		IFS= read -r _password
		read -r _end
		[ -n "$_end" ] || read -r _end
	} <"$_work/askpass"
	_return=$(printf '\r')
	_password=${_password%"$_return"}
	case $_end in
	'etcd-status 0') ;;
	'etcd-status 126' | 'etcd-status 127') reject_askpass 'is missing, or not executable' ;;
	'etcd-status 137') reject_askpass 'was killed, or has not ended within 30 s' ;;
	'etcd-status '*) reject_askpass "has failed with ${_end#etcd-}" ;;
	*) reject_askpass 'has printed more than one line' ;;
	esac
	# sudo would take what follows a carriage return, or its own limit, for a second attempt.
	case $_password in
	'') reject_askpass 'has printed no password' ;;
	*"$_return"*) reject_askpass 'has printed more than one line' ;;
	esac
	[ ${#_password} -le 255 ] || reject_askpass 'has printed more than 255 bytes'
}

# The last line has the status, because a daemon of the program may keep the pipe open.
# The program's errors are dropped, since they may quote the password.
run_askpass() {
	without_terminal "$ETCD_SUDO_ASKPASS" "$_host" "$_user" </dev/null 2>/dev/null &
	_program=$!
	start_timer 30 kill -KILL $_program -$_program
	wait $_program
	_status=$?
	stop_timer
	printf '\netcd-status %s\n' $_status
}

# macOS has Perl, but no setsid.
without_terminal() {
	command -v setsid >/dev/null && exec setsid "$@"
	exec perl -MPOSIX -e 'setsid; exec @ARGV; exit 127' -- "$@"
}

# The error does not quote the variable, into which somebody may have put the password itself.
reject_askpass() {
	give_up_for_run "$_machine.failed" "sudo on $_host asks for a password, but the program in ETCD_SUDO_ASKPASS $1" \
		"correct it until \`\"\$ETCD_SUDO_ASKPASS\" $_host $_user\` prints only the password, without a prompt"
}

# ---- One wrong password in a run ----
#
# The launchers of a run try their passwords one at a time, under $_run.lock. After a refusal that lock stays, and
# $_run.refused has the error.

try_password() {
	lock_attempt
	# If the session has ended meanwhile, SIGPIPE kills only this subshell, and no attempt is made.
	if (printf 'password %s\n' "$_password"); then
		await_sudo 30
		check_attempt
	else
		await_sudo 30
	fi
	rm "$_run.lock"
}

# Gives up unless the password is known to be right. A site can reword sudo's refusal, so any unknown error is one.
check_attempt() {
	[ "$_event" = accepts ] || check_account
	case "$_event ${_said:+$(cat "$_work/sudo.log")}" in
	accepts*) true >"$_machine.accepted" ;;
	ends*' is not in the sudoers'* | ends*' is not allowed to '* | ends*'I/O plugin'*) ;;
	# sudo-rs starts to change an expired password without an error.
	'asks ')
		end_attempts "sudo on $_host asks again without an error, as for an expired password or a second factor" \
			"renew the password if it has expired; $(account_advice)"
		;;
	asks* | 'ends '?*) end_refused ;;
	# A machine that dies in the middle of a run holds up no others.
	*) [ -e "$_machine.accepted" ] || end_unconfirmed "$_host" ;;
	esac
}

check_account() {
	_reason=$(grep -Ei -m 1 'expired|account (is )?locked|account management|change your password' "$_work/sudo.log") || return
	end_attempts "sudo on $_host has refused the account $_account ($_reason)" "unlock or renew it; $(account_advice)"
}

# PAM usually answers for a locked account as it does for a wrong password.
end_refused() {
	_wanted='the right password'
	[ "$_account" = "$_user" ] || _wanted="the password of $_account, not of $_user, since sudoers has targetpw, rootpw or runaspw"
	end_attempts "sudo on $_host has refused the password of $_account ($_said)" \
		"give $_wanted. If you did, the account may be locked or expired; $(account_advice)"
}

account_advice() {
	printf %s "as root there, check \`faillock --user $_account\`, \`passwd -S $_account\` and \`chage -l $_account\`"
}

lock_attempt() {
	_holder='' _polls=0
	until take_lock; do
		give_up_after "$_run.refused"
		_former=$_holder
		_holder=''
		read -r _holder <"$_run.lock"
		[ "$_holder" = "$_former" ] || _polls=0
		# A launcher that keeps the lock for 40 s was killed.
		[ $((_polls += 1)) -lt 400 ] || end_unconfirmed "${_holder#* }"
		sleep 0.1
	done
}

take_lock() (
	set -C
	echo "$$ $_host" >"$_run.lock"
)

# end_unconfirmed HOST
end_unconfirmed() {
	end_attempts "sudo on $1 has neither accepted nor refused the password" \
		'check that sudo works there, that it does not wait for a name server, and that the password has not expired'
}

# end_attempts PROBLEM FIX
end_attempts() {
	give_up_for_run "$_run.refused" "$1, so this run makes no further attempt" "$2; see \`etcd-cluster help nodes/sudo-passwords\`"
}

# A run is a process: the one that our own code names, else Pulumi's engine, whose plugin has started this step.
find_run() {
	_process=${ETCD_SUDO_RUN:-$(process_field $PPID ppid 2)}
	# The time of its start tells it from an earlier process with that number.
	_started=$(process_field "$_process" lstart 20)
	[ -n "$_started" ] || give_up 'etcd-ssh: this run has ended'
	_run=$_own/sudo-$_process-$_started-$_attempt
	_machine=$_run.$(echo "$_user@$_host:$_port" | cksum)
	_machine=${_machine%% *}
}

# process_field PID NAME NUMBER: by its name for ps, or its number after the program's name in /proc. Containers lack ps.
process_field() {
	if [ -d /proc/self ]; then
		read -r _fields <"/proc/${1:-0}/stat" || return
		# shellcheck disable=SC2086 # a list of words
		set -- "$3" ${_fields##*) }
		shift "$1"
		echo "$1"
	else
		TZ=UTC LC_ALL=C ps -o "$2=" -p "$1" | tr -d ' '
	fi
}

# bash takes the last two from SHELLOPTS, and they would export or print the password.
set -fu +ax
main "$@"
