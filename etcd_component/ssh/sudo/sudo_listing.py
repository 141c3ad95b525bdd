"""Finds the settings in the output of `sudo -l` that harm our commands. Performs no I/O."""

import re
from collections.abc import Iterator
from fnmatch import fnmatchcase
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.model.login import Login
from etcd_component.ssh.sudo import sudoers

SCRIPT: Final = b"LC_ALL=C sudo -n -l </dev/null | cat\n"
"""The script that lists the login's sudo rules, run without sudo.

It pipes through `cat`, because sudo wraps long lines unless it writes to a pipe.
"""
SCRIPT_AS_ROOT: Final = "LC_ALL=C sudo -n -l -U {user} </dev/null | cat\n"
"""The script that lists a user's sudo rules as root.

It is for a login whose own `sudo -l` would ask for a password.
"""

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


def warnings(login: Login, listing: str) -> Iterator[str]:
    """Yield a warning for each sudo setting that does harm although sudo works.

    `login.user` must be set, so pass the result of `route.effective_login`.
    """
    matching = ", ".join(_MATCHING.findall(listing))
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
    if stream := next(recorded, ""):
        line = sudoers.defaults_line(login, "!log_input, !log_output")
        if any(True in found for found in overrides.values()):
            line = sudoers.rule_line(login, "NOLOG_INPUT:NOLOG_OUTPUT:")
        yield Coded(
            "sudo-records-secrets",
            "sudo records the {stream} of {user}, so {leak}. Fix: {fix}. If `inspect` or an update"
            " has run already, see `etcd-cluster help state/what-records-secrets`",
            stream=stream,
            leak=_LEAKS[stream],
            user=login.user,
            fix=sudoers.advise_adding(login, line),
        )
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
