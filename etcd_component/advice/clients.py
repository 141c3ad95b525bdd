"""The table of what a cluster's clients must do before and after each kind of edit.

Previews and updates print it. `plan.access.client_needs` finds the rows that apply to an update.
"""

from __future__ import annotations

from typing import NamedTuple

from etcd_component.advice.database_servers import (
    AFTER_LEADER,
    EACH_GROUP,
    RESUME_BY_STATUS,
    TRY_LOGIN,
    advise_activation,
)
from etcd_component.advice.remedy import Action, Remedy, by_hand
from etcd_component.advice.text import Text

ALL, GENERIC = "all", "generic"
"""Values of `ClientStep.who`: every client, and the clients of no particular kind."""
PATRONI, VIP_MANAGER, KUBERNETES = "patroni", "vip-manager", "kubernetes"
"""Values of `ClientStep.who` for the clients of one kind."""

_NAMES = {
    ALL: "Clients",
    PATRONI: "Patroni",
    VIP_MANAGER: "vip-manager",
    KUBERNETES: "Kubernetes",
    GENERIC: "Other programs",
}

FIXED_PATRONI = "4.1.3 or newer (4.0.9 in the series 4.0, 3.3.10 in 3.3)"
"""The releases of Patroni that messages advise.

The check that refuses an old Patroni has its own, lower limits in `shared.patroni.compatibility`.
"""

BEFORE_UPGRADE = f"first update any Patroni that logs in to {FIXED_PATRONI}"
"""The advice before an upgrade to an etcd that requires a login for members and leases."""

RECONNECT = (
    "the update closes all client connections to end open watches, so clients must reconnect"
)
"""What an update that takes access away asks of the other clients."""


def unmanaged_advice(*, serves_pigsty: bool) -> Remedy:
    """Return the remedy for undeclared users and roles, on which clients may depend."""
    if serves_pigsty:
        return by_hand(
            Action.DECIDE,
            "keep those of Pigsty's PostgreSQL clusters, because Patroni logs in with them",
        )
    words = Text(
        "declare those that clients use; only then remove the rest, with etcdctl or"
        " {etcd_unmanaged_access:remove}"
    )
    return by_hand(Action.DECIDE, words)


class ClientStep(NamedTuple):
    """Something to do on the machines of clients."""

    who: str
    what: str
    pauses: bool = False
    """Whether the step advises pausing Patroni.

    Such advice does not apply if Patroni is paused already, or if etcd takes no writes, because the
    pause would fail.
    """
    is_by_hand: bool = False
    """Whether the step is needed only for a client whose files the user installs by hand.

    For a client with `hosts`, an update writes the files on those machines.
    """
    resumes: bool = False
    """Whether the step ends a pause, and so applies only if one is in force or is advised."""

    def __str__(self) -> str:
        return Text("{who}: {what}.", who=_NAMES[self.who], what=self.what)


class Need(NamedTuple):
    """A row of the table: one kind of edit, and the steps that it requires of clients."""

    edit: str
    """The kind of edit, described as a clause such as "users are removed"."""
    before: tuple[ClientStep, ...] = ()
    afterwards: tuple[ClientStep, ...] = ()
    interrupts: bool = False
    """Whether this update makes clients fail unless the steps are taken."""
    changes_files: bool = False
    """Whether the files that are written for a client differ afterwards."""


def _by_hand(who: str, what: str, *, pauses: bool = False) -> ClientStep:
    return ClientStep(who, what, pauses, is_by_hand=True)


_PAUSE = f"run `patronictl pause --wait` {EACH_GROUP}"
_RESUME = ClientStep(
    PATRONI,
    f"wait until `patronictl list` shows the Leader, then run `patronictl resume` {EACH_GROUP}",
    resumes=True,
)
_RESTART_PATRONI = advise_activation("restart")
_RESTART_VIP_MANAGER = _by_hand(VIP_MANAGER, f"restart it with its new files, but {AFTER_LEADER}")
_RESTART_API_SERVERS = _by_hand(
    KUBERNETES, "restart one API server after another with the new files"
)
"""The step that makes Kubernetes trust other CAs.

An API server reads the CAs only when it starts, so it needs a restart. It needs none for a new
certificate, which it reads for each connection.
"""
_RECONFIGURE_API_SERVERS = ClientStep(
    KUBERNETES,
    "it never learns of new members, so give each API server the new list of endpoints, and"
    " restart one after another",
)
_CHECK_FILES = _by_hand(
    PATRONI, "check its files on each database server, or it demotes its primary"
)
_SECOND_CLIENT = _by_hand(
    PATRONI,
    "move it to a second client or pause it; without its login it demotes its primary, before"
    " Patroni 5 also in failsafe mode",
    pauses=True,
)


def _distribute(what: str) -> tuple[ClientStep, ...]:
    """Return the steps that give clients new files.

    Only vip-manager gets a restart: it reads certificates at its start, whereas Patroni reads them
    for each connection.
    """
    return _by_hand(ALL, f"give them {what}"), _RESTART_VIP_MANAGER


NEW_CLIENT = Need(
    "a client is declared",
    afterwards=(
        _by_hand(ALL, "give them their files"),
        ClientStep(PATRONI, f"use {FIXED_PATRONI}"),
    ),
    changes_files=True,
)
STRICTER_LOGINS = Need(
    "etcd begins to require a login for the member list and for lease renewals, as it does from"
    " 3.5.28 and 3.6.9 on",
    before=(
        ClientStep(
            PATRONI,
            f"update it to {FIXED_PATRONI}; an older one may demote its primary, at the latest in"
            " the next rolling restart, and fail to start again",
        ),
    ),
    afterwards=(ClientStep(PATRONI, f"if it is not {FIXED_PATRONI}, update it at once"),),
    interrupts=True,
)
ADOPTION = Need(
    "an adoption restarts the members of an etcd that requires a login for lease renewals",
    before=(
        ClientStep(
            PATRONI,
            f"check that it is {FIXED_PATRONI}; an older one that has outlived an upgrade of etcd"
            " may demote its primary",
        ),
    ),
)
AUTHENTICATION = Need(
    Text("authentication is turned on ({etcd_auth})"),
    before=(
        ClientStep(PATRONI, f"update it to {FIXED_PATRONI}"),
        ClientStep(PATRONI, _PAUSE, pauses=True),
        _by_hand(ALL, "give them a user and its password, or they are cut off"),
    ),
    afterwards=(ClientStep(PATRONI, _RESTART_PATRONI), _RESUME),
    interrupts=True,
)
SOME_ENDPOINTS = Need(
    "the endpoints change, and at least one of them stays",
    afterwards=(
        _by_hand(ALL, "give them the new endpoints before the last of the former ones goes"),
        _by_hand(
            PATRONI,
            "it learns of new members only within 10 x `ttl`, at least five minutes, and from one"
            " that it knows; its next start and `patronictl` need the new files",
        ),
        _RESTART_VIP_MANAGER,
        _RECONFIGURE_API_SERVERS,
    ),
    changes_files=True,
)
ALL_ENDPOINTS = Need(
    Text("no endpoint stays, because all voters get another {etcd_port}, move or are replaced"),
    before=(ClientStep(PATRONI, f"{_PAUSE}, or it may demote its primary", pauses=True),),
    afterwards=(
        _by_hand(ALL, "give them the new endpoints, without which they cannot reach etcd"),
        ClientStep(PATRONI, f"{_RESTART_PATRONI}, on the primary first"),
        _RESUME,
        _by_hand(
            VIP_MANAGER,
            f"restart it with its new files, but {AFTER_LEADER}. Until then the address"
            " may be down",
        ),
        _RECONFIGURE_API_SERVERS,
    ),
    interrupts=True,
    changes_files=True,
)
RESTORE = Need(
    "a restore replaces the data",
    before=(
        ClientStep(
            PATRONI,
            f"{_PAUSE} if etcd still takes writes, or a long outage demotes the primary."
            " Afterwards, " + RESUME_BY_STATUS,
            pauses=True,
        ),
    ),
    afterwards=(
        ClientStep(
            VIP_MANAGER,
            "restart it on each database server if it is older than 5.0, or it may keep the"
            f" address on the former primary. Do that {AFTER_LEADER}",
        ),
        ClientStep(
            KUBERNETES,
            "restart all API servers, then the controller managers, schedulers and kubelets, whose"
            " caches are newer than the data",
        ),
        ClientStep(GENERIC, "they must log in again, read their keys again and start new watches"),
    ),
    interrupts=True,
)
NEW_CA = Need(
    "a CA is added or renewed",
    afterwards=(
        *_distribute("the new `ca.crt` before that CA signs, or the former one expires"),
        _RESTART_API_SERVERS,
    ),
    changes_files=True,
)
NEW_SIGNER = Need(
    "another CA signs the certificates",
    before=(
        _by_hand(ALL, "give them a `ca.crt` with that CA, or they reject the members"),
        _CHECK_FILES,
    ),
    afterwards=_distribute("certificates of that CA before the former one is removed"),
    interrupts=True,
    changes_files=True,
)
REMOVED_CA = Need(
    "a CA is no longer trusted",
    before=(
        _by_hand(ALL, "give them certificates of a CA that stays, or the members reject them"),
        _CHECK_FILES,
    ),
    interrupts=True,
)
EXPIRED_CA = Need(
    "a CA that is out of date is renewed or replaced",
    afterwards=(
        *_distribute("the new `ca.crt` and certificates, without which they cannot connect"),
        _RESTART_API_SERVERS,
    ),
    interrupts=True,
    changes_files=True,
)
CERTIFICATES = Need(
    "certificates of clients are reissued",
    afterwards=_distribute("the new ones before the former ones expire or are revoked"),
    changes_files=True,
)
REMOVED_NAMES = Need(
    Text("the members' certificates lose names ({etcd_cert_names})"),
    before=(
        ClientStep(ALL, "give other endpoints to those that connect by one of these names"),
        _CHECK_FILES,
    ),
    interrupts=True,
)
NARROWER_TLS = Need(
    Text("the members accept fewer TLS versions or cipher suites ({etcd_options})"),
    before=(
        ClientStep(ALL, "check that they support one of those that stay, or their handshakes fail"),
        ClientStep(PATRONI, "check the OpenSSL of its Python; without etcd it demotes its primary"),
    ),
    interrupts=True,
)
REVOCATION = Need(
    "certificates are revoked",
    before=(
        _by_hand(ALL, "give a new certificate to those that are to keep their access"),
        _CHECK_FILES,
    ),
    interrupts=True,
)
LOCKOUT = Need(
    "certificates in use are replaced and revoked in one edit",
    before=(
        _by_hand(
            PATRONI, "pause it or revoke in a later update, or it demotes its primary", pauses=True
        ),
    ),
    afterwards=_distribute("the new ones at once, because they cannot connect until then"),
    interrupts=True,
    changes_files=True,
)
PASSWORD = Need(
    "passwords of users change",
    before=(_SECOND_CLIENT,),
    afterwards=(
        _by_hand(ALL, "give them the new password at once, because their logins fail until then"),
        _by_hand(PATRONI, f"once `{TRY_LOGIN}` prints its table, run `systemctl reload patroni`"),
        _RESTART_VIP_MANAGER,
    ),
    interrupts=True,
    changes_files=True,
)
OTHER_LOGIN = Need(
    "clients change between a login by password and one by certificate",
    afterwards=_distribute("their new files at once, because the former login ends"),
    interrupts=True,
    changes_files=True,
)
ROOT_PASSWORD = Need(
    "root's password changes",
    before=(
        ClientStep(
            PATRONI, "if it logs in as root, first move it to a client, or it demotes its primary"
        ),
    ),
    afterwards=(
        ClientStep(
            ALL, "give the new one to programs and shells that log in as root; others go on"
        ),
    ),
)
LOST_PERMISSIONS = Need(
    "users lose access to keys",
    before=(
        ClientStep(
            ALL, "check that they no longer use these keys, or they get `permission denied`"
        ),
        ClientStep(
            PATRONI, "leave it the keys of its cluster, without which it demotes its primary"
        ),
    ),
    interrupts=True,
    changes_files=True,
)
REMOVED_USER = Need(
    "users are removed",
    before=(
        _by_hand(ALL, "give another login to any program that still uses these users"),
        _SECOND_CLIENT,
    ),
    interrupts=True,
)
ENDED_CERTIFICATES = Need(
    "the former certificates of clients are revoked for good",
    before=(
        _by_hand(
            ALL, "give another certificate to any other program that connects with one of them"
        ),
    ),
    interrupts=True,
)
UNKNOWN_CERTIFICATES = Need(
    "a login by certificate begins, ends or is revoked, and the state may not know all"
    " certificates of the CA",
    afterwards=(
        ClientStep(
            ALL,
            Text(
                "a certificate of the same name from another stack, or from before a removal with"
                " release 0.4, is not revoked, and logs in whenever its user exists. If there is"
                " one, add its serial number to {etcd_revoked}, or rotate the CA"
            ),
        ),
    ),
)
PRUNING = Need(
    Text("unmanaged users are removed from now on ({etcd_unmanaged_access})"),
    before=(
        ClientStep(
            ALL, "declare every user in use, also those that Pigsty has created for Patroni"
        ),
        _SECOND_CLIENT,
    ),
    interrupts=True,
)
TOKENS = Need(
    "the kind of tokens or their keys change",
    afterwards=(ClientStep(GENERIC, "they must log in again after `invalid auth token`"),),
)
LOST_ACCESS = Need(
    "a user, role, permission, password or certificate is taken away",
    afterwards=(ClientStep(ALL, RECONNECT),),
)
TAKE_ACCESS_AWAY = frozenset({
    *(AUTHENTICATION, REVOCATION, LOCKOUT, ENDED_CERTIFICATES, OTHER_LOGIN),
    *(PASSWORD, ROOT_PASSWORD, LOST_PERMISSIONS, REMOVED_USER, PRUNING),
})  # fmt: skip
"""The rows to which `LOST_ACCESS` also applies."""
MAY_DEMOTE = TAKE_ACCESS_AWAY | {
    *(STRICTER_LOGINS, ADOPTION, ALL_ENDPOINTS),
    *(NEW_SIGNER, REMOVED_CA, REMOVED_NAMES, NARROWER_TLS),
}
"""The rows whose edit may make Patroni demote its primary.

For these rows, `plan.patroni` gives advice that is based on Patroni's keys in etcd. The rows' own
steps for Patroni are the fallback.
"""

USE_PATRONICTL = frozenset({AUTHENTICATION, ALL_ENDPOINTS, RESTORE, PASSWORD})
"""The rows whose steps run patronictl, and so need the path of Patroni's configuration."""

TABLE = (
    NEW_CLIENT,
    STRICTER_LOGINS,
    ADOPTION,
    AUTHENTICATION,
    SOME_ENDPOINTS,
    ALL_ENDPOINTS,
    RESTORE,
    NEW_CA,
    NEW_SIGNER,
    REMOVED_CA,
    EXPIRED_CA,
    CERTIFICATES,
    REMOVED_NAMES,
    NARROWER_TLS,
    REVOCATION,
    LOCKOUT,
    PASSWORD,
    OTHER_LOGIN,
    ROOT_PASSWORD,
    LOST_PERMISSIONS,
    REMOVED_USER,
    ENDED_CERTIFICATES,
    UNKNOWN_CERTIFICATES,
    PRUNING,
    TOKENS,
    LOST_ACCESS,
)
