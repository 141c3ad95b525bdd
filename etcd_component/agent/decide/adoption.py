"""Whether a running etcd can be adopted, and whether an inventory describes it.

No client may be cut off, so whatever a client may rely on must stay.
"""

from __future__ import annotations

import ipaddress
import posixpath
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.advice.clients import BEFORE_UPGRADE
from etcd_component.advice.text import Text, either, parameter
from etcd_component.agent.decide import adoption_access, adoption_services, quota, table
from etcd_component.agent.decide.found import Found, Wanted, certificates_in
from etcd_component.agent.decide.operations import Operation, Trouble
from etcd_component.agent.system.finding import Finding
from etcd_component.agent.system.paths import Paths
from etcd_component.etcd_api.members import NOSPACE
from etcd_component.etcd_api.versions import minor_of, older

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

FLOOR, NEWEST_MINOR = "3.5.26", "3.7"
"""The supported releases, as in `model.releases`."""
EVERYWHERE = frozenset({"0.0.0.0", "::"})  # noqa: S104
"""In Go either of them covers IPv4 and IPv6."""
RESTORE = Text(
    "save a snapshot (`etcdctl snapshot save FILE`), create a new cluster with `{restore}`, and"
    " move the clients to it",
    restore=parameter("etcd_restore", {"from": "FILE", "number": 1}),
)
NOTHING_RUNS = Finding(
    "no etcd runs on this machine",
    Text(
        "start it, or correct the address. If etcd is part of another program, as in k3s,"
        " {restore}",
        restore=RESTORE,
    ),
)
_FIRST = "with the tool that manages it now, one member after another"


def endpoint(url: str) -> tuple[str, int]:
    """Host and port of a URL in canonical form; the port is 0 if it has none."""
    try:
        parts = urlsplit(url)
        host, port = parts.hostname or "", parts.port or 0
    except ValueError:
        return url, 0
    try:
        return str(ipaddress.ip_address(host)), port
    except ValueError:
        return host, port


def listener(url: str) -> tuple[str, int]:
    """The address and the port that etcd binds to for a URL."""
    host, port = endpoint(url)
    return "127.0.0.1" if host == "localhost" else host, port


def is_in_the_way(found: Found, ports: Iterable[int], data_dir: str) -> bool:
    """Whether a running etcd has one of the ports, or the data directory, of a new member."""
    own = {endpoint(url)[1] for url in found.client.listens + found.peer.listens}
    return not own.isdisjoint(ports) or found.data_dir == data_dir


def choose(running: Sequence[Found], wanted: Wanted) -> Found | Finding:
    """The etcd of a machine that an instance stands for, or why there is none.

    It may be of another cluster, which `mismatches` reports.
    """
    if not running:
        return NOTHING_RUNS
    port = endpoint(wanted.peer_url)[1]
    of_cluster = [found for found in running if found.cluster_id == wanted.cluster_id]
    candidates = of_cluster or running
    at_port = [each for each in candidates if port in {endpoint(url)[1] for url in each.peer_urls}]
    if at_port or len(candidates) == 1:
        chosen = max(at_port or candidates, key=lambda found: bool(found.unit))
        return _taken_unit(running, chosen, wanted) or chosen
    names = ", ".join(f"{found.name} at {','.join(found.peer_urls)}" for found in candidates)
    return Finding(
        f"none of the etcds on this machine ({names}) has the peer port {port}",
        Text("correct {etcd_adopt} and {etcd_peer_port}; `etcd-cluster inspect` prints both"),
    )


def _taken_unit(running: Sequence[Found], chosen: Found, wanted: Wanted) -> Finding | None:
    """The adoption would replace that unit, and so stop a member of another cluster."""
    unit = Paths(wanted.cluster).unit if wanted.cluster else chosen.unit
    if chosen.unit == unit or all(found.unit != unit for found in running):
        return None
    return Finding(
        f"{unit} runs another etcd, and cluster {wanted.cluster} would replace that unit",
        either(
            "give this cluster another name with etcd_cluster", "give the resource another name"
        ),
    )


# ---- obstacles


def obstacles(found: Found) -> list[Finding]:
    """Why a member cannot be adopted with any inventory, each with the way that works."""
    if found.container:
        return [Finding(f"etcd runs in {found.container}", RESTORE)]
    if not found.unit:
        problem = f"etcd (process {found.pid}) is not run by a service of systemd"
        return [Finding(problem, Text("let a service start it, or {restore}", restore=RESTORE))]
    if found.unreadable:
        fix = Text(
            "write the settings that it runs with as plain `key: value` lines, or {restore}",
            restore=RESTORE,
        )
        return [Finding(f"the settings of {found.unit} are unknown: {found.unreadable}", fix)]
    # Without TLS or in an old release, the API is not asked or answers differently.
    basic = [*_release(found), *_transport(found)]
    return [*basic, *_layout(found), *(() if basic else _cluster(found))]


def _release(found: Found) -> Iterator[Finding]:
    if found.version and older(found.version, FLOOR):
        yield Finding(
            f"etcd {found.version} is older than {FLOOR}",
            Text(
                "upgrade it {first}, or {restore}. Either way, {patroni}",
                first=_FIRST,
                restore=RESTORE,
                patroni=BEFORE_UPGRADE,
            ),
        )
    elif older(NEWEST_MINOR, minor_of(found.version)) or "-" in found.version:
        yield Finding(
            f"etcd {found.version} is not a supported release",
            f"use a later release of this program, or run a release of etcd {NEWEST_MINOR}",
        )


def _transport(found: Found) -> Iterator[Finding]:
    is_complete = True
    for kind, port in (("client", found.client), ("peer", found.peer)):
        plain = [url for url in port.listens if not url.startswith("https://")]
        if len(plain) == len(port.listens):
            yield Finding(
                f"the {kind} port has no TLS",
                Text("turn TLS on {first}, or {restore}", first=_FIRST, restore=RESTORE),
            )
        elif plain:
            yield Finding(
                f"{plain[0]} serves without TLS, and would be closed",
                f"move its users to https, and delete it from listen-{kind}-urls {_FIRST}",
            )
        elif not (port.ca_pem and port.cert_pem):
            flag = "trusted-ca-file" if kind == "client" else "peer-trusted-ca-file"
            yield Finding(
                f"the {kind} port has no certificate or no trusted CA, so it admits {kind}s without"
                " a certificate",
                f"give every {kind} a certificate of the members' CA, and set {flag} {_FIRST}",
            )
        else:
            continue
        is_complete = False
    client_cas, peer_cas = map(certificates_in, (found.client.ca_pem, found.peer.ca_pem))
    if is_complete and {*client_cas} != {*peer_cas}:
        yield Finding(
            f"clients and peers have separate CAs ({found.client.ca}, {found.peer.ca}), but an"
            " adopted member has one certificate for both ports",
            Text(
                "put all CAs into both files {first}, or {restore}", first=_FIRST, restore=RESTORE
            ),
        )


def _layout(found: Found) -> Iterator[Finding]:
    settings, usual = found.settings, f"{found.data_dir}/member/wal"
    if posixpath.normpath(settings.get("wal-dir", usual)) != usual:
        yield Finding(
            f"the WAL is in {settings['wal-dir']}, apart from the data",
            f"one member after another: stop it, move that directory to {usual}, delete wal-dir"
            " from its settings, and start it",
        )
    if found.beside_data:
        yield Finding(
            f"its data directory {found.data_dir} also holds {', '.join(found.beside_data[:5])},"
            " which only etcd could read afterwards, and a removal of the member would delete",
            "move that away; or one member after another: stop it, move `member` into a directory"
            " of its own, set data-dir to that, and start it",
        )
    if found.is_on("force-new-cluster"):
        yield Finding(
            "force-new-cluster is set, so its next start removes all other members",
            "delete that setting, and restart it",
        )
    if "listen-client-http-urls" in settings:
        yield Finding(
            f"{settings['listen-client-http-urls']} serves only HTTP, and would be closed",
            f"move its users to the client port, and delete listen-client-http-urls {_FIRST}",
        )
    if len(found.peer_urls) > 1:
        yield Finding(
            f"it has several peer URLs ({', '.join(found.peer_urls)})",
            "keep one of them with `etcdctl member update`",
        )
    for kind, port in (("client", found.client), ("peer", found.peer)):
        if len({endpoint(url)[1] for url in port.listens}) > 1:
            yield Finding(
                f"it has several {kind} ports ({', '.join(port.listens)})",
                f"move their users to one, and close the others {_FIRST}",
            )


def _cluster(found: Found) -> Iterator[Finding]:
    if found.alarms == (NOSPACE,):
        # No stack has root's login yet, as after the loss of a state.
        fix = table.remedy_for(Operation.ADOPTION, Trouble.LOST_STATE, Trouble.NOSPACE_HISTORY)
        yield Finding(f"the member is unhealthy: {found.unhealthy}", fix)
    elif found.unhealthy or not found.cluster_id:
        yield Finding(
            f"the member is unhealthy: {found.unhealthy or 'it has not answered'}",
            Text(
                "repair it first (`journalctl -u {unit}`, `etcdctl alarm list`); if the quorum is"
                " lost for good, restore a copy of {data_dir}/member/snap/db into a new cluster"
                " with {etcd_restore}",
                unit=found.unit,
                data_dir=found.data_dir,
            ),
        )
    for member in found.members:
        if not member.started:
            yield Finding(
                f"the member at {member.peer_url} was added, but has never started",
                f"start it, or run `etcdctl member remove {member.id:x}`",
            )
    # No other tool manages a member of ours, so the adoption itself ends that change.
    if not found.installed and minor_of(found.cluster_version) not in {"", minor_of(found.version)}:
        yield Finding(
            f"it runs etcd {found.version} in a cluster of {minor_of(found.cluster_version)}",
            f"finish that change of the version {_FIRST}",
        )
    if found.access.enabled and found.is_on("client-cert-auth"):
        yield Finding(
            "clients may log in by the name of their certificate (client-cert-auth), and would be"
            " refused",
            f"give every client a password, and set client-cert-auth to false {_FIRST};"
            " certificates are still required then",
        )
    elif found.access.problem:
        yield Finding(
            Text("its gRPC gateway does not answer ({problem})", problem=found.access.problem),
            "set enable-grpc-gateway to true, and give it a certificate that allows clientAuth,"
            f" {_FIRST}",
        )


# ---- mismatches


def mismatches(found: Found, wanted: Wanted) -> list[Finding]:
    """Where an inventory does not describe a member, each with the edit.

    Empty for a member whose cluster is unknown, which always has `obstacles`.
    """
    if not found.cluster_id:
        return []
    if found.cluster_id != wanted.cluster_id:
        problem = f"{found.name} is a member of cluster {found.cluster_hex}"
        fix = Text(
            'correct the address, or set {etcd_adopt:"{cluster_hex}"}',
            cluster_hex=found.cluster_hex,
        )
        return [Finding(f"{problem}, not of {wanted.cluster_id:x}", fix)]
    return [
        *_identity(found, wanted),
        *_quota(found, wanted),
        *_addresses(found, wanted),
        *_listeners(found, wanted),
        *_certificates(found, wanted),
        *_admission(found, wanted),
        *adoption_access.mismatches(found, wanted),
        *adoption_services.mismatches(found, wanted),
    ]


def _identity(found: Found, wanted: Wanted) -> Iterator[Finding]:
    if found.data_dir != wanted.data_dir:
        yield Finding(
            f"its data is in {found.data_dir}",
            Text("set {etcd_data:{data_dir}}", data_dir=found.data_dir),
        )
    if wanted.version not in {None, "", found.version}:
        yield Finding(
            f"it runs etcd {found.version}, not {wanted.version}",
            Text(
                'set {etcd_version:"{version}"}, and change it after the adoption; all members'
                " must run the same release",
                version=found.version,
            ),
        )
    if found.member and wanted.is_learner not in {None, found.member.is_learner}:
        is_learner = found.member.is_learner
        yield Finding(
            f"it is a {'learner' if is_learner else 'voter'}",
            Text("set {etcd_learner:{flag}} on its {host}", flag=str(is_learner).lower()),
        )
    ours = found.installed
    if ours and wanted.name not in {None, ours.name}:
        yield Finding(
            f"it is installed as {ours.name}",
            Text(
                "{rename} {etcd_seq:{seq}} on its {host}",
                rename=either(
                    f"set etcd_cluster: {ours.cluster}, and",
                    f'name the resource "{ours.cluster}", and set',
                ),
                seq=ours.name.rpartition("-")[2],
            ),
        )


def _quota(found: Found, wanted: Wanted) -> Iterator[Finding]:
    if not quota.fits(found.database_size, wanted.quota or 0):
        yield Finding(
            Text(
                "its database has {size} MiB and {etcd_quota} is {quota} MiB, so the cluster would"
                " refuse writes",
                size=found.database_size >> 20,
                quota=(wanted.quota or 0) >> 20,
            ),
            Text("set {enough} or more", enough=quota.enough_for(found.database_size)),
        )


def _addresses(found: Found, wanted: Wanted) -> Iterator[Finding]:
    own, (address, peer_port) = found.peer_urls[0], endpoint(found.peer_urls[0])
    if own != wanted.peer_url:
        fix: str = Text(
            "use {address} as the {key}, with {etcd_peer_port:{peer_port}}",
            key=either("host's key", "node's address"),
            address=address,
            peer_port=peer_port,
        )
        if (address, peer_port) == endpoint(wanted.peer_url):
            fix = f"run `etcdctl member update {found.member_id:x} --peer-urls {wanted.peer_url}`"
        yield Finding(f"its peer URL is {own}, not {wanted.peer_url}", fix)
    advertised = found.member.client_urls if found.member else found.client.urls
    port = endpoint(found.client.listens[0])[1]
    if port != endpoint(wanted.client_url)[1]:
        yield Finding(f"its client port is {port}", Text("set {etcd_port:{port}}", port=port))
    elif endpoint(wanted.client_url) not in map(endpoint, advertised) and own == wanted.peer_url:
        yield Finding(
            f"it advertises {', '.join(advertised)} to clients, not {wanted.client_url}",
            f"once all clients can reach {wanted.client_url}, add it to advertise-client-urls"
            f" {_FIRST}",
        )
    if wanted.peer_urls is None:
        return
    listed = {endpoint(url) for url in wanted.peer_urls}
    for member in found.members:
        if member.id != found.member_id and endpoint(member.peer_url) not in listed:
            yield Finding(
                Text(
                    "the {inventory} does not list the member {label} at {peer_url}",
                    label=member.label,
                    peer_url=member.peer_url,
                ),
                Text(
                    "add its {host}; if it is gone for good, run `etcdctl member remove {id:x}`",
                    id=member.id,
                ),
            )


def _listeners(found: Found, wanted: Wanted) -> Iterator[Finding]:
    if wanted.listens is None:
        return
    # Another port has been reported.
    ports = {endpoint(url)[1] for url in wanted.listens}
    urls = [url for url in found.client.listens + found.peer.listens if endpoint(url)[1] in ports]
    if closing := closed(urls, wanted.listens):
        yield Finding(
            f"it listens on {', '.join(closing)}, which would be closed",
            Text('set {etcd_listen_address:"0.0.0.0"}'),
        )
    metrics = found.settings.get("listen-metrics-urls", "")
    if metrics and closed(metrics.split(","), wanted.listens):
        yield Finding(
            f"it serves metrics on {metrics}, which would be closed",
            Text(
                "add listen-metrics-urls to {etcd_options}, with the address 0.0.0.0 if it differs"
                " between {hosts}"
            ),
        )


def closed(before: Iterable[str], after: Iterable[str]) -> list[str]:
    """The URLs that etcd listens on before, and no longer after."""
    kept = set(map(listener, after))
    wide = {port for host, port in kept if host in EVERYWHERE}
    return [url for url in before if listener(url) not in kept and listener(url)[1] not in wide]


def _certificates(found: Found, wanted: Wanted) -> Iterator[Finding]:
    client = found.client
    if wanted.names is not None and (names := _missing(client.names, wanted.names)):
        yield Finding(
            f"clients may use names that only its present certificate has ({', '.join(names)})",
            Text("add {names} to {etcd_cert_names}", names=_quoted(names)),
        )
    trusted = certificates_in(wanted.ca_pem or "")
    if wanted.ca_pem is not None and _missing(certificates_in(client.ca_pem), trusted):
        yield Finding(
            Text("it trusts a CA that the {inventory} does not ({ca})", ca=client.ca),
            Text(
                "set {etcd_ca_cert} to the whole text of that file, and keep `external` in"
                " {etcd_ca_trusted} if that is set"
            ),
        )
    elif wanted.signer_pem not in (None, *(client.issuers or certificates_in(client.ca_pem))):
        yield Finding(
            f"another CA than that of {client.cert} would sign, which clients may not trust",
            Text(
                "let that CA sign ({etcd_ca_signing:external}, with its {etcd_ca_key} or without a"
                " key), and rotate the CA after the adoption"
            ),
        )
    revoked = client.revoked + found.peer.revoked
    if wanted.revoked is not None and (serials := _missing(revoked, wanted.revoked)):
        yield Finding(
            "certificates that it has revoked would be accepted again",
            Text("add {serials} to {etcd_revoked}", serials=_quoted(serials)),
        )
    address = endpoint(wanted.peer_url)[0]
    has_address = {address, f"*.{address.partition('.')[2]}"} & {*client.names}
    if wanted.keeps_certificate and not (client.is_for_clients and has_address):
        yield Finding(
            f"{client.cert} cannot be kept for both ports: it needs {address} and clientAuth",
            Text("set {etcd_ca_key}, or replace that certificate {first}", first=_FIRST),
        )


def _admission(found: Found, wanted: Wanted) -> Iterator[Finding]:
    """Members that are not yet adopted must admit the certificates of those that are."""
    if wanted.keeps_certificate and found.client.cert_pem == found.peer.cert_pem:
        return
    own = {
        "peer-cert-allowed-cn": None if wanted.name is None else (wanted.name,),
        "peer-cert-allowed-hostname": wanted.names,
        "client-cert-allowed-hostname": wanted.names,
    }
    for flag, names in own.items():
        allowed = found.settings.get(flag)
        if allowed and names is not None and not {*allowed.lower().split(",")} & {*names}:
            fix = f"delete {flag} {_FIRST}"
            if flag.endswith("hostname"):
                fix = Text(
                    "add {split} to {etcd_cert_names}, or {fix}",
                    split=_quoted(allowed.split(",")[:1]),
                    fix=fix,
                )
            yield Finding(f"{flag} admits only {allowed}, so it would refuse adopted members", fix)


def _missing(present: Iterable[str], declared: Iterable[str]) -> list[str]:
    return sorted({*present} - {*declared})


def _quoted(words: Iterable[str]) -> str:
    return ", ".join(f'"{word}"' for word in words)
