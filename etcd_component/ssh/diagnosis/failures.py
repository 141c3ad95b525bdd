"""The cause of a failed login and its fix, derived from OpenSSH's log.

A stack connects either with the SSH client built into Pulumi's `command` provider, or with OpenSSH
(its transport). OpenSSH is run by the launcher, a shell script that adds a last line to the log if
the connection fails. A hop is a bastion or jump host.
"""

import re
import shlex
from collections.abc import Iterator, Sequence
from dataclasses import replace
from enum import Enum, auto

from etcd_component.advice.remedy import NO_REMEDY, Action, Command, Manual, Remedy, by_hand
from etcd_component.advice.text import Text, either, join
from etcd_component.model.login import AUTHORITY, Login, host_and_port
from etcd_component.ssh import launcher_log
from etcd_component.ssh.credentials import identities
from etcd_component.ssh.credentials.key_format import fingerprint
from etcd_component.ssh.diagnosis.equal_failures import quoted
from etcd_component.ssh.errors import USE_OPENSSH
from etcd_component.ssh.launcher_log import GREETED, LauncherLog
from etcd_component.ssh.settings import route
from etcd_component.ssh.settings.config import AGENT_VARIABLE
from etcd_component.ssh.workstation import paths

RELOGIN = Command("etcd-cluster relogin")

_DENIED = re.compile(r"^.*(Permission denied \(|Too many authentication failures).*", re.MULTILINE)
_ONLY_PASSWORDS = re.compile(r"Permission denied \((,?(password|keyboard-interactive))+\)")
_ONLY_RSA = re.compile(r"no matching host key type found\. Their offer: (\S*rsa-sha2\S*)")
_NO_CONNECTION = re.compile(r"^ssh: (connect to host|Could not resolve).*", re.MULTILINE)
_REJECTED = re.compile(r"port \d+: Connection refused|^Connection (closed|reset) by ")
_CLOSED = re.compile(r"^Connection (closed|reset) by (?P<peer>\S+)", re.MULTILINE)
_BROKEN = re.compile(r"Connection to \S+ port \d+: Broken pipe")
"""Matches a connection that the peer has closed, if `ssh` noticed that while writing.

`ssh` then logs this line instead of the one that `_CLOSED` matches.
"""
_THROTTLED = re.compile(r"banner line 0: (Not allowed at this time|Exceeded MaxStartups)")
_NO_ALGORITHM = re.compile(r"no matching (.+?) found\. Their offer: \S*")
_ALGORITHM_KEYWORDS = {
    "cipher": "Ciphers",
    "MAC": "MACs",
    "host key type": "HostKeyAlgorithms",
    "key exchange method": "KexAlgorithms",
}
_UNREADABLE_KEY = re.compile(r'^Load key "(.+)": (?!incorrect passphrase)([^\r\n]+)', re.MULTILINE)
_NO_SIGNATURE = re.compile(r"signing failed[^\r\n]*")
UNRESOLVED = "Could not resolve hostname"
CHECK_NAME = "check your DNS, your VPN and the `Host` lines of ~/.ssh/config"
PROHIBITED = "administratively prohibited"
"""The reason that OpenSSH and Go's SSH library report if an sshd forbids a forwarding."""
_CLOSED_TUNNEL = re.compile(r"_exchange_identification|UNKNOWN port")
_UNTRUSTED = "Host key verification failed"
_UNTRUSTED_NAME = re.compile(r"for (\S+) (?:has changed|and you have requested strict checking)")
_BAD_CERTIFICATE = re.compile(r"Certificate invalid: [^\r\n]*")
_NO_PROGRAM = re.compile(
    r"\bexec\b.*(not found|permission denied)|command not found|unknown command"
    r"|sh:.*no such file or directory",
    re.IGNORECASE,
)


class Kind(Enum):
    """What has failed."""

    HOST_KEY = auto()
    DENIED = auto()
    """The server accepts none of the keys."""
    SUDO = auto()
    SLOW = auto()
    """The login has worked, but the command has timed out.

    An update waits longer for its commands, so it may still succeed.
    """
    UNCLEAR = auto()
    """A proxy has made no connection, so either the proxy or the machine is down.

    Only logins on other machines can show which of the two it is.
    """
    OTHER = auto()


class Failure(Text):
    """The reason for a failed login or command, where nothing suggests that the machine is down.

    Either the machine has answered, or the attempt has ended before the machine, as at the bastion.
    With `Kind.UNCLEAR` the machine may be down, but the failure alone does not show that. The text
    includes the fix (`remedy`).
    """

    kind: Kind
    problem: str
    remedy: Remedy
    at_bastion: bool
    answered_by: str = ""
    """The name of the stack's other machine that has answered at this address, if any."""


def failure(
    problem: str, remedy: Remedy = NO_REMEDY, kind: Kind = Kind.OTHER, *, at_bastion: bool = False
) -> Failure:
    """Return a `Failure`, with its remedy if that is known."""
    made = Failure("{problem}; {remedy}" if remedy else "{problem}", problem=problem, remedy=remedy)
    made.kind, made.problem, made.remedy, made.at_bastion = kind, problem, remedy, at_bastion
    return made


def kind_of(reason: str) -> Kind | None:
    """Return a failure's kind; None if nothing has failed, or if the machine may be down."""
    return reason.kind if isinstance(reason, Failure) else None


NO_AGENT = failure(
    "the login needs an SSH agent, but no agent runs here",
    by_hand(Action.OTHER, 'start an agent with `eval "$(ssh-agent)"`, and `ssh-add` your key'),
)
NOT_ROOT = failure(
    "the login is not root, and sudo is turned off",
    by_hand(Action.OTHER, Text("set {ansible_become:true} on its {host}, or log in as root")),
    Kind.SUDO,
)


def closed_port_advice(port: int) -> str:
    """Return the advice for a machine that runs, but whose SSH port cannot be reached."""
    return (
        "check its sshd, its firewall and the route to it. If it has `ufw limit`, which rejects the"
        " sixth connection within 30 s, run `ufw prepend allow proto tcp from ADDRESS to any port"
        f" {port}` there, with the address that your logins come from"
    )


def with_hint(log: str) -> str:
    """Return an error of `ssh` with a hint at other causes than a machine that is down."""
    if UNRESOLVED in log:
        return log + f" ({CHECK_NAME})"
    if not _REJECTED.search(log):
        return log
    return log + " (a stopped sshd or a firewall, such as `ufw limit`, can cause that)"


def diagnose_login(login: Login, log: str) -> Failure | None:
    """Return why `ssh` did not log in, from its log; None if the machine may be down."""
    if problem := launcher_log.own_error(log):
        return failure(quoted(problem, login.host), _try_by_hand(login))
    if ended := launcher_log.read(log):
        return _diagnose_launcher(login, ended)
    # With OpenSSH's transport, a log without a launcher line means that the command had started, so
    # the login has worked.
    return None if login.uses_openssh else _diagnose_builtin(login, log)


def _diagnose_builtin(login: Login, log: str) -> Failure | None:
    if login.bastion and PROHIBITED in log:
        return forwarding_forbidden(f"the bastion {login.bastion.host}", login.host, login.port)
    if _UNTRUSTED in log:
        hop = login.bastion if login.bastion and " for bastion " in log else login
        return _changed_host_key(hop, hop.port, log, at_bastion=hop is not login)
    if denied := _DENIED.search(log):
        bastion = login.bastion if _CLOSED_TUNNEL.search(log) else None
        said = quoted(denied[0].strip().rstrip("."), login.host)
        problem: str = "the bastion refuses the login: " + said if bastion else said
        remedy = (_password_only_remedy if _ONLY_PASSWORDS.search(said) else _stack_key_remedy)(
            bastion or login
        )
        failed = failure(problem, remedy, Kind.DENIED, at_bastion=bool(bastion))
        # Pass an empty log. The real log names only our temporary copies of the keys, and advice
        # about those files would not help the user.
        return _with_unusable_key(failed, [bastion or login], "")
    if offer := _ONLY_RSA.search(log):
        problem = f"the built-in SSH client supports none of its host keys ({offer[1]})"
        return failure(problem, by_hand(Action.OTHER, USE_OPENSSH))
    # With a bastion, this machine connects directly only to the bastion, so a connection error is
    # the bastion's.
    if login.bastion and not _THROTTLED.search(log) and (silence := _find_connection_error(log)):
        words = (
            f"start the bastion {login.bastion.host} if it is off; otherwise check its address and"
            f" port, and {closed_port_advice(login.bastion.port)}"
        )
        problem = f"the bastion does not answer: {silence}"
        return failure(problem, by_hand(Action.OTHER, words), at_bastion=True)
    return _diagnose_sshd(login, log)


def _find_connection_error(log: str) -> str:
    """Return the log line that shows a direct connection failing or being closed, if any."""
    closed = (each for each in _CLOSED.finditer(log) if each["peer"] != "UNKNOWN")
    found = _NO_CONNECTION.search(log) or next(closed, None)
    return found[0].strip() if found else ""


def _diagnose_sshd(login: Login, log: str) -> Failure | None:
    """Return the failure if the log proves that an sshd has ended the connection."""
    if throttled := _THROTTLED.search(log):
        words: str = Text(
            "wait a minute, or ten after many refused logins, and try again. If it stays so, look"
            " for `drop connection` in the log of sshd on {address}",
            address=login.host,
        ) + (" or its bastion" if login.bastion else "")
        problem = (
            f"sshd takes no connection from here for now ({throttled[1]}), as after refused logins"
            " (PerSourcePenalties) or with too many at once (MaxStartups)"
        )
        return failure(problem, by_hand(Action.LOOK, words))
    if offer := _NO_ALGORITHM.search(log):
        keyword = _ALGORITHM_KEYWORDS.get(offer[1], "Compression")
        words = f"allow one of them with `{keyword}` in ~/.ssh/config"
        remedy = by_hand(
            Action.OTHER, words if login.uses_openssh else words + ", and " + USE_OPENSSH
        )
        return failure(f"`ssh` and sshd have no algorithm in common ({offer[0]})", remedy)
    if GREETED in log and (_CLOSED.search(log) or _BROKEN.search(log) or not login.uses_openssh):
        words = Text("look for the cause in the log of sshd on {address}", address=login.host)
        problem = "sshd has denied the login, as with /run/nologin or an expired account"
        return failure(problem, by_hand(Action.LOOK, words))
    return None


def is_denial(log: str) -> bool:
    """Return whether the machine or a hop has accepted none of the keys."""
    return bool(_DENIED.search(log))


def is_from_sshd(log: str) -> bool:
    """Return whether an sshd has seen the failed login, and so may penalise our address."""
    return GREETED in log or bool(_THROTTLED.search(log))


def forwarding_forbidden(hop: str, host: str, port: int) -> Failure:
    """Return the failure for a hop whose sshd forbids forwarding to a machine."""
    words = (
        f"on {hop}, set `AllowTcpForwarding local` for your user in sshd_config, and reload sshd."
        " DisableForwarding and PermitOpen there, and `restrict`, `no-port-forwarding` and"
        " `permitopen` in authorized_keys, can forbid it too"
    )
    problem = Text(
        "{hop} forbids forwarding on the way to {to}", hop=hop, to=host_and_port(host, port)
    )
    return failure(problem, by_hand(Action.OTHER, words), at_bastion=True)


def _password_only_remedy(hop: Login) -> Remedy:
    copy = shlex.join(["ssh-copy-id", *_destination(hop, hop.user, hop.port)])
    words = Text(
        "passwords are not supported, so set `PubkeyAuthentication yes` for sshd on {address},"
        " and run `{copy}`; if it asks for a second factor, exempt this login"
        " (AuthenticationMethods)",
        address=hop.host,
        copy=quoted(copy, hop.host),
    )
    return by_hand(Action.OTHER, words)


def silent_proxy_failure(login: Login, said: str) -> Failure:
    """Return the failure for a proxy that has exited or hangs without a clear reason."""
    problem = Text("the proxy makes no connection to {address} ", address=login.host) + (
        "(" + quoted(said, login.host) + ")" if said else "and prints no reason"
    )
    remedy = _try_by_hand(login).with_alternatives(
        "only if the proxy works, the machine may be down"
        " (see `etcd-cluster help dead-machine/one-node-is-down`)"
    )
    return failure(problem, remedy, Kind.UNCLEAR)


def _diagnose_launcher(login: Login, ended: LauncherLog) -> Failure | None:
    if ended.is_not_forwarded and PROHIBITED in ended.before:
        # Every hop behind the forbidding one logs a closed tunnel, and so does the machine. Count
        # those lines back from the end of the route to find the forbidding hop.
        hops = route.hops(login)[::-1][max(ended.closed_tunnels - 1, 0) :]
        hop = f"the bastion {hops[0].host}" if hops else "the bastion"
        return forwarding_forbidden(hop, login.host, ended.port)
    if ended.is_lost or ended.ends_at_last_hop:
        return None
    if failed := _diagnose_hop(login, ended):
        return failed
    if _UNTRUSTED in ended.before:
        return _changed_host_key(login, ended.port, ended.before, at_bastion=False)
    if denied := _DENIED.search(ended.before):
        said = quoted(denied[0].strip().rstrip("."), login.host)
        if _ONLY_PASSWORDS.search(said):
            effective = replace(login, user=ended.user, port=ended.port)
            return failure(said, _password_only_remedy(effective), Kind.DENIED)
        return _with_unusable_key(
            failure(said, _own_key_remedy(login, ended), Kind.DENIED), [login], ended.before
        )
    if failed := _diagnose_sshd(login, ended.before):
        return failed
    return silent_proxy_failure(login, ended.words) if ended.is_proxied else None


def _with_unusable_key(denied: Failure, hops: Sequence[Login], log: str) -> Failure:
    """Add to a denial the first key that `ssh` could not use, if there is one.

    The usual remedy stays as a fallback, because the server may not accept that key either.
    """
    for cause, fix in _unusable_keys(hops, log):
        remedy = by_hand(Action.OTHER, fix).with_alternatives(
            Text("only if the login still fails, {usual}", usual=denied.remedy)
        )
        problem = denied.problem + f", and {cause}"
        return failure(problem, remedy, Kind.DENIED, at_bastion=denied.at_bastion)
    return denied


def _unusable_keys(hops: Sequence[Login], log: str) -> Iterator[tuple[str, str]]:
    for name, reason in _UNREADABLE_KEY.findall(log):
        path = shlex.quote(name)
        fix = f"correct that file until `ssh-keygen -yf {path}` prints its public key"
        # A public key as IdentityFile selects a key of the SSH agent, so advise adding that key.
        if name.endswith(".pub"):
            fix = "`ssh-add` its private key"
        elif reason == "bad permissions":
            fix = f"run `chmod 600 {path}`"
        yield f"`ssh` cannot use {name} ({reason})", fix
    if unsigned := _NO_SIGNATURE.search(log):
        yield unsigned[0], "unlock your agent or security key, and confirm its request"
    if "Too many authentication failures" in log:
        fix = (
            "make the right key the first IdentityFile in ~/.ssh/config, with `IdentitiesOnly yes`"
        )
        yield "`ssh` may not have come to the right key", fix
    for hop in hops:
        own = route.host_config(hop)
        if file := identities.find_locked_key(hop, own):
            fix = f"run `ssh-add {shlex.quote(str(file))}`"
            if own.identity_agent not in {None, AGENT_VARIABLE}:
                fix = Text(
                    "add it to the IdentityAgent of {address}, which is {agent}",
                    address=hop.host,
                    agent=own.identity_agent,
                )
            elif not identities.running_agent(own):
                fix = 'start an agent with `eval "$(ssh-agent)"`, and ' + fix
            yield f"{file} has a passphrase, for which nothing can ask here", fix
        if hop.key_file and not paths.exists(identities.stack_key_file(hop)):
            fix = "put it there, or make your own key the IdentityFile in ~/.ssh/config"
            yield f"the stack's key file {hop.key_file} is not on this machine", fix


def _diagnose_hop(login: Login, ended: LauncherLog) -> Failure | None:
    """Return the failure if the log proves that the attempt has ended before the machine."""
    if not ended.closed_tunnels or is_from_sshd(ended.before):
        return None
    log, kind, remedy = ended.before, Kind.OTHER, _try_by_hand(login)
    if _UNTRUSTED in log:
        name = found[1] if (found := _UNTRUSTED_NAME.search(log)) else "the hop"
        if (hop := login.bastion) and name == (hop.principal or "bastion"):
            return _changed_host_key(hop, hop.port, log, at_bastion=True)
        event = f"your known_hosts does not vouch for {name}"
        remedy = _try_by_hand(login, "check that host key, and correct your known_hosts")
    elif _DENIED.search(log):
        event, kind = "a hop refuses the login", Kind.DENIED
        remedy = _try_by_hand(login, "add your key there (`ssh-copy-id`) or renew your certificate")
    elif _find_connection_error(log) or ended.is_not_forwarded:
        event = "a hop does not answer"
        remedy = _try_by_hand(login, "start that hop if it is off, or check the route to it")
    elif _NO_PROGRAM.search(log):
        event = "its program cannot be run"
        remedy = _try_by_hand(login, "install it, or correct ProxyCommand in ~/.ssh/config")
    else:
        return None
    problem = Text(
        "the proxy to {address} fails: {event} ({said})",
        address=login.host,
        event=event,
        said=quoted(ended.words, login.host),
    )
    failed = failure(problem, remedy, kind, at_bastion=True)
    return _with_unusable_key(failed, route.hops(login), log) if kind is Kind.DENIED else failed


def _try_by_hand(login: Login, first: str = "correct your SSH configuration or proxy") -> Remedy:
    line = shlex.join(["ssh", *_destination(login, login.user, login.port), "true"])
    words = f"{first}, until `" + quoted(line, login.host) + "` works without a prompt"
    return by_hand(Action.LOOK, words)


def _destination(login: Login, user: str, port: int) -> list[str]:
    """Return the arguments that make `ssh` or `ssh-copy-id` take the stack's route."""
    words = ["-p", str(port)] if port else []
    if login.bastion:
        words += ["-o", login.bastion.as_proxy]
    return [*words, f"{user}@{login.host}" if user else login.host]


def _own_key_remedy(login: Login, ended: LauncherLog) -> Remedy:
    line = shlex.join(["ssh-copy-id", *_destination(login, ended.user, ended.port)])
    words = Text(
        "add your key with `{copy}`. If you use a certificate, check with `ssh-keygen -L` that it"
        " has not expired and names {user}; if you use an agent, that `ssh-add -l` lists"
        " the key among its first six. If the key is there, see sshd's log (PermitRootLogin,"
        " AllowUsers)",
        copy=quoted(line, login.host),
        user=ended.user,
    )
    if not login.user and ended.user == "root":
        words += Text(
            ". To log in as another user, set `User` for {address} in ~/.ssh/config",
            address=login.host,
        )
    return by_hand(Action.LOOK, words)


def _stack_key_remedy(hop: Login) -> Remedy:
    words = Text(
        "{passphrase}{agent}add the key to the authorized_keys of {user} on {address}; if the stack"
        " has another user or key by now, run {etcd-cluster:relogin}{flags}",
        passphrase="check the key's passphrase, or " if hop.private_key_passphrase else "",
        agent="check that `ssh-add -l` lists the key among its first six, or " if hop.agent else "",
        user=hop.user,
        address=hop.host,
        flags=either("", " with --ssh-user or --ssh-key"),
    )
    return by_hand(Action.LOOK, words)


def _changed_host_key(hop: Login, port: int, log: str, *, at_bastion: bool) -> Failure:
    place = join("", ["the bastion " if at_bastion else "", host_and_port(hop.host, port)])
    if hop.host_key and hop.host_key.startswith(AUTHORITY):
        invalid = _BAD_CERTIFICATE.search(log)
        authority = fingerprint(hop.host_key.removeprefix(AUTHORITY))
        problem = place + f" has no valid host certificate from the pinned CA {authority}"
        words = Text(
            "check this machine's clock, and that the right machine has that address; then sign"
            " its host key with that CA for the name {name}, and reload its"
            " sshd. If the CA was replaced, see `etcd-cluster help openssh/pinned-host-keys`",
            name=hop.principal or hop.host,
        )
        problem += f" ({invalid[0]})" if invalid else ""
        return failure(problem, by_hand(Action.LOOK, words), Kind.HOST_KEY, at_bastion=at_bastion)
    problem = "the host key of " + place + " has changed"
    offered = re.search(r"the (\w+) key sent by the remote host is\s+(SHA256:[\w+/]+)", log)
    if not (offered and hop.host_key):
        return failure(problem, kind=Kind.HOST_KEY, at_bastion=at_bastion)
    if mixed_up := detect_other_machine(hop, offered[2]):
        return mixed_up
    problem += f" to {offered[2]}"
    remedy = _trust_remedy(hop, offered[1].lower(), offered[2])
    return failure(problem, remedy, Kind.HOST_KEY, at_bastion=at_bastion)


def detect_other_machine(login: Login, offered: str) -> Failure | None:
    """Return a failure if the offered host key belongs to another machine of the stack.

    That is so if the stack knows the fingerprint `offered` only at other addresses. Otherwise
    return None.
    """
    keyed = (each for each in login.known_machines if not each.host_key.startswith(AUTHORITY))
    owners = [each for each in keyed if fingerprint(each.host_key) == offered]
    if not owners or any((each.host, each.port) == (login.host, login.port) for each in owners):
        return None
    owner = owners[0]
    problem = Text(
        "{place} answers with the host key of {name}, which was at {former}",
        place=host_and_port(login.host, login.port),
        name=owner.name,
        former=host_and_port(owner.host, owner.port),
    )
    words = Text(
        "give each machine its former address back (check DHCP, DNS and NAT), and accept no new"
        " host key. To keep the new addresses instead, delete them from known_hosts, write each"
        " in the {line} with its machine's {etcd_seq}, and run {pulumi:up}. If one machine is a"
        " clone of another, give it its own host keys"
    )
    failed = failure(
        problem, by_hand(Action.DECIDE, words) + _new_machine_advice(login), Kind.HOST_KEY
    )
    failed.answered_by = owner.name
    return failed


def forget_host_command(hop: Login) -> str:
    """Return the command that removes a host from the known_hosts files that have its key."""
    lines = (["ssh-keygen", "-R", hop.known_as, "-f", file] for file in hop.known_in)
    return " && ".join(map(shlex.join, lines))


def _trust_remedy(hop: Login, key_type: str, offered: str) -> Remedy:
    if key_type == "rsa" and not hop.uses_openssh:
        return by_hand(Action.OTHER, "the built-in SSH client lacks RSA host keys; " + USE_OPENSSH)
    compare = Text(
        "run `ssh-keygen -lf /etc/ssh/ssh_host_{key_type}_key.pub` on the console of {address}, and"
        " stop unless it shows the new fingerprint, because another machine may be answering{own}",
        key_type=key_type,
        address=hop.host,
        own=either("", "; replace the old key in known_hosts, or where the program gives it"),
    )
    remedy = Remedy(
        "{compare}; then run {relogin}",
        compare=Manual(Action.OTHER, compare),
        relogin=Command(f"{RELOGIN.line} --host-key {offered}"),
    )
    return remedy + _new_machine_advice(hop)


def _new_machine_advice(hop: Login) -> str:
    if not hop.known_in:
        return ""
    return f" (if no stack has the machine yet: `{forget_host_command(hop)}`, and add its new key)"
