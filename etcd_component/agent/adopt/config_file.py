"""Reads etcd's configuration file with PyYAML, which the caller sends along."""

from __future__ import annotations

import binascii
import os
import zlib
from typing import TYPE_CHECKING, Any

from etcd_component.shared.adoption import settings
from etcd_component.shared.adoption.found import YAML_VARIABLE
from etcd_component.shared.values.yaml_tabs import TabsAsSpaces

if TYPE_CHECKING:
    from pathlib import Path

_MOST_ALIASES = 16
"""A limit on the memory that a file can take, since each nested alias may double its size."""


def read(file: Path) -> dict[str, str]:
    """Return the settings in a file.

    Raises OSError, and ValueError with a line's number but never its content.
    """
    if packed := os.environ.pop(YAML_VARIABLE, ""):
        # This program, from `remote_agent.packed_modules`, makes PyYAML importable.
        exec(zlib.decompress(binascii.a2b_base64(packed)), {})  # noqa: S102
    try:
        from yaml.loader import SafeLoader
    except ImportError:
        raise ValueError("only `etcd-cluster inspect` can read it") from None

    class Loader(TabsAsSpaces, SafeLoader):
        aliases = 0

        def fetch_alias(self: Any) -> None:
            self.aliases += 1
            if self.aliases > _MOST_ALIASES:
                raise OverflowError
            super().fetch_alias()

    # Keep numbers and dates as they are written, because settings are compared as text.
    for kind in ("int", "float", "timestamp", "value"):
        Loader.add_constructor(f"tag:yaml.org,2002:{kind}", lambda _, node: node.value)
    Loader.add_constructor("tag:yaml.org,2002:null", lambda *_: "")
    content = file.read_bytes()
    try:
        return settings.from_file(Loader(content).get_single_data())
    except OverflowError:
        raise ValueError(f"it has more than {_MOST_ALIASES} YAML aliases") from None
    except Exception as error:  # noqa: BLE001 - a wrong tag, key or nesting raises one of many
        if mark := getattr(error, "problem_mark", None):
            raise ValueError(f"line {mark.line + 1} is not valid YAML") from None
        raise ValueError("it is not a YAML mapping of settings in UTF-8") from None
