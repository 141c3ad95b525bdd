"""Reads an entry of `etcd_clients`: the fields, permission and login of each kind of client."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from etcd_component.advice.text import Text
from etcd_component.etcd_api.auth import CERT_SUFFIX
from etcd_component.inventory.schema import access_fields, delivery_fields
from etcd_component.inventory.schema.entries import pop_required, read_fields
from etcd_component.inventory.values import Located, is_spelling_of, prefixes, rbac
from etcd_component.model import ROOT, Client, Delivery, Kind, Permission
from etcd_component.model.delivery import usual_directory
from etcd_component.model.errors import AlreadyReportedError, Diagnostics, InvalidValue
from etcd_component.model.rbac import NO_KEYS, PermissionType
from etcd_component.model.settings import PREPARE
from etcd_component.shared.machine.paths import overlap
from etcd_component.text.words import join_words

_PREFIX_FIX: Final[Mapping[Kind, str]] = {
    "patroni": "set it to Patroni's namespace and scope, such as prefix: /pg/main/",
    "vip-manager": "set it to the prefix of its Patroni, such as prefix: /pg/main/",
    "generic": "set it to the prefix of its keys, such as prefix: /app/, or give it roles",
}
_KIND_OF_FIELD: Final[Mapping[str, Kind]] = {
    "key": "vip-manager",
    "permission": "generic",
    "config": "patroni",
}
"""Fields that only one kind of client has."""
_OF_PATRONI: Final = ("patroni", "vip-manager")
_PATRONI_FIELDS: Final = tuple(
    replace(each, type=replace(each.type, read=prefixes.directory))
    if each.name == "prefix"
    else each
    for each in access_fields.OF_CLIENT
)
"""The fields of Patroni and vip-manager clients, whose prefix needs a slash at both ends."""


def check_password(located: Located) -> None:
    """Raise InvalidValue if a user or client has both `password` and `password_generation`."""
    if {"password", "password_generation"} <= located.value.keys():
        raise InvalidValue(
            "it has password and password_generation",
            "keep only one of them; password_generation is for generated passwords",
        )


def read_client(name: str, located: Located, diagnostics: Diagnostics) -> Client:
    """Read an entry of `etcd_clients`. Raises InvalidValue or AlreadyReportedError."""
    written = located.value.get("kind") if isinstance(located.value, Mapping) else None
    is_for_patroni = any(is_spelling_of(written, each) for each in _OF_PATRONI)
    declared = _PATRONI_FIELDS if is_for_patroni else access_fields.OF_CLIENT
    fields = read_fields(located, declared, diagnostics)
    kind: Kind = pop_required(
        "kind", located, fields, "write kind: patroni, vip-manager, kubernetes or generic"
    )
    for field, only_kind in _KIND_OF_FIELD.items():
        if field in located.value and kind != only_kind:
            raise InvalidValue(
                f"a client of kind {kind} has no {field}",
                f"delete it; only kind {only_kind} has one",
            )
    if kind == "kubernetes":
        _apply_kubernetes_rules(located, fields)
    if fields.get("login") == "certificate":
        _check_cert_login(name, kind, located)
    permission = _pop_permission(kind, located, fields)
    check_password(located)
    current = fields.get("cert_generation", 1)
    if any(generation >= current for generation in fields.get("revoked", ())):
        raise InvalidValue(
            f"generation {current} of its certificate is revoked, but in use",
            "raise cert_generation above the revoked ones, such as to"
            f" {max(fields['revoked']) + 1}",
        )
    delivery = _pop_delivery(name, kind, located, fields)
    return Client(name, kind, permission, delivery=delivery, **fields)


def _pop_delivery(
    name: str, kind: Kind, located: Located, fields: dict[str, Any]
) -> Delivery | None:
    """Return how the client's files are installed on its `hosts`; None without `hosts`.

    The servers themselves are added later. Removes the fields that were used from `fields`.
    """
    written = [each.name for each in delivery_fields.FIELDS if each.name in located.value]
    if not written:
        return None
    if "hosts" not in written:
        raise InvalidValue(
            f"it has {join_words(written)}, but no hosts",
            f"list the servers that get its files in hosts, or delete {join_words(written)}",
        )
    if not fields.keys() >= {*written}:
        raise AlreadyReportedError
    del fields["hosts"]
    delivery = Delivery(**{field: fields.pop(field) for field in written if field in fields})
    if delivery.restart and kind == "patroni":
        raise InvalidValue(
            "an update never restarts Patroni, because that would stop PostgreSQL",
            "delete the field restart; Patroni is reloaded when it needs that",
        )
    if delivery.restart and kind != "vip-manager" and not delivery.unit:
        raise InvalidValue("it has restart, but no unit", "set unit to the service to restart")
    directory = delivery.directory or usual_directory(name)
    if delivery.config and overlap(directory, delivery.config):
        raise InvalidValue(
            f"its config is in {directory}, whose files an update replaces",
            "name Patroni's own file as config, and keep directory apart from it",
        )
    return delivery


def _pop_permission(kind: Kind, located: Located, fields: dict[str, Any]) -> Permission:
    """Return the least permission that this kind of client needs.

    Removes the permission's fields from `fields`.
    """
    prefix, key = fields.pop("prefix", None), fields.pop("key", None)
    access: PermissionType = fields.pop("permission", "readwrite")
    if "prefix" in located.value and "key" in located.value:
        raise InvalidValue("it has key and prefix", "keep only one of them")
    if not {"prefix", "key"} & located.value.keys():
        if not (kind == "kubernetes" or (kind == "generic" and located.value.get("roles"))):
            raise InvalidValue(f"a client of kind {kind} needs a prefix", _PREFIX_FIX[kind])
        if "permission" in located.value:
            raise InvalidValue("it has a permission, but no prefix", "add one, or delete it")
        return NO_KEYS
    if prefix is None and key is None:
        raise AlreadyReportedError
    if kind == "vip-manager":
        return Permission("read", "key", key or f"{prefix}leader")
    return Permission(access, "prefix", prefix)


def _apply_kubernetes_rules(located: Located, fields: dict[str, Any]) -> None:
    """Set certificate login and the role root in `fields`, and refuse conflicting fields.

    A Kubernetes API server has no setting for a password, and it compacts, which only root may do.
    """
    for field in ("prefix", "roles"):
        if field in located.value:
            raise InvalidValue(
                f"a client of kind kubernetes takes no {field}",
                "delete that field; an API server gets the role root, which it needs to compact",
            )
    if fields.setdefault("login", "certificate") != "certificate":
        raise InvalidValue("Kubernetes cannot log in with a password", "delete the field login")
    fields["roles"] = (ROOT,)


def _check_cert_login(name: str, kind: Kind, located: Located) -> None:
    if kind == "patroni":
        raise InvalidValue(
            "Patroni cannot log in by certificate, because it uses etcd's HTTP gateway",
            "delete the field login; it then gets a password",
        )
    for field in access_fields.PASSWORD_FIELDS:
        if field.name in located.value:
            raise InvalidValue(
                f"a client that logs in by certificate has no {field.name}",
                "delete it; to replace its certificate, raise cert_generation",
            )
    if len(name) > (limit := rbac.MAX_ENTRY_NAME - len(CERT_SUFFIX)):
        raise InvalidValue(
            f"its name has {len(name)} characters",
            f"use at most {limit} for a client that logs in by certificate",
        )


def require_cert_logins(client: Client, *, setting: bool | str | None) -> None:
    """Raise InvalidValue if the client logs in by certificate but its cluster forbids that."""
    if client.login != "certificate" or setting is True:
        return
    later = Text(
        "leave this client out until the CA rotation of"
        " `etcd-cluster help certificate-logins/on-an-existing-cluster`"
        " has finished, and then set {etcd_cert_logins:true}"
    )
    now = Text(
        "set {etcd_cert_logins:true}. If the cluster was created without that, {later}", later=later
    )
    problem = "it logs in by certificate, which the cluster does not allow"
    raise InvalidValue(problem, later if setting == PREPARE else now)
