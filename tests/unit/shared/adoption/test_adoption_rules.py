"""What cannot be adopted, and where an inventory does not describe a running member."""

from __future__ import annotations

from dataclasses import replace

import pytest

from dev.authority import unlocked
from etcd_component.etcd_api.members import Member
from etcd_component.plan.adoption.wanted_member import wanted
from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.adoption import adoption
from etcd_component.shared.adoption.adoption import choose, mismatches, obstacles
from etcd_component.shared.adoption.adoption_ways import MOVE
from etcd_component.shared.adoption.found import (
    OURS,
    REFUSED,
    Access,
    Installed,
    Wanted,
)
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
    return mismatches(running, wanted(cluster, cluster.instances[0]))


@pytest.mark.parametrize(
    ("running", "problem", "way"),
    [
        (found(container="a snap", unit=""), "runs in a snap", MOVE),
        (found(unit=""), "not run by a service", MOVE),
        (found(unreadable="line 3"), "are unknown: line 3", MOVE),
        (found(version="3.5.10"), "older than 3.5.11", MOVE),
        (found(version="3.4.23", cluster_id=0), "older than 3.5.11", MOVE),
        (found(version=NEXT_RELEASE), "not a supported release", MOVE),
        (found(version="3.7.0-rc.1"), "not a supported release", MOVE),
        (found(client=PLAIN, cluster_id=0), "client port has no TLS", MOVE),
        (found(peer={"listens": ("http://10.0.0.1:2380",)}), "peer port has no TLS", MOVE),
        (
            found(client={"listens": (url(1, 2379), "http://127.0.0.1:2379")}),
            "http://127.0.0.1:2379 serves without TLS",
            "listen-client-urls",
        ),
        (found(client={"ca_pem": ""}), "clients without a certificate", "set trusted-ca-file"),
        (found(peer={"ca_pem": OTHER_CA.pem}), "separate CAs", MOVE),
        (found(settings={"wal-dir": "/wal"}), "WAL is in /wal", "/data/etcd/member/wal"),
        (found(settings={"force-new-cluster": "1"}), "force-new-cluster", "delete"),
        (found(settings={"listen-client-http-urls": url(1, 80)}), "only HTTP", MOVE),
        (found(client={"listens": (url(1, 2379), url(1, 4001))}), "several client ports", MOVE),
        (
            found(members=(replace(member(1), peer_urls=(url(1, 2380), url(9, 2380))),)),
            "several peer URLs",
            MOVE,
        ),
        (found(unhealthy="ALARM NOSPACE"), "unhealthy: ALARM NOSPACE", "repair it first"),
        (found(cluster_id=0, members=()), "has not answered", "repair it first"),
        (
            found(members=(member(1), Member(0xBEEF, "", (url(4, 2380),), ()))),
            "has never started",
            "member remove beef",
        ),
        (found(cluster_version="3.5.0"), "in a cluster of 3.5", "first update any Patroni"),
        (found(version="3.5.33", cluster_version="3.4.0"), "in a cluster of 3.4", MOVE),
        (found(peer={"listens": (url(1, 2380), "http://[::1]:2380")}), "without TLS", MOVE),
        (
            found(client={"listens": (url(1, 2479), *PLAIN["listens"]), "urls": PLAIN["listens"]}),
            "without TLS",
            MOVE,
        ),
        (found(client={"ca_pem": "", "cert_pem": "another"}), "clients without a", MOVE),
        (
            found(version="3.5.33", cluster_version="3.5.0", settings={"enable-v2": "true"}),
            "API v2 is on",
            MOVE,
        ),
        (found(peer={"ca_pem": ""}), "peers without a certificate", MOVE),
        (found(beside_data=("dump",)), "also holds dump", "out of the directory"),
        (found(beside_data=("w",), settings={"wal-dir": "/data/etcd/w"}), "WAL is", "stop etcd"),
        (found(settings={"client-cert-auth": "true"}), "name of their certificate", "password"),
        (found(access=Access(problem="404")), "gateway does not answer (404)", "grpc-gateway"),
    ],
)
def test_an_obstacle_has_its_way(running, problem, way):
    (finding,) = obstacles(running)
    assert problem in finding.problem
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


# The member, the variables that do not describe it, a part of the fix, and those that do.
@pytest.mark.parametrize(
    ("running", "wrong", "fix", "right"),
    [
        (found(), {"etcd_adopt": "abc", "etcd_data": "/srv/a"}, 'etcd_adopt: "12e45678"', {}),
        (found(data_dir="/srv/a"), {}, "etcd_data: /srv/a", {"etcd_data": "/srv/a"}),
        (found(), {"etcd_version": "3.6.14"}, 'etcd_version: "3.6.16"', {}),
        (found(database_size=12 << 30), {}, "etcd_quota: 15362MiB", {"etcd_quota": "15362MiB"}),
        (found(), {"etcd_port": 2479}, "etcd_port: 2379", {}),
        (found(size=1), {"size": 1, "etcd_peer_port": 2480}, "etcd_peer_port: 2380", {"size": 1}),
        (found(), {"size": 2}, "member remove a3", {}),
        (
            found(client={"listens": (url(1, 2379), "https://[::1]:2379")}),
            {},
            "etcd_listen_address",
            {"etcd_listen_address": "0.0.0.0"},
        ),
        (
            found(peer={"listens": ("https://0.0.0.0:2380",)}),
            {},
            "etcd_listen_address",
            {"etcd_listen_address": "::"},
        ),
        (
            found(settings={"listen-metrics-urls": "http://10.0.0.1:2381"}),
            {},
            "listen-metrics-urls",
            {"etcd_options": {"listen-metrics-urls": "http://0.0.0.0:2381"}},
        ),
        (
            found(client={"names": ("10.0.0.1", "db.example.com")}),
            {},
            '"db.example.com" to etcd_cert_names',
            {"etcd_cert_names": ["db.example.com"]},
        ),
        (
            found(client={"ca_pem": CA.pem + OTHER_CA.pem}),
            {},
            "set etcd_ca_cert",
            {"etcd_ca_cert": OTHER_CA.pem + CA.pem} | KEY,
        ),
        (found(), {"etcd_ca_cert": None}, "set etcd_ca_cert", {}),
        (
            found(),
            {"etcd_ca_trusted": ["external", 1], "etcd_ca_signing": 1},
            "let that CA sign",
            {"etcd_ca_trusted": ["external", 1], "etcd_ca_signing": "external"} | KEY,
        ),
        (found(peer={"revoked": ("a1b",)}), {}, '"a1b"', {"etcd_revoked": ["0A:1B"]}),
        (found(client={"is_for_clients": False}), {}, "set etcd_ca_key", KEY),
        (found(settings={"peer-cert-allowed-cn": "peer"}), KEY, "delete peer-cert-allowed-cn", {}),
        (
            found(settings={"peer-cert-allowed-hostname": "peers"}),
            KEY,
            '"peers" to etcd_cert_names',
            KEY | {"etcd_cert_names": ["peers"]},
        ),
        (
            found(origin=OURS, installed=Installed("db", "db-1", "a")),
            {},
            "etcd_cluster: db, and etcd_seq: 1",
            {"etcd_cluster": "db"},
        ),
        (found(), {"etcd_unmanaged_access": "remove"}, "delete that line", {}),
        (found(), {"etcd_auth": False}, "delete etcd_auth", {"etcd_auth": True}),
        (found(access=OFF), {"etcd_auth": True}, "delete etcd_auth until", {"etcd_auth": False}),
        (found(access=USED), user(), "its present password", user(password="word")),
        (
            found(access=replace(USED, wrong_passwords=("app",))),
            user(password="word"),
            "its present password",
            {},
        ),
        (found(access=USED), user(["root"], password="word"), "add that to its roles", {}),
        (found(access=USED), role("read"), "add that to the role", role(prefix="")),
        (found(access=USED), role(prefix="/app/a"), "add that to the role", role(prefix="/a")),
        (found(access=USED), role(key="/app/"), "to the role", role(range=["/app/", "/app0"])),
    ],
)
def test_a_mismatch_has_an_edit_that_removes_it(running, wrong, fix, right):
    (finding,) = compared(running, wrong)
    assert fix in finding.fix
    assert compared(running, right) == []


@pytest.mark.parametrize(
    ("running", "problem"),
    [
        (found(access=Access(True)), "root's password is unknown"),
        (found(access=Access(True, REFUSED)), "refuses the given password for root"),
        (found(access=Access(True, REFUSED, "/p")), "refuses the password in /p for root"),
        (found(members=(replace(member(1), is_learner=True),)), "it is a learner"),
        (
            found(members=(replace(member(1), client_urls=(url(9, 2379),)),)),
            "advertises https://10.0.0.9:2379",
        ),
    ],
)
def test_other_mismatches(running, problem):
    (finding,) = compared(running, {})
    assert problem in finding.problem


def test_a_certificate_that_is_kept_gains_no_name_from_the_inventory():
    running = found(peer={"cert_pem": "another"}, settings={"peer-cert-allowed-hostname": "peers"})
    (finding,) = compared(running, {"etcd_cert_names": ["peers"]})
    assert "delete peer-cert-allowed-hostname" in finding.fix
    assert "etcd_cert_names" not in finding.fix


def test_our_own_member_needs_no_root_password_but_those_of_its_users():
    ours = Installed("etcd", "etcd-1", "a", users=("app",))
    running = found(origin=OURS, installed=ours, access=Access(True))
    assert compared(running, {}) == []
    assert "app exists" in compared(running, user())[0].problem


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
    assert "has the peer port 2380" in choose([other, other], asked).problem
    assert choose([], asked) is adoption.NOTHING_RUNS


def test_the_unit_of_another_running_etcd_is_not_taken():
    asked = Wanted(CLUSTER_ID, url(1, 2380), url(1, 2379), "/data/etcd", cluster="etcd")
    own, other = found(unit="events.service"), found(pid=701, cluster_id=2)
    refusal = choose([own, other], asked)
    assert "etcd.service runs another etcd" in refusal.problem
    assert "etcd_cluster" in refusal.fix
    assert choose([own, other], replace(asked, cluster="events")) is own
