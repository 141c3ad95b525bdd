"""`etcd-cluster inspect`: its inventory loads and adopts the cluster, or it says why not."""

from __future__ import annotations

import getpass
import json
import sys
from dataclasses import replace

import pytest
import yaml

from etcd_component.cli.commands import inspect
from etcd_component.cli.main import main
from etcd_component.plan.adoption.setting_changes import changes
from etcd_component.render import backup
from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.adoption.found import OTHER, OURS, Access, Installed
from etcd_component.ssh import LoginSettings
from etcd_component.status.discovery.inspection import Inspection
from tests.unit.cli.inspections import SEQS, adopting, on, reported
from tests.unit.helpers.etcd.running import ACCESS, declared, found, loaded, member, url


def test_pigstys_cluster_needs_only_its_id_version_and_ca():
    text, cluster = adopting(found)
    assert cluster == declared()
    given = yaml.safe_load(text)["etcd"]["vars"]
    assert [*given] == ["etcd_cluster", "etcd_adopt", "etcd_version", "etcd_ca_cert"]
    assert 'etcd_adopt: "12e45678"\n' in text
    assert "# Root's password stays that of /etc/etcd/etcd.pass.\n" in text


def test_host_names_one_certificate_and_all_addresses():
    names = {1: "db-10", 2: "db-9", 3: "db-11"}

    def make(seq):
        client = {
            "listens": ("https://0.0.0.0:2379",),
            "names": ("db-9", *map("10.0.0.{}".format, SEQS)),
        }
        members = tuple(member(each, names[each]) for each in SEQS)
        fields = {
            "origin": OTHER,
            "data_dir": "/var/lib/etcd",
            "access": Access(False, is_listed=True),
        }
        return found(seq, client=client, name=names[seq], members=members, **fields)

    text, cluster = adopting(make)
    assert [(each.name, each.node.address) for each in cluster.instances] == [
        ("etcd-1", "10.0.0.2"),
        ("etcd-2", "10.0.0.1"),
        ("etcd-3", "10.0.0.3"),
    ]
    assert text.count("etcd_data") == text.count("etcd_listen_address") == 1
    assert "Authentication is off" in text
    assert "# This takes no backups." in text


def test_each_member_keeps_its_own_data_directory():
    directories = ["/var/lib/etcd", "/data/etcd", "/data/etcd"]

    def make(seq):
        directory = directories[seq - 1]
        return found(seq, data_dir=directory, settings={"data-dir": directory})

    assert [each.data_dir for each in adopting(make)[1].instances] == directories


@pytest.mark.parametrize("version", ["3.5.26", "3.6.16", "3.7.3"])
def test_settings_stay(version):
    settings = {
        "quota-backend-bytes": "0",
        "auto-compaction-retention": "0",
        "metrics": "basic",
        "election-timeout": "5000",
        "auth-token": "jwt,priv-key=/k",
        "backend-batch-interval": "50ms",
        "cipher-suites": "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_RSA_WITH_AES_128_CBC_SHA",
        "enable-pprof": "True",
        "socket-reuse-port": "true",
        "listen-metrics-urls": "http://127.0.0.1:2381",
    }
    if version < "3.7":
        settings["experimental-enable-lease-checkpoint"] = "true"

    def make(seq):
        return found(seq, settings=settings, version=version, cluster_version=version)

    cluster = adopting(make)[1]
    changed = [*changes(make(1), cluster, cluster.instances[0])]
    assert [name for name in changed if "check" not in name.lower() or "lease" in name.lower()] == [
        "peer-cert-allowed-hostname",
        "peer-client-cert-auth",
    ]


def test_settings_that_etcd_ignores_here_are_left_out():
    settings = {"grpc-keepalive-timeout": "30s", "host-whitelist": "a", "max-wals": "9"}
    assert adopting(lambda seq: found(seq, settings=settings))[1].settings.options == {
        "max-wals": 9
    }


def test_metrics_on_each_hosts_address_stay_reachable():
    cluster = adopting(
        lambda seq: found(seq, settings={"listen-metrics-urls": f"http://10.0.0.{seq}:2381"})
    )[1]
    assert cluster.settings.options == {"listen-metrics-urls": "http://0.0.0.0:2381"}


@pytest.mark.parametrize(("host", "shared"), [("10.0.0.2", "0.0.0.0"), ("127.0.0.1", "127.0.0.1")])
def test_metrics_of_one_member_get_an_address_that_all_have(host, shared):
    settings = {2: {"listen-metrics-urls": f"http://{host}:2381"}}
    cluster = adopting(lambda seq: found(seq, settings=settings.get(seq, {})))[1]
    assert cluster.settings.options == {"listen-metrics-urls": f"http://{shared}:2381"}


def test_roles_are_declared_and_users_are_comments():
    spans = [("/a/", "/a0"), ("k", ""), ("a", "m"), ("\0", "\0")]
    roles = {
        "app": tuple(RangePermission("read", *span) for span in spans),
        "empty": (),
        "from": (RangePermission("write", "m", "\0"),),
        "a\nb": (),
        "root": (),
    }
    access = replace(ACCESS, roles=roles, users={"root": ("root",), "pg\nx: y": ("app",), "a": ()})
    text, cluster = adopting(lambda seq: found(seq, access=access))
    app, empty = cluster.settings.roles
    assert [each.scope for each in app.permissions] == ["prefix", "key", "range", "prefix"]
    assert (empty.name, cluster.settings.users) == ("empty", ())
    assert 'cannot express them: "a\\nb", "from".' in text
    assert "    # etcd_users:\n" in text


def ours(targets):
    options = {"every": "15m", "keep_daily": 30, "targets": targets}
    former = declared(etcd_cluster="db", etcd_backup=options)
    document = json.loads(
        backup.settings(former, former.settings.backup, former.instances[0], "a", "")
    )
    for target in document["targets"].values():
        target.pop("secret_key", None)

    def make(seq):
        installed = Installed("db", f"db-{seq + 3}", "a", json.dumps(document), exporter_port=2381)
        members = tuple(member(each, f"db-{each + 3}") for each in SEQS)
        fields = {"origin": OURS, "access": Access(True), "client": {"revoked": ("1e5",)}}
        return found(seq, name=installed.name, members=members, installed=installed, **fields)

    return former, make


def test_our_own_cluster_keeps_names_backups_exporter_and_revocations():
    former, make = ours({"nfs": {"kind": "directory", "directory": "/mnt/etcd"}})
    cluster = adopting(make)[1]
    assert [(each.name, each.exporter_port) for each in cluster.instances] == [
        (f"db-{seq}", 2381) for seq in (4, 5, 6)
    ]
    assert (cluster.settings.backup, cluster.settings.revoked) == (former.settings.backup, ("1e5",))


def test_a_backup_target_with_a_secret_is_a_comment_and_a_finding():
    s3 = {
        "kind": "s3",
        "url": "https://s3.test",
        "bucket": "b",
        "access_key": "a",
        "secret_key": "s",
    }
    text, findings = reported(ours({"far": s3})[1])
    assert "#     bucket: b\n" in text
    backup = loaded(yaml.safe_load(text))[0].settings.backup
    assert (backup.every, backup.allows_plain) == (900, True)
    assert "would no longer go to far" in findings


def test_two_clusters_on_a_machine_that_ssh_knows_by_another_name():
    ports = {"listens": (url(1, 2479),)}, {"listens": (url(1, 2480),)}
    own = replace(member(1, "a"), peer_urls=(url(1, 2480),), client_urls=(url(1, 2479),))
    events = found(1, 1, *ports, name="a", cluster_id=0xABCDEF01, data_dir="/srv/e", members=(own,))
    answers = [on(host, found(1, 1), events) for host in ("db", "same-db")]
    text, findings = inspect.report(answers, {"ansible_user": "admin"})
    assert findings == ""
    assert [
        (each.name, instance.client_port, instance.node.login.host, instance.node.login.user)
        for each in loaded(yaml.safe_load(text))
        for instance in each.instances
    ] == [("etcd", 2379, "db", "admin"), ("etcd-abcdef", 2479, "db", "admin")]


@pytest.mark.parametrize(
    ("make", "seqs", "finding"),
    [
        (found, (1, 2), "cluster etcd: the inventory lacks etcd-3 at https://10.0.0.3:2380"),
        (lambda seq: found(seq, unhealthy="no leader"), SEQS, "10.0.0.1, 10.0.0.2, 10.0.0.3: the"),
        (lambda seq: found(seq, access=Access(True)), SEQS, "--root-password-file"),
        (lambda seq: found(seq, data_dir="/etc"), SEQS, "etcd_data"),
    ],
)
def test_what_stands_in_the_way_is_said_once(make, seqs, finding):
    (line,) = reported(make, seqs)[1].splitlines()
    assert finding in line


def test_machines_without_a_cluster_give_no_inventory():
    docker = found(container="a Docker container", unit="", cluster_id=0, members=())
    text, findings = inspect.report([on("a", docker), on("b"), on("c", error="timeout")], {})
    assert (text, [line.partition(". Fix")[0] for line in findings.splitlines()]) == (
        "",
        [
            "  - a: etcd runs in a Docker container",
            "  - b: no etcd runs on this machine",
            "  - c: it was not inspected: timeout",
        ],
    )


@pytest.fixture
def command(monkeypatch, tmp_path, capsys):
    """Runs the command outside a project; returns status, output, and the passwords it sent."""
    monkeypatch.chdir(tmp_path)
    for name in ("ETCD_SITE", "SSH_AUTH_SOCK"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setattr(
        LoginSettings, "login", lambda own, host: own.declared_login({"host": host})
    )
    monkeypatch.setattr(getpass, "getpass", lambda _: "typed")
    (tmp_path / "password").write_text("from a file\n")
    (tmp_path / "empty").touch()

    def run(line):
        sent = []

        def answer(nodes, request):
            sent.append(request.root_password or None)
            return [Inspection(node, (found(1, 1),)) for node in nodes]

        monkeypatch.setattr(inspect, "inspect", answer)
        monkeypatch.setattr(sys, "argv", ["etcd-cluster", "inspect", *line.split()])
        return main(), "".join(capsys.readouterr()), sent

    return run


@pytest.mark.parametrize(
    ("flags", "password"),
    [
        ("", None),
        ("--root-password-file password", "from a file"),
        ("--ask-root-password", "typed"),
    ],
)
def test_the_command_needs_no_stack(command, flags, password):
    status, output, sent = command(f"db --ssh-user admin --ssh-port 2222 {flags}")
    assert (status, sent) == (0, [password])
    assert "    ansible_user: admin\n    ansible_port: 2222\n" in output
    assert str(password) not in output


@pytest.mark.parametrize(
    ("line", "error"),
    [
        ("", "name the machines"),
        ("db:22", "HOST"),
        ("db --ssh-port 0", "--ssh-port"),
        ("db --root-password-file hunter2", "cannot be read"),
        ("db --root-password-file empty", "is empty"),
        ("db --root-password-file password --ask-root-password", "either"),
        ("--root-password hunter2 db", "unrecognized arguments"),
    ],
)
def test_a_wrong_command_line_asks_no_machine(command, line, error):
    status, output, sent = command(line)
    assert (status, sent) == (3, [])
    assert error in output
    assert "hunter2" not in output


def test_the_inventory_says_which_transport_has_reached_its_machines(command):
    setting = "#   pulumi config set etcd:sshTransport openssh\n"
    assert setting in command("db --ssh-transport openssh")[1]
    assert setting not in command("db")[1]


def test_an_earlier_release_gets_an_upgrade_and_a_note_about_patroni():
    text, cluster = adopting(lambda seq: found(seq, version="3.5.16", cluster_version="3.5.0"))
    assert f"# The adoption upgrades etcd from 3.5.16 to {cluster.settings.version}." in text
    assert "first update any Patroni" in text
