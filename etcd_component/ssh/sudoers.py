"""Why sudo has not run a command, and the lines of sudoers that cure it. Pure."""

import re

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.model.login import Login
from etcd_component.ssh.failures import NOT_ROOT, Failure, Kind, failure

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
_OUT_OF_ORDER = re.compile(
    r"setuid|nosuid|new privileges|container|PAM|expired|plugin|unable to change|command not found"
)
"""Its errors that no rule cures, as from an unusable runcwd, runchroot or secure_path."""
_FROM_A_COMMAND = re.compile(r"^(etcd-node|Traceback|sh: )", re.MULTILINE)
NO_EXEC = re.compile(
    r"^(\S*/)?sh: (line )?\d+: (exec: )?(\S*/)?"
    r"(sh|id|python3[.\d]*|etcd-node|etcd-monitor): Permission denied",
    re.MULTILINE,
)
"""Root's shell on the first program that it starts for us. sudo itself says nothing of noexec."""
_OTHER_USER = re.compile(r"^sh: .*\bcd: .*/root\b", re.MULTILINE)
"""The launcher's first command fails for anybody but root."""


def refusal(login: Login, log: str) -> Failure | None:
    """Why sudo did not let a command work that has failed with this log; None if it did.

    The login must have its user; see `route.effective`.
    """
    if not login.sudo:
        return None
    first, lines = "", [rule(login)]
    if _NO_SUDO.search(log):
        problem, first = "sudo is not installed", "install the package sudo, "
    elif (denied := NO_EXEC.search(log)) and login.user != "root":
        problem = (
            f"under sudo no program may start another, as with noexec in sudoers ({denied[0]})"
        )
        lines = [defaults(login, "!noexec"), rule(login, "EXEC:")]
    elif _OTHER_USER.search(log):
        return not_root(login)
    elif (errors := [*_FROM_SUDO.finditer(log)]) and not _FROM_A_COMMAND.search(log):
        said = errors[-1][0].strip().rstrip(".")[:200]
        problem = f"{login.user} cannot become root ({said})"
        if re.search(r"\btty\b", said, re.IGNORECASE):
            lines.insert(0, defaults(login, "!requiretty"))
        elif _OUT_OF_ORDER.search(log):
            words = (
                f"as root on {login.host}, mend sudo until `sudo -n true` works for {login.user}"
            )
            return failure(problem, by_hand(Action.LOOK, words), Kind.SUDO)
    else:
        return None
    return failure(problem, by_hand(Action.OTHER, addition(login, *lines, first=first)), Kind.SUDO)


def not_root(login: Login) -> Failure:
    """Return the failure of a login whose command has run as another user than root."""
    if not login.sudo:
        return NOT_ROOT
    problem = "sudo runs commands as another user than root, as with runas_default in sudoers"
    words = addition(login, defaults(login, "runas_default=root"), rule(login))
    return failure(problem, by_hand(Action.OTHER, words), Kind.SUDO)


def defaults(login: Login, settings: str) -> str:
    """Return the line with settings for this login alone."""
    return f"Defaults:{_name(login)} {settings}"


def rule(login: Login, tags: str = "") -> str:
    """Return the line that allows the login every command. Its tags outrank all `Defaults`."""
    return f"{_name(login)} ALL=(ALL) NOPASSWD:{tags} ALL"


def addition(login: Login, *lines: str, first: str = "") -> str:
    """Return the advice to add lines. The last match counts, and sudoers ends with inclusions."""
    named = " and then ".join(f"the line `{line}`" for line in lines)
    return f"as root on {login.host}, {first}run `visudo` and add {named} at the very end"


def _name(login: Login) -> str:
    return re.sub(r"[\\ !=:,()#]", r"\\\g<0>", login.user)  # As sudoers(5) escapes a name.
