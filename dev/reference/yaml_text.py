"""Values as YAML on one line."""

import json
from typing import Any

import yaml


def flow(value: Any) -> str:
    """A value on one line, with quotes only where YAML needs them."""
    if isinstance(value, dict):
        inner = ", ".join(f"{flow(key)}: {flow(entry)}" for key, entry in value.items())
        return f"{{ {inner} }}" if inner else "{}"
    if isinstance(value, list):
        return f"[{', '.join(flow(entry) for entry in value)}]"
    if isinstance(value, str) and _is_plain(value):
        return value
    return json.dumps(value, ensure_ascii=False)


def _is_plain(text: str) -> bool:
    try:
        return bool(yaml.safe_load(f"[{text}]") == [text])
    except yaml.YAMLError:
        return False
