"""Checks that a running etcd can be adopted, and that the inventory describes it.

An adoption must not cut off any client, so it has to keep everything that a client may rely on. An
*obstacle* is a problem of the running cluster, which no edit of the inventory fixes. A *mismatch*
is a difference between the cluster and the inventory.
"""

from __future__ import annotations

import ipaddress
import posixpath
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Action, Edit, EditKind, Manual, Remedy, by_hand
from etcd_component.advice.text import Text, aside, either
from etcd_component.etcd_api import minors
from etcd_component.etcd_api.versions import is_older, minor_of
from etcd_component.shared.adoption import adoption_access, adoption_services, adoption_ways
from etcd_component.shared.adoption.adoption_release import can_switch
from etcd_component.shared.adoption.adoption_ways import MOVE
from etcd_component.shared.adoption.found import Found, Wanted, certificates_in
from etcd_component.shared.machine.dependent_units import BINDS_TO, REQUISITE, select_running
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.machine.service import SERVICE_USER
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, Trouble
from etcd_component.shared.space import quota
from etcd_component.shared.space.defrag import SAFE_PERCENT

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

EVERYWHERE = frozenset({"0.0.0.0", "::"})  # noqa: S104
"""The wildcard addresses. In Go, each of them covers both IPv4 and IPv6."""
NOTHING_RUNS = MachineFinding(
    Coded("adopt-no-etcd", "no etcd runs on this machine"), adoption_ways.start()
)


def endpoint(url: str) -> tuple[str, int]:
    """Return the canonical host and the port of a URL. The port is 0 if the URL has none."""
    try:
        parts = urlsplit(url)
        host, port = parts.hostname or "", parts.port or 0
    except ValueError:
        return url, 0
    try:
        return str(ipaddress.ip_address(host)), port
    except ValueError:
        return host, port


def bind_address(url: str) -> tuple[str, int]:
    """Return the address and the port that etcd binds to for a URL."""
    host, port = endpoint(url)
    return "127.0.0.1" if host == "localhost" else host, port


def is_in_the_way(found: Found, ports: Iterable[int], data_dir: str) -> bool:
    """Return whether a running etcd uses a port or the data directory of a new member."""
    own = {endpoint(url)[1] for url in found.client.listens + found.peer.listens}
    return not own.isdisjoint(ports) or found.data_dir == data_dir


def choose(running: Sequence[Found], wanted: Wanted) -> Found | MachineFinding:
    """Return the running etcd that corresponds to an instance, or a finding that says why not.

    The chosen etcd may belong to another cluster, which `mismatches` reports.
    """
    if not running:
        return NOTHING_RUNS
    port = endpoint(wanted.peer_url)[1]
    of_cluster = [found for found in running if found.cluster_id == wanted.cluster_id]
    candidates = of_cluster or running
    at_port = [each for each in candidates if port in {endpoint(url)[1] for url in each.peer_urls}]
    if at_port or len(candidates) == 1:
        chosen = max(at_port or candidates, key=lambda found: bool(found.unit))
        return _find_unit_conflict(running, chosen, wanted) or chosen
    names = ", ".join(f"{found.name} at {','.join(found.peer_urls)}" for found in candidates)
    return MachineFinding(
        Coded(
            "adopt-peer-port-unmatched",
            "none of the etcds on this machine ({names}) has the peer port {port}",
            names=names,
            port=port,
        ),
        Remedy(
            "correct {adopt} and {peer_port}; {etcd-cluster:inspect} prints both",
            adopt=Edit("etcd_adopt", EditKind.SET),
            peer_port=Edit("etcd_peer_port", EditKind.SET),
        ),
    )


def _find_unit_conflict(
    running: Sequence[Found], chosen: Found, wanted: Wanted
) -> MachineFinding | None:
    """Return a finding if another etcd runs under the unit name that the adoption needs.

    The adoption would replace that unit, and so stop a member of another cluster.
    """
    unit = Paths(wanted.cluster).unit if wanted.cluster else chosen.unit
    if chosen.unit == unit or all(found.unit != unit for found in running):
        return None
    return MachineFinding(
        Coded(
            "adopt-unit-taken",
            "{unit} runs another etcd, and cluster {cluster} would replace that unit",
            unit=unit,
            cluster=wanted.cluster,
        ),
        by_hand(
            Action.OTHER,
            either(
                "give this cluster another name with etcd_cluster", "give the resource another name"
            ),
        ),
    )


# ---- obstacles


def obstacles(found: Found) -> list[MachineFinding]:
    """Return the findings that prevent a member's adoption whatever the inventory says.

    Where no change of the running cluster is known to be safe, the fix is `MOVE`: move the clients
    to a new cluster.
    """
    if found.container:
        return [
            MachineFinding(
                Coded("adopt-in-container", "etcd runs in {container}", container=found.container),
                MOVE,
            )
        ]
    if not found.unit:
        return [
            MachineFinding(
                Coded(
                    "adopt-without-unit",
                    "etcd (process {pid}) is not run by a service of systemd",
                    pid=found.pid,
                ),
                MOVE,
            )
        ]
    if found.unreadable:
        problem = Coded(
            "adopt-settings-unknown",
            "the settings of {unit} are unknown: {why}",
            unit=found.unit,
            why=found.unreadable,
        )
        return [MachineFinding(problem, adoption_ways.simplify_settings())]
    # Skip the checks that need the API if the release or TLS is an obstacle: the API was then not
    # queried, or answers differently.
    basic = [*_release_obstacles(found), *(list(_tls_obstacles(found)) or _ca_obstacles(found))]
    return [
        *basic,
        *_layout_obstacles(found),
        *_extra_url_obstacles(found),
        *(() if basic else _cluster_obstacles(found)),
    ]


def _release_obstacles(found: Found) -> Iterator[MachineFinding]:
    oldest = minors.SUPPORTED.get(minor_of(found.version), minors.OLDEST).adoptable_from
    if found.version and is_older(found.version, oldest):
        yield MachineFinding(
            Coded(
                "adopt-version-too-old",
                "etcd {version} is older than {oldest}",
                version=found.version,
                oldest=oldest,
            ),
            MOVE,
        )
    elif is_older(minors.NEWEST.name, minor_of(found.version)) or "-" in found.version:
        yield MachineFinding(
            Coded(
                "adopt-version-unsupported",
                "etcd {version} is not a supported release",
                version=found.version,
            ),
            MOVE,
        )


def _tls_obstacles(found: Found) -> Iterator[MachineFinding]:
    for kind, port in (("client", found.client), ("peer", found.peer)):
        plain = [url for url in port.listens if not _has_tls(url)]
        if len(plain) == len(port.listens):
            # Advise a new cluster, because TLS cannot be turned on in place: the member list keeps
            # its http URLs, so members that restart with TLS would lose the quorum.
            yield MachineFinding(
                Coded("adopt-port-without-tls", "the {kind} port has no TLS", kind=kind), MOVE
            )
        elif plain:
            # Patroni switches to the advertised URLs, whichever URL it was configured with. So
            # advise closing the plain listener only if all advertised URLs have TLS.
            can_close = kind == "client" and all(map(_has_tls, port.urls))
            yield MachineFinding(
                Coded(
                    "adopt-listener-without-tls",
                    "{url} serves without TLS, and would be closed",
                    url=plain[0],
                ),
                adoption_ways.close_listener() if can_close else MOVE,
            )
        elif not (port.ca_pem and port.cert_pem):
            # etcd's gRPC gateway connects to the client port with the member's own certificate. So
            # advise trusting the peers' CA on that port only if that CA accepts the member's
            # certificate as a client's.
            peer = found.peer
            can_trust = peer.issuers and peer.is_for_clients and port.cert_pem == peer.cert_pem
            yield MachineFinding(
                Coded(
                    "adopt-without-trusted-ca",
                    "the {kind} port has no certificate or no trusted CA, so it admits {kind}s"
                    " without a certificate",
                    kind=kind,
                ),
                adoption_ways.trust_ca(peer.ca) if kind == "client" and can_trust else MOVE,
            )


def _has_tls(url: str) -> bool:
    return url.startswith("https://")


def _ca_obstacles(found: Found) -> Iterator[MachineFinding]:
    client_cas, peer_cas = map(certificates_in, (found.client.ca_pem, found.peer.ca_pem))
    if {*client_cas} != {*peer_cas}:
        # Advise a new cluster, because the two CAs cannot be merged: if both ports trusted both
        # CAs, any client could act as a member.
        yield MachineFinding(
            Coded(
                "adopt-separate-cas",
                "clients and peers have separate CAs ({client_ca}, {peer_ca}), but an adopted"
                " member has one certificate for both ports",
                client_ca=found.client.ca,
                peer_ca=found.peer.ca,
            ),
            MOVE,
        )


def _layout_obstacles(found: Found) -> Iterator[MachineFinding]:
    settings, usual = found.settings, f"{found.data_dir}/member/wal"
    if posixpath.normpath(settings.get("wal-dir", usual)) != usual:
        yield MachineFinding(
            Coded(
                "adopt-wal-apart",
                "the WAL is in {wal}, apart from the data",
                wal=settings["wal-dir"],
            ),
            adoption_ways.move_wal(usual),
        )
    # Do not report the WAL as a stray file. The finding above covers it, and the advice for stray
    # files would take the WAL away from a running member.
    wal = posixpath.normpath(settings.get("wal-dir", usual)).removeprefix(f"{found.data_dir}/")
    if others := [name for name in found.beside_data if name != wal.partition("/")[0]]:
        yield MachineFinding(
            Coded(
                "adopt-data-directory-shared",
                "its data directory {data_dir} also holds {others}, which only etcd could read"
                " afterwards, and a removal of the member would delete",
                data_dir=found.data_dir,
                others=", ".join(others[:5]),
            ),
            adoption_ways.clear_data_directory(),
        )
    if found.is_on("force-new-cluster"):
        yield MachineFinding(
            Coded(
                "adopt-force-new-cluster",
                "force-new-cluster is set, so its next start removes all other members",
            ),
            adoption_ways.delete_setting("force-new-cluster"),
        )


def _extra_url_obstacles(found: Found) -> Iterator[MachineFinding]:
    if http := found.settings.get("listen-client-http-urls"):
        # Advise a new cluster. The clients of the HTTP listener cannot switch to the client port
        # before the adoption, because the client port serves no HTTP while this flag is set.
        yield MachineFinding(
            Coded("adopt-http-listener", "{url} serves only HTTP, and would be closed", url=http),
            MOVE,
        )
    if len(found.peer_urls) > 1:
        yield MachineFinding(
            Coded(
                "adopt-several-peer-urls",
                "it has several peer URLs ({peer_urls})",
                peer_urls=", ".join(found.peer_urls),
            ),
            MOVE,
        )
    for kind, port in (("client", found.client), ("peer", found.peer)):
        if len({endpoint(url)[1] for url in port.listens if _has_tls(url)}) > 1:
            yield MachineFinding(
                Coded(
                    "adopt-several-ports",
                    "it has several {kind} ports ({listens})",
                    kind=kind,
                    listens=", ".join(port.listens),
                ),
                MOVE,
            )


def _cluster_obstacles(found: Found) -> Iterator[MachineFinding]:
    # Count NOSPACE as an obstacle only if another tool installed the member. If this package
    # installed it, the adoption can reset a lost root password and free space itself.
    # `_quota_mismatches` checks that the database then fits the quota.
    alarm = {Trouble.NOSPACE_HISTORY} if found.is_full and not found.installed else ()
    # Before the adoption no stack has root's login, just as after the loss of a Pulumi state. So
    # ask the rules in `operations.table` what is allowed after such a loss.
    decision = table.decide_in_trouble(Operation.ADOPTION, {Trouble.LOST_STATE, *alarm})
    if decision.is_refused:
        yield MachineFinding(
            Coded(decision.rule, "the member is unhealthy: {why}", why=found.unhealthy),
            decision.append_rule(decision.remedy),
        )
    elif found.unhealthy or not found.cluster_id:
        yield MachineFinding(
            Coded(
                "adopt-member-unhealthy",
                "the member is unhealthy: {why}",
                why=found.unhealthy or "it has not answered",
            ),
            adoption_ways.start_others(found.unit),
        )
    for member in found.members:
        if not member.started:
            yield MachineFinding(
                Coded(
                    "adopt-member-never-started",
                    "the member at {peer_url} was added, but has never started",
                    peer_url=member.peer_url,
                ),
                adoption_ways.remove_member(member.id),
            )
    # Refuse a half-done upgrade only if another tool installed the member, because that tool can
    # finish the upgrade. If this package installed the member, the adoption finishes the upgrade.
    minor = minor_of(found.cluster_version)
    if not found.installed and minor not in {"", minor_of(found.version)}:
        # etcd does not support a rolling upgrade from 3.4 with authentication on, so advise a new
        # cluster if the cluster's version is still that old.
        is_too_old = is_older(minor, minors.OLDEST.name)
        yield MachineFinding(
            Coded(
                "adopt-during-upgrade",
                "it runs etcd {version} in a cluster of {minor}",
                version=found.version,
                minor=minor,
            ),
            MOVE if is_too_old else adoption_ways.finish_upgrade(found.version),
        )
    if found.is_on("enable-v2") and minors.record_or_newest(minor_of(found.version)).has_api_v2:
        # Advise a new cluster, because turning enable-v2 off is not enough: etcd 3.6 panics at the
        # v2 entries that stay in the WAL.
        yield MachineFinding(
            Coded("adopt-api-v2", "the API v2 is on (enable-v2), and with it etcd has no /readyz"),
            MOVE,
        )
    if found.access.enabled and found.is_on("client-cert-auth") and not found.has_cert_logins:
        yield MachineFinding(
            Coded(
                "adopt-client-cert-auth",
                "clients may log in by the name of their certificate (client-cert-auth), and would"
                " be refused",
            ),
            adoption_ways.switch_to_passwords(),
        )
    elif found.access.problem:
        yield MachineFinding(
            Coded(
                "adopt-gateway-unavailable",
                "its gRPC gateway does not answer ({problem})",
                problem=found.access.problem,
            ),
            adoption_ways.enable_gateway(),
        )


# ---- mismatches


def mismatches(found: Found, wanted: Wanted) -> list[MachineFinding]:
    """Return the differences between a member and the inventory, each with the edit that fixes it.

    The list is empty if the member's cluster ID is unknown. Such a member always has `obstacles`.
    """
    if not found.cluster_id:
        return []
    if found.cluster_id != wanted.cluster_id:
        problem = Coded(
            "adopt-cluster-id-differs",
            "{name} is a member of cluster {found}, not of {wanted:x}",
            name=found.name,
            found=found.cluster_hex,
            wanted=wanted.cluster_id,
        )
        fix = by_hand(
            Action.DECIDE,
            Text(
                'correct the address, or set {etcd_adopt:"{cluster_hex}"}',
                cluster_hex=found.cluster_hex,
            ),
        )
        return [MachineFinding(problem, fix)]
    return [
        *_identity_mismatches(found, wanted),
        *_quota_mismatches(found, wanted),
        *_address_mismatches(found, wanted),
        *_listener_mismatches(found, wanted),
        *_certificate_mismatches(found, wanted),
        *_admission_mismatches(found, wanted),
        *_dependent_mismatches(found, wanted),
        *adoption_access.mismatches(found, wanted),
        *adoption_services.mismatches(found, wanted),
    ]


def _dependent_mismatches(found: Found, wanted: Wanted) -> Iterator[MachineFinding]:
    """Yield a finding for each unit that depends on etcd's, and would stop or break.

    If the name or the user of etcd's unit changes, the adoption stops and starts etcd instead of
    restarting it. Such a stop also stops the units that have `BindsTo=`.
    """
    is_renamed = bool(wanted.cluster and Paths(wanted.cluster).unit != found.unit)
    stopped = select_running(found.dependents, BINDS_TO)
    for dependent in found.dependents:
        if dependent in stopped and (is_renamed or found.user != SERVICE_USER):
            yield MachineFinding(
                Coded(
                    "adopt-stops-dependent",
                    "{cause}, so the adoption would stop {affected}",
                    cause=dependent.cause,
                    affected=", ".join(dependent.affected),
                ),
                dependent.fix,
            )
        elif is_renamed and dependent.setting in {BINDS_TO, REQUISITE}:
            yield MachineFinding(
                Coded(
                    "adopt-breaks-dependent",
                    "{cause}, which never runs after the adoption",
                    cause=dependent.cause,
                ),
                dependent.fix,
            )


def _identity_mismatches(found: Found, wanted: Wanted) -> Iterator[MachineFinding]:
    if found.data_dir != wanted.data_dir:
        yield MachineFinding(
            Coded(
                "adopt-data-directory-differs", "its data is in {data_dir}", data_dir=found.data_dir
            ),
            Remedy("set {edit}", edit=Edit("etcd_data", found.data_dir, wanted.name or "")),
        )
    is_upgraded = not found.installed and can_switch(found.version, wanted.version or "")
    if wanted.version not in {None, "", found.version} and not is_upgraded:
        yield MachineFinding(
            Coded(
                "adopt-version-differs",
                "it runs etcd {found}, not {wanted}",
                found=found.version,
                wanted=wanted.version,
            ),
            Remedy(
                'set {etcd_version:"{version}"}, and change it after the adoption',
                edit=Edit("etcd_version", found.version),
                version=found.version,
            ),
        )
    if found.member and wanted.is_learner not in {None, found.member.is_learner}:
        is_learner = found.member.is_learner
        yield MachineFinding(
            Coded(
                "adopt-role-differs", "it is a {role}", role="learner" if is_learner else "voter"
            ),
            Remedy(
                "set {edit} on its {host}", edit=Edit("etcd_learner", is_learner, wanted.name or "")
            ),
        )
    ours = found.installed
    if ours and wanted.name not in {None, ours.name}:
        yield MachineFinding(
            Coded("adopt-name-differs", "it is installed as {name}", name=ours.name),
            by_hand(
                Action.OTHER,
                Text(
                    "{rename} {etcd_seq:{seq}} on its {host}",
                    rename=either(
                        f"set etcd_cluster: {ours.cluster}, and",
                        f'name the resource "{ours.cluster}", and set',
                    ),
                    seq=ours.name.rpartition("-")[2],
                ),
            ),
        )


def has_room(found: Found, limit: int) -> bool:
    """Return whether a member accepts writes after an adoption with a quota of `limit` bytes."""
    keeps_alarm = found.is_full and found.database_size * 100 > limit * SAFE_PERCENT
    return quota.fits(found.database_size, limit) and not keeps_alarm


def _quota_mismatches(found: Found, wanted: Wanted) -> Iterator[MachineFinding]:
    if wanted.quota and not has_room(found, wanted.quota):
        yield MachineFinding(
            Coded(
                "adopt-over-quota",
                "its database has {size} MiB and {etcd_quota} is {quota} MiB, so the cluster would"
                " refuse writes",
                size=found.database_size >> 20,
                quota=wanted.quota >> 20,
            ),
            Remedy("set {enough} or more", enough=quota.propose_edit(found.database_size)),
        )


def _address_mismatches(found: Found, wanted: Wanted) -> Iterator[MachineFinding]:
    own, (address, peer_port) = found.peer_urls[0], endpoint(found.peer_urls[0])
    if own != wanted.peer_url:
        fix = by_hand(
            Action.OTHER,
            Text(
                "use {address} as the {key}, with {etcd_peer_port:{peer_port}}",
                key=either("host's key", "node's address"),
                address=address,
                peer_port=peer_port,
            ),
        )
        if (address, peer_port) == endpoint(wanted.peer_url):
            fix = adoption_ways.respell_peer_url(found.member_id, url=wanted.peer_url)
        yield MachineFinding(
            Coded(
                "adopt-peer-url-differs",
                "its peer URL is {found}, not {wanted}",
                found=own,
                wanted=wanted.peer_url,
            ),
            fix,
        )
    advertised = found.member.client_urls if found.member else found.client.urls
    port = endpoint(found.client.listens[0])[1]
    if port != endpoint(wanted.client_url)[1]:
        yield MachineFinding(
            Coded("adopt-client-port-differs", "its client port is {port}", port=port),
            Remedy("set {edit}", edit=Edit("etcd_port", port, wanted.name or "")),
        )
    elif endpoint(wanted.client_url) not in map(endpoint, advertised) and own == wanted.peer_url:
        yield MachineFinding(
            Coded(
                "adopt-client-url-differs",
                "it advertises {advertised} to clients, not {client_url}",
                advertised=", ".join(advertised),
                client_url=wanted.client_url,
            ),
            adoption_ways.advertise(wanted.client_url),
        )
    if wanted.peer_urls is None:
        return
    listed = {endpoint(url) for url in wanted.peer_urls}
    for member in found.members:
        if member.id != found.member_id and endpoint(member.peer_url) not in listed:
            yield MachineFinding(
                Coded(
                    "adopt-member-undeclared",
                    "the {inventory} does not list the member {label} at {peer_url}",
                    label=member.label,
                    peer_url=member.peer_url,
                ),
                by_hand(
                    Action.OTHER,
                    Text("add its {host}; {remove}", remove=adoption_ways.remove_member(member.id)),
                ),
            )


def _listener_mismatches(found: Found, wanted: Wanted) -> Iterator[MachineFinding]:
    if wanted.listens is None:
        return
    # Skip listeners on a port that the adopted member would not use, because `_address_mismatches`
    # already reports a port that differs.
    ports = {endpoint(url)[1] for url in wanted.listens}
    urls = [url for url in found.client.listens + found.peer.listens if endpoint(url)[1] in ports]
    if closing := find_closed_urls(urls, wanted.listens):
        yield MachineFinding(
            Coded(
                "adopt-listener-closed",
                "it listens on {closing}, which would be closed",
                closing=", ".join(closing),
            ),
            Remedy(
                'set {etcd_listen_address:"0.0.0.0"}',
                edit=Edit("etcd_listen_address", "0.0.0.0"),  # noqa: S104
            ),
        )
    metrics = found.settings.get("listen-metrics-urls", "")
    if metrics and find_closed_urls(metrics.split(","), wanted.listens):
        yield MachineFinding(
            Coded(
                "adopt-metrics-closed",
                "it serves metrics on {metrics}, which would be closed",
                metrics=metrics,
            ),
            Remedy(
                "add listen-metrics-urls to {options}, with the address 0.0.0.0 if it differs"
                " between {hosts}",
                options=Edit("etcd_options", EditKind.SET),
            ),
        )


def find_closed_urls(before: Iterable[str], after: Iterable[str]) -> list[str]:
    """Return the URLs in `before` that etcd does not serve once it listens on `after`."""
    kept = set(map(bind_address, after))
    wide = {port for host, port in kept if host in EVERYWHERE}
    return [
        url for url in before if bind_address(url) not in kept and bind_address(url)[1] not in wide
    ]


def _certificate_mismatches(found: Found, wanted: Wanted) -> Iterator[MachineFinding]:
    client = found.client
    if wanted.names is not None and (names := _find_missing(client.names, wanted.names)):
        yield MachineFinding(
            Coded(
                "adopt-cert-names-lost",
                "clients may use names that only its present certificate has ({names})",
                names=", ".join(names),
            ),
            Remedy(
                "add {names} to {cert_names}",
                cert_names=Edit("etcd_cert_names", EditKind.SET),
                names=_quote_all(names),
            ),
        )
    trusted = certificates_in(wanted.ca_pem or "")
    if wanted.ca_pem is not None and _find_missing(certificates_in(client.ca_pem), trusted):
        yield MachineFinding(
            Coded(
                "adopt-ca-undeclared",
                "it trusts a CA that the {inventory} does not ({ca})",
                ca=client.ca,
            ),
            Remedy(
                "set {ca_cert} to the whole text of that file, and keep `external` in"
                " {etcd_ca_trusted} if that is set",
                ca_cert=Edit("etcd_ca_cert", EditKind.SET),
            ),
        )
    elif wanted.signer_pem not in (None, *(client.issuers or certificates_in(client.ca_pem))):
        yield MachineFinding(
            Coded(
                "adopt-signer-differs",
                "another CA than that of {cert} would sign, which clients may not trust",
                cert=client.cert,
            ),
            Remedy(
                "let that CA sign ({ca_signing}, with its {etcd_ca_key} or without a key), and"
                " rotate the CA after the adoption",
                ca_signing=Edit("etcd_ca_signing", "external"),
            ),
        )
    revoked = client.revoked + found.peer.revoked
    if wanted.revoked is not None and (serials := _find_missing(revoked, wanted.revoked)):
        yield MachineFinding(
            Coded(
                "adopt-revocations-lost", "certificates that it has revoked would be accepted again"
            ),
            Remedy(
                "add {serials} to {revoked}",
                revoked=Edit("etcd_revoked", EditKind.SET),
                serials=_quote_all(serials),
            ),
        )
    address = endpoint(wanted.peer_url)[0]
    has_address = {address, f"*.{address.partition('.')[2]}"} & {*client.names}
    if wanted.keeps_certificate and not (client.is_for_clients and has_address):
        yield MachineFinding(
            Coded(
                "adopt-certificate-unusable",
                "{cert} cannot be kept for both ports: it needs {address} and clientAuth",
                cert=client.cert,
                address=address,
            ),
            Remedy(
                "set {ca_key}, so that it gets a new one; without that key, {move}",
                ca_key=Edit("etcd_ca_key", EditKind.SET),
                move=aside(MOVE),
            ),
        )


def _admission_mismatches(found: Found, wanted: Wanted) -> Iterator[MachineFinding]:
    """Yield a finding for each flag with which this member would reject adopted members.

    Members are adopted one at a time, so the remaining ones must accept the new certificates.
    """
    if wanted.keeps_certificate and found.client.cert_pem == found.peer.cert_pem:
        return
    hostnames = found.client.names if wanted.keeps_certificate else wanted.names
    own = {
        "peer-cert-allowed-cn": None if wanted.name is None else (wanted.name,),
        "peer-cert-allowed-hostname": hostnames,
        "client-cert-allowed-hostname": hostnames,
    }
    for flag, names in own.items():
        allowed = found.settings.get(flag)
        if allowed and names is not None and not {*allowed.lower().split(",")} & {*names}:
            fix = adoption_ways.delete_setting(flag)
            if flag.endswith("hostname") and not wanted.keeps_certificate:
                add = Text(
                    "add {name} to {etcd_cert_names}", name=_quote_all(allowed.split(",")[:1])
                )
                fix = Remedy("{add}, or {delete}", add=Manual(Action.OTHER, add), delete=aside(fix))
            yield MachineFinding(
                Coded(
                    "adopt-members-not-admitted",
                    "{flag} admits only {allowed}, so it would refuse adopted members",
                    flag=flag,
                    allowed=allowed,
                ),
                fix,
            )


def _find_missing(present: Iterable[str], declared: Iterable[str]) -> list[str]:
    return sorted({*present} - {*declared})


def _quote_all(words: Iterable[str]) -> str:
    return ", ".join(f'"{word}"' for word in words)
