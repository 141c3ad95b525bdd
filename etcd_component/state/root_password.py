"""How far a change of root's password has got, as far as the state shows it. Pure."""

import json

from etcd_component.model import resource_names, resource_types
from etcd_component.state.last_update import LastUpdate


def is_changing(previous: LastUpdate, cluster: str) -> bool:
    """The new password is recorded first, and one of the last steps sets it in etcd."""
    _, wanted = _newest(previous, cluster)
    logins = previous.stdin(resource_names.authentication(cluster)).splitlines()
    return bool(wanted and logins) and json.loads(logins[0])["password"] != wanted


def reached_generation(previous: LastUpdate, cluster: str) -> int:
    """The newest generation of root's password that etcd has or may have; 0 if none is known.

    The step that sets it may have run without being recorded, but only after all rollouts. Where
    secrets are not revealed, nothing shows that a rollout is still to come.
    """
    generation, wanted = _newest(previous, cluster)
    rollouts = _logins_of_rollouts(previous, cluster)
    is_behind = any(wanted and logins and json.dumps(wanted) not in logins for logins in rollouts)
    known = _recorded(previous, cluster)
    # Two generations may have one password, and either of them logs in.
    if generation and rollouts and not is_behind:
        return generation - 1 if wanted and known.get(generation - 1) == wanted else generation
    logins = previous.stdin(resource_names.authentication(cluster)).splitlines()
    is_set = json.loads(logins[0])["password"] if logins else None
    return min((number for number in known if known[number] == is_set), default=0)


def _logins_of_rollouts(previous: LastUpdate, cluster: str) -> list[str]:
    return [
        previous.stdin(resource_names.of_step(name, "rollout"))
        for name in previous.present(cluster)
        if previous.step(name, "rollout")
    ]


def _recorded(previous: LastUpdate, cluster: str) -> dict[int, str]:
    """The recorded ones by generation; each is empty unless secrets are revealed."""
    found = {}
    for name in previous.names(resource_types.STASH):
        if generation := resource_names.root_password_generation(cluster, name):
            password = (previous.output(resource_types.STASH, name, "output") or {}).get("password")
            found[generation] = password if isinstance(password, str) else ""
    return found


def _newest(previous: LastUpdate, cluster: str) -> tuple[int, str]:
    """Its generation, and the password if secrets are revealed."""
    known = _recorded(previous, cluster)
    generation = max(known, default=1)
    password, stash = known.get(generation, ""), resource_names.root_password(cluster, generation)
    # With the safeguard, a change that was taken back leaves its record for one more update. An
    # update that lifts the safeguard looks the same, but has given the password to the members.
    rollouts = _logins_of_rollouts(previous, cluster)
    is_in_use = bool(password) and any(json.dumps(password) in logins for logins in rollouts)
    is_unprotected = not previous.is_protected(resource_types.STASH, stash)
    if cluster in previous.protected and is_unprotected and not is_in_use:
        return 0, ""
    return generation, password
