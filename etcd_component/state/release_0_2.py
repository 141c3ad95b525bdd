"""Reconstruct the `Result` of a step of release 0.2 from its command lines and its messages.

That release printed no result. A Command keeps its output until it runs again, so any state may
have such steps. A Command that has not run yet, or whose run did not reach our agent on the node,
has no result either, and is read the same way.
"""

import shlex
from collections.abc import Mapping
from typing import Any

from etcd_component.shared.protocol.result import Result
from etcd_component.shared.values.parsing import first_group


def result(inputs: Mapping[str, Any], stdout: str) -> Result:
    """Reconstruct the parts of a Command's result that a later update needs."""
    script = _text(inputs.get("update") or inputs.get("create"))
    deletion = _text(inputs.get("delete")).split()
    found = Result(
        uninstall_removes=tuple(
            what for what in ("data", "software") if f"--remove-{what}" in deletion
        ),
        agent=first_group(r" claim \S+ ([0-9a-f]{64}) ", script),
        member="waiting" if "not begun yet [etcd-node join done]" in stdout else "",
        serves=first_group(r": serves (.+), revision", stdout),
        kept_data="; its former data is in " in stdout,
    )
    found.apply(_options(script))
    return found


def _options(script: str) -> dict[str, Any]:
    """Return the options after the script's first line, with the types of `Result`'s fields."""
    options: dict[str, Any] = {}
    for line in script.split(" \\\n")[1:]:
        flag, *values = shlex.split(line)
        name = flag.removeprefix("--").replace("-", "_")
        default = getattr(Result, name, None)
        if isinstance(default, tuple):
            options[name] = (*options.get(name, ()), *values)
        elif default is not None:
            options[name] = type(default)(values[0]) if values else True
    return options


def _text(value: object) -> str:
    return value if isinstance(value, str) else ""
