"""Patroni gets our keys, and keeps its scope, its DCS and all else."""

import os
import shutil
from dataclasses import replace

import pytest
from cryptography import x509

from dev.authority import Authority
from etcd_component.shared.protocol.delivery import LOOK
from tests.unit.guest.database_server import OTHER_USER, OWN, Etcd, connected


@pytest.mark.parametrize("own", ["", "scope: main\n", "scope: main\nnamespace: /pg/\n"])
def test_a_new_patroni_with_a_directory_gets_a_link(server, etcd, own):
    server.write("patroni/patroni.yml", OWN + own)
    server.install("patroni")
    program = connected(server.visit(etcd.bundle()))
    assert (program.name, program.prefix, program.is_running) == ("db-1", "/pg/main/", False)
    assert (server.etc / "patroni/zz-etcd.yml").samefile(
        server.etc / "etcd-client/pg-main/patroni.yml"
    )


@pytest.mark.parametrize("is_beaten", [False, True])
def test_an_older_link_is_enough_unless_a_later_file_beats_it(server, etcd, is_beaten):
    server.write("patroni/patroni.yml", OWN + server.copy(etcd.bundle()) * is_beaten)
    (server.etc / "patroni/etcd.yml").symlink_to("etcd/patroni.yml")
    server.install("patroni")
    connected(server.visit(etcd.bundle()))
    assert (server.etc / "patroni/zz-etcd.yml").exists() == is_beaten


@pytest.mark.parametrize(
    ("own", "keys", "prefix"),
    [
        ("namespace: /a/b\nscope: c\n", "/a/b/", "/a/b/c/"),
        ("namespace: /a/b\nscope: c\n", "/a/", "/a/b/c/"),
        ("scope: c\ncitus: {group: 0, database: d}\n", "/service/c/0/", "/service/c/0/"),
        ("scope: c\ncitus: {group: 1, databases: [d, e]}\n", "/service/c/", "/service/c/1/"),
        ("scope: c\ncitus: {group: 1, databases: []}\n", "/service/c/", "/service/c/"),
    ],
)
def test_the_linked_file_keeps_scope_and_namespace(server, etcd, own, keys, prefix):
    server.write("patroni/a.yml", f"{OWN}{own}etcd3: {{protocol: https, host: '{etcd.endpoint}'}}")
    server.install("patroni")
    for _ in range(2):
        assert connected(server.visit(etcd.bundle(keys=keys))).prefix == prefix


def test_one_file_is_edited_through_its_link_and_kept_private(server, etcd):
    old, new = etcd.bundle(), etcd.bundle()
    text = OWN + server.copy(old)
    real, link = server.write("pg/conf/db-1.yml", text), server.etc / "patroni/patroni.yml"
    link.symlink_to(real)
    server.install(link)
    connected(server.visit(new, config=link))
    assert link.is_symlink()
    assert {
        file.name: (file.read_text(), file.stat().st_mode & 0o777) for file in real.parent.iterdir()
    } == {
        "db-1.yml": (text.replace(old.password, new.password), 0o600),
        "db-1.yml.before-etcd": (text, 0o600),
    }


@pytest.mark.parametrize(
    "line", ["host: {}", "url: https://{}", "proxy: https://{}", "srv: a.test"]
)
def test_other_ways_to_name_endpoints_give_way(server, etcd, line):
    file = server.one_file(etcd.bundle())
    file.write_text(
        file.read_text().replace(f'hosts:\n    - "{etcd.endpoint}"', line.format(etcd.endpoint))
    )
    connected(server.visit(etcd.bundle(), config=file))
    assert line.split(":")[0] not in server.load(file)["etcd3"]


@pytest.mark.parametrize("is_proxy", [False, True])
def test_another_name_of_our_etcd_is_replaced_unless_it_is_a_proxy(server, etcd, is_proxy):
    file = server.one_file(etcd.bundle())
    file.write_text(
        file.read_text().replace("127.0.0.1", "localhost") + f"  use_proxies: {is_proxy}"
    )
    (endpoint,) = connected(server.visit(etcd.bundle(), config=file)).settings.endpoints
    assert ("localhost" in endpoint) == is_proxy


def test_a_file_that_is_not_named_stays(server, etcd):
    file = server.one_file(etcd.bundle())
    text = file.read_text()
    (program,) = server.visit(etcd.bundle()).programs
    assert (file.read_text(), program.settings.differs) == (text, ("password",))
    assert "set the client's `config`" in program.problem


def test_patronis_own_file_in_the_clients_directory_is_not_replaced(server, etcd):
    file = server.write("patroni/patroni.yml", OWN + server.copy(etcd.bundle(), "patroni"))
    server.install(file)
    connected(server.visit(etcd.bundle(), config=file))
    assert file.read_text().startswith(OWN)
    assert not file.is_symlink()


@pytest.mark.parametrize(
    ("old", "new"),
    [('"main"', "other"), ('"/pg"', "other"), ("etcd3:", "etcd:"), ("etcd3:", "consul:")],
)
def test_another_scope_or_dcs_is_left_alone(server, etcd, old, new):
    file = server.one_file(etcd.bundle())
    file.write_text(file.read_text().replace(old, new))
    before = server.snapshot()
    assert server.visit(etcd.bundle(), config=file).programs[0].is_foreign
    assert before.items() <= server.snapshot().items()


def test_another_etcd_with_the_same_ca_is_left_alone_up_or_down(server, etcd, tmp_path):
    with Etcd(tmp_path, etcd.authority) as other:
        file = server.one_file(other.bundle())
        before = server.snapshot()
        assert "uses another etcd" in server.visit(etcd.bundle(), config=file).programs[0].problem
    assert "nothing shows" in server.visit(etcd.bundle(), config=file).programs[0].problem
    assert before.items() <= server.snapshot().items()


@pytest.mark.parametrize("runs", [False, True])
def test_our_etcd_is_recognised_after_all_members_were_replaced(server, etcd, tmp_path, runs):
    with Etcd(tmp_path) as gone:
        file = server.one_file(replace(etcd.bundle(), endpoints=(gone.endpoint,)))
    if runs:
        server.start()
        etcd.logins.clear()
        assert server.visit(etcd.bundle(), LOOK, config=file).programs[0].is_foreign
        etcd.keys |= {"/pg/main/members/db-1": "{}", "/pg/main/leader": "db-1"}
    assert connected(server.visit(etcd.bundle(), config=file)).role == "leader" * runs


@pytest.mark.parametrize("fault", ["password", "rights", "key", "ca"])
def test_what_fails_a_login_is_not_put_in_place(server, etcd, fault):
    file, new = server.one_file(etcd.bundle()), etcd.bundle()
    wrong = {"password": "wrong", "key": etcd.bundle().key, "ca": Authority().pem}
    etcd.grants = fault != "rights"
    before = server.snapshot()
    report = server.visit(
        replace(new, **{fault: wrong[fault]}) if etcd.grants else new, config=file
    )
    assert "cannot log in" in report.error
    assert (server.snapshot(), report.written) == (before, ())


def test_a_ca_stays_while_one_member_needs_it(server, etcd, tmp_path):
    with Etcd(tmp_path, Authority(name="former")) as late:
        new = replace(etcd.bundle(), endpoints=(etcd.endpoint, late.endpoint))
        file = server.one_file(replace(new, ca=new.ca + late.authority.pem))
        report = server.visit(new, config=file)
    assert f"{late.endpoint} works with the present" in report.error
    assert late.authority.pem in report.settings.ca


def test_a_variable_beats_the_file_and_gets_no_half_login(server, etcd):
    old = etcd.bundle()
    file = server.one_file(old, PATRONI_ETCD3_PASSWORD=old.password)
    (program,) = server.visit(etcd.bundle(), config=file).programs
    assert program.overrides == ("PATRONI_ETCD3_PASSWORD",)
    assert program.settings.differs == ("password",)
    assert "PATRONI_ETCD3_PASSWORD" in server.visit(etcd.bundle("next"), config=file).error
    assert server.load(file)["etcd3"]["username"] == "pg-main"


def test_a_variable_of_the_next_start_counts(server, etcd):
    file = server.one_file(bundle := etcd.bundle())
    server.start()
    server.units[0].environment["PATRONI_ETCD3_PASSWORD"] = "secret-stale"
    assert server.visit(bundle, LOOK, config=file).programs[0].settings.differs == ("password",)


def test_a_whole_configuration_in_a_variable_gets_only_certificates(server, etcd):
    server.install("", PATRONI_CONFIGURATION=OWN + server.copy(etcd.bundle()))
    (program,) = server.visit(etcd.bundle()).programs
    assert (program.overrides, program.settings.differs) == (
        ("PATRONI_CONFIGURATION",),
        ("password",),
    )


def test_a_later_file_is_named(server, etcd):
    later = server.write("patroni/zzz.yaml", OWN + server.copy(etcd.bundle()))
    server.install("patroni")
    assert server.visit(etcd.bundle()).programs[0].overrides == (str(later),)


def test_a_broken_file_is_not_quoted(server, etcd):
    file = server.one_file(etcd.bundle())
    file.write_text("a: 1\npassword: secret-one: [\n")
    before = server.snapshot()
    assert "near line 2" in server.visit(etcd.bundle(), config=file).error
    assert server.snapshot() == before


def test_other_paths_need_a_restart_until_it_has_happened(server, etcd):
    text = server.copy(etcd.bundle(), "pg").replace("/client.", "/server.")
    for suffix in ("crt", "key"):
        (server.etc / f"pg/client.{suffix}").rename(server.etc / f"pg/server.{suffix}")
    theirs, new = server.snapshot(), etcd.bundle()
    server.install(file := server.write("patroni/patroni.yml", OWN + text))
    server.start()
    for _ in range(2):
        (program,) = server.visit(new, config=file).programs
        assert (program.needs_restart, program.settings.differs) == (True, ("certificate",))
    server.start()
    program = connected(server.visit(new, config=file))
    assert (program.needs_restart, program.has_loaded_login) == (False, True)
    assert theirs.items() <= server.snapshot().items()
    file.write_text(OWN + text)  # The playbook runs again.
    assert not connected(server.visit(new, config=file)).needs_restart


def test_only_a_new_login_makes_a_reload_due(server, etcd):
    file = server.one_file(old := etcd.bundle())
    server.start()

    def after(bundle):
        program = connected(server.visit(bundle, config=file))
        return program.has_loaded_login, program.reload_is_due

    assert after(etcd.renewed(old)) == (True, False)
    file.write_text(file.read_text() + "tags: {}\n")
    assert after(old) == (False, False)
    assert after(etcd.bundle()) == (False, True)
    assert after(old) == (False, True)


def test_two_patronis_of_two_clients_keep_apart(server, etcd):
    for scope in "ab":
        file = server.write(f"patroni/15-{scope}.yml", f"{OWN}scope: {scope}\n")
        server.install(file, f"patroni@15-{scope}.service")
    for scope in "abab":
        bundle = etcd.bundle(scope, keys=f"/service/{scope}/")
        report = server.visit(bundle, config=server.etc / f"patroni/15-{scope}.yml")
        assert connected(report).unit == f"patroni@15-{scope}.service"
        assert report.directory.endswith(f"etcd-client/{scope}")


def test_two_patronis_of_one_client_are_both_due(server, etcd):
    for scope in "ab":
        server.write(f"{scope}/own.yml", f"{OWN}scope: {scope}\n")
        server.install(scope, f"patroni-{scope}.service")
    server.visit(etcd.bundle(keys="/pg/"))
    server.start()
    programs = server.visit(etcd.bundle(keys="/pg/")).programs
    assert [(each.prefix, each.reload_is_due) for each in programs] == [
        ("/pg/a/", True),
        ("/pg/b/", True),
    ]


def test_a_patroni_that_waits_for_replaced_members_gets_the_new_ones(server, etcd, tmp_path):
    with Etcd(tmp_path) as gone:
        file = server.one_file(replace(etcd.bundle(), endpoints=(gone.endpoint,)))
    server.start()
    connected(report := server.visit(etcd.bundle(), config=file))
    assert "restart it" in report.notes[0]


def test_a_patroni_that_is_older_than_its_directory_has_other_paths(server, etcd):
    file = server.one_file(bundle := etcd.bundle())
    server.start()
    server.processes = [each._replace(ticks=each.ticks - 6000) for each in server.processes]
    assert server.visit(bundle, config=file).programs[0].needs_restart


def test_the_file_of_a_patroni_in_a_container_stays(server, etcd):
    file = server.write("patroni.yml", OWN)
    server.contained = ["a process"]
    assert "container" in server.visit(etcd.bundle(), config=file).notes[0]
    assert file.read_text() == OWN


def test_a_look_without_credentials_tries_those_of_the_server(server, etcd):
    file = server.one_file(etcd.bundle())
    unknown = replace(etcd.bundle("next"), password="", cert="", key="")
    (program,) = server.visit(unknown, LOOK, config=file).programs
    assert (program.problem, program.settings.login_works) == ("", True)


def test_a_failing_member_is_asked_once(server, etcd, tmp_path):
    with Etcd(tmp_path, etcd.authority) as failing:
        failing.logins, failing.grants = etcd.logins, False
        bundle = replace(etcd.bundle(), endpoints=(failing.endpoint, etcd.endpoint))
        server.one_file(bundle)
        server.start()
        connected(server.visit(bundle, LOOK))
    assert failing.calls == len(["login", "rights"])


def test_one_reused_address_does_not_make_another_etcd_ours(server, etcd, tmp_path):
    with Etcd(tmp_path) as other:
        file = server.one_file(replace(other.bundle(), endpoints=(etcd.endpoint, other.endpoint)))
        server.start()
        before = server.snapshot()
        assert "uses another etcd" in server.visit(etcd.bundle(), config=file).programs[0].problem
        assert before.items() <= server.snapshot().items()


def test_a_removed_member_among_the_endpoints_is_replaced(server, etcd, tmp_path):
    with Etcd(tmp_path) as gone:
        file = server.one_file(replace(etcd.bundle(), endpoints=(gone.endpoint, etcd.endpoint)))
    etcd.logins.clear()
    connected(server.visit(etcd.bundle(), config=file))


@pytest.mark.parametrize("has_section", [False, True])
def test_a_stopped_patroni_with_data_joins_only_its_own_scope(server, etcd, tmp_path, has_section):
    """Its DCS is set by a start script, or is down and has the same CA and login as ours."""
    with Etcd(tmp_path) as down:
        section = server.copy(replace(etcd.bundle(), endpoints=(down.endpoint,)))
    data = server.write("data/patroni.dynamic.json", "{}").parent
    own = f"{OWN}  data_dir: {data}\n"
    text = own + (section if has_section else "namespace: pg\nscope: main\n")
    server.install(file := server.write("patroni.yml", text))
    assert "nothing shows" in server.visit(etcd.bundle(), config=file).programs[0].problem
    assert file.read_text() == text
    etcd.keys["/pg/main/initialize"] = "7"
    connected(server.visit(etcd.bundle(), config=file))


@pytest.mark.root
@pytest.mark.parametrize("has_unit_of_root", [False, True])
def test_a_stopped_patronis_file_goes_to_no_other_user(public_server, etcd, has_unit_of_root):
    server = public_server
    cache = server.write("data/patroni.dynamic.json", "{}")
    os.chown(cache, OTHER_USER, -1)
    text = f"{OWN}  data_dir: {cache.parent}\nnamespace: pg\nscope: main\n"
    (file := server.write("patroni.yml", text)).chmod(0o644)
    etcd.keys["/pg/main/initialize"] = "7"
    if has_unit_of_root:
        server.install(file)
    (program,) = server.visit(etcd.bundle(), config=file, owner=str(OTHER_USER + 1)).programs
    assert f"set the client's `owner` to {OTHER_USER}" in program.problem
    assert file.read_text() == text
    connected(server.visit(etcd.bundle(), config=file, owner=str(OTHER_USER)))
    assert file.stat().st_uid == OTHER_USER


def test_the_named_file_is_edited_although_only_another_patroni_has_a_unit(server, etcd):
    server.install(server.write("other.yml", f"{OWN}scope: other\n"))
    file = server.write("main.yml", OWN + server.copy(etcd.bundle()))
    assert connected(server.visit(etcd.bundle(), config=file)).config == str(file)


def test_a_named_file_that_is_linked_into_a_directory_is_no_second_patroni(server, etcd):
    file = server.write("main.yml", OWN + server.copy(etcd.bundle()))
    (server.etc / "patroni/main.yml").symlink_to(file)
    server.install("patroni")
    connected(server.visit(etcd.bundle(), config=file))


def test_two_patronis_that_read_one_delivered_file_keep_their_scopes(server, etcd):
    for scope in "cd":
        etcd3 = f"etcd3: {{protocol: https, host: '{etcd.endpoint}'}}"
        server.write(f"{scope}/own.yml", f"{OWN}namespace: /a/b\nscope: {scope}\n{etcd3}")
        server.install(scope, f"patroni-{scope}.service")
    for _ in range(2):
        report = server.visit(etcd.bundle(keys="/a/b/"))
        assert (report.error, report.outdated) == ("", ())
        assert [each.prefix for each in report.programs] == ["/a/b/c/", "/a/b/d/"]
        shutil.rmtree(report.directory)  # The links now dangle.


def test_a_second_patroni_takes_no_scope_from_the_first(server, etcd):
    server.write("first/own.yml", OWN)
    server.install("first")
    server.visit(etcd.bundle(keys="/a/b/"))
    server.write("second/own.yml", f"{OWN}namespace: /a/b\nscope: c\n")
    server.install("second", "patroni-second.service")
    report = server.visit(etcd.bundle(keys="/a/b/"))
    assert "would change the scope" in report.error
    assert [each.prefix for each in report.programs] == ["/a/b/", "/a/b/c/"]


@pytest.mark.root
def test_a_patroni_of_another_user_does_not_take_the_key_away(public_server, etcd):
    server = public_server
    for uid, scope in enumerate("ab", OTHER_USER):
        server.write(f"{scope}/own.yml", f"{OWN}scope: {scope}\n")
        server.install(scope, f"patroni-{scope}.service")
        server.units[-1] = server.units[-1]._replace(user=str(uid))
    report = server.visit(etcd.bundle(keys="/pg/"), owner="")
    assert "declare one client for each" in report.error
    assert report.programs[0].settings.login_works


@pytest.mark.parametrize("sign", ["host name", "replication"])
def test_another_tools_client_certificate_stays(server, etcd, sign):
    section, own, tls = server.copy(etcd.bundle()), OWN, server.etc / "patroni/etcd"
    for name in ("etcdctl.env", "patroni.yml"):
        (tls / name).unlink()
    if sign == "replication":
        (server.etc / "link").symlink_to(tls)
        own += f"  x: {{sslcert: {server.etc}/link/client.crt}}\n"
    else:
        (tls / "client.crt").write_text(etcd.authority._issue("db", [x509.DNSName("db")])[0])
    theirs = server.snapshot()
    server.install(file := server.write("patroni.yml", own + section))
    connected(server.visit(etcd.bundle(), config=file))
    assert theirs.items() <= server.snapshot().items()


@pytest.mark.root
def test_patronis_paths_do_not_make_root_replace_a_key_that_it_cannot_read(public_server, etcd):
    server = public_server
    section = server.copy(etcd.bundle(), "app")
    (server.etc / "app/patroni.yml").unlink()
    theirs = server.snapshot()
    file = server.write("patroni.yml", OWN + section)
    connected(server.visit(etcd.bundle(), config=file, owner=str(OTHER_USER)))
    assert theirs.items() <= server.snapshot().items()


def test_a_variable_that_patroni_may_ignore_shows_no_new_password(server, etcd):
    new = etcd.bundle()
    server.one_file(etcd.bundle(), PATRONI_ETCD3_PASSWORD=new.password)
    server.start()
    (program,) = server.visit(new).programs
    assert program.settings.differs == ("password",)
    assert "set the client's `config`" in program.problem


def test_a_password_does_not_make_our_file_patronis_own(server, etcd):
    server.write("patroni/own.yml", OWN)
    server.install("patroni")
    etcd.logins.add(("pg-main", "secret-1,name:2"))
    connected(server.visit(replace(etcd.bundle(), password="secret-1,name:2")))
    connected(server.visit(etcd.bundle()))
