"""The rule for access that was to end and still works, which fails the update and the status.

A credential rotation keeps a client's former credentials valid until its servers use the new ones.
A new password may wait for that. A revocation or a removal says that somebody must lose access, so
nothing reports success while it waits.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence

from etcd_component.advice.clients import PATRONI, VIP_MANAGER
from etcd_component.advice.text import Text
from etcd_component.plan.delivery.types import CredentialRotation
from etcd_component.plan.delivery.verification import ServerObstacle
from etcd_component.plan.patroni.instructions import setting_to_accept
from etcd_component.shared.access.hold import Hold
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.text.words import join_words


def access_to_end(
    rotation: CredentialRotation, users: Collection[str], revoked: Collection[str]
) -> Hold:
    """Return the removed users and the revoked certificates that an open rotation keeps valid.

    `users` are the declared users, and `revoked` the declared revocations as serial numbers. The
    result is empty for a new password, and after an edit was reverted.
    """
    return Hold(
        users=tuple(each for each in rotation.hold.users if each not in users),
        serials=tuple(each for each in rotation.hold.serials if each in revoked),
    )


def name_access(access: Hold) -> tuple[list[str], list[str]]:
    """Return phrases for the users, and for the certificates, of a result of `access_to_end`."""
    count = len(access.serials)
    return (
        [f"user {user}" for user in access.users],
        [f"{'each' if count > 1 else 'the'} old certificate"] if count else [],
    )


def ways_to_lock_out(
    waiting: Mapping[CredentialRotation, Sequence[ServerObstacle]],
    reading: ScopesReading,
    accepted: Sequence[str],
) -> Iterator[str]:
    """Yield the edits that end these rotations despite their obstacles, each with its cost.

    Only Patroni needs `etcd_accept_demotion`, because its keys show a server that `hosts` lacks.
    """
    names = {each.prefix: each.name for each in reading.scopes}
    of_patroni = (each for r, found in waiting.items() if r.kind == PATRONI for each in found)
    if scopes := sorted({names.get(p, p) for each in of_patroni for p in each.prefixes}):
        yield Text(
            "set {setting} for one update. That locks such a server out, and can demote the"
            " primary",
            setting=setting_to_accept(scopes, accepted),
        )
    for rotation, found in waiting.items():
        servers = sorted({each.server for each in found if each.server})
        if servers and rotation.kind != PATRONI:
            cost = ", and can leave the virtual IP on a replica"
            yield (
                f"delete {join_words(servers)} from the `hosts` of"
                f" {join_words(rotation.successors)}. That locks its program out there"
                + (cost if rotation.kind == VIP_MANAGER else "")
            )
