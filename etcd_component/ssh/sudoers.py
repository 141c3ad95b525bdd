"""Why sudo has not run a command, and the lines of sudoers that cure it. Pure."""

import re

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.model.login import Login
from etcd_component.ssh.failures import Failure, Kind, failure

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


def refusal(login: Login, log: str) -> Failure | None:
    """Why sudo did not run a command that has failed with this log; None if it did run it.

    The login must have its user; see `route.effective`.
    """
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
