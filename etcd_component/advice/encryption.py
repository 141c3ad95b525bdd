"""The advice for backups that would leave the nodes unencrypted."""

from __future__ import annotations

from etcd_component.advice.remedy import Edit, EditKind, Remedy
from etcd_component.advice.text import Text, either


def advise_on_encryption(when: str = "") -> Remedy:
    """Return the choice between a passphrase and plain backups. `when` begins the sentence."""
    return Remedy(
        "{when}set {passphrase} as a secret, and keep a copy outside the state. To keep them"
        " unencrypted, {opt_out}",
        when=when,
        passphrase=Edit("etcd_backup.passphrase", EditKind.SET),
        opt_out=either(
            Text("add `passphrase: false` to {etcd_backup}"),
            'pass False or "false" as that argument',
        ),
    )
