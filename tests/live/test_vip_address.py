"""The guest reports the address of vip-manager exactly if the real program exits with it."""

from pathlib import Path

import pytest
import yaml

from dev.nodes.inspection import shell
from etcd_component.guest.programs import configuration
from etcd_component.guest.programs.installations import VIP_MANAGER, Installation
from etcd_component.guest.system import accounts
from etcd_component.guest.vip_manager import vip_defects
from tests.live.patroni_pair import KEY, pair

__all__ = ["pair"]

pytestmark = pytest.mark.slow

FILE = Path("/root/vip.yml")
VALUES = {
    "ip": [None, "", "10.0.0.9/24", "{{ vip }}", "db.test", "fd00::9"],
    "netmask": [None, "", "24", -1, 0, 24.0, "255.255.255.0", "/24"],
    "interface": [None, "", "{{ interface }}", ["eth0"]],
    "trigger-value": [None, ""],
}
# Without an etcd on its node, a vip-manager that has started keeps trying until it is killed.
RUN = f"cat >{FILE}; timeout -s KILL 3 vip-manager --config {FILE} >/dev/null 2>&1; echo $?"
KILLED = "137"


def test_an_address_is_reported_exactly_if_vip_manager_exits(pair):
    right = {"ip": pair.vip, "netmask": 24, "interface": "eth0", "trigger-key": KEY}
    installation = Installation(VIP_MANAGER, accounts.own(), config=FILE)
    disagreements = []
    for change in ({key: value} for key, values in VALUES.items() for value in values):
        text = yaml.safe_dump(right | change)
        defect = vip_defects.describe(configuration.evaluate(installation, {FILE: text}), KEY)
        status = shell(pair.lab, pair.numbers[0], RUN, stdin=text)
        if bool(defect) != (status != KILLED):
            disagreements.append((change, status, defect))
    assert disagreements == []
