"""The texts that a client's files should have, with the settings that users have added."""

from __future__ import annotations

import contextlib
import json
import re
import shlex

from etcd_component.guest.files import yaml_edit, yaml_load
from etcd_component.guest.programs.access import DISCOVERY
from etcd_component.guest.programs.configuration import ETCD3
from etcd_component.guest.steps import placement
from etcd_component.guest.steps.placement import USUAL_NAMES, Placement
from etcd_component.guest.vip_manager import vip_settings
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.protocol.delivery import DIRECTORY, DeliveryRequest

PATRONI_FILE, VIP_FILE = "patroni.yml", "vip-manager.yml"
RIVALS = ("url", "proxy", *DISCOVERY)
"""Patroni's settings that override `hosts`. The first two also replace the login."""
_HEADER = "# Patroni uses keys "
_OUR_LINE = re.compile(
    r"\s*(export |unset )?ETCDCTL_(ENDPOINTS|CACERT|CERT|KEY|USER|PASSWORD)\b"
    r'|export NO_PROXY="\$\{NO_PROXY:-|--etcd-(servers|cafile|certfile|keyfile)\b'
)


def render(request: DeliveryRequest, place: Placement) -> dict[str, str]:
    """Return the texts of the requested files by file name, adapted to `place`.

    The names of the TLS files, and the paths within the texts, become those of `place`.
    """
    names = dict(zip(USUAL_NAMES, place.names))
    return {
        names.get(name, name): _substitute_paths(name, text, place)
        for name, text in request.files.items()
    }


def _substitute_paths(name: str, text: str, place: Placement) -> str:
    for usual, path in zip(USUAL_NAMES, place.paths):
        in_yaml = json.dumps(path, ensure_ascii=False)[1:-1]
        quoted = {"env": shlex.quote(path), "args": path}.get(name.rpartition(".")[2], in_yaml)
        text = text.replace(f"{DIRECTORY}/{usual}", quoted)
    return text


def is_full_patroni_config(text: str) -> bool:
    """Return whether a `patroni.yml` is Patroni's whole configuration.

    The file of that name which an update writes has only the settings for etcd and the scope.
    """
    keys = ("postgresql", "restapi", "name")
    with contextlib.suppress(Refusal):
        return not yaml_load.load(text, "").keys().isdisjoint(keys)
    return bool(re.search(rf"\b({'|'.join(keys)})\W*:", text))


def merge_with_existing(
    request: DeliveryRequest, name: str, present: str, new: str, place: Placement
) -> str | None:
    """Return the new text of a client's file, keeping what the user has added to it.

    `present` is the text on disk. Return None if it cannot be merged and must be replaced. Raises
    Refusal.
    """
    path = place.directory / name
    if present == new or not present.strip() or name in place.names:
        return new
    if name.endswith((".env", ".args")):
        added = (line for line in present.splitlines() if not _OUR_LINE.match(line))
        return new + "".join(f"{line}\n" for line in added)
    if name == PATRONI_FILE:
        with contextlib.suppress(Refusal):
            if placement.has_scope(request, present) and yaml_load.load(present, path):
                return with_settings(name, present, new, path)
        return None
    if name == VIP_FILE:
        return with_settings(name, present, new, path)
    keys = ("etcd", "external") if name == "kubeadm.yaml" else ()
    values = yaml_load.section(yaml_load.load(new, name), *keys)
    if not keys:
        return yaml_edit.set_values(present, keys, values, path)
    return "".join(
        yaml_edit.set_values(part, keys, values, path)
        if re.search(r"(?m)^kind: *\W?ClusterConfiguration", part)
        else part
        for part in re.split(r"(?m)^(?=---)", present)
    )


def with_settings(name: str, present: str, new: str, path: object) -> str:
    """Return the configuration `present` with the etcd settings from `new`. Raises Refusal.

    `name` is the name of the rendered file whose text is `new`.
    """
    wanted = yaml_load.load(new, name)
    if name == VIP_FILE:
        return vip_settings.set_values(present, wanted, path)
    if present.startswith(_HEADER):
        present = re.sub(r"\A[^\r\n]*", lambda _: new.partition("\n")[0], present)
    values = {**wanted[ETCD3], **dict.fromkeys(("host", "srv_suffix", *RIVALS))}
    return yaml_edit.set_values(present, (ETCD3,), values, path)
