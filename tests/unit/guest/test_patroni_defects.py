"""Settings with which Patroni cannot work are corrected or reported."""

from dataclasses import replace

import pytest

from etcd_component.shared.protocol.delivery import LOOK
from tests.unit.guest.database_server import OWN, connected

MEMBER = "/pg/main/members/db-1"


def test_a_huge_file_is_reported_with_the_limit(server, etcd):
    file = server.one_file(bundle := etcd.bundle())
    file.write_text(file.read_text() + "#" * 5 * 2**20)
    assert "limit of 4 MiB). Fix: shorten it" in server.visit(bundle, config=file).error


@pytest.mark.parametrize(
    ("old", "new", "fix"),
    [
        ("scope: '15'\n", "", 'add `scope: "15"` and `namespace: "/1"`'),
        ("scope: '15'\n", "etcd3: {scope: '15'}\n", "add `scope"),
        ("name: db-1\n", "", "add `name`"),
        ("'15'", "15", "quote `scope`"),
        ("'1'", "1", "quote `namespace`"),
        ("db-1", "1", "quote `name`"),
    ],
)
def test_a_missing_or_unquoted_name_is_reported(server, etcd, old, new, fix):
    text, bundle = f"{OWN}scope: '15'\nnamespace: '1'\n", etcd.bundle(keys="/1/15/")
    server.install(file := server.write("patroni.yml", text.replace(old, new)))
    (program,) = server.visit(bundle, config=file).programs
    assert f"Fix: {fix}" in program.problem
    assert str(file) in program.problem
    file.write_text(text)
    connected(server.visit(bundle, config=file))


def test_a_url_beside_hosts_is_reported(server, etcd):
    file = server.one_file(bundle := etcd.bundle())
    url = f"https://{bundle.user}:{bundle.password}@{etcd.endpoint}"
    file.write_text(file.read_text() + f"  url: {url}\n")
    assert f"delete `url` in {file}" in server.visit(bundle, LOOK).programs[0].problem


def test_a_citus_group_that_depends_on_the_release_is_reported(server, etcd):
    file = server.one_file(bundle := etcd.bundle())
    file.write_text(file.read_text() + "citus: {group: 0, database: a, databases: [a]}\n")
    (program,) = server.visit(bundle, LOOK, config=file).programs
    assert f"Fix: in {file}, delete `databases`" in program.problem
    file.write_text(file.read_text().replace(", databases: [a]", ""))
    assert connected(server.visit(bundle, config=file)).prefix == "/pg/main/0/"


def test_a_client_for_any_scope_gives_a_directory_none(server, etcd):
    server.write("patroni/own.yml", OWN)
    server.install("patroni")
    assert "add `scope` at" in server.visit(etcd.bundle(keys="/pg/")).programs[0].problem


@pytest.mark.parametrize("is_directory", [False, True])
def test_the_namespace_may_be_in_the_section_of_etcd(server, etcd, is_directory):
    section = f"etcd3: {{hosts: '{etcd.endpoint}', protocol: https, namespace: pg}}\n"
    file = server.write("patroni/own.yml", f"{OWN}scope: main\n{section}")
    server.install(file.parent if is_directory else file)
    config = "" if is_directory else file
    other = etcd.bundle(keys="/service/main/")
    assert server.visit(other, LOOK, config=config).programs[0].is_foreign
    assert connected(server.visit(etcd.bundle(), config=config)).prefix == "/pg/main/"


@pytest.mark.parametrize("key", ["username", "password", "url", "proxy"])
def test_a_login_that_patroni_cannot_send_is_reported_and_corrected(server, etcd, key):
    bundle = replace(etcd.bundle("4711"), password="80706050")
    etcd.logins.add((bundle.user, bundle.password))
    file = server.one_file(bundle)
    text = file.read_text()
    if value := {"username": bundle.user, "password": bundle.password}.get(key):
        file.write_text(text.replace(f'"{value}"', value))
    else:
        url = f"https://{bundle.user}:{bundle.password}@{etcd.endpoint}"
        file.write_text(text.partition("  username")[0] + f"  {key}: {url}\n")
    server.start()
    etcd.needs_login = True
    report = server.visit(bundle, LOOK, members=(MEMBER,))
    assert report.stored_logins[0].is_rejected
    assert f"`{key}`" in report.programs[0].problem
    assert bundle.password not in repr(report)
    assert connected(server.visit(bundle, config=file)).reload_is_due
