"""The CA of a walk whose stack brings its own."""

from __future__ import annotations

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec

from dev.authority import dated, named, pem_of, unlocked

_DAYS = 7300


class OwnAuthority:
    """One key, and a certificate for each renewal."""

    def __init__(self) -> None:
        """Generate the key."""
        self._key = ec.generate_private_key(ec.SECP256R1())
        self.key = unlocked(self._key)
        self._certificates: dict[int, str] = {}

    def certificate(self, number: int) -> str:
        """The certificate with this number, PEM. A later one expires later."""
        if number not in self._certificates:
            name = named("walk CA")
            self._certificates[number] = pem_of(
                dated(name, name, self._key, _DAYS + number)
                .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
                .sign(self._key, hashes.SHA256())
            )
        return self._certificates[number]
