"""Random values that are generated once and kept in the state.

The program draws none itself: an update would have other inputs than its saved plan. Each value is
the digest of a private key of its own, so a preview does not know it, and no value reveals another.
"""

import base64
import hashlib
from collections.abc import Callable
from typing import Any

import pulumi
import pulumi_tls as tls

from etcd_component.resources.engine import ordering, rerun_triggers
from etcd_component.resources.steps.commands import persisted_value


def stash(
    name: str,
    make: Callable[[pulumi.Output[bytes]], pulumi.Input[Any]],
    opts: pulumi.ResourceOptions,
) -> pulumi.Stash:
    """A Stash of what `make` derives from 32 random bytes, unless the state has its value."""
    if rerun_triggers.is_stashed_without_key(name):
        # It was configured, or release 0.2 drew it. The recorded value takes the place of this one.
        return persisted_value(name, make(pulumi.Output.from_input(bytes(32))), opts=opts)
    unprotected = opts.merge(pulumi.ResourceOptions(protect=False))
    key = tls.PrivateKey(name, algorithm="ECDSA", ecdsa_curve="P256", opts=unprotected)
    random = key.private_key_pem.apply(lambda pem: hashlib.sha256(f"{name}{pem}".encode()).digest())
    # Also once the value is recorded: a refused destroy deletes what nothing depends on.
    opts = opts.merge(pulumi.ResourceOptions(depends_on=[key]))
    return persisted_value(name, make(ordering.awaited(random)), opts=opts)


def identifier(random: pulumi.Output[bytes]) -> pulumi.Output[str]:
    """16 hexadecimal digits, not secret."""
    return pulumi.Output.unsecret(random.apply(lambda data: data[:8].hex()))


def password(random: pulumi.Output[bytes]) -> pulumi.Output[str]:
    """32 characters that need no quoting anywhere."""
    text = random.apply(lambda data: base64.urlsafe_b64encode(data[:24]).decode())
    return pulumi.Output.secret(text)
