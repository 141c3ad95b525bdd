"""The modules of PyYAML that are needed for reading, for the guest and for an adoption.

They are sent along, because a machine may have no PyYAML, or only a copy that the user postgres can
alter. They are no part of the agent, whose checksum must not depend on the version of PyYAML.
"""

from functools import cache
from pathlib import Path

import yaml

from etcd_component.remote_agent import packed_modules
from etcd_component.shared.adoption.found import YAML_VARIABLE

_MODULES = "error tokens events nodes reader scanner parser composer constructor resolver loader"
EXPORT = f"export {YAML_VARIABLE}="
"""The start of a line of shell that passes `packed` to the agent."""


def sources() -> dict[str, str]:
    """Return the source of each module by its full name."""
    return {
        f"yaml.{name}": Path(yaml.__file__).with_name(f"{name}.py").read_text(encoding="utf-8")
        for name in _MODULES.split()
    }


@cache
def packed() -> str:
    """Return the sources as one word, which `agent/adopt/config_file.py` loads."""
    return packed_modules.pack(sources())
