"""The `config:` of `Pulumi.yaml`."""

import textwrap
from typing import Final

from etcd_component.inventory.schema.declarations import Declaration, plain_text
from etcd_component.inventory.stack_config import OBJECTS, SETTINGS

_START: Final = "\nconfig:\n"


def with_settings(project: str) -> str:
    """The file with its last key, `config:`, made anew."""
    return (
        project.partition(_START)[0] + _START + "".join(_setting(setting) for setting in SETTINGS)
    )


def _setting(setting: Declaration) -> str:
    # The engine demands a value for each key, and refuses an empty one of another type.
    kind, empty = ("object", "{}") if setting.name in OBJECTS else ("string", '""')
    default = f"`{str(setting.default).lower()}`" if setting.default is not None else setting.unset
    description = plain_text(setting.description + (f" Default: {default}." if default else ""))
    lines = textwrap.wrap(description, 94, break_long_words=False, break_on_hyphens=False)
    return (
        f"  {setting.name}:\n    type: {kind}\n    default: {empty}\n    description: >-\n"
        + "".join(f"      {line}\n" for line in lines)
    )
