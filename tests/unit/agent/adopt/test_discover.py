"""The layouts that other tools leave, read from the processes of a fake machine."""

from __future__ import annotations

import json
import sys
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization

from etcd_component.agent.adopt import discover, installed, processes
from etcd_component.agent.member.process import scratch_etcd
from etcd_component.agent.preflight import ownership
from etcd_component.agent.runtime.options import PreflightOptions
from etcd_component.inventory.schema.backup_fields import TARGET_FIELDS
from etcd_component.shared.access.permissions import RangePermission
from etcd_component.shared.adoption.adoption import obstacles
from etcd_component.shared.adoption.found import InspectionRequest, Installed
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.pki import certificates
from etcd_component.status.discovery import inspection
from tests.unit.agent.adopt.foreign_member import proc
from tests.unit.agent.fake_machine import machine
from tests.unit.helpers.agent_calls import answer_calls
from tests.unit.helpers.codes import Code
from tests.unit.helpers.etcd.running import ACCESS, CA, OTHER_CA, found

__all__ = ["machine", "proc"]


@pytest.fixture
def document(monkeypatch, capsys):
    """What `etcd-node inspect` prints for a member."""

    def printed(member):
        monkeypatch.setattr(discover, "members", lambda _: [member])
        discover.run(SimpleNamespace(stdin=""))
        return capsys.readouterr().out

    return printed


def problems(member):
    answered = replace(member, cluster_id=1)
    return [finding.problem for finding in obstacles(answered)]


def test_a_yaml_file_overrides_flags_and_variables(proc):
    text = "name: etcd-1\ndata-dir: /data/etcd/\nwal-dir:\nclient-cert-auth: true\n"
    words = (proc.config(text), "--name", "ignored")
    proc.add(70, "/usr/bin/etcd (deleted)", *words, environ={"ETCD_SNAPSHOT_COUNT": "5"})
    (member,) = discover.read_configurations()
    assert member.settings == proc.flags | {"name": "etcd-1", "data-dir": "/data/etcd/"}
    assert (member.pid, member.program, member.user) == (70, "/usr/bin/etcd", "root")
    assert (member.data_dir, member.origin) == ("/data/etcd", "other")
    assert (member.unit_file, member.drop_ins, member.environment_files) == (
        "/lib/systemd/system/etcd.service",
        ("/a.conf", "/b.conf"),
        ("/etc/default/etcd",),
    )
    assert problems(member) == []


def test_certificates_are_read_and_a_key_in_the_same_file_is_not(proc, document):
    (proc.pki / "crl").write_bytes(CA.crl(0xFF01, 7))
    proc.add(70, "/usr/bin/etcd", *proc.words(**{"client-crl-file": proc.pki / "crl"}))
    (member,) = discover.read_configurations()
    assert member.client.names == ("db.example.com", "fd00::1")
    assert (member.client.revoked, member.peer.revoked) == (("7", "ff01"), ())
    assert (member.client.ca_pem, member.client.issuers) == (OTHER_CA.pem + CA.pem, (CA.pem,))
    assert proc.key.splitlines()[1] not in document(member)


def test_a_crl_may_be_pem_empty_or_broken():
    pem = x509.load_der_x509_crl(CA.crl(5)).public_bytes(serialization.Encoding.PEM)
    assert [certificates.revoked_serials(crl) for crl in (pem, CA.crl(), b"0\x82")] == [
        ("5",),
        (),
        (),
    ]


def test_pigsty_is_known_by_its_three_files(proc, monkeypatch):
    files = tuple(proc.tls[key] for key in ("trusted-ca-file", "cert-file", "key-file"))
    monkeypatch.setattr(discover, "_PIGSTY_FILES", files)
    proc.add(70, "/usr/bin/etcd", proc.config())
    assert discover.read_configurations()[0].origin == "pigsty"


def test_an_environment_file_behind_a_shell(proc):
    environ = {f"ETCD_{key.upper().replace('-', '_')}": v for key, v in proc.flags.items()}
    proc.add(69, "/usr/bin/bash", "-c", "GOMAXPROCS=2 /usr/local/bin/etcd")
    proc.add(70, "/usr/local/bin/etcd", parent=69, environ=environ | {"ETCD_ROOT_PASSWORD": "a"})
    (member,) = discover.read_configurations()
    assert (member.unit, member.settings) == ("etcd.service", proc.flags)
    assert (member.name, member.data_dir) == ("default", "/srv/default.etcd")


def test_flags_in_all_their_forms(proc):
    proc.add(70, "/opt/etcd-v3.6.16", "--name", "a", "-pre-vote", "--cors=a=b", "--enable-pprof")
    expected = {"name": "a", "pre-vote": "true", "cors": "a=b", "enable-pprof": "true"}
    assert discover.read_configurations()[0].settings == expected


@pytest.mark.parametrize(
    ("cgroup", "kind"),
    [
        ("/system.slice/docker-0a1b.scope", "a Docker container"),
        ("/docker/0a1b", "a Docker container"),
        ("/machine.slice/libpod-0a1b.scope/container", "a Podman container"),
        ("/kubepods.slice/kubepods-burstable.slice/cri-containerd-0a.scope", "a Kubernetes pod"),
        ("/system.slice/snap.charmed-etcd.etcd.service", "a snap"),
        ("/lxc.payload.db/system.slice/etcd.service", "a container"),
    ],
)
def test_containers_are_obstacles(proc, cgroup, kind):
    proc.add(70, "/usr/local/bin/etcd", *proc.words(), cgroup=cgroup, root=proc.pki)
    (member,) = discover.read_configurations()
    assert (problems(member), member.client.ca_pem) == (
        [Code("adopt-in-container", container=kind)],
        "",
    )


def test_the_machine_itself_may_be_a_container(proc):
    (proc.root / "proc/1/cgroup").write_text("0::/docker/0a1b/init.scope\n")
    proc.add(70, "/usr/bin/etcd", *proc.words(), cgroup="/docker/0a1b/system.slice/etcd.service")
    assert problems(discover.read_configurations()[0]) == []


def test_a_process_that_any_user_can_start_is_not_asked_and_its_files_are_not_read(proc):
    cron = "/system.slice/cron.service"
    proc.add(60, "/usr/sbin/cron", cgroup=cron)
    proc.add(61, "/usr/bin/dash", cgroup=cron, parent=60)
    proc.add(70, "/home/a/etcd", proc.config(), cgroup=cron, parent=61)
    proc.add(71, "/home/a/etcd", *proc.words(), cgroup="/user.slice/session-1.scope")
    members = discover.members(InspectionRequest("password"))
    assert [(each.unit, each.client.ca_pem, each.unhealthy) for each in members] == [
        ("", "", "")
    ] * 2
    assert members[0].settings == {}


def test_a_distribution_without_tls_and_with_an_old_release(proc, monkeypatch):
    proc.add(70, "/usr/bin/etcd", environ={"ETCD_DATA_DIR": "/var/lib/etcd/default"})
    monkeypatch.setattr(discover.privileges, "run_as", lambda *_: "etcd Version: 3.4.23\n")
    assert problems(discover.members()[0]) == [
        Code("adopt-version-too-old", version="3.4.23", oldest="3.5.11"),
        Code("adopt-port-without-tls", kind="client"),
        Code("adopt-port-without-tls", kind="peer"),
    ]


def test_separate_cas_and_a_separate_wal(proc):
    (proc.pki / "peer.crt").write_text(OTHER_CA.pem)
    more = {"peer-trusted-ca-file": proc.pki / "peer.crt", "wal-dir": "/wal"}
    proc.add(70, "/usr/bin/etcd", *proc.words(**more))
    cas, wal = problems(discover.read_configurations()[0])
    assert cas == Code("adopt-separate-cas")
    assert wal == Code("adopt-wal-apart", wal="/wal")


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("name: *secret\n", "line 11 is not valid YAML"),
        ("data-dir: /new\n", "it has the data in /old open, but is configured for /new"),
    ],
)
def test_a_file_that_does_not_show_what_runs(proc, text, reason):
    proc.add(70, "/usr/bin/etcd", proc.config(text), database="/old/member/snap/db")
    assert discover.read_configurations()[0].unreadable.endswith(reason)


def test_several_etcds_but_no_proxies_or_clients(proc):
    proc.add(80, "/usr/bin/etcd", "--name=events", cgroup="/system.slice/etcd-events.service")
    proc.add(9, "/usr/bin/etcd", "--name=main")
    proc.add(81, "/usr/bin/etcd", "grpc-proxy", "start", cgroup="/system.slice/proxy.service")
    proc.add(82, "/usr/bin/etcdctl", "watch", "a", cgroup="/user.slice")
    assert [(each.name, each.unit) for each in discover.read_configurations()] == [
        ("main", "etcd.service"),
        ("events", "etcd-events.service"),
    ]


def install(machine, proc):
    paths = machine.paths
    machine.write(paths.claim, "owner=abc\nname=etcd-2\n")
    proc.add(70, "/opt/etcd/bin/etcd", proc.config(file=paths.configuration))


@pytest.fixture
def scratch(machine, monkeypatch):
    """The command line of the etcd that verifies a backup, or edits restored data."""
    machine.write(machine.paths.claim, "owner=abc\nname=etcd-2\n")
    start = Mock()
    monkeypatch.setattr(scratch_etcd.subprocess, "Popen", start)
    monkeypatch.setattr(scratch_etcd, "user", Mock())
    program, work = machine.paths.current / "bin/etcd", machine.root
    with scratch_etcd.serve(program, work / "data", "etcd-2", work):
        return start.call_args.args[0]


@pytest.mark.parametrize("cgroup", ["/system.slice/etcd_backup.service", "/user.slice/s-1.scope"])
def test_our_scratch_etcd_is_no_member(machine, proc, scratch, cgroup):
    install(machine, proc)
    proc.add(79, "/usr/bin/python3", cgroup=cgroup)
    proc.add(80, *scratch, cgroup=cgroup, parent=79)
    assert [each.pid for each in discover.read_configurations()] == [70]


def test_an_etcd_that_only_resembles_our_scratch_etcd_is_a_member(proc, scratch):
    program, *words = scratch
    proc.add(70, program, *words)
    proc.add(71, "/usr/bin/etcd", *words, cgroup="/user.slice")
    proc.add(72, program, *proc.words(), cgroup="/user.slice")
    public = ("--listen-client-urls", "http://127.0.0.1:2379,http://10.0.0.1:2379")
    proc.add(73, program, *words, *public, cgroup="/user.slice")
    assert [each.pid for each in discover.read_configurations()] == [70, 71, 72, 73]


@pytest.mark.parametrize("program", ["etcd", "bin/etcd", "versions/3.6.14/bin/etcd"])
def test_a_local_etcd_of_others_beside_our_programs_is_a_member(proc, scratch, program):
    proc.add(70, str(processes.paths.SOFTWARE / program), *scratch[1:], cgroup="/user.slice")
    assert [each.pid for each in discover.read_configurations()] == [70]


@pytest.mark.parametrize("word", ["--version", "-version", "--help", "-h"])
def test_an_etcd_that_only_prints_a_text_is_no_member(proc, word):
    proc.add(70, "/usr/bin/etcd", word, cgroup="/user.slice")
    assert discover.read_configurations() == []


def test_an_etcd_that_ends_while_it_is_read_does_not_get_the_default_settings(proc, monkeypatch):
    proc.add(70, "/usr/bin/etcd", *proc.words())
    listed = processes.list_running()
    monkeypatch.setattr(processes, "list_running", lambda: listed)
    (proc.root / "proc/70/cmdline").write_text("")
    assert discover.read_configurations() == []


def test_a_member_stays_ours_while_roots_password_is_reset(machine, proc):
    machine.write(machine.paths.claim, "owner=abc\nname=etcd-2\n")
    proc.config(file=machine.paths.configuration)
    proc.add(70, "/opt/etcd/bin/etcd", proc.config(), cgroup="/system.slice/etcd_reset.service")
    assert [each.origin for each in discover.read_configurations()] == ["ours"]


def test_our_own_member_has_its_claim_and_its_backups_without_secrets(machine, proc):
    install(machine, proc)
    target = {"kind": "s3", "bucket": "b"}
    backup = {
        "stack": "s",
        "login": {"password": "a"},
        "targets": {"t": target | {"secret_key": "a"}},
    }
    machine.write(machine.paths.backup_settings, json.dumps(backup))
    (member,) = discover.read_configurations()
    public = json.dumps({"stack": "s", "targets": {"t": target}})
    assert (member.origin, member.installed) == ("ours", Installed("etcd", "etcd-2", "abc", public))
    declared = {f.name for f in TARGET_FIELDS if not f.type.is_secret}
    assert declared | {"proxy"} == installed.PUBLIC_FIELDS


@pytest.mark.parametrize(
    ("options", "is_advised"),
    [
        ({"owner": "new"}, True),
        ({"owner": "new", "client_port": 1, "peer_port": 2, "data": "/srv/default.etcd"}, True),
        ({"owner": "new", "client_port": 1, "peer_port": 2}, False),
        ({"owner": "new", "adopt": "a1"}, False),
        ({"owner": "abc"}, False),
    ],
)
def test_a_failed_preflight_points_to_inspect(machine, proc, options, is_advised):
    install(machine, proc)
    subject = SimpleNamespace(options=PreflightOptions(**options), is_ours=False)
    advice = ownership.advise_on_running_etcd(subject)
    assert ["etcd-cluster inspect" in each.fix for each in advice] == [True] * is_advised


@pytest.mark.parametrize(
    ("is_ours", "cluster", "is_advised"),
    [(False, "other", True), (True, "etcd", True), (True, "other", False)],
)
def test_without_pyyaml_an_etcd_on_any_port_may_be_in_the_way(
    machine, proc, monkeypatch, is_ours, cluster, is_advised
):
    if is_ours:
        install(machine, proc)
    else:
        proc.add(70, "/usr/bin/etcd", proc.config("data-dir: /data/etcd\n"))
    monkeypatch.setitem(sys.modules, "yaml.loader", None)
    options = PreflightOptions(owner="new", cluster=cluster, client_port=1, peer_port=2)
    advice = ownership.advise_on_running_etcd(SimpleNamespace(options=options, is_ours=False))
    assert len(advice) == is_advised


def test_the_document_is_read_as_it_was_written(document, monkeypatch):
    roles = {"a": (RangePermission.from_bytes("read", b"\xff", b"\0"),)}
    access = replace(ACCESS, users={"a": ("a",)}, roles=roles, root_password="word")
    member = found(access=access, installed=Installed("etcd", "etcd-1", "a", users=("a",)))
    answer_calls(monkeypatch, lambda *_: document(member))
    (read,) = inspection.inspect([SimpleNamespace(login=None)], InspectionRequest())
    assert (read.running, read.error) == ((member,), "")
    assert "word'" not in repr(member) + repr(InspectionRequest("word", {"a": "word"}))


def test_a_data_directory_that_holds_other_files_is_an_obstacle(proc):
    data = proc.root / "shared"
    for name in ("member", "lost+found", ".ansible", "member.before-restore-1-20260101-000000"):
        (data / name).mkdir(parents=True)
    proc.add(70, "/usr/bin/etcd", *proc.words(**{"data-dir": data}))
    assert problems(*discover.read_configurations()) == []
    (data / "postgres").mkdir()
    (problem,) = problems(*discover.read_configurations())
    assert problem == Code("adopt-data-directory-shared", data_dir=str(data), others="postgres")


@pytest.mark.parametrize("text", ["word", '{"password": "word"}'])
def test_a_request_that_cannot_be_read_gets_no_document(proc, capsys, text):
    with pytest.raises(Refusal, match="standard input is not a request"):
        discover.run(SimpleNamespace(stdin=text))
    assert capsys.readouterr().out == ""


@pytest.mark.parametrize(("missing", "listed"), [(None, ["etcd-1-T-r2.db"]), ("a disk", [])])
def test_final_snapshots_are_listed_unless_their_disk_is_missing(
    missing, listed, monkeypatch, tmp_path, capsys
):
    for name in ("etcd-1-T-r2.db", "etcd-1.part"):
        (tmp_path / name).touch()
    monkeypatch.setattr(discover, "FINAL_SNAPSHOTS", tmp_path)
    monkeypatch.setattr(discover, "members", lambda _: [])
    monkeypatch.setattr(discover.mounts, "find_missing", lambda *_, **__: missing)
    discover.run(SimpleNamespace(stdin=""))
    assert json.loads(capsys.readouterr().out)["final_snapshots"] == listed
