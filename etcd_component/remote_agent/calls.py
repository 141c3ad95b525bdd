"""Runs the agent or the guest over SSH directly, without a Pulumi Command resource.

The agent is `etcd-node` on etcd's nodes. The guest is the program that is sent to the machines that
run etcd's clients, such as database servers.

A call returns only if the program has run to its end, and raises `CallError` otherwise. Exit status
0 is no proof of that: a forced command or a login shell may end with it too.

Every input counts as a secret, and passes `sudo_probe.guard`, unless it is a `PublicInput`.
"""

import contextlib
import io
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, BinaryIO, TypeVar

from etcd_component.advice import node_output
from etcd_component.advice.text import join
from etcd_component.debug_log import children
from etcd_component.debug_log.errors import log_ignored
from etcd_component.model import Instance, Login
from etcd_component.model.decoding import from_json
from etcd_component.remote_agent import command_line, sudo_probe, yaml_reader
from etcd_component.remote_agent.call_table import CALLS, GUEST, READS_YAML, UPLOADS, Call
from etcd_component.shared.adoption.found import YAML_VARIABLE
from etcd_component.shared.io.output import AskAnother
from etcd_component.shared.protocol.delivery import NOT_ROOT_STATUS
from etcd_component.shared.values.json_object import json_object
from etcd_component.ssh import client
from etcd_component.ssh.client import SshClient
from etcd_component.ssh.diagnosis.command_failures import failure_reason, not_run_failure
from etcd_component.ssh.diagnosis.equal_failures import MachineFailure, merge_failures
from etcd_component.ssh.diagnosis.failures import Kind, failure, kind_of
from etcd_component.ssh.errors import InspectionError, StalledError
from etcd_component.ssh.exchange import Input, ProgramOffer
from etcd_component.ssh.settings import route
from etcd_component.ssh.sudo import sudoers
from etcd_component.ssh.workstation import local_failures
from etcd_component.text.words import join_words

_T = TypeVar("_T")
_Ended = tuple[int, str, str]
"""Exit status, stdout and stderr."""


class PublicInput(str):
    """An input without secrets, which even a sudo that records its input may get."""

    __slots__ = ()


class CallError(InspectionError):
    """A call that got no answer. The message is the reason, without the machine's name."""

    def __init__(
        self, agent: "Agent", reason: str, status: int | None = None, *, is_lost: bool = False
    ) -> None:
        """Store the reason. `status` is None unless `ssh` has started and ended in time."""
        super().__init__(reason)
        self.agent, self.reason, self.status = agent, reason, status
        self.is_lost = is_lost
        """Whether the login has worked, but the end of the command was not seen."""

    @property
    def named(self) -> str:
        """The reason, prefixed with the instance's name."""
        return f"{self.agent.name}: " + self.reason

    @property
    def has_started(self) -> bool:
        """Whether the login and its sudo have worked, and the command itself has failed."""
        has_failed = self.status not in {None, 0, client.UNREACHABLE}
        return has_failed and kind_of(self.reason) is not Kind.SUDO

    @property
    def is_declined(self) -> bool:
        """Whether the agent leaves the command to another member."""
        return self.status == AskAnother.status


@dataclass(frozen=True, slots=True)
class CallAnswer:
    """What a completed run has printed. It may hold secrets."""

    agent: "Agent"
    output: str = field(repr=False)
    """All lines except the JSON document."""
    document: dict[str, Any] = field(repr=False)
    """The JSON document; empty for a command that prints none."""

    def decode(self, kind: type[_T]) -> _T:
        """Return the document as a dataclass. Raises CallError."""
        try:
            return from_json(kind, self.document)
        except (AttributeError, TypeError, ValueError):
            raise CallError(self.agent, failure("unexpected output from the node"), 0) from None


@dataclass(frozen=True, slots=True)
class Agent:
    """The agent on a machine, and the instance that its commands apply to, if any."""

    node: Login | SshClient
    """The login or the prepared SSH client. With a `Login`, each call prepares its own client."""
    cluster: str = ""
    name: str = ""
    owner: str = ""
    """The stack's ID. The node compares it with the ID of the stack that owns the node."""

    @classmethod
    def from_instance(cls, instance: Instance, owner: str = "") -> "Agent":
        """Return the agent on the node of an instance."""
        return cls(instance.node.login, instance.cluster, instance.name, owner)

    @property
    def login(self) -> Login:
        """The login on the machine."""
        return self.node.login if isinstance(self.node, SshClient) else self.node

    def call(
        self, command: str, *options: str, stdin: str | BinaryIO = "", seconds: float = 0
    ) -> CallAnswer:
        """Run a command of `CALLS`. Raises CallError.

        The agent is sent only if the installed one is missing, different or damaged. A file as
        `stdin` is read from its start. `seconds` replaces the command's usual timeout.
        """
        call = CALLS[command]
        subject = {"--cluster": self.cluster, call.name_flag: self.name, "--owner": self.owner}
        flags = (word for pair in subject.items() if all(pair) for word in pair)
        with _connecting(self):
            ended = _send(self, [command, *flags, *options], seconds or call.seconds, stdin)
        return _parse_answer(self, call, ended)

    def call_installed(self, command: str, line: str, stdin: str) -> CallAnswer:
        """Run the command line of a Pulumi Command with whichever agent is installed.

        Raises CallError.
        """
        call = CALLS[command]
        line = children.with_name(f"etcd-node {command}", line)
        with _connecting(self):
            ended = _run(self.node, line, stdin.encode(), call.seconds, is_secret=_is_secret(stdin))
        return _parse_answer(self, call, ended)


def run_guest(
    login: Login, requests: str = "", seconds: float = GUEST.seconds, *, may_wait: bool = True
) -> CallAnswer:
    """Run the guest on a server with these JSON requests. Raises CallError.

    Without `may_wait`, `seconds` includes the time for sudo's listing.
    """
    server = Agent(login)
    line, program = command_line.guest(sudo=login.sudo)
    sent = program + (requests or "[]").encode()
    with _connecting(server):
        ended = _run(login, line, sent, seconds, is_secret=_is_secret(requests), may_wait=may_wait)
    if ended[0] == NOT_ROOT_STATUS:
        raise CallError(
            server, sudoers.not_root_failure(route.effective_login(login)), NOT_ROOT_STATUS
        )
    return _parse_answer(server, GUEST, ended)


def run_uploads_script(node: SshClient, sizes: Sequence[int], stdin: str) -> tuple[str, CallAnswer]:
    """Run `first_contact/uploads.py`; return the startup files' output and the answer.

    The answer's output is for `sudo_probe.read`. Raises CallError.
    """
    agent = Agent(node)
    line, script = command_line.script("uploads", [*map(str, sizes)], sudo=node.login.sudo)
    line = sudo_probe.with_listing(line, node.login)
    seconds = UPLOADS.seconds + sudo_probe.extra_time(node.login)
    with _connecting(agent):
        done = client.run_session(node, line, script + stdin.encode(), seconds)
    return done.greeting, _parse_answer(agent, UPLOADS, (done.status, done.stdout, done.stderr))


def first_answer(
    agents: Iterable[Agent], ask: Callable[[Agent], _T], problem: str = "", advice: str = ""
) -> _T:
    """Ask the agents in turn, and return the first answer.

    Raises InspectionError with the `summary` if none answers.
    """
    errors = []
    for agent in agents:
        try:
            return ask(agent)
        except CallError as error:
            log_ignored()
            errors.append(error)
    raise InspectionError(summary(errors, problem, advice))


def summary(errors: Sequence[CallError], problem: str = "", advice: str = "") -> str:
    """Return each distinct reason once; with a problem, as `PROBLEM (REASONS)ADVICE`.

    A refused password for sudo is returned alone, because the advice would mislead.
    """
    shared = merge_failures(
        MachineFailure(e.agent.name, e.agent.login.host, e.reason) for e in errors
    )
    text = join("; ", (f"{join_words(e.names)}: " + e.words + e.likewise for e in shared))
    whole = problem + " (" + text + ")" + advice if problem else text
    return sudoers.first_password_failure(each.named for each in errors) or whole


def _send(agent: Agent, words: Sequence[str], seconds: float, stdin: str | BinaryIO) -> _Ended:
    variables, is_secret = [], _is_secret(stdin)
    if words[0] in READS_YAML and isinstance(stdin, str):
        variables, stdin = [YAML_VARIABLE], f"{yaml_reader.packed()}\n{stdin}"
    line, program = command_line.with_loader(words, *variables, sudo=agent.login.sudo)
    rest = io.BytesIO(stdin.encode()) if isinstance(stdin, str) else stdin
    rest.seek(0)
    return _run(agent.node, line, ProgramOffer(program, rest), seconds, is_secret=is_secret)


def _is_secret(stdin: str | BinaryIO) -> bool:
    return bool(stdin) and not isinstance(stdin, PublicInput)


def _run(
    node: Login | SshClient,
    line: str,
    content: bytes | ProgramOffer,
    seconds: float,
    *,
    is_secret: bool,
    may_wait: bool = True,
) -> _Ended:
    """Run a command line. A secret input waits for sudo's listing. Raises InspectionError."""
    sent: Input = content
    if is_secret:
        line, sent = sudo_probe.guard(Agent(node).login, line, content, may_wait=may_wait)
    if isinstance(node, SshClient):
        status, stdout, stderr = client.run_command(node, line, sent, seconds)
    else:
        status, stdout, stderr = client.run_once(node, line, sent, seconds)
    return status, sudo_probe.without_listing(stdout) if is_secret else stdout, stderr


@contextlib.contextmanager
def _connecting(agent: Agent) -> Iterator[None]:
    try:
        yield
    except InspectionError as error:
        raise CallError(agent, error.args[0], is_lost=isinstance(error, StalledError)) from None
    except OSError as cause:
        local_failures.raise_if_local(cause)
        reason = failure(f"`ssh` cannot be started here: {cause.strerror or cause}")
        raise CallError(agent, reason) from None


def _parse_answer(agent: Agent, call: Call, ended: _Ended) -> CallAnswer:
    status, stdout, stderr = ended
    document, output = _split(stdout, call.key)
    has_ended = not call.has_proof or command_line.has_proof(stdout)
    if status == 0 and has_ended and (document or not call.key):
        return CallAnswer(agent, output, document)
    if status and document and call.answers_despite_failure(document):
        return CallAnswer(agent, output, document)
    # A forced command may echo its input, which has secrets. The secrets are only in JSON or after
    # the program's text, so quote only the first line, and only up to any `{`.
    first = stdout.strip().partition("\n")[0].partition("{")[0].strip()[:200]
    reason = (
        failure_reason(agent.login, status, stderr, first) if status else not_run_failure(first)
    )
    raise CallError(agent, reason, status, is_lost=client.WENT_AWAY in stderr)


def _split(stdout: str, key: str) -> tuple[dict[str, Any], str]:
    """Return the last line that ends in a JSON object with this key, and the other lines."""
    lines = stdout.split("\n")
    for index in reversed(range(len(lines))) if key else ():
        # Another program may have printed text without a newline before the JSON, so skip to the
        # first `{"`.
        _, start, rest = lines[index].partition('{"')
        if key in (document := json_object(start + rest)):
            return node_output.mark_commands_in_json(document), "\n".join(
                lines[:index] + lines[index + 1 :]
            )
    return {}, stdout
