"""Random values that are generated once and kept in the state.

The program generates no randomness itself, because an update would then have other inputs than its
saved plan. Each value is the digest of its own private key resource, so a preview does not know the
value, and no value reveals another.
"""

import base64
import hashlib
from collections.abc import Callable
from typing import Any

import pulumi
import pulumi_tls as tls

from etcd_component.resources.engine import ordering, rerun_triggers
from etcd_component.resources.steps.commands import persist_value


def stash(
    name: str,
    make: Callable[[pulumi.Output[bytes]], pulumi.Input[Any]],
    opts: pulumi.ResourceOptions,
) -> pulumi.Stash:
    """Register a Stash with the value that `make` derives from 32 random bytes.

    If the state already has a value for the Stash, that value is kept.
    """
    if rerun_triggers.is_stashed_without_key(name):
        # The value was configured, or release 0.2 generated it. No key is needed, because the
        # recorded value replaces the one made from these zero bytes.
        return persist_value(name, make(pulumi.Output.from_input(bytes(32))), opts=opts)
    # The key signs nothing. P224 has enough random bits, and takes the least room in the state,
    # because it has no form for OpenSSH. The keys of releases up to 0.10 keep their curve.
    own = opts.merge(pulumi.ResourceOptions(protect=False, ignore_changes=["ecdsaCurve"]))
    key = tls.PrivateKey(name, algorithm="ECDSA", ecdsa_curve="P224", opts=own)
    random = key.private_key_pem.apply(lambda pem: hashlib.sha256(f"{name}{pem}".encode()).digest())
    # A destroy that is refused still deletes the resources that nothing depends on. So keep the
    # dependency on the key even after the value is recorded.
    opts = opts.merge(pulumi.ResourceOptions(depends_on=[key]))
    return persist_value(name, make(ordering.without_dependencies(random)), opts=opts)


def identifier(random: pulumi.Output[bytes]) -> pulumi.Output[str]:
    """Return 16 hexadecimal digits that are not marked as secret."""
    return pulumi.Output.unsecret(random.apply(lambda data: data[:8].hex()))


def password(random: pulumi.Output[bytes]) -> pulumi.Output[str]:
    """Return a secret of 32 characters that need no quoting anywhere."""
    text = random.apply(lambda data: base64.urlsafe_b64encode(data[:24]).decode())
    return pulumi.Output.secret(text)
