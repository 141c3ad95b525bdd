"""The state, the node files and the inventory that were recorded with release 0.1."""

import copy
import json
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

from etcd_component.inventory.building import recorded_choices
from etcd_component.model import InvalidInventory, Monitor, resource_names
from etcd_component.state import last_update, release_0_1
from etcd_component.state.values import as_secret, is_secret
from tests.support.instructions.renames import follow_renames
from tests.unit.helpers.program.recording import node
from tests.unit.helpers.state.exported import record_of

RELEASED = Path(__file__).parents[3] / "released"
STATE, NODE, INVENTORY, LATER = (
    json.loads((RELEASED / f"{name}.json").read_text())
    for name in ("0.1/state", "0.1/node", "0.1/inventory", "0.2/state")
)
MONITOR = Monitor(node("10.10.10.20"), listen_address="10.10.10.20")
KEY = (
    ec.generate_private_key(ec.SECP256R1())
    .private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    .decode()
)


def former():
    """The deployment, with made-up values in place of the secrets that the recording omits."""
    deployment = copy.deepcopy(STATE["deployment"])
    for resource in deployment["resources"]:
        name = resource_names.of_urn(resource["urn"])
        host = "10.10.10.10" if "create" in resource.get("inputs", ()) else "nowhere.invalid"
        values = {
            "connection": {"host": host},
            "stdin": json.dumps({"name": name, "password": f"of {name}"}) + "\n",
            "privateKeyPem": KEY,
            "clients": {"app": {"kind": "plain"}},
        }
        for side in (resource.get("inputs", {}), resource.get("outputs", {})):
            side |= {key: as_secret(values.get(key)) for key in side if is_secret(side[key])}
    return deployment


def after(deployment):
    return last_update.parse({"deployment": release_0_1.convert(deployment)})


@pytest.fixture(scope="module")
def previous():
    return after(former())


@pytest.fixture
def model(read, previous):
    """The cluster of the stored inventory, after the renames that its errors give."""
    with pytest.raises(InvalidInventory) as refusal:
        read(INVENTORY)
    renamed = follow_renames(INVENTORY, str(refusal.value))
    # In that stack, the monitor opened this port.
    (cluster,), _ = read(renamed | {"all": {"vars": {"etcd_exporter_port": 2381}}})
    return recorded_choices.keep(record_of(previous), cluster)
