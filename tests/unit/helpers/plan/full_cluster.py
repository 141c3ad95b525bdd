"""A cluster of five at its quota, whose quota is raised while some machines are down."""

from etcd_component.shared.observation.member import ObservedMember
from tests.unit.helpers.etcd.observed import answering
from tests.unit.helpers.program.recording import cluster

LOW, HIGH = 16 << 20, 64 << 20
RAISED = cluster(5, quota_bytes=HIGH)


def members(*down, quota=LOW):
    return [
        ObservedMember(f"etcd-{seq}", seq, error="timeout")
        if seq in down
        else answering(f"etcd-{seq}", seq, size=LOW, quota=quota)
        for seq in range(1, 6)
    ]


def marked(model):
    return [each.name for each in model.instances if each.is_absent]
