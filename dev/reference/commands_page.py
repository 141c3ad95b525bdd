"""The tables of docs/reference/command-line.md, from the declarations that `--help` prints."""

import posixpath

from dev.reference.markdown import table
from etcd_component.cli.arguments import ARGUMENTS, exit_statuses
from etcd_component.cli.command_table import COMMANDS, GROUPS
from etcd_component.cli.examples import EXAMPLES
from etcd_component.manual import topics


def tables() -> dict[str, str]:
    """Return the tables by the names of their markers."""
    statuses = (
        (f"`{name}`", *(meanings.get(status, "") for status in range(4)))
        for name in COMMANDS
        if (meanings := exit_statuses(name))
    )
    return {
        "commands": "\n".join(
            table((subject, "purpose"), map(_command, names.split()))
            for subject, names in GROUPS.items()
        ),
        "exit statuses": table(("command", "0", "1", "2", "3"), statuses),
    }


def _command(name: str) -> tuple[str, str]:
    _, arguments, purpose = COMMANDS[name]
    positional = (_positional(each) for each in arguments.split() if not each.startswith("-"))
    usage = [name, *positional]
    described = f"{purpose} ([more]({_link(EXAMPLES[name].topic)}))"
    return f"`{' '.join(usage)}`", described


def _link(topic: str) -> str:
    place = topics.find(topic)
    assert place, f"the manual has no topic {topic}"
    path = posixpath.relpath(place.page.path, "docs/reference")
    return f"{path}#{place.anchor}" if place.anchor else path


def _positional(name: str) -> str:
    value, _, options = ARGUMENTS[name]
    return {"?": f"[{value}]", "*": f"[{value} ...]"}.get(options.get("nargs", ""), value)
