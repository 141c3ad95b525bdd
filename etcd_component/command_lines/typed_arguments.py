"""Rewrites the commands that messages suggest, so that a user of `etcd-cluster` can paste them.

Messages say `pulumi up` without a stack, because plain `pulumi` and the program on the nodes show
them too. Here such a command becomes `etcd-cluster up`, with the stack and the `-K` that the user
has typed.
"""

import shlex
from dataclasses import dataclass
from itertools import takewhile
from typing import Final

from etcd_component.advice.text import spell_commands

_WRAPPED: Final = ("preview", "up", "destroy")
"""The commands of Pulumi that `etcd-cluster` has too."""
_WRAPPED_FLAGS: Final = ("--yes", "--skip-preview", "--diff")
_PULUMI_WITHOUT_STACK: Final = (["login"], ["stack", "init"], ["stack", "ls"], ["stack", "select"])

# The next three constants repeat facts from the command table of `cli`, which this layer cannot
# import. A test compares them with that table.
_WITHOUT_STACK: Final = ("init", "inspect", "checksums", "help", "completion")
_OPERANDS_AFTER_STACK: Final = {"client": 2, "client-replaced": 1, "monitoring": 1}
_WITH_SUDO: Final = (
    *_WRAPPED,
    *("init", "inspect", "arrived", "preflight", "status", "dashboards", "defrag"),
    *("backup", "backups", "backup-verify", "relogin", "switch-transport"),
)


@dataclass(frozen=True, slots=True)
class TypedArguments:
    """The arguments that the user gave `etcd-cluster`, which suggested commands must repeat."""

    stack: str = ""
    """The stack that the user has named; empty for the selected one."""
    asks_sudo: bool = False
    """Whether the user has passed `-K`, which asks for the sudo password."""

    def render(self, text: str) -> str:
        """Return the message with these arguments added to its commands.

        Only a `Text` knows which of its parts are commands, so a plain string is returned
        unchanged.
        """
        return spell_commands(text, self.spell)

    def spell(self, line: str) -> str:
        """Return a command line with these arguments, keeping a stack that it already names."""
        match line.split(" "):
            case ["pulumi", name, *arguments]:
                return self._spell_as_wrapper(name, arguments) or self._spell_pulumi(line)
            case ["etcd-cluster", name, *arguments]:
                return self._spell_own(name, arguments)
        return line

    def sudo_flag(self, name: str) -> list[str]:
        """Return `-K` if the user has given it and the command takes it."""
        return ["-K"] if self.asks_sudo and name in _WITH_SUDO else []

    def _spell_own(self, name: str, arguments: list[str]) -> str:
        own = [*takewhile(lambda word: word != "--", arguments)]
        operands = [*takewhile(lambda word: not word.startswith("-"), own)]
        lacks_stack = name not in _WITHOUT_STACK and len(operands) == _OPERANDS_AFTER_STACK.get(
            name, 0
        )
        stack = [shlex.quote(self.stack)] if self.stack and lacks_stack else []
        sudo = [flag for flag in self.sudo_flag(name) if flag not in own]
        return " ".join(["etcd-cluster", name, *stack, *own, *sudo, *arguments[len(own) :]])

    def _spell_as_wrapper(self, name: str, options: list[str]) -> str | None:
        """Return the `etcd-cluster` equivalent of a Pulumi command; None if there is none."""
        if name not in _WRAPPED:
            return None
        stack = []
        if "--stack" in options:
            at = options.index("--stack")
            stack, options = options[at + 1 : at + 2], options[:at] + options[at + 2 :]
        own = [*stack, *(each for each in options if each in _WRAPPED_FLAGS)]
        if passed := [each for each in options if each not in _WRAPPED_FLAGS]:
            return None if name == "destroy" else self._spell_own(name, [*own, "--", *passed])
        return self._spell_own(name, own)

    def _spell_pulumi(self, line: str) -> str:
        command, redirection, file = line.partition(" < ")
        words = command.split()[1:]
        takes_stack = all(words[: len(each)] != each for each in _PULUMI_WITHOUT_STACK)
        if self.stack and takes_stack and "--stack" not in words:
            return f"{command} --stack {shlex.quote(self.stack)}{redirection}{file}"
        return line
