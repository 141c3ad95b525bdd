"""Each inventory that a walk expects to apply is valid, so that none raises a false alarm."""

import copy
from functools import reduce
from random import Random

import pytest

from dev.walk import adoption
from dev.walk.authority import OwnAuthority
from dev.walk.site import Site
from etcd_component import inventory
from tests.unit.dev.walk.drawing import ADDRESSES, walked


class StackInMemory:
    def __init__(self):
        self.config = {}

    def write(self, config):
        kept = {key: value for key, value in self.config.items() if key == "etcd_ca_key"}
        self.config = kept | copy.deepcopy(config)

    def set_secret(self, key, value, **_):
        *path, last = key.split(".")
        reduce(dict.get, path, self.config)[last] = value


class SiteWithoutLab(Site):
    def __init__(self):
        self.addresses, self.stack = ADDRESSES, StackInMemory()
        self.former_ca, self.passwords, self._authority = "", {}, None


def inventories(site, plan):
    """Return the inventories of a step, with made-up values for those that come from the lab."""
    after = plan.after.using(etcd_archive_sha256="0" * 64)
    if "etcd_restore" in after.variables:
        after = after.restoring_from(after.name(min(after.voters)))
    if not plan.loses_state:
        return [after]
    site.former_ca = "" if after.own_ca else OwnAuthority().certificate(1)
    site.passwords = {
        f"{variable}.{name}": f"the password of {name}"
        for variable in ("etcd_clients", "etcd_users")
        for name in after.variables.get(variable, {})
    }
    return adoption.edits(site, after, "a1b2c3d4e5f60718")


@pytest.mark.parametrize("seed", [902811, *range(30)])
def test_every_inventory_of_a_walk_loads(seed):
    site = SiteWithoutLab()
    for _, _, plan in walked(seed, 40, Random(f"adoptions {seed}"), patroni=seed % 5 == 0):
        for cluster in () if plan.refused else inventories(site, plan):
            site.write(cluster)
            inventory.load(site.stack.config.get, {}, offline=True)
