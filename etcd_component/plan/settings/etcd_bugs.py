"""Checks for the bugs of an etcd release that affect the users of a cluster."""

from collections.abc import Iterator

from etcd_component.advice import clients
from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.remedy import Action, Edit, Remedy, by_hand
from etcd_component.advice.text import Text, join
from etcd_component.etcd_api import versions
from etcd_component.etcd_api.auth import NO_END, declared_name
from etcd_component.model import ROOT, Cluster, Settings, User, releases
from etcd_component.model.errors import InvalidValue
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.text.words import join_words

_NAMED = 5
"""A message names at most this many users."""


def refuse_patroni_lockout(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse an update after which Patroni could no longer read etcd's member list.

    Do not refuse if the cluster has that fault already, so that the cluster can still be repaired,
    and a half-done change of its version can be finished or reverted. `warn_of_known_bugs` warns
    then.
    """
    previous = plan.previous
    settings = plan.cluster.settings
    if not (locked_out := _find_patroni_lockout(settings)) or plan.adopting:
        return
    running = {previous.version_of(each) for each in plan.cluster.present}
    if kept := previous.release:
        running.add(kept.version)
    former_roles = previous.declared.get("users", {})
    loses_root = any(ROOT in former_roles.get(name, ()) for name in _patroni_users(settings))
    if settings.version not in running or loses_root or previous.adoption.is_auth_off:
        yield Message.refusal(plan.place, locked_out.problem, locked_out.fix)


def check_adoption(settings: Settings) -> None:
    """Raise InvalidValue if Patroni could no longer read the member list after the adoption."""
    found, locked_out = settings.adoption, _find_patroni_lockout(settings)
    if found and locked_out and (found.upgraded_from or not found.auth):
        raise InvalidValue(locked_out.problem, locked_out.fix)


def _patroni_users(settings: Settings) -> list[str]:
    """Return the declared users of Patroni that lack the role root."""
    patroni = (each for each in settings.clients if each.kind == clients.PATRONI)
    return [each.name for each in patroni if ROOT not in each.roles]


def _find_patroni_lockout(settings: Settings) -> MachineFinding | None:
    if not (settings.requires_login and versions.lists_members_for_root_only(settings.version)):
        return None
    names = _patroni_users(settings)
    if settings.pigsty_paths and _may_have_undeclared_users(settings):
        names.append("the users that Pigsty creates")
    if not names:
        return None
    secure = releases.secure(settings.minor)
    return MachineFinding(
        Coded(
            "release-locks-out-patroni",
            "etcd {version} lists its members only for the role root, so no release of Patroni can"
            " start as {users}",
            version=settings.version,
            users=_name_users(names),
        ),
        Remedy(
            'choose a later release, such as {etcd_version:"{secure}"}{checksums}',
            edit=Edit("etcd_version", secure),
            secure=secure,
            checksums=releases.and_checksums(secure) if _installs_archive(settings) else "",
        ),
    )


def warn_of_known_bugs(plan: ClusterPlan) -> Iterator[Message]:
    """Warn once of the faults that affect a cluster, and name the upgrade that ends them."""
    cluster = plan.cluster
    settings = cluster.settings
    if not (faults := [*_describe_faults(cluster)]):
        return
    is_lenient = versions.lists_members_without_login(settings.version)
    advice = Text(
        "to upgrade{when}, {how}{first}",
        when=" after the adoption" if plan.adopting else "",
        how=_how_to_install(settings, releases.secure(settings.minor)),
        first=f"; but {clients.BEFORE_UPGRADE}" if is_lenient else "",
    )
    text = Coded(
        "release-has-bugs",
        "etcd {version} {faults}",
        version=settings.version,
        faults=join(". It also ", faults),
    )
    is_severe = versions.skips_checks_in_nested_transactions(settings.version)
    yield Message.warning(
        plan.place,
        text,
        by_hand(Action.OTHER, advice),
        rank=Rank.WARNING if is_severe else Rank.MINOR,
    )


def _describe_faults(cluster: Cluster) -> Iterator[str]:
    if cluster.settings.requires_login:
        yield from _describe_worst_gap(cluster)
        yield from _describe_root_only_bugs(cluster)
    if versions.defragments_unsafely(cluster.settings.version):
        yield Coded("bug-defrag-corrupts", "can corrupt its data in `etcdctl defrag`")


def _describe_worst_gap(cluster: Cluster) -> Iterator[str]:
    """Yield the gap in the permission checks that gives away the most, and so includes the others.

    Skip the read bug if it is the only gap, and no user could gain anything by it.
    """
    version = cluster.settings.version
    names = [user.name for user in cluster.all_users if _reads_up_to_a_limit(cluster, user)]
    if _may_have_undeclared_users(cluster.settings):
        names.append("any undeclared user with limited rights")
    leaks_events = versions.leaks_watch_events(version)
    if versions.skips_checks_in_nested_transactions(version):
        yield Coded(
            "bug-nested-transactions",
            "lets anybody with a certificate of the cluster read and write all keys, even without a"
            " password (CVE-2026-33343)",
        )
    elif versions.reads_beyond_permission(version) and (names or leaks_events):
        yield Coded(
            "bug-reads-beyond-permission",
            "lets a user read all keys that sort after its own{users}",
            users=f", which concerns {_name_users(names)}" if names else "",
        )
    elif leaks_events:
        yield Coded(
            "bug-leaks-watch-events",
            "lets a user watch all keys that sort after its own (GHSA-xg4h-6gfc-h4m8)",
        )


def _reads_up_to_a_limit(cluster: Cluster, user: User) -> bool:
    """Return whether etcd's read bug could give the user more keys than its roles allow.

    With that bug, a user who may read a key can also read all keys that sort after it. That changes
    nothing for root, for a user who may read nothing, or for one who may read from its first key to
    the end anyway.
    """
    roles = (role for role in cluster.all_roles if role.name in user.roles)
    spans = [each.span for role in roles for each in role.permissions if each.access != "write"]
    return ROOT not in user.roles and bool(spans) and (min(spans)[0], NO_END) not in spans


def _describe_root_only_bugs(cluster: Cluster) -> Iterator[str]:
    settings = cluster.settings
    limited = {user.name for user in cluster.all_users if ROOT not in user.roles}
    known = {each.user.name for each in settings.clients if each.kind != clients.GENERIC}
    has_others = bool(limited - known) or _may_have_undeclared_users(settings)
    may_have_patroni = has_others or _patroni_users(settings)
    if may_have_patroni and versions.lists_members_for_root_only(settings.version):
        yield Coded(
            "bug-member-list-for-root-only",
            "lists its members only for the role root, without which no Patroni can start",
        )
    if has_others and versions.reports_status_to_root_only(settings.version):
        yield Coded(
            "bug-status-for-root-only",
            "answers `Status` only for the role root, and clients such as Cilium call it",
        )


def _may_have_undeclared_users(settings: Settings) -> bool:
    has_inherited = settings.adoption and settings.adoption.auth
    return bool(settings.pigsty_paths or has_inherited) and settings.unmanaged_access != "remove"


def _installs_archive(settings: Settings) -> bool:
    return settings.install in {"archive", "upload"}


def _how_to_install(settings: Settings, version: str) -> str:
    pin: str = Coded("upgrade-to-fixed-release", 'set {etcd_version:"{version}"}', version=version)
    if settings.install == "package":
        return pin + " once the nodes' repositories have that release"
    if settings.install == "preinstalled":
        return f"install etcd {version} on the nodes, and " + pin
    pin += releases.and_checksums(version)
    if settings.install == "upload":
        return Text("provide the archive for {etcd_archive_file}, and {pin}", pin=pin)
    if settings.archive_url != releases.OFFICIAL_ARCHIVE:
        return Text("provide the archive at {etcd_archive_url}, and {pin}", pin=pin)
    return pin


def _name_users(users: list[str]) -> str:
    names = [declared_name(name) for name in users]
    return join_words(names if len(names) <= _NAMED else [*names[:_NAMED], "others"])
