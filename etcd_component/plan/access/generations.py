"""The warning about a generation counter that decreases, as with an outdated stack file.

A generation is a number in the configuration that the user raises to replace a password or a key.
"""

from collections.abc import Iterator
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.etcd_api.auth import CERT_SUFFIX
from etcd_component.model import backup, defrag, resource_names
from etcd_component.plan.types import ClusterPlan

_TIMERS: Final = {backup.USER: Text("{etcd_backup}"), defrag.USER: Text("{etcd_defrag}")}
"""The parameter that declares the etcd user of the backup timer and of the defrag timer."""


def warn_if_lowered(plan: ClusterPlan) -> Iterator[Message]:
    """Warn of each generation that is lower than in the state."""
    for counter, number, recorded in _counters(plan):
        if number < recorded:
            text = Coded(
                "generation-lowered",
                "{counter} falls from {recorded} to {number}, so your copy of the project may be"
                " outdated",
                counter=counter,
                recorded=recorded,
                number=number,
            )
            fix = f"pull the current one, or set the generation to {recorded} again"
            yield Message.warning(plan.place, text, by_hand(Action.DECIDE, fix))


def _counters(plan: ClusterPlan) -> Iterator[tuple[str, int, int]]:
    """Yield the name of each counter in use, its declared value, and its highest in the state."""
    cluster, settings = plan.cluster.name, plan.cluster.settings
    access, keys = plan.previous.access, plan.previous.pki.public_keys
    root = Text("{etcd_root_password_generation}")
    yield root, settings.root_password_generation, access.root_generation
    for user in plan.cluster.all_users:
        if user.has_password and user.password is None:
            highest = max((n for name, n in access.generated if name == user.name), default=0)
            owner = _TIMERS.get(user.name, user.name)
            yield "password_generation of " + owner, user.password_generation, highest
    if settings.auth_token == "jwt":  # noqa: S105 - the name of a kind
        highest = resource_names.token_generation(cluster, keys)
        yield Text("{etcd_auth_token_generation}"), settings.auth_token_generation, highest
    _, highest = resource_names.key_generations(resource_names.admin_certificate(cluster), keys)
    yield Text("{etcd_cert_generation}"), settings.cert_generation, highest
    # The name of a client's key includes its kind of login. Strip that part, because the same edit
    # may change the login.
    of_any_login = [key.replace(CERT_SUFFIX, "") for key in keys]
    for client in settings.clients:
        certificate = resource_names.client(cluster, client.name)
        highest, _ = resource_names.key_generations(certificate, of_any_login)
        yield f"cert_generation of {client.name}", client.cert_generation, highest
