"""Settings that are valid YAML, but with which Patroni cannot start or log in."""

from __future__ import annotations

import json
from collections.abc import Iterator

from etcd_component.guest.files.yaml_load import section
from etcd_component.guest.programs.configuration import ETCD3, ProgramConfiguration


def describe_first(found: ProgramConfiguration, keys: str) -> str:
    """Describe the first defect with its fix; empty if none. `keys` is the client's prefix."""
    if not (found.is_patroni and found.values):
        return ""
    defects = [
        *find_unusable_names(found, keys),
        *_find_unusable_etcd_settings(found),
        *_find_missing_settings(found, keys),
        *_find_ambiguous_citus(found),
    ]
    return found.with_slips(next(iter(defects), ""))


def find_unusable_names(found: ProgramConfiguration, keys: str) -> Iterator[str]:
    """Yield the defects of `namespace`, `scope` and `name`, which leave Patroni without keys."""
    names = {**section(found.values, ETCD3), **found.values} if found.is_patroni else {}
    for key in ("namespace", "scope", "name"):
        # Report an empty value at the top level, because Patroni replaces it by a mapping, and then
        # fails on that mapping.
        if key in found.values and names.get(key, key) in ("", None, [], {}):
            yield (
                f"{found.installation.title} cannot start with an empty `{key}`."
                f" Fix: set {found.locate(key)}{_suggest_value(found, key, keys)}"
            )
        elif not isinstance(names.get(key, ""), str):
            yield _describe_unquoted(found, key)


def _suggest_value(found: ProgramConfiguration, key: str, keys: str) -> str:
    if key == "name":
        return " to the name of this member"
    scope = f"{found.values.get('scope')}/"
    if key == "namespace" and keys.endswith(f"/{scope}"):
        return f"; the client's prefix needs {json.dumps(keys.removesuffix(scope))}"
    return f"; the client's prefix {keys} must cover /NAMESPACE/SCOPE/"


def _describe_unquoted(found: ProgramConfiguration, key: str) -> str:
    fix = f"quote `{key}` in {_source(found, key)}"
    if key != "password" and isinstance(found.value_of(key), (list, dict)):
        fix = f"write a single value for `{key}` in {_source(found, key)}, without brackets"
    return (
        f"{found.installation.title} cannot use a `{key}` that YAML does not read as a string."
        f" Fix: {fix}"
    )


def _find_unusable_etcd_settings(found: ProgramConfiguration) -> Iterator[str]:
    title, etcd = found.installation.title, section(found.values, ETCD3)
    for key in ("username", "password"):
        if etcd.get(key) is not None and not isinstance(etcd[key], str):
            yield _describe_unquoted(found, key)
    key = "proxy" if "proxy" in etcd else "url"
    if "@" in str(etcd.get(key)) and not found.access.password:
        yield (
            f"{title} forgets a login within `{key}` after its start. Fix: replace `{key}` in"
            f" {_source(found, key)} by `hosts`, `protocol`, `username` and `password`"
        )
    # If `url` is set too, Patroni does not parse `hosts`, so `hosts` must be a list of URLs.
    hosts = etcd.get("hosts") or []
    are_urls = isinstance(hosts, list) and all("://" in str(each) for each in hosts)
    if key == "url" and etcd.get(key) and not are_urls:
        yield f"{title} cannot use `url` beside `hosts`. Fix: delete `url` in {_source(found, key)}"


def _find_missing_settings(found: ProgramConfiguration, keys: str) -> Iterator[str]:
    title, config = found.installation.title, found.installation.config or "its configuration"
    if not found.keys:
        namespace, _, scope = keys.rstrip("/").rpartition("/")
        lines = "`scope`"
        if namespace:
            lines = f"`scope: {json.dumps(scope)}` and `namespace: {json.dumps(namespace)}`"
        yield f"{title} cannot start without a scope. Fix: add {lines} at the top level of {config}"
    # Require a name only if there is a section `postgresql`. A configuration directory may so far
    # hold only the file that an update has written, which has neither.
    if not found.name and "postgresql" in found.values:
        yield f"{title} cannot start without a name. Fix: add `name` at the top level of {config}"


def _find_ambiguous_citus(found: ProgramConfiguration) -> Iterator[str]:
    citus = section(found.values, "citus")
    if "databases" in citus and isinstance(citus.get("database"), str) and "group" in citus:
        layers = found.layers.items()
        sources = " and ".join(
            name for name, each in layers if "databases" in section(each, "citus")
        )
        yield (
            f"{found.installation.title} has both `database` and `databases` in `citus`. Patroni 5"
            " then ignores that section, and leaves its Citus group. Fix: in"
            f" {sources}, delete `databases`. It can replace `database` once all members run"
            " Patroni 5"
        )


def _source(found: ProgramConfiguration, key: str) -> str:
    layers = found.layers.items()
    return " and ".join(name for name, each in layers if key in {*each, *section(each, ETCD3)})
