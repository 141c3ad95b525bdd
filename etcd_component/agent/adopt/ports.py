"""The URLs and the certificates of a running member's two ports."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.etcd_api import hidden_urls
from etcd_component.shared.adoption.found import Port, certificates_in
from etcd_component.shared.io import files
from etcd_component.shared.pki import certificates

if TYPE_CHECKING:
    from collections.abc import Mapping


def urls(settings: Mapping[str, str]) -> tuple[Port, Port]:
    """Return the client port and the peer port with their URLs, but without their files."""

    def listed(name: str, port: int) -> tuple[str, ...]:
        text = settings.get(name, f"http://localhost:{port}")
        return tuple(url.strip() for url in text.split(",") if url.strip())

    advertised = tuple(map(hidden_urls.reveal, listed("advertise-client-urls", 2379)))
    return (
        Port(advertised, listed("listen-client-urls", 2379)),
        Port(listed("initial-advertise-peer-urls", 2380), listed("listen-peer-urls", 2380)),
    )


def read(settings: Mapping[str, str], directory: str, root: str = "") -> tuple[Port, Port]:
    """Return the client port and the peer port, with their certificates.

    Relative paths begin in `directory`. `root` is the path of a container's root directory.
    """

    def with_files(port: Port, prefix: str, crl_flag: str) -> Port:
        flags = (f"{prefix}cert-file", f"{prefix}key-file", f"{prefix}trusted-ca-file", crl_flag)
        cert, key, ca, crl = (
            root + str(Path(directory, settings[flag])) if flag in settings else ""
            for flag in flags
        )
        cert_pem, ca_pem = (_certificates(path) for path in (cert, ca))
        own = certificates.first(cert_pem)
        cas = ((pem, certificates.first(pem)) for pem in certificates_in(ca_pem))
        return replace(
            port,
            cert=cert,
            key=key,
            ca=ca,
            crl=crl,
            cert_pem=cert_pem,
            ca_pem=ca_pem,
            names=own.names if own else (),
            is_for_clients=own is None or own.is_for_clients,
            revoked=certificates.revoked_serials(files.read_bytes(Path(crl))),
            issuers=tuple(pem for pem, each in cas if own and each and each.subject == own.issuer),
        )

    client, peer = urls(settings)
    return with_files(client, "", "client-crl-file"), with_files(peer, "peer-", "peer-crl-file")


def _certificates(path: str) -> str:
    """Return only the certificates of a file, which may hold the private key too."""
    return "".join(certificates_in(files.read_text(Path(path))))
