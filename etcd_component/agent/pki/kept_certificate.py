"""The certificate that an adopted member keeps, because the stack lacks the key of its CA."""

from __future__ import annotations

import re
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.shared.machine.paths import Paths

_CERTIFICATE, _KEY = "CERTIFICATE", "[A-Z ]*PRIVATE KEY"


def read(paths: Paths, state: NodeState) -> dict[str, str]:
    """Return the PEM texts of the kept `server.crt` and `server.key`. Raises Refusal.

    The former unit's files are preferred until the adoption has switched units, and the installed
    ones afterwards.
    """
    pairs = [(paths.pki / "server.crt", paths.pki / "server.key")]
    record = state.adoption
    if record and record.cert_file:
        # Until the switch to our unit, the tool that managed the member before may renew its
        # certificate. So prefer that tool's files until then.
        former = Path(record.cert_file), Path(record.key_file)
        pairs.insert(0 if record.awaits_switch else 1, former)
    for certificate, key in pairs:
        # Extract the blocks: one file may hold both, and the key must not be printed with the
        # certificate.
        pair = {
            "server.crt": _read_pem_blocks(certificate, _CERTIFICATE),
            "server.key": _read_pem_blocks(key, _KEY),
        }
        if all(pair.values()):
            return pair
    raise Refusal(
        Text(
            "this machine has no certificate and key to keep in {pki}, and none can be issued"
            " without the CA's key. Set {etcd_ca_key}, or let all clients trust the generated CA"
            " and set {etcd_ca_signing} to its number",
            pki=paths.pki,
        )
    )


def _read_pem_blocks(path: Path, kind: str) -> str:
    pattern = rf"-----BEGIN {kind}-----[^-]+-----END {kind}-----"
    return "".join(f"{block}\n" for block in re.findall(pattern, files.read_text(path)))
