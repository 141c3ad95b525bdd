"""Finds what an update deletes although the inventory has not asked for that.

It compares the registered resources with the inventory, and asks nothing of the planner.
"""

import json
import re

from etcd_component.model import resource_types
from etcd_component.remote_agent import mock_run
from etcd_component.state.values import reveal
from tests.unit.helpers.state.half_done import is_step
from tests.unit.plan.histories.inventories import hosts, trusted

_SERVICES = {"backup": "etcd_backup", "defrag": "etcd_defrag", "exporter": "etcd_exporter_port"}


def scripts(update):
    """Return the command lines that the update runs, by the name of their step."""
    lines = {}
    for key, each in update.changed.items():
        if is_step(each):
            inputs = reveal(each["inputs"])
            lines[key[1]] = (key in update.old and inputs.get("update")) or inputs.get("create")
    for (_, name), each in update.deleted.items():
        if is_step(each) and not each.get("retainOnDelete"):
            lines[name] = reveal(each["inputs"]).get("delete")
    return {name: line for name, line in lines.items() if line}


def _removed(update):
    """Return the resources that the update deletes or replaces."""
    changed = ((key, update.old[key]) for key in update.changed if key in update.old)
    return update.deleted | {
        key: old
        for key, old in changed
        if not key[0].startswith(resource_types.COMMAND_PLUGIN)
        or old["inputs"].get("triggers") != update.new[key]["inputs"].get("triggers")
    }


def unasked(update, inventory, members):
    """Yield the names of those resources. `members` have joined, and were not removed since."""
    needed = _irreplaceable(update, inventory, members)
    for key, each in _removed(update).items():
        runs = "delete" in each["inputs"] and not each.get("retainOnDelete")
        is_correction = key in update.new and instance_of(key[1]) not in {"", *members}
        if key in needed or (runs and not is_correction and _is_declared(key[1], inventory)):
            yield key[1]
    for name, line in scripts(update).items():
        run = mock_run.read(line)
        if run and _erases_unasked(run.word, instance_of(name), inventory, members):
            yield name


def instance_of(name):
    return "".join(re.findall(r"^etcd-\d+", name))


def _is_declared(name, inventory):
    if instance := instance_of(name):
        service = _SERVICES.get(name.removeprefix(f"{instance}-"))
        return instance in inventory and (service is None or service in inventory)
    if access := re.fullmatch(r"etcd-(user|role)-(\w+).*", name):
        declared = {*inventory.get(f"etcd_{access[1]}s", ()), *inventory.get("etcd_clients", ())}
        return access[2] in declared
    return True


def _erases_unasked(command, instance, inventory, members):
    if command in {"remove-member", "leave"}:
        return instance in members & {*hosts(inventory)} and "etcd_lost" not in inventory[instance]
    if command == "restore-clean":
        return "rm_former_data" not in inventory.get("etcd_restore", {})
    return command in {"restore-switch", "restore-reset"} and "etcd_restore" not in inventory


def _root_password(resources):
    """Return the password that was last set in etcd; empty if none was."""
    for (_, name), each in resources.items():
        if name == "etcd-access":
            return json.loads(reveal(each["inputs"]["stdin"]).splitlines()[0])["password"]
    return ""


def _irreplaceable(update, inventory, members):
    """Return the cluster's identity, and the secrets that it still uses."""

    def numbered(name, number):
        return name if number == 1 else f"{name}-{number}"

    generation = inventory.get("etcd_root_password_generation", 1)
    root, newer = (numbered("etcd-root-password", generation + more) for more in (0, 1))
    stashes = ["etcd-owner", root, *(["etcd-bootstrap"] if members else [])]
    if _root_password(update.old) != _root_password(update.new):
        stashed = update.old.get((resource_types.STASH, newer), {}).get("inputs", {})
        if reveal(stashed).get("input", {}).get("password") == _root_password(update.old):
            stashes.append(newer)
    return {
        *((resource_types.STASH, name) for name in stashes),
        *((resource_types.PRIVATE_KEY, numbered("etcd-ca", each)) for each in trusted(inventory)),
    }
