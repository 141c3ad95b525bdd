"""Readers of etcd's version, and of the address and checksums of its archives."""

import re
from collections.abc import Mapping
from types import MappingProxyType
from typing import Any

from etcd_component.advice.text import Text
from etcd_component.inventory.values import format_value, is_spelling_of
from etcd_component.inventory.values.files import path
from etcd_component.inventory.values.network import may_hold_login, url_parts
from etcd_component.model import releases
from etcd_component.model.errors import InvalidValue
from etcd_component.text.input_text import trim


def version(value: Any) -> str:
    """Read a supported release of etcd."""
    return releases.require_supported(trim(str(value)).lower())


def template(value: Any) -> str:
    """Read text whose only placeholders are `{version}` and `{arch}`."""
    template_ = path(value)
    rest = template_.replace("{version}", "").replace("{arch}", "")
    if "{" in rest or "}" in rest:
        fix = "use only {version} (without v) and {arch} (amd64 or arm64)"
        raise InvalidValue(f"{format_value(template_)} has an unknown placeholder", fix)
    return template_


def archive_url(value: Any) -> str:
    """Read the template of the URL that nodes download the release from."""
    if may_hold_login(value):
        problem = "it has an @; a login in the URL would be printed"
        raise InvalidValue(problem, "use a URL without a login and without @")
    url = template(value)
    parts = url_parts(url)
    if parts.scheme not in {"http", "https"} or not parts.hostname or re.search(r"\s", url):
        fix = Text("write an https:// or http:// URL; for a local file set {etcd_install:upload}")
        raise InvalidValue(f"{format_value(url)} is not an http or https URL", fix)
    return url


def sha256(value: Any) -> Mapping[str, str]:
    """Read checksums by architecture, from a mapping or from one checksum for all."""
    sums = value if isinstance(value, Mapping) else dict.fromkeys(releases.ARCHITECTURES, value)
    renamed = {
        next((each for each in releases.ARCHITECTURES if is_spelling_of(key, each)), key): digest
        for key, digest in sums.items()
    }
    sums = renamed if len(renamed) == len(sums) else sums
    fix = "write 64 hex digits in quotes, or {amd64: ..., arm64: ...}"
    if not sums or not set(sums) <= set(releases.ARCHITECTURES):
        architectures = " and ".join(releases.ARCHITECTURES)
        raise InvalidValue(
            f"{format_value(value)} has no keys, or others than {architectures}", fix
        )
    return MappingProxyType({arch: _digest(sums[arch], fix) for arch in sorted(sums)})


def _digest(value: Any, fix: str) -> str:
    """Read a SHA-256: bare, after `sha256:` as on GitHub, or from a line of `sha256sum`."""
    pasted = trim(value).lower() if isinstance(value, str) else ""
    match = re.fullmatch(r"(?:sha256:)?([0-9a-f]{64})(?:[ \t]+\S+)?", pasted)
    if not match:
        raise InvalidValue(f"{format_value(value)} is not a SHA-256", fix)
    return match[1]
