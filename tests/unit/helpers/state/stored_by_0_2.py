"""The state, the node files and the inventory that were recorded with release 0.2."""

import json
from pathlib import Path

from etcd_component.state import last_update

STATE, NODE, INVENTORY = (
    json.loads((Path(__file__).parents[3] / "released" / "0.2" / f"{name}.json").read_text())
    for name in ("state", "node", "inventory")
)
PREVIOUS = last_update.parse(STATE)
