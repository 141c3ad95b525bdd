"""The CAs and states on a cluster's way to logins by certificate."""

from etcd_component.model import resource_types
from etcd_component.model.resource_names import generated_ca
from etcd_component.render import sample_ca
from tests.unit.helpers.plan.checking import refused
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import export

ORDINARY, FOR_LOGINS, ANOTHER = (sample_ca.generate(for_logins=n > 1)[0] for n in (1, 2, 3))
CAS = {
    generated_ca("etcd", n): {"certPem": pem}
    for n, pem in enumerate((ORDINARY, FOR_LOGINS, ANOTHER), 1)
}
ROTATION = [
    {},
    {"ca_trusted": (1, 2), "ca_signing": 1},
    {"ca_trusted": (1, 2), "ca_signing": 2},
    {"ca_trusted": (2,)},
]
ON = {"ca_trusted": (2,), "cert_logins": True}


def exported(**settings):
    """CA 1 is an ordinary one, and CAs 2 and 3 are for logins."""
    state = export(recorded(cluster(3, **settings), state=CAS), revealed=True)
    for each in state["deployment"]["resources"]:
        if each["type"] == resource_types.CA_CERTIFICATE:
            each["outputs"] |= CAS[each["urn"].rpartition("::")[2]]
    return state


def errors(state, **settings):
    return refused(state, cluster(3, **settings))
