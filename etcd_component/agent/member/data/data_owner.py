"""The owner file, which records the cluster, instance and stack that own a data directory.

It is stored with the data, so it survives a reinstallation of the system disk. Its values are
copied from the claim, the file in /etc that names the node's instance and stack.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.runtime import claim_file, formats
from etcd_component.agent.system import mounts, privileges
from etcd_component.shared.io import files
from etcd_component.shared.io.output import warn
from etcd_component.shared.machine.owner_file import OWNER_FILE, names_instance

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import NodeOptions


def read(real: Path) -> dict[str, str]:
    """Return the owner file's fields: cluster, name, owner and `left` (a date).

    The result is empty if there is no owner file.
    """
    path = real / OWNER_FILE
    text = files.read_text(path) if path.is_file() else ""
    return dict(line.split("=", 1) for line in text.splitlines() if "=" in line)


def write(instance: Instance, **more: str) -> None:
    """Write the owner file from the claim and the fields in `more`.

    Do nothing if there is no claim, or the data disk is not mounted.
    """
    claimed = claim_file.read(instance.paths)
    if claimed is None or mounts.find_missing(instance.data):
        return
    desired = {"cluster": instance.cluster, "name": claimed.name, "owner": claimed.owner, **more}
    desired["format"] = formats.CURRENT
    # An unchanged file is not written: a full disk must not block the change that fixes it.
    if read(instance.real) == desired:
        return
    text = "".join(f"{key}={value}\n" for key, value in desired.items())

    def put() -> str:
        new = instance.real / f"{OWNER_FILE}.new"
        new.write_text(text, encoding="utf-8")
        files.synchronize(new)
        files.move(new, instance.real / OWNER_FILE)
        return ""

    # Write the file as etcd's user, who owns the data directory. That user could place a link
    # there, and root would follow the link and overwrite another file.
    try:
        privileges.run_as(privileges.user("etcd"), put)
    except OSError:
        warn(
            f"{instance.name}: {instance.real / OWNER_FILE}, which records the owner of the data,"
            " cannot be written"
        )


def is_own(instance: Instance, options: NodeOptions) -> bool:
    """Return whether the owner file names this instance and its stack.

    Return False if the file says that the instance has left.
    """
    owner = options.owner or claim_file.read_holder(instance.paths).owner
    return names_instance(read(instance.real), instance.cluster, instance.name, owner)
