"""Why sudo has not run a command, and the password or the lines of sudoers that fix it."""

import re
import shlex
from collections.abc import Iterable

from etcd_component.advice.codes import Coded, code_of
from etcd_component.advice.remedy import Action, Remedy, by_hand
from etcd_component.advice.text import Text, either, parameter
from etcd_component.model.login import Login, SudoAttempt, Transport
from etcd_component.ssh import launcher_log
from etcd_component.ssh.diagnosis.equal_failures import quoted
from etcd_component.ssh.diagnosis.failures import NOT_ROOT, Failure, Kind, failure
from etcd_component.ssh.sudo import sudo_password

GIVE_PASSWORD = (
    f"give the password with -K after the command of `etcd-cluster`, or set {sudo_password.ASKPASS}"
    " to a program that prints it"
)
SWITCH_AND_GIVE_PASSWORD = Text(
    "set {setting}{place}, run {etcd-cluster:switch-transport -K} if the stack has had an update,"
    " and from then on {give}",
    place=either(" in the stack file", ""),
    setting=parameter("etcd:sshTransport", Transport.OPENSSH.value),
    give=GIVE_PASSWORD,
)
"""The advice for a stack that uses Pulumi's built-in SSH client, which cannot give a password."""
PASSWORD_HELP = "see `etcd-cluster help nodes/sudo-passwords`"  # noqa: S105 - a topic
ASKS = re.compile(r"sudo(-rs)?: (a password|interactive authentication) is required")
"""The error of `sudo -n` in English."""
_NO_SUDO = re.compile(
    r"^.*(sudo: (command )?not found|(not found|unknown command):? .?sudo\b).*",
    re.MULTILINE | re.IGNORECASE,
)
_FROM_SUDO = re.compile(
    r"^(sudo(-rs)?: (?!unable to (resolve host|send audit)|setrlimit)"
    r"|\S+ is not (in the sudoers|allowed to run sudo)|Sorry, user ).*",
    re.MULTILINE,
)
"""sudo's errors, except the warnings after which it still runs the command."""
_OUT_OF_ORDER = re.compile(
    r"setuid|nosuid|new privileges|container|PAM|plugin|unable to change|command not found"
)
"""The errors of a broken sudo, which no additional rule in sudoers can fix.

Examples are errors from an unusable runcwd, runchroot or secure_path.
"""
BAD_ACCOUNT = re.compile(
    r"^(sudo(-rs)?: .*(expired|account (is )?locked|account management"
    r"|incorrect (password|authentication) attempt)|Password change required but no TTY).*",
    re.MULTILINE | re.IGNORECASE,
)
"""The errors of sudo and sshd for a locked or expired account.

Check for them before `ASKS`, which may match a later line of the same log. "Incorrect password
attempt" is included, because with a locked account PAM may fail all attempts without a prompt.
"""
_FROM_A_COMMAND = re.compile(r"^(etcd-node|Traceback|sh: )", re.MULTILINE)
NO_EXEC = re.compile(
    r"^(\S*/)?sh: (line )?\d+: (exec: )?(\S*/)?"
    r"(sh|id|python3[.\d]*|etcd-node|etcd-monitor): Permission denied",
    re.MULTILINE,
)
"""The error of root's shell when sudo's noexec keeps it from starting a program.

It is the only sign of noexec, because sudo itself reports nothing.
"""
_OTHER_USER = re.compile(r"^sh: .*\bcd: .*/root\b", re.MULTILINE)
"""The error that shows that sudo has run a command as another user than root.

Our wrapper script for `ssh` begins with a `cd` to root's home, which then fails.
"""


def refusal(login: Login, log: str) -> Failure | None:
    """Return the failure if the log shows that sudo made the command fail; else None.

    `login.user` must be set, so pass the result of `route.effective_login`.
    """
    if not login.sudo:
        return None
    if failed := _password_failure(login, log):
        return failed
    first, lines = "", [rule_line(login)]
    if _NO_SUDO.search(log):
        problem, first = "sudo is not installed", "install the package sudo, "
    elif (denied := NO_EXEC.search(log)) and login.user != "root":
        problem = (
            f"under sudo no program may start another, as with noexec in sudoers ({denied[0]})"
        )
        lines = [defaults_line(login, "!noexec"), rule_line(login, "EXEC:")]
    elif _OTHER_USER.search(log):
        return not_root_failure(login)
    elif said := _own_error(log):
        problem = f"{login.user} cannot become root (" + quoted(said, login.host) + ")"
        if ASKS.search(log):
            problem = Coded("sudo-without-password", "{problem}", problem=problem)
        return failure(problem, _find_remedy(login, said, log), Kind.SUDO)
    else:
        return None
    return failure(
        problem, by_hand(Action.OTHER, advise_adding(login, *lines, first=first)), Kind.SUDO
    )


def _own_error(log: str) -> str:
    """Return sudo's line that says why the command has not started; empty if it started."""
    errors = [*_FROM_SUDO.finditer(log)]
    found = BAD_ACCOUNT.search(log) or (errors[-1] if errors else None)
    return found[0].strip().rstrip(".")[:200] if found and not _FROM_A_COMMAND.search(log) else ""


def _find_remedy(login: Login, said: str, log: str) -> Remedy:
    """Return the remedy for an error of sudo itself."""
    has_password = sudo_password.is_usable(login)
    if BAD_ACCOUNT.search(log):
        user = shlex.quote(login.user)
        words: str = Text(
            "check that the account is not locked or expired: as root on {address}, run"
            " `faillock --user {user}` and `chage -l {user}`; {help}",
            address=login.host,
            user=user,
            help=PASSWORD_HELP,
        )
        return by_hand(Action.LOOK, words)
    if re.search(r"\btty\b", said, re.IGNORECASE):
        return by_hand(
            Action.OTHER,
            advise_adding(login, defaults_line(login, "!requiretty"), rule_line(login)),
        )
    if _OUT_OF_ORDER.search(log):
        check = "sudo true" if has_password else "sudo -n true"
        words = _as_root(login) + f", mend sudo until `{check}` works for {login.user}"
        return by_hand(Action.LOOK, words)
    words = advise_adding(login, rule_line(login)) if has_password else _ways_to_root(login, log)
    return by_hand(Action.OTHER, words)


def _password_failure(login: Login, log: str) -> Failure | None:
    if error := launcher_log.password_error(log):
        problem = Coded("sudo-password-fails", "{problem}", problem=quoted(error[0], login.host))
        fix: str = quoted(error[1], login.host)
    elif login.sudo_attempt is SudoAttempt.NONE and ASKS.search(log):
        problem = Coded(
            "sudo-needs-relogin",
            "sudo asks for a password, but the state has the script for `ssh` of release 0.7,"
            " which cannot give one",
        )
        fix = Text("run {etcd-cluster:relogin} once, which restarts nothing, and repeat this")
        fix += "" if sudo_password.is_given() else f"; {GIVE_PASSWORD}"
    else:
        return None
    return failure(problem, by_hand(Action.OTHER, fix), Kind.SUDO)


def is_password_failure(reason: str) -> bool:
    """Return whether a login has failed only because sudo did not get the right password."""
    return code_of(reason) in {"sudo-password-fails", "sudo-needs-relogin"}


def lacks_password(reason: str) -> bool:
    """Return whether a login has failed because its sudo asks, and no password was given."""
    return code_of(reason) == "sudo-without-password"


def first_password_failure(reasons: Iterable[str]) -> str:
    """Return the first reason for which `is_password_failure` holds, if any.

    One is enough: after a refused password, the other machines report the same.
    """
    return next(filter(is_password_failure, reasons), "")


def _ways_to_root(login: Login, log: str) -> str:
    """Return the advice for a login without a password.

    The advice is conditional unless `ASKS` matches, because sudo may have answered in another
    language.
    """
    way = GIVE_PASSWORD if login.uses_openssh else SWITCH_AND_GIVE_PASSWORD
    condition = "" if ASKS.search(log) else "if sudo asks for a password, "
    return condition + way + f" ({PASSWORD_HELP}). Or " + advise_adding(login, rule_line(login))


def not_root_failure(login: Login) -> Failure:
    """Return the failure of a login whose command has run as another user than root."""
    if not login.sudo:
        return NOT_ROOT
    problem = "sudo runs commands as another user than root, as with runas_default in sudoers"
    words = advise_adding(login, defaults_line(login, "runas_default=root"), rule_line(login))
    return failure(problem, by_hand(Action.OTHER, words), Kind.SUDO)


def defaults_line(login: Login, settings: str) -> str:
    """Return the sudoers line that applies these settings to this login alone."""
    return f"Defaults:{_escape_user(login)} {settings}"


def rule_line(login: Login, tags: str = "") -> str:
    """Return the sudoers line that allows the login every command.

    Its tags override all `Defaults`.
    """
    return f"{_escape_user(login)} ALL=(ALL) NOPASSWD:{tags} ALL"


def advise_adding(login: Login, *lines: str, first: str = "") -> str:
    """Return the advice to add lines at the very end of sudoers.

    They must follow the file's final includes, because the last match wins.
    """
    named = " and then ".join(f"the line `{line}`" for line in lines)
    advice = _as_root(login) + f", {first}run `visudo` and add {named} at the very end"
    if sudo_password.is_usable(login) and "NOPASSWD:" in named:
        return advice + ", without `NOPASSWD:` if sudo is to ask for the password"
    return advice


def _as_root(login: Login) -> str:
    return Text("as root on {address}", address=login.host)


def _escape_user(login: Login) -> str:
    return re.sub(r"[\\ !=:,()#]", r"\\\g<0>", login.user)  # As sudoers(5) escapes a name.


def advise_on_slowness(login: Login) -> Text:
    """Return the advice for a sudo that takes too long."""
    return Text(
        "run `time sudo true` on {address}. If that is slow, check the machine's name"
        " servers, its own name in /etc/hosts and any LDAP server; otherwise its load and"
        " disks",
        address=login.host,
    )
