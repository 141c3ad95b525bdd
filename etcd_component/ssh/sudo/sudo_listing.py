"""Finds the settings in the output of `sudo -l` that harm our commands. Performs no I/O."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import ClassVar, Final

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import with_fix
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.model.login import Login
from etcd_component.ssh.diagnosis.failures import failure
from etcd_component.ssh.sudo import sudoers

Account = tuple[str, int, str]
"""The SSH host, port and user of a login. Logins with the same account have the same sudo."""

_SHELL: Final = ("/bin/sh", "/usr/bin/sh")
_AGENT: Final = ("/usr/local/sbin/etcd-node", "/usr/local/sbin/etcd-monitor")
_MATCHING: Final = re.compile(r"^Matching Defaults entries .*\n((?: .*\n)*)", re.MULTILINE)
_BOUND: Final = re.compile(r"Defaults([!>])((?:\S+, )*\S+) (.*?)(?= +Defaults[!>]|$)", re.MULTILINE)
_RULE: Final = re.compile(r"^ +\(([^):]*)[^)]*\) (.*)", re.MULTILINE)
_ROOT: Final = frozenset({"ALL", "root", "#0"})
_SETTINGS: Final = {"input": "log_input|log_stdin", "output": "log_output|log_stdout"}
_LEAKS: Final = {
    "input": "passwords and keys reach its log",
    "output": "an adoption or a restore can put passwords into its log",
}


@dataclass(frozen=True, slots=True)
class Recording:
    """A stream of our commands that sudo writes to its I/O log."""

    AFTERMATH: ClassVar[str] = (
        ". To replace the secrets that it has recorded, see"
        " `etcd-cluster help state/what-records-secrets`"
    )

    stream: str
    """`input`, or `output` if only that is recorded."""
    user: str
    fix: str
    """The advice that exempts the login."""

    @property
    def records_input(self) -> bool:
        """Whether the log gets every secret that we send, and not only the few that we print."""
        return self.stream == "input"

    @property
    def problem(self) -> str:
        """Why no secret should be sent to the machine, as a clause."""
        return Text(
            "sudo records the {stream} of {user}, and would write passwords and keys to its log",
            stream=self.stream,
            user=self.user,
        )

    @property
    def exposure(self) -> Coded:
        """What happens on a machine that gets secrets all the same, as a clause."""
        return Coded(
            "sudo-records-secrets",
            "sudo records the {stream} of {user}, so {leak}",
            stream=self.stream,
            user=self.user,
            leak=_LEAKS[self.stream],
        )

    @property
    def warning_with_fix(self) -> str:
        """The whole warning, without a full stop."""
        return with_fix(self.exposure, self.fix + self.AFTERMATH)


@dataclass(frozen=True, slots=True)
class SudoSettings:
    """The settings of a login's sudo that do harm although sudo works; empty if none was seen."""

    recording: Recording | None = None
    hazards: tuple[str, ...] = ()
    """A warning for each setting that breaks some steps."""
    failure: str = ""
    """Why the listing has not answered: the login or its sudo has failed, or was too slow."""
    is_late: bool = False
    """Whether the `failure` is that of a machine that answers SSH, and whose sudo was too slow."""

    @property
    def objection(self) -> str:
        """Why no secret may pass through this sudo, with the fix; empty if secrets may.

        Every sender of secrets follows this. A sudo that answers without a listing gets them.
        """
        if not (self.recording and self.recording.records_input):
            return self.failure
        problem = Coded("secrets-withheld", "{problem}", problem=self.recording.problem)
        return failure(problem, by_hand(Action.OTHER, self.recording.fix))

    @property
    def warnings(self) -> list[str]:
        """A warning for each setting, or for a listing that is late, with its fix."""
        if self.is_late:
            return [self.failure]
        return [*([self.recording.warning_with_fix] if self.recording else []), *self.hazards]


def account_of(login: Login) -> Account:
    """Return the account of a login, which stays the same when its keys are settled."""
    return login.host, login.port, login.user


def parse(login: Login, listing: str) -> SudoSettings:
    """Return the harmful settings in a text that has the output of `sudo -l`.

    `login.user` must be set, so pass the result of `route.effective_login`.
    """
    matching = ", ".join(_MATCHING.findall(listing))
    hazards = tuple(_find_hazards(login, matching))
    return SudoSettings(_find_recording(login, listing, matching), hazards)


def _find_recording(login: Login, listing: str, matching: str) -> Recording | None:
    programs = [_SHELL] if login.uses_openssh else [_SHELL, _AGENT]
    overrides = {
        each: {_find_logging_override(listing, paths, each) for paths in programs}
        for each in _LEAKS
    }
    recorded = (
        stream
        for stream, found in overrides.items()
        if True in found or (None in found and _is_on(_SETTINGS[stream], matching))
    )
    if not (stream := next(recorded, "")):
        return None
    line = sudoers.defaults_line(login, "!log_input, !log_output")
    if any(True in found for found in overrides.values()):
        line = sudoers.rule_line(login, "NOLOG_INPUT:NOLOG_OUTPUT:")
    return Recording(stream, login.user, sudoers.advise_adding(login, line))


def _find_hazards(login: Login, matching: str) -> Iterator[str]:
    harms = {"command_timeout": "ends a step that takes longer"}
    if not login.uses_openssh:
        harms["runcwd"] = "may start steps outside the home, where their uploads are"
    for name, harm in harms.items():
        if _is_on(name, matching):
            yield Coded(
                "sudo-breaks-steps",
                "sudoers has {name}, which {harm}. Fix: {fix}",
                name=name,
                harm=harm,
                fix=sudoers.advise_adding(login, sudoers.defaults_line(login, f"!{name}")),
            )


def _is_on(names: str, settings: str) -> bool | None:
    """Return whether the last of the named settings in a list is on; None if there is none."""
    found = re.findall(rf"(?:^|,)\s*(!?)(?:{names})\b(=(?:0|\\?\*)(?![^\s,]))?", settings)
    return not any(found[-1]) if found else None


def _find_logging_override(listing: str, paths: tuple[str, ...], stream: str) -> bool | None:
    """Return whether a program's stream is recorded; None if the login's `Defaults` decide."""
    by_default = by_tag = None
    for kind, names, settings in _BOUND.findall(listing):
        is_on, items = _is_on(_SETTINGS[stream], settings), names.split(", ")
        # For `Defaults>root`, count only a setting that turns logging on. A setting that turns
        # logging off may be overridden by a later line of sudoers, and the listing does not show
        # the order of the lines.
        if kind == ">" and is_on and _ROOT.intersection(items):
            by_default = True
        elif kind == "!" and is_on is not None and any(_matches(each, paths) for each in items):
            by_default = is_on
    for users, commands in _RULE.findall(listing):
        # A tag such as LOG_INPUT also applies to the later commands of its rule, so carry it along.
        tag = None
        for command in (
            commands.split(", ") if _ROOT.intersection(users.strip().split(", ")) else ()
        ):
            if f"LOG_{stream.upper()}:" in command:
                tag = f"NOLOG_{stream.upper()}:" not in command
            if _matches(re.sub(r"[A-Z_]+(:|=\S+) ", "", command), paths):
                by_tag = tag
    return by_default if by_tag is None else by_tag


def _matches(command: str, paths: tuple[str, ...]) -> bool:
    pattern = re.sub(r"^ALL$|(?<=/)$", "*", command.removesuffix(" *"))
    return any(fnmatchcase(path, pattern) for path in paths)
