"""Files as people and templates write them: what an edit keeps, and what a refusal advises."""

import os
import re
import shlex
import struct
import subprocess

import pytest

from etcd_component.guest.system import systemd
from etcd_component.shared.protocol.delivery import LOOK
from tests.unit.guest.database_server import OTHER_USER, OWN, connected

SCOPE = f"{OWN}namespace: /pg/\nscope: main\n"


def installed(server, etcd, sections):
    file = server.write("patroni/db-1.yml", SCOPE + sections.replace("OURS", etcd.endpoint))
    server.install(file)
    return file


@pytest.mark.parametrize(
    "sections",
    [
        "etcd3:\n  host: OURS\nzookeeper:\n  hosts: 127.0.0.1:2181\n",
        "etcd3:\n  host: OURS\n  url:\n  proxy:\n  srv:\n",
        "etcd3:\n  hosts: OURS\n  proxy:\n",
        "etcd3:\n  protocol: https\n  hosts:\n",
        "etcd:\ncitus: {group: 1}\n",
    ],
)
def test_what_patroni_ignores_or_lacks_is_no_obstacle(server, etcd, sections):
    file = installed(server, etcd, sections)
    assert connected(server.visit(etcd.bundle(), config=file)).prefix == "/pg/main/"
    assert all(server.load(file)["etcd3"].values())


@pytest.mark.parametrize(
    ("sections", "names"),
    [
        ("etcd: {host: 'OURS'}\n", "`etcd`"),
        ("etcd: {}\netcd3: {host: 'OURS'}\n", "`etcd`"),
        ("consul: {}\nzookeeper: {}\n", "`consul` and `zookeeper`"),
        ("etcd3: {srv: a.test}\n", "`etcd3`"),
    ],
)
def test_only_a_patroni_that_has_run_is_sent_to_the_migration(server, etcd, sections, names):
    file = installed(server, etcd, sections)
    text = file.read_text()
    (new,) = server.visit(etcd.bundle(), config=file).programs
    assert f"delete the section {names} ({file})" in new.problem
    assert "move-patroni" not in new.problem
    server.start()
    assert "move-patroni" in server.visit(etcd.bundle(), config=file).programs[0].problem
    assert file.read_text() == text


def test_no_link_is_made_with_which_patroni_cannot_start(server, etcd):
    file = server.write("patroni/a.yml", f"{SCOPE}etcd3:\n  host: {etcd.endpoint}\n  proxy:\n")
    server.install("patroni")
    assert f"delete `proxy` from {file}" in server.visit(etcd.bundle()).error
    assert [*file.parent.iterdir()] == [file]
    file.write_text(file.read_text().replace("proxy", "url"))
    connected(server.visit(etcd.bundle()))


def test_a_link_serves_for_a_name_that_differs_by_server(server, etcd):
    named = server.etc / "patroni/db-2.yml"
    assert "a link to it" in server.visit(etcd.bundle(), config=named).notes[0]
    installed(server, etcd, "")
    (program,) = server.visit(etcd.bundle(), config=named).programs
    subprocess.run(shlex.split(re.search("`(ln .*?)`", program.problem)[1]), check=True)
    connected(server.visit(etcd.bundle(), config=named))


def test_the_first_copy_stays(server, etcd):
    file = installed(server, etcd, "")
    for _ in range(2):
        connected(server.visit(etcd.bundle(), config=file))
        assert file.with_name("db-1.yml.before-etcd").read_text() == SCOPE


@pytest.mark.parametrize(
    ("kind", "name", "added", "kept_in"),
    [
        ("generic", "etcdctl.env", "# mine\nalias e='a\nb'\n export NO_PROXY=c\n", ""),
        ("kubernetes", "kube-apiserver.args", "--etcd-prefix=/mine\n", ""),
        ("patroni", "patroni.yml", "tags: {mine: 1}\n", ""),
        ("patroni", "patroni.yml", "tags: {mine\n", ".before-etcd"),
    ],
)
def test_lines_that_were_added_to_our_files_are_kept(server, etcd, kind, name, added, kept_in):
    server.visit(etcd.bundle("app", kind))
    file = server.etc / "etcd-client/app" / name
    file.write_text(file.read_text() + added)
    for _ in range(2):
        report = server.visit(etcd.bundle("app", kind))
        assert (report.error, report.outdated, report.settings.differs) == ("", (), ())
        assert file.with_name(name + kept_in).read_text().count(added) == 1


def test_each_broken_file_that_we_replace_is_kept(server, etcd):
    for text in ("a: [", "b: ["):
        file = server.write("etcd-client/pg-main/patroni.yml", text)
        server.visit(etcd.bundle())
    assert {each.read_text() for each in file.parent.glob("*.before-etcd*")} == {"a: [", "b: ["}


@pytest.mark.skipif(not hasattr(os, "setxattr"), reason="this code for servers needs Linux's ACLs")
def test_a_renewal_keeps_the_acl_of_a_key(server, etcd):
    server.visit(bundle := etcd.bundle("app", "generic"))
    key, name = server.etc / "etcd-client/app/client.key", "system.posix_acl_access"
    # As after `setfacl -m u:OTHER_USER:r`: the owner, that user, the group, the mask, others.
    entries = [(1, 6, -1), (2, 4, OTHER_USER), (4, 0, -1), (16, 4, -1), (32, 0, -1)]
    acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *each) for each in entries)
    os.setxattr(key, name, acl)
    assert str(key) in server.visit(etcd.renewed(bundle)).written
    assert os.getxattr(key, name) == acl


def test_a_renewal_leaves_certificates_readable_but_no_key(server, etcd):
    file = server.one_file(bundle := etcd.bundle())
    paths = [server.etc / "patroni/etcd" / name for name in ("ca.crt", "client.crt", "client.key")]
    for path in paths:
        path.chmod(0o644)
    for _ in range(2):
        connected(server.visit(etcd.renewed(bundle), config=file))
        assert [path.stat().st_mode & 0o777 for path in paths] == [0o644, 0o644, 0o600]


@pytest.mark.root
def test_a_key_that_its_owner_cannot_read_is_written_again(server, etcd):
    file = server.one_file(bundle := etcd.bundle())
    (key := server.etc / "patroni/etcd/client.key").chmod(0)
    connected(server.visit(bundle, config=file))
    assert key.stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize(
    ("release", "is_rejected"),
    [("4.0.11", False), ("4.0.12", True), ("4.1.5", False), ("4.1.6", True), ("5.0.0", True)],
)
def test_the_release_decides_whether_a_lone_variable_counts(server, etcd, release, is_rejected):
    server.one_file(bundle := etcd.bundle(), PATRONI_ETCD3_PASSWORD="secret-wrong")
    server.start()
    etcd.keys["/pg/main/members/db-1"] = f'{{"version": "{release}"}}'
    (login,) = server.visit(bundle, LOOK, members=(*etcd.keys,)).stored_logins
    assert login.is_rejected == is_rejected


def test_an_environment_file_is_read_as_systemd_does(server):
    text = 'export A=1\nB=a"b"  c \nC=a,\\\nb\nD="x\nE=\\$y"\nF=\'\\$\'\nG=1\n;H=1\n'
    file = server.write("env", text)
    unit = systemd.parse_unit(
        f"Id=a\nEnvironmentFiles={file} (ignore_errors=no)\nUnsetEnvironment=G"
    )
    assert unit.environment == {"B": 'a"b"  c', "C": "a,b", "D": "x\nE=$y", "F": "\\$"}


@pytest.mark.parametrize(
    ("text", "line"),
    [
        ("scope: main\nnamespace: /pg/\nname:\xa0db-1\npostgresql:\n  data_dir: /a\n", 3),
        ("scope:\xa0main\nnamespace:\xa0/pg/\nname:\xa0db-1\n", 1),
        ("scope: main\n\xa0namespace: /pg/\nname: db-1\n", 2),
        ("scope: main\xa0\nnamespace: /pg/\nname: db-1\n", 1),
    ],
)
def test_a_no_break_space_is_named_with_its_line(server, etcd, text, line):
    file = server.write("patroni/db-1.yml", text)
    server.install(file)
    (program,) = server.visit(etcd.bundle(), config=file).programs
    assert re.search(rf"no-break space.* line {line}\b.*ordinary spaces", program.problem)
    assert file.read_text() == text
    file.write_text(text.replace("\n\xa0", "\n").replace("\xa0", " "))
    assert connected(server.visit(etcd.bundle(), config=file)).prefix == "/pg/main/"


def test_a_no_break_space_that_does_no_harm_is_no_obstacle(server, etcd):
    file = installed(server, etcd, "tags:\n\xa0\xa0mine: 1\n")
    connected(server.visit(etcd.bundle(), config=file))


@pytest.mark.parametrize(
    ("line", "said"),
    [
        ("scope: \u201cmain\u201d", "typographic quotes"),
        ("scope: pg\u2013main", "en dash"),
        ("scope: {{ scope }}", "Fix: write the value itself"),
        ("scope: !ENV SCOPE", "Fix: write the value itself"),
        ("scope: [main]", "Fix: write a single value"),
        ("<<<<<<< HEAD\nscope: main", "merge conflict"),
    ],
)
def test_the_advice_on_a_scope_does_not_keep_the_slip(server, etcd, line, said):
    file = server.write("patroni/db-1.yml", f"{OWN}namespace: /pg/\n{line}\n")
    server.install(file)
    assert said in server.visit(etcd.bundle(), config=file).programs[0].problem
