"""Why a login has failed and what cures that, from the words of OpenSSH and sudo. Pure."""

import re
import shlex
from enum import Enum, auto

from etcd_component.advice.remedy import NO_REMEDY, Action, Command, Manual, Remedy, by_hand
from etcd_component.advice.text import Text, either
from etcd_component.model.login import Login
from etcd_component.ssh.errors import USE_OPENSSH
from etcd_component.ssh.key_format import fingerprint

RELOGIN = Command("etcd-cluster relogin")

_DENIED = re.compile(r"^.*(Permission denied \(|Too many authentication failures).*", re.MULTILINE)
_ONLY_PASSWORDS = re.compile(r"Permission denied \((,?(password|keyboard-interactive))+\)")
_ONLY_RSA = re.compile(r"no matching host key type found\. Their offer: (\S*rsa-sha2\S*)")
_NO_CONNECTION = re.compile(r"^ssh: (connect to host|Could not resolve).*", re.MULTILINE)
_REJECTED = re.compile(r"port \d+: Connection refused|^Connection (closed|reset) by ")
_CLOSED_TUNNEL = re.compile(r"_exchange_identification|UNKNOWN port")
_NO_SUDO = re.compile(
    r"^.*(sudo: (command )?not found|(not found|unknown command):? .?sudo\b).*",
    re.MULTILINE | re.IGNORECASE,
)
_FROM_SUDO = re.compile(
    r"^(sudo(-rs)?: (?!unable to (resolve host|send audit)|setrlimit)"
    r"|\S+ is not (in the sudoers|allowed to run sudo)|Sorry, user ).*",
    re.MULTILINE,
)
"""Its errors, without the warnings after which it runs the command."""
_FROM_A_COMMAND = re.compile(r"^(etcd-node|Traceback|sh: )", re.MULTILINE)


class Kind(Enum):
    """What has failed."""

    HOST_KEY = auto()
    DENIED = auto()
    """The server accepts none of the keys."""
    SUDO = auto()
    OTHER = auto()


class Failure(Text):
    """The reason of a failure that is no sign of a machine being down. It reads with its remedy.

    Either the machine has answered, or the attempt has ended before it, as at the bastion.
    """

    kind: Kind
    problem: str
    remedy: Remedy
    at_bastion: bool
    answered_by: str = ""
    """The name of another machine of the stack, if that has answered."""


def failure(
    problem: str, remedy: Remedy = NO_REMEDY, kind: Kind = Kind.OTHER, *, at_bastion: bool = False
) -> Failure:
    """A failure, with its remedy if that is known."""
    made = Failure("{problem}; {remedy}" if remedy else "{problem}", problem=problem, remedy=remedy)
    made.kind, made.problem, made.remedy, made.at_bastion = kind, problem, remedy, at_bastion
    return made


def kind_of(reason: str) -> Kind | None:
    """None if nothing has failed, or if the machine may be down."""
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


def open_port(port: int) -> str:
    """Return what to do about the SSH port of a machine that runs, but cannot be reached."""
    return (
        "check its sshd, its firewall and the route to it. If it has `ufw limit`, which rejects the"
        " sixth connection within 30 s, run `ufw prepend allow proto tcp from ADDRESS to any port"
        f" {port}` there, with the address that your logins come from"
    )


def with_hint(log: str) -> str:
    """Add to an error of `ssh` what else rejects connections than a machine that is down."""
    if not _REJECTED.search(log):
        return log
    return f"{log} (a stopped sshd or a firewall, such as `ufw limit`, can cause that)"


def of_login(login: Login, log: str) -> Failure | None:
    """Why `ssh` did not log in, from its log; None if the machine may be down."""
    if "Host key verification failed" in log:
        return _changed_host_key(login, log)
    if denied := _DENIED.search(log):
        bastion = login.bastion if _CLOSED_TUNNEL.search(log) else None
        said = denied[0].strip().rstrip(".")
        problem = f"the bastion refuses the login: {said}" if bastion else said
        remedy = (_no_password if _ONLY_PASSWORDS.search(said) else _other_key)(bastion or login)
        return failure(problem, remedy, Kind.DENIED, at_bastion=bool(bastion))
    if not login.uses_openssh and (offer := _ONLY_RSA.search(log)):
        problem = f"the built-in SSH client supports none of its host keys ({offer[1]})"
        return failure(problem, by_hand(Action.OTHER, USE_OPENSSH))
    # Only the connection to the bastion is made from here.
    if login.bastion and (failed := _NO_CONNECTION.search(log)):
        words = (
            f"start the bastion {login.bastion.host} if it is off; otherwise check its address and"
            f" port, and {open_port(login.bastion.port)}"
        )
        problem = f"the bastion does not answer: {failed[0].strip()}"
        return failure(problem, by_hand(Action.OTHER, words), at_bastion=True)
    if not log.strip():
        words = f"look for the cause in the log of sshd on {login.host}"
        return failure(
            "sshd has denied the login, as with /run/nologin or only an RSA host key",
            by_hand(Action.LOOK, words),
        )
    return None


def _no_password(hop: Login) -> Remedy:
    port = ["-p", str(hop.port)] if hop.port else []
    copy = shlex.join(["ssh-copy-id", *port, f"{hop.user}@{hop.host}" if hop.user else hop.host])
    words = (
        f"passwords are not supported, so set `PubkeyAuthentication yes` for sshd on {hop.host},"
        f" and run `{copy}`"
    )
    return by_hand(Action.OTHER, words)


def _other_key(hop: Login) -> Remedy:
    words = Text(
        "{agent}add the key to the authorized_keys of {user} on {address}; if the stack has another"
        " user or key by now, run `{relogin}`{flags}",
        agent="check that `ssh-add -l` lists the key among its first six, or " if hop.agent else "",
        user=hop.user,
        address=hop.host,
        relogin=RELOGIN.line,
        flags=either("", " with --ssh-user or --ssh-key"),
    )
    return by_hand(Action.LOOK, words)


def _changed_host_key(login: Login, log: str) -> Failure:
    hop = login.bastion if login.bastion and " for bastion " in log else login
    at_bastion = hop is not login
    problem = f"the host key of {'the bastion ' * at_bastion}{hop.host} port {hop.port} has changed"
    offered = re.search(r"the (\w+) key sent by the remote host is\s+(SHA256:[\w+/]+)", log)
    if not (offered and hop.host_key):
        return failure(problem, kind=Kind.HOST_KEY, at_bastion=at_bastion)
    if mixed_up := of_other_machine(hop, offered[2]):
        return mixed_up
    problem += f" from {fingerprint(hop.host_key)} to {offered[2]}"
    remedy = _trust(hop, offered[1].lower(), offered[2])
    return failure(problem, remedy, Kind.HOST_KEY, at_bastion=at_bastion)


def of_other_machine(login: Login, offered: str) -> Failure | None:
    """Return the failure if the stack knows this fingerprint, but only at other addresses."""
    owners = [each for each in login.known_machines if fingerprint(each.host_key) == offered]
    if not owners or any((each.host, each.port) == (login.host, login.port) for each in owners):
        return None
    owner = owners[0]
    problem = (
        f"{login.host} port {login.port} answers with the host key of {owner.name}, which was at"
        f" {owner.host} port {owner.port}"
    )
    words = Text(
        "give each machine its former address back (check DHCP, DNS and NAT), and accept no new"
        " host key. To keep the new addresses instead, delete them from known_hosts, write each"
        " in the {line} with its machine's {etcd_seq}, and run `pulumi up`. If one machine is a"
        " clone of another, give it its own host keys"
    )
    failed = failure(problem, by_hand(Action.DECIDE, words) + _if_new(login), Kind.HOST_KEY)
    failed.answered_by = owner.name
    return failed


def forget(hop: Login) -> str:
    """Return the command that removes a host from the known_hosts files that have its key."""
    lines = (["ssh-keygen", "-R", hop.known_as, "-f", file] for file in hop.known_in)
    return " && ".join(map(shlex.join, lines))


def _trust(hop: Login, key_type: str, offered: str) -> Remedy:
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
    return remedy + _if_new(hop)


def _if_new(hop: Login) -> str:
    if not hop.known_in:
        return ""
    return f" (if no stack has the machine yet: `{forget(hop)}`, and add its new key)"


def of_sudo(login: Login, log: str) -> Failure | None:
    """Why sudo did not run a command that has failed with this log; None if it did run it."""
    if not login.sudo:
        return None
    user = re.sub(r"[\\ !=:,()#]", r"\\\g<0>", login.user)  # As sudoers(5) escapes a name.
    first, lines = "", f"`{user} ALL=(ALL) NOPASSWD: ALL`"
    if _NO_SUDO.search(log):
        problem, first = "sudo is not installed", "install the package sudo, "
    elif (errors := [*_FROM_SUDO.finditer(log)]) and not _FROM_A_COMMAND.search(log):
        said = errors[-1][0].strip().rstrip(".")[:200]
        problem = f"{login.user} cannot become root ({said})"
        if re.search(r"\btty\b", said, re.IGNORECASE):
            lines = f"`Defaults:{user} !requiretty` and then the line {lines}"
        elif re.search(r"setuid|nosuid|new privileges|container|PAM|expired|plugin", log):
            words = (
                f"as root on {login.host}, mend sudo until `sudo -n true` works for {login.user}"
            )
            return failure(problem, by_hand(Action.LOOK, words), Kind.SUDO)
    else:
        return None
    # The last matching rule counts, and the file ends with the inclusion of others.
    words = f"as root on {login.host}, {first}run `visudo` and add the line {lines} at the very end"
    return failure(problem, by_hand(Action.OTHER, words), Kind.SUDO)
