"""Why a command on a machine has failed, from its exit status and its output."""

import re

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.model.login import Login
from etcd_component.shared.machine.python import INSTALL_PYTHON
from etcd_component.ssh import client, launcher_log
from etcd_component.ssh.diagnosis import failures
from etcd_component.ssh.diagnosis.equal_failures import quoted
from etcd_component.ssh.diagnosis.failures import failure
from etcd_component.ssh.settings import route
from etcd_component.ssh.sudo import sudoers

_COMMAND_NOT_FOUND = 127
"""The exit status of a shell that cannot find a command."""
_OWN_ERROR = re.compile(r"etcd-node: |^sh: .*python3.*not found", re.MULTILINE)
"""The start of an error of `etcd-node`, or of the shell that finds no Python for it.

The login may print more lines after that error.
"""


def failure_reason(login: Login, status: int, stderr: str, stdout: str = "") -> str:
    """Return why a command on a node failed, in one line.

    The result is a `Failure`, unless the machine may be down.
    """
    if advice := client.other_user_advice(stderr):
        return failure(advice)
    if status != client.UNREACHABLE:
        text = _own_error(stderr) or _last_words(status, stderr, stdout)
        refusal = sudoers.refusal(route.effective_login(login), stderr)
        return (
            refusal
            or _missing_python_failure(login, status, text)
            or failure(quoted(text, login.host))
        )
    if failed := failures.diagnose_login(login, stderr):
        return failed
    ended = launcher_log.read(stderr)
    if ended.ends_at_last_hop if ended else login.bastion and "stdio forwarding failed" in stderr:
        hop = f"the bastion {login.bastion.host}" if login.bastion else "the last hop"
        return Text(
            "{hop} answers, but cannot connect to {address} port {port},"
            " or forbids that (AllowTcpForwarding, PermitOpen)",
            hop=hop,
            address=login.host,
            port=(ended or login).port,
        )
    log = ended.before if ended and not ended.is_lost else stderr
    return failures.with_hint(quoted(_last_words(status, log, stdout), login.host))


def _own_error(stderr: str) -> str:
    starts = [found.start() for found in _OWN_ERROR.finditer(stderr)]
    lines = stderr[starts[-1] :].splitlines() if starts else []
    return "; ".join(filter(None, map(str.strip, lines)))


def _last_words(status: int, stderr: str, stdout: str) -> str:
    text = stderr.strip().rpartition("\n")[2].strip()
    if not text:
        # A forced command or a login shell such as nologin explains itself on standard output.
        first = stdout.strip().partition("\n")[0].strip()[:200]
        text = f"ssh ended with status {status}" + (f" after the output `{first}`" if first else "")
    return text


def _missing_python_failure(login: Login, status: int, text: str) -> failures.Failure | None:
    """Return the failure if the shell has found no Python, or only one that is too old."""
    is_missing = "python3" in text and (status == _COMMAND_NOT_FOUND or "not found" in text)
    if not (is_missing or launcher_log.lacks_python(text)):
        return None
    return failure(
        "the node has no Python 3.9 or newer, which updates, backups and the fence need",
        by_hand(Action.OTHER, Text("on {address}, ", address=login.host) + INSTALL_PYTHON),
    )


def not_run_failure(printed: str) -> str:
    """Return the failure of a login that succeeds without running our command."""
    quote = f" (it printed `{printed}`)" if printed and printed.isprintable() else ""
    fix = "remove the key's forced command, or give the user a login shell that runs commands"
    return failure(f"its login did not run the command{quote}", by_hand(Action.OTHER, fix))
