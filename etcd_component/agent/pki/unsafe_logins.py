"""The check that keeps ordinary certificates from logging in without a password.

With `etcd_cert_logins`, etcd takes a certificate's common name for a user name. The commands
`config` and `tls` refuse to combine that setting with a CA that was not made for it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from etcd_component.advice.text import Text
from etcd_component.shared.io.output import refuse
from etcd_component.shared.pki import cert_logins, certificates

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState

_REFUSAL = Text(
    "this member would have {etcd_cert_logins} and trust a CA that was made without it, so every"
    " certificate with a name would log in without a password. No changes were made. If the state"
    " is older than the cluster, import the newest one, or adopt the cluster with a new stack"
    " (see `etcd-cluster help lost-state`). If the node's files were changed by hand, undo this"
    " edit and raise {etcd_repair} first"
)


class Trust(NamedTuple):
    """The texts of the two files that decide which certificates log in."""

    configuration: str
    bundle: str

    @property
    def is_unsafe(self) -> bool:
        """Whether certificates log in while a trusted CA was not made for certificate logins.

        Such a CA puts a name into all its certificates, so each of them would log in without a
        password.
        """
        return (
            bool(self.bundle)
            and cert_logins.are_allowed(self.configuration)
            and not certificates.are_for_logins(self.bundle)
        )


def refuse_unsafe_logins(state: NodeState, before: Trust, after: Trust) -> None:
    """Raise Refusal if a member would allow certificate logins and trust an ordinary CA.

    A node that is already in that state is not refused, so that it can be repaired.
    """
    if after.is_unsafe and not before.is_unsafe and state.has_membership:
        refuse(_REFUSAL)
