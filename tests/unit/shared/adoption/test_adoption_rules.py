"""What cannot be adopted, and where an inventory does not describe a running member."""

from __future__ import annotations

from dataclasses import replace

import pytest

from dev.authority import unlocked
from etcd_component.etcd_api.members import Member
from etcd_component.plan.adoption.wanted_member import from_instance
from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.adoption import adoption
from etcd_component.shared.adoption.adoption import choose, mismatches, obstacles
from etcd_component.shared.adoption.adoption_ways import MOVE, move_wal, start_others
from etcd_component.shared.adoption.found import (
    OURS,
    REFUSED,
    Access,
    Installed,
    Wanted,
)
from tests.unit.helpers.codes import Code
from tests.unit.helpers.etcd.running import (
    ACCESS,
    CA,
    CLUSTER_ID,
    OTHER_CA,
    declared,
    found,
    member,
    url,
)
from tests.unit.helpers.model.unsupported import NEXT_RELEASE

PLAIN = {"listens": ("http://10.0.0.1:2379",)}
OFF = Access(False, is_listed=True)
USED = replace(
    ACCESS,
    users={"app": ("app",)},
    roles={"app": (RangePermission("readwrite", "/app/", "/app0"),)},
)
KEY = {"etcd_ca_key": unlocked(CA.key)}


def role(permission="readwrite", **scope):
    return {"etcd_roles": {"app": [{"permission": permission, **(scope or {"prefix": "/app/"})}]}}


def user(roles=("app",), **fields):
    return role() | {"etcd_users": {"app": {"roles": list(roles), **fields}}}


def compared(running, variables):
    cluster = declared(**variables)
    return mismatches(running, from_instance(cluster, cluster.instances[0]))


@pytest.mark.parametrize(
    ("running", "problem", "way"),
    [
        (
            found(container="a snap", unit=""),
            Code("adopt-in-container").saying("runs in a snap"),
            MOVE,
        ),
        (found(unit=""), Code("adopt-without-unit").saying("not run by a service"), MOVE),
        (
            found(unreadable="line 3"),
            Code("adopt-settings-unknown").saying("are unknown: line 3"),
            MOVE,
        ),
        (found(version="3.5.10"), Code("adopt-version-too-old").saying("older than 3.5.11"), MOVE),
        (
            found(version="3.4.23", cluster_id=0),
            Code("adopt-version-too-old", oldest="3.5.11"),
            MOVE,
        ),
        (
            found(version=NEXT_RELEASE),
            Code("adopt-version-unsupported").saying("not a supported release"),
            MOVE,
        ),
        (found(version="3.7.0-rc.1"), Code("adopt-version-unsupported"), MOVE),
        (
            found(client=PLAIN, cluster_id=0),
            Code("adopt-port-without-tls").saying("client port has no TLS"),
            MOVE,
        ),
        (
            found(peer={"listens": ("http://10.0.0.1:2380",)}),
            Code("adopt-port-without-tls", kind="peer"),
            MOVE,
        ),
        (
            found(client={"listens": (url(1, 2379), "http://127.0.0.1:2379")}),
            Code("adopt-listener-without-tls").saying("http://127.0.0.1:2379 serves without TLS"),
            "listen-client-urls",
        ),
        (
            found(client={"ca_pem": ""}),
            Code("adopt-without-trusted-ca").saying("clients without a certificate"),
            "set trusted-ca-file",
        ),
        (
            found(peer={"ca_pem": OTHER_CA.pem}),
            Code("adopt-separate-cas").saying("separate CAs"),
            MOVE,
        ),
        (
            found(settings={"wal-dir": "/wal"}),
            Code("adopt-wal-apart").saying("WAL is in /wal"),
            "/data/etcd/member/wal",
        ),
        (
            found(settings={"force-new-cluster": "1"}),
            Code("adopt-force-new-cluster").saying("force-new-cluster"),
            "delete",
        ),
        (
            found(settings={"listen-client-http-urls": url(1, 80)}),
            Code("adopt-http-listener").saying("only HTTP"),
            MOVE,
        ),
        (
            found(client={"listens": (url(1, 2379), url(1, 4001))}),
            Code("adopt-several-ports").saying("several client ports"),
            MOVE,
        ),
        (
            found(members=(replace(member(1), peer_urls=(url(1, 2380), url(9, 2380))),)),
            Code("adopt-several-peer-urls").saying("several peer URLs"),
            MOVE,
        ),
        (
            found(unhealthy="ALARM NOSPACE"),
            Code("adopt-member-unhealthy").saying("unhealthy: ALARM NOSPACE"),
            "repair it first",
        ),
        (
            found(cluster_id=0, members=()),
            Code("adopt-member-unhealthy", why="it has not answered"),
            start_others(found().unit),
        ),
        (
            found(members=(member(1), Member(0xBEEF, "", (url(4, 2380),), ()))),
            Code("adopt-member-never-started").saying("has never started"),
            "member remove beef",
        ),
        (
            found(cluster_version="3.5.0"),
            Code("adopt-during-upgrade").saying("in a cluster of 3.5"),
            "first update any Patroni",
        ),
        (
            found(version="3.5.33", cluster_version="3.4.0"),
            Code("adopt-during-upgrade", minor="3.4"),
            MOVE,
        ),
        (
            found(peer={"listens": (url(1, 2380), "http://[::1]:2380")}),
            Code("adopt-listener-without-tls"),
            MOVE,
        ),
        (
            found(client={"listens": (url(1, 2479), *PLAIN["listens"]), "urls": PLAIN["listens"]}),
            Code("adopt-listener-without-tls"),
            MOVE,
        ),
        (
            found(client={"ca_pem": "", "cert_pem": "another"}),
            Code("adopt-without-trusted-ca", kind="client"),
            MOVE,
        ),
        (
            found(version="3.5.33", cluster_version="3.5.0", settings={"enable-v2": "true"}),
            Code("adopt-api-v2").saying("API v2 is on"),
            MOVE,
        ),
        (found(peer={"ca_pem": ""}), Code("adopt-without-trusted-ca", kind="peer"), MOVE),
        (
            found(beside_data=("dump",)),
            Code("adopt-data-directory-shared").saying("also holds dump"),
            "out of the directory",
        ),
        (
            found(beside_data=("w",), settings={"wal-dir": "/data/etcd/w"}),
            Code("adopt-wal-apart"),
            move_wal("/data/etcd/member/wal"),
        ),
        (
            found(settings={"client-cert-auth": "true"}),
            Code("adopt-client-cert-auth").saying("name of their certificate"),
            "password",
        ),
        (
            found(access=Access(problem="404")),
            Code("adopt-gateway-unavailable").saying("gateway does not answer (404)"),
            "grpc-gateway",
        ),
    ],
)
def test_an_obstacle_has_its_way(running, problem, way):
    (finding,) = obstacles(running)
    assert finding == problem
    assert way in finding.fix


@pytest.mark.parametrize(
    "running",
    [
        found(),
        found(settings={"enable-v2": "true"}),
        found(version="3.5.11", cluster_version="3.5.0"),
        found(settings={"client-cert-auth": "true"}, access=OFF),
        found(settings={"wal-dir": "/data/etcd/member/wal/", "force-new-cluster": "false"}),
        found(client={"ca_pem": CA.pem + OTHER_CA.pem}, peer={"ca_pem": OTHER_CA.pem + CA.pem}),
    ],
)
def test_no_obstacle(running):
    assert obstacles(running) == []


# The member, the variables that do not describe it, the refusal, a part of its fix, and the
# variables that do. A fix that the code determines has its words in only one row.
@pytest.mark.parametrize(
    ("running", "wrong", "code", "fix", "right"),
    [
        (
            found(),
            {"etcd_adopt": "abc", "etcd_data": "/srv/a"},
            Code("adopt-cluster-id-differs"),
            'etcd_adopt: "12e45678"',
            {},
        ),
        (
            found(data_dir="/srv/a"),
            {},
            Code("adopt-data-directory-differs"),
            "etcd_data: /srv/a",
            {"etcd_data": "/srv/a"},
        ),
        (
            found(),
            {"etcd_version": "3.6.14"},
            Code("adopt-version-differs"),
            'etcd_version: "3.6.16"',
            {},
        ),
        (
            found(database_size=12 << 30),
            {},
            Code("adopt-over-quota"),
            "etcd_quota: 15362MiB",
            {"etcd_quota": "15362MiB"},
        ),
        (found(), {"etcd_port": 2479}, Code("adopt-client-port-differs"), "etcd_port: 2379", {}),
        (
            found(size=1),
            {"size": 1, "etcd_peer_port": 2480},
            Code("adopt-peer-url-differs"),
            "etcd_peer_port: 2380",
            {"size": 1},
        ),
        (found(), {"size": 2}, Code("adopt-member-undeclared"), "member remove a3", {}),
        (
            found(client={"listens": (url(1, 2379), "https://[::1]:2379")}),
            {},
            Code("adopt-listener-closed"),
            "etcd_listen_address",
            {"etcd_listen_address": "0.0.0.0"},
        ),
        (
            found(peer={"listens": ("https://0.0.0.0:2380",)}),
            {},
            Code("adopt-listener-closed"),
            "etcd_listen_address",
            {"etcd_listen_address": "::"},
        ),
        (
            found(settings={"listen-metrics-urls": "http://10.0.0.1:2381"}),
            {},
            Code("adopt-metrics-closed"),
            "listen-metrics-urls",
            {"etcd_options": {"listen-metrics-urls": "http://0.0.0.0:2381"}},
        ),
        (
            found(client={"names": ("10.0.0.1", "db.example.com")}),
            {},
            Code("adopt-cert-names-lost"),
            '"db.example.com" to etcd_cert_names',
            {"etcd_cert_names": ["db.example.com"]},
        ),
        (
            found(client={"ca_pem": CA.pem + OTHER_CA.pem}),
            {},
            Code("adopt-ca-undeclared"),
            "set etcd_ca_cert",
            {"etcd_ca_cert": OTHER_CA.pem + CA.pem} | KEY,
        ),
        (found(), {"etcd_ca_cert": None}, Code("adopt-ca-undeclared"), "", {}),
        (
            found(),
            {"etcd_ca_trusted": ["external", 1], "etcd_ca_signing": 1},
            Code("adopt-signer-differs"),
            "let that CA sign",
            {"etcd_ca_trusted": ["external", 1], "etcd_ca_signing": "external"} | KEY,
        ),
        (
            found(peer={"revoked": ("a1b",)}),
            {},
            Code("adopt-revocations-lost"),
            '"a1b"',
            {"etcd_revoked": ["0A:1B"]},
        ),
        (
            found(client={"is_for_clients": False}),
            {},
            Code("adopt-certificate-unusable"),
            "set etcd_ca_key",
            KEY,
        ),
        (
            found(settings={"peer-cert-allowed-cn": "peer"}),
            KEY,
            Code("adopt-members-not-admitted"),
            "delete peer-cert-allowed-cn",
            {},
        ),
        (
            found(settings={"peer-cert-allowed-hostname": "peers"}),
            KEY,
            Code("adopt-members-not-admitted"),
            '"peers" to etcd_cert_names',
            KEY | {"etcd_cert_names": ["peers"]},
        ),
        (
            found(origin=OURS, installed=Installed("db", "db-1", "a")),
            {},
            Code("adopt-name-differs"),
            "etcd_cluster: db, and etcd_seq: 1",
            {"etcd_cluster": "db"},
        ),
        (
            found(),
            {"etcd_unmanaged_access": "remove"},
            Code("adopt-removes-unmanaged"),
            "delete that line",
            {},
        ),
        (
            found(),
            {"etcd_auth": False},
            Code("adopt-auth-differs"),
            "delete etcd_auth",
            {"etcd_auth": True},
        ),
        (
            found(access=OFF),
            {"etcd_auth": True},
            Code("adopt-auth-differs"),
            "delete etcd_auth until",
            {"etcd_auth": False},
        ),
        (
            found(access=USED),
            user(),
            Code("adopt-user-password-missing"),
            "its present password",
            user(password="word"),
        ),
        (
            found(access=replace(USED, wrong_passwords=("app",))),
            user(password="word"),
            Code("adopt-user-password-wrong"),
            "its present password",
            {},
        ),
        (
            found(access=USED),
            user(["root"], password="word"),
            Code("adopt-user-role-lost"),
            "add that to its roles",
            {},
        ),
        (
            found(access=USED),
            role("read"),
            Code("adopt-permission-lost"),
            "add that to the role",
            role(prefix=""),
        ),
        (
            found(access=USED),
            role(prefix="/app/a"),
            Code("adopt-permission-lost"),
            "",
            role(prefix="/a"),
        ),
        (
            found(access=USED),
            role(key="/app/"),
            Code("adopt-permission-lost"),
            "",
            role(range=["/app/", "/app0"]),
        ),
    ],
)
def test_a_mismatch_has_an_edit_that_removes_it(running, wrong, code, fix, right):
    (finding,) = compared(running, wrong)
    assert finding == code
    assert fix in finding.fix
    assert compared(running, right) == []


@pytest.mark.parametrize(
    ("running", "problem"),
    [
        (
            found(access=Access(True)),
            Code("adopt-root-password-unknown").saying("root's password is unknown"),
        ),
        (
            found(access=Access(True, REFUSED)),
            Code("adopt-root-password-wrong").saying("refuses the given password for root"),
        ),
        (
            found(access=Access(True, REFUSED, "/p")),
            Code("adopt-root-password-wrong", source="the password in /p"),
        ),
        (
            found(members=(replace(member(1), is_learner=True),)),
            Code("adopt-role-differs").saying("it is a learner"),
        ),
        (
            found(members=(replace(member(1), client_urls=(url(9, 2379),)),)),
            Code("adopt-client-url-differs").saying("advertises https://10.0.0.9:2379"),
        ),
    ],
)
def test_other_mismatches(running, problem):
    (finding,) = compared(running, {})
    assert finding == problem


def test_a_certificate_that_is_kept_gains_no_name_from_the_inventory():
    running = found(peer={"cert_pem": "another"}, settings={"peer-cert-allowed-hostname": "peers"})
    (finding,) = compared(running, {"etcd_cert_names": ["peers"]})
    assert "delete peer-cert-allowed-hostname" in finding.fix
    assert "etcd_cert_names" not in finding.fix


def test_our_own_member_needs_no_root_password_but_those_of_its_users():
    ours = Installed("etcd", "etcd-1", "a", users=("app",))
    running = found(origin=OURS, installed=ours, access=Access(True))
    assert compared(running, {}) == []
    assert compared(running, user())[0] == Code("adopt-user-password-missing").saying("app exists")


def test_a_node_compares_only_what_it_was_given():
    running = found(access=Access(True), client={"names": ("other",), "revoked": ("1",)})
    assert mismatches(running, Wanted(CLUSTER_ID, url(1, 2380), url(1, 2379), "/data/etcd")) == []


def test_one_of_several_etcds_is_chosen_by_its_cluster_and_else_by_its_port():
    asked = Wanted(CLUSTER_ID, url(1, 2380), url(1, 2379), "/data/etcd")
    elsewhere = {"members": (), "peer": {"urls": (url(1, 2480),)}}
    own, at_port = found(**elsewhere), found(cluster_id=1)
    other = found(cluster_id=2, **elsewhere)
    assert choose([at_port, own], asked) is own
    assert choose([other, at_port], asked) is at_port
    assert choose([other], asked) is other
    assert choose([other, other], asked) == Code("adopt-peer-port-unmatched").saying(
        "has the peer port 2380"
    )
    assert choose([], asked) is adoption.NOTHING_RUNS


def test_the_unit_of_another_running_etcd_is_not_taken():
    asked = Wanted(CLUSTER_ID, url(1, 2380), url(1, 2379), "/data/etcd", cluster="etcd")
    own, other = found(unit="events.service"), found(pid=701, cluster_id=2)
    refusal = choose([own, other], asked)
    assert refusal == Code("adopt-unit-taken").saying("etcd.service runs another etcd")
    assert "etcd_cluster" in refusal.fix
    assert choose([own, other], replace(asked, cluster="events")) is own
