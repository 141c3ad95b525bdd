"""The edit that begins each operation, and the states that its update passes through."""

import functools

from etcd_component.model import Restore
from etcd_component.model.adoption import Adoption
from etcd_component.model.login import Transport
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.last_update import parse
from tests.unit.helpers.model.models import grow, host, setting, shrink
from tests.unit.helpers.program.recording import cluster, node
from tests.unit.helpers.state.half_done import EMPTY, exported, interrupted
from tests.unit.helpers.state.transports import with_openssh

CREATED = cluster(3, root_password=None)
NAMES = tuple(each.name for each in CREATED.instances)
ADOPTED = setting(adopt="abc", adoption=Adoption("abc", "pigsty", NAMES, "3.6.14"))(CREATED)
EDITS = {
    Operation.GROW: grow,
    Operation.SHRINK: shrink,
    Operation.RESTART: setting(snapshot_count=4321),
    Operation.UPGRADE: setting(version="3.7.3"),
    Operation.DOWNGRADE: setting(version="3.5.35"),
    Operation.CA_ROTATION: setting(ca_trusted=(1, 2)),
    Operation.PASSWORD_ROTATION: setting(root_password_generation=2),
    Operation.MOVE: host(2, node=node("10.10.10.99")),
    Operation.REJOIN: host(2, rejoin=1),
    Operation.RESTORE: setting(restore=Restore(1, "etcd-1", survivor="etcd-1")),
}
RECOVERIES = {
    Operation.RAISE_QUOTA: setting(quota_bytes=2 * CREATED.settings.quota_bytes),
    Operation.REMOVE_LOST: host(3, lost=True),
}
STARTS = {"created": CREATED, "adopted": ADOPTED, "openssh": with_openssh(CREATED)}
BEGUN = [
    ("created", Operation.CREATE),
    ("openssh", Operation.CREATE),
    ("adopted", Operation.ADOPTION),
    *((start, operation) for start in STARTS for operation in EDITS),
]


def edited(model, edit):
    """The model after an edit, whose new machines get the transport of the others."""
    return with_openssh(edit(model)) if model.transport is Transport.OPENSSH else edit(model)


@functools.cache
def update(start, operation):
    """The model that is asked for, the state at each point of its update, and the final state."""
    model, edit = STARTS[start], EDITS.get(operation)
    before = exported(model) if edit else EMPTY
    model = edited(model, edit) if edit else model
    after = exported(model, before)
    return model, dict(interrupted(before, after)), parse(after)
