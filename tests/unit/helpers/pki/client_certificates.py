"""Updates that issue a client's certificates, with real serial numbers."""

import base64
import itertools
import json
from dataclasses import replace

from cryptography import x509

from etcd_component.model import Client, Permission, resource_types
from etcd_component.state.last_update import parse
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import export, record_of, with_client_certificates
from tests.unit.helpers.state.half_done import EMPTY

TOOL = Client("tool", "generic", Permission("readwrite", "prefix", "/tool/"), login="certificate")
SERIALS = itertools.count(0xA0)


def declared(size=2, settings=(), **fields):
    return cluster(size, clients=(replace(TOOL, **fields),), **dict(settings))


def resource(state, kind, name):
    found = (each for each in state["deployment"]["resources"] if each["type"] == kind)
    return next((each for each in found if each["urn"].endswith(f"::{name}")), None)


def certificate(state):
    return resource(state, resource_types.CERTIFICATE, "etcd:tool")


def current(state):
    pem = certificate(state)["outputs"]["certPem"]
    return x509.load_pem_x509_certificate(pem.encode()).serial_number


def revoked_serials(state):
    """The serial numbers in the revocation list, which all members share."""
    previous = parse(state)
    (crl,) = {previous.stdin(f"{name}-tls").split()[-1] for name in record_of(previous).instances}
    return set(json.loads(base64.b64decode(crl).partition(b": ")[2]))


def up(model, before=EMPTY):
    """The state after an update, in which other inputs give the client another certificate."""
    previous = parse(before)
    kept = {
        name: {"stdout": previous.text_output(resource_types.LOCAL_COMMAND, name, "stdout")}
        for name in (f"etcd:tool:serials-{number}" for number in (1, 2, 3))
    }
    state = export(recorded(model, before=previous, state=kept), revealed=True)
    if new := certificate(state):
        old = certificate(before)
        stays = old and old["inputs"] == new["inputs"]
        with_client_certificates(state, current(before) if stays else next(SERIALS))
    for name, outputs in kept.items():
        if command := resource(state, resource_types.LOCAL_COMMAND, name):
            added = f" {current(state):x}" if "create" in command["inputs"] else ""
            command["outputs"]["stdout"] = outputs["stdout"] + added
    return state
