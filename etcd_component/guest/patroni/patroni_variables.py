"""The settings that Patroni takes from its environment and that affect its use of etcd."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterator, Mapping
from typing import Any

from etcd_component.guest.files import yaml_load
from etcd_component.shared.io.output import Refusal

CITUS = ("PATRONI_CITUS_GROUP", "PATRONI_CITUS_DATABASE", "PATRONI_CITUS_DATABASES")
"""The variables that put a Patroni into a Citus group, and so change the prefix of its keys."""

_UNLESS_EMPTY = re.compile(
    "name|namespace|scope|log_dir|postgresql_(data|config)_dir"
    "|raft_(data_dir|self_addr|partner_addrs|password|bind_addr)"
)
_EVEN_IF_EMPTY = re.compile(
    "citus_(group|databases?)|(consul|etcd3?|exhibitor|kubernetes|zookeeper)_("
    "hosts?|ports?|protocol|srv|srv_suffix|url|proxy|use_proxies|cacert|cert|key|username|password"
    "|scheme|token|verify|dc|consistency|checks|register_service|service_tags|service_check_.*"
    "|namespace|context|pod_ip|use_endpoints|bypass_api_service|.*label(s|_value)?)"
)
_BOOLEANS = {
    **dict.fromkeys(("on", "true", "yes", "1"), True),
    **dict.fromkeys(("off", "false", "no", "0"), False),
}


def layers(environment: Mapping[str, str]) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield the name of each variable that Patroni reads, and its value as nested settings."""
    for name, text in environment.items():
        setting = name.removeprefix("PATRONI_").lower()
        is_read = _EVEN_IF_EMPTY.fullmatch(setting) or (text and _UNLESS_EMPTY.fullmatch(setting))
        if is_read and name == f"PATRONI_{setting.upper()}":
            part, _, key = setting.partition("_")
            if (value := _parse_value(key, text)) is not None:
                yield name, {part: {key: value} if key else value}


def _parse_value(key: str, text: str) -> Any:
    """Parse a variable's text; None if Patroni cannot parse the text and so ignores it."""
    with contextlib.suppress(Refusal, ValueError):
        if key == "group" or (key == "port" and text):
            return int(text)
        if key == "databases" or (key == "hosts" and text):
            is_list = text.lstrip().startswith("-") or "[" in text
            return yaml_load.document(text if is_list else f"[{text}]", key)
        return _BOOLEANS.get(text.lower()) if key == "use_proxies" else text
    return None
