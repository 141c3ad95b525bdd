"""The refusal of a new secret that is an unfilled reference, such as `${BACKUP_PASSPHRASE}`.

Everybody who can read the stack's file or its pipeline knows such a secret. Private keys need no
check here, because a reference is not a valid key.
"""

from collections.abc import Iterator
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import parameter
from etcd_component.inventory.values.references import is_unfilled
from etcd_component.model import Cluster, Login
from etcd_component.plan.settings.plain_backups import recorded_settings
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.state.records.stack import StackRecord

_ROOT_PASSWORD: Final = "etcd_root_password"  # noqa: S105 - a parameter
_PASSPHRASE: Final = "etcd_backup.passphrase"  # noqa: S105 - a parameter
_PROXY_LOGIN: Final = "etcd_proxy_login"
_S3_KEYS: Final = ("access_key", "secret_key")
_REPLACE: Final = "set the real value as a secret, or change the secret if this is its real value"


def refuse_new(stack: StackPlan) -> Iterator[Message]:
    """Refuse each secret that is an unfilled reference, and only warn if it may be in use."""
    recorded = {*_recorded_values(stack.previous)}
    for plan in stack.clusters:
        if not stack.run.may_update(plan.cluster.name):
            continue
        for name, value in _find_unfilled(plan.cluster).items():
            is_in_use = value in recorded or _may_be_unrecorded(stack, plan, name)
            text = Coded(
                "secret-unfilled",
                "{name} is a reference or a placeholder that nothing fills in, so its text {be} the"
                " secret",
                name=parameter(name),
                be="is" if is_in_use else "would be",
            )
            fix = "change it in a later update" if is_in_use else _REPLACE
            yield Message.refusal(
                plan.place, text, by_hand(Action.OTHER, fix), only_warns=is_in_use
            )


def refuse_after_search(stack: StackPlan) -> Iterator[Message]:
    """Refuse again once a restore's backup is found, which may have another passphrase."""
    return (each for each in refuse_new(stack) if each.is_refusal)


def declared_passwords(cluster: Cluster) -> dict[str, str | None]:
    """Return the passwords of etcd's users by parameter; None for one that is generated."""
    settings = cluster.settings
    return {
        _ROOT_PASSWORD: settings.root_password,
        **{f"etcd_users.{user.name}.password": user.password for user in settings.users},
        **{f"etcd_clients.{client.name}.password": client.password for client in settings.clients},
    }


def _find_unfilled(cluster: Cluster) -> dict[str, str]:
    """Return the unfilled secrets by parameter, each as the state would have it."""
    settings, backup = cluster.settings, cluster.settings.backup
    secrets = declared_passwords(cluster)
    for instance in cluster.present:
        for passphrase in _key_passphrases(instance.node.login):
            secrets["sshPrivateKeyPassphrase"] = passphrase
    for target in backup.targets if backup else ():
        for key in _S3_KEYS:
            value = target.secrets.get(key) or target.options.get(key)
            secrets[f"etcd_backup.targets.{target.name}.{key}"] = value
    unfilled = {name: value for name, value in secrets.items() if value and is_unfilled(value)}
    if (login := settings.proxy_login) and any(map(is_unfilled, (login, *login.split(":", 1)))):
        unfilled[_PROXY_LOGIN] = login
    if backup and backup.key and backup.has_unfilled_passphrase:
        unfilled[_PASSPHRASE] = backup.key.recipient
    return unfilled


def _recorded_values(previous: StackRecord) -> Iterator[str | None]:
    """Yield the secrets in the state. Of a passphrase for backups, it has the public key."""
    for login in previous.logins:
        yield from _key_passphrases(login)
    for cluster in previous.clusters.values():
        access, backup = cluster.access, recorded_settings(cluster)
        yield from access.root_passwords.values()
        yield from access.given_passwords.values()
        for user in access.applied_passwords:
            yield from access.possible_passwords(user)
        yield cluster.proxy_login
        yield from backup.get("recipients", ())
        for target in backup.get("targets", {}).values():
            yield from map(target.get, _S3_KEYS)


def _may_be_unrecorded(stack: StackPlan, plan: ClusterPlan, name: str) -> bool:
    """Return whether a secret that the state lacks may be in use all the same."""
    previous = plan.previous
    if name == _PASSPHRASE:
        return _may_decrypt_source(stack, plan)
    brings_data = bool(plan.restore and not plan.restore.wanted.survivor)
    if name == _ROOT_PASSWORD:
        # An adoption logs in with it, and a state from release 0.1 has no record of it yet.
        may_lack = (brings_data or plan.unfinished_destroy) and not previous.access.root_passwords
        return bool(may_lack or plan.adopting or previous.is_migrating)
    # A backup may be older than the state, and a destroy deletes the records of secrets.
    if brings_data or (plan.unfinished_destroy and name not in _passwords_of_new_users(plan)):
        return True
    # The state has the proxy's login only if a step needs it.
    return name == _PROXY_LOGIN and bool(previous.proxy) and previous.proxy_login is None


def _passwords_of_new_users(plan: ClusterPlan) -> set[str]:
    """Return the parameters with the passwords of the users that no update has declared yet."""
    new = {each.name for each in plan.cluster.all_users} - {
        *plan.previous.declared.get("users", ())
    }
    return {f"{kind}.{name}.password" for kind in ("etcd_users", "etcd_clients") for name in new}


def _may_decrypt_source(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether a pending restore may need the backups' passphrase.

    Once its backup is found, the restore has only the keys that decrypt it.
    """
    backup, snapshot = plan.cluster.settings.backup, stack.observed.snapshots.get(plan.cluster.name)
    if not (plan.restore and backup) or (snapshot and not snapshot.is_encrypted):
        return False
    return backup.key in plan.restore.wanted.keys


def _key_passphrases(login: Login) -> Iterator[str]:
    for hop in (login, login.bastion):
        if hop and hop.private_key_passphrase:
            yield hop.private_key_passphrase
