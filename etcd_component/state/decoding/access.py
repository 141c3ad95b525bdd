"""Decode a cluster's passwords, and the progress of a change of root's password.

A generation is the number that the user increments to replace a password. A rollout is the step
that restarts a member if its files have changed.
"""

import json
from collections.abc import Iterator, Mapping, Sequence

from etcd_component.model import ROOT, resource_names, resource_types
from etcd_component.state.decoding import credential_rotations, disconnects
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.records.access import AccessRecord, Grants
from etcd_component.state.values import json_object


def read(state: LastUpdate, cluster: str, present: Sequence[str]) -> AccessRecord:
    """Return the record of a cluster's passwords. `present` names the members that are not lost."""
    known = _root_passwords(state, cluster)
    protected = frozenset(
        number
        for number in known
        if state.is_protected(resource_types.STASH, resource_names.root_password(cluster, number))
    )
    rollouts = [step.stdin or "" for name in present if (step := state.step(name, "rollout"))]
    newest = max(known, default=1)
    # With `etcd_safeguard: true`, the Stash of the current generation is protected. A reverted
    # password change leaves the abandoned generation's Stash unprotected for one more update, so
    # ignore an unprotected newest generation. An update that turns the safeguard off also
    # unprotects the Stash, so do not ignore a password that the rollouts have in their input.
    is_in_use = known.get(newest) and any(json.dumps(known[newest]) in each for each in rollouts)
    if state.has_safeguard(cluster, present) and newest not in protected and not is_in_use:
        newest = 0
    applied = _passwords(state, resource_names.authentication(cluster)).get(ROOT, "")
    declared = resource_names.declared_access(cluster)
    generated = dict(_generated_passwords(state, cluster))
    managed = {kind: dict(_managed_grants(state, cluster, kind)) for kind in ("user", "role")}
    retained = frozenset(
        (kind, name)
        for kind, names in managed.items()
        for name in names
        if state.protects_command(resource := f"{cluster}-{kind}-{name}")
        or state.retains(resource_types.CLUSTER, cluster, state.commands[resource])
    )
    return AccessRecord(
        prunes=declared in state.commands and state.commands[declared].result.remove,
        root_passwords=known,
        protected_generations=protected,
        applied_root_password=applied,
        root_generation=_reached_generation(known, newest, applied, rollouts),
        is_root_changing=bool(applied) and known.get(newest, "") not in {"", applied},
        generated=frozenset(generated),
        generated_passwords=generated,
        given_passwords=dict(_given_passwords(state, cluster)),
        applied_passwords={
            user: each for user, each in _passwords(state, declared).items() if user != ROOT
        },
        managed=managed,
        retained=retained,
        rotations=credential_rotations.read(state, cluster),
        disconnects=disconnects.read(state, cluster, present),
    )


def _reached_generation(
    known: Mapping[int, str], newest: int, applied: str, rollouts: Sequence[str]
) -> int:
    """Return the newest generation of root's password that etcd has or may have, or 0.

    The step that sets the password may have run without leaving a record, but only after all
    rollouts. So the newest generation counts unless a rollout still lacks its password. `rollouts`
    are the standard inputs of the rollouts, which hold the password. If secrets are encrypted, no
    rollout can be shown to lack it, so the newest generation counts.
    """
    wanted = known.get(newest, "")
    is_behind = any(wanted and logins and json.dumps(wanted) not in logins for logins in rollouts)
    # If the previous generation has the same password, root can log in with either, so count the
    # previous generation.
    if newest and rollouts and not is_behind:
        return newest - 1 if wanted and known.get(newest - 1) == wanted else newest
    return min((number for number in known if applied and known[number] == applied), default=0)


def _root_passwords(state: LastUpdate, cluster: str) -> dict[int, str]:
    found = {}
    for name in state.names(resource_types.STASH, resource_names.root_password(cluster, 1)):
        if generation := resource_names.root_password_generation(cluster, name):
            value = state.output(resource_types.STASH, name, "output")
            password = value.get("password") if isinstance(value, Mapping) else None
            found[generation] = password if isinstance(password, str) else ""
    return dict(sorted(found.items()))


def _passwords(state: LastUpdate, command: str) -> dict[str, str]:
    """Return the passwords that a Command has set, by user.

    If the input has two logins for root, the first is the new password and the second the previous
    one.
    """
    return dict(reversed(state.credentials(command)))


def _generated_passwords(state: LastUpdate, cluster: str) -> Iterator[tuple[tuple[str, int], str]]:
    prefix = f"{cluster}-password-"
    for name in state.names(resource_types.STASH, prefix):
        user, _, generation = name.removeprefix(prefix).rpartition("-")
        if generation.isdecimal():
            yield (user, int(generation)), state.secret_text(resource_types.STASH, name, "output")


def _given_passwords(state: LastUpdate, cluster: str) -> Iterator[tuple[str, str]]:
    prefix = f"{cluster}-user-"
    for name in state.command_names(prefix):
        if credentials := state.credentials(name):
            _, password = credentials[-1]
            yield name.removeprefix(prefix), password


def _managed_grants(
    state: LastUpdate, cluster: str, kind: str
) -> Iterator[tuple[str, Grants | None]]:
    """Yield name and grants of each user or role that the deletion of its step removes from etcd.

    The delete script decides, because a step's name is not enough. The step of a user that a
    credential rotation keeps valid may have no script, and the steps of a cluster named like
    `etcd-user-x` have the same prefix.
    """
    prefix = f"{cluster}-{kind}-"
    for name in state.command_names(prefix):
        if f" drop-{kind} --cluster {cluster} " in state.commands[name].text("delete"):
            entry = json_object(state.stdin(name).rstrip("\n").rpartition("\n")[2])
            yield name.removeprefix(prefix), entry.get("roles" if kind == "user" else "permissions")
