"""A hold keeps a client's login and certificate valid through the steps that retire them."""

import http.client
import json
import ssl
from dataclasses import asdict, replace
from functools import partial
from types import SimpleNamespace

import pytest

from dev.authority import token_keys
from dev.lab.releases import VERSIONS
from etcd_component.model import Role, User
from etcd_component.render import NODE_PROGRAM
from etcd_component.resources.steps.held_access import HeldAccess
from etcd_component.shared.access.hold import Hold
from tests.node.authentication import PKI, serial_number
from tests.node.members import credentials
from tests.unit.helpers.agent_calls import answer_calls, facts_in


def accepts(one, tmp_path, issued):
    (tmp_path / "pem").write_text("".join(issued))
    context = ssl.create_default_context(cadata=one.authority.bundle)
    context.load_cert_chain(tmp_path / "pem")
    connection = http.client.HTTPSConnection(one.address(1), 2379, context=context, timeout=5)
    try:
        connection.request("GET", "/version")
        return connection.getresponse().status == 200
    except (OSError, http.client.HTTPException):
        return False


def held_access(one, monkeypatch):
    """Return the program's side, for a stack that declares only the user and the role `pg`."""

    def run_agent(_login, words, _seconds, stdin):
        return one.lab.exec(one.node(1), NODE_PROGRAM, *words, stdin=stdin).stdout

    answer_calls(monkeypatch, run_agent)
    settings = replace(one.model.settings, users=(User("pg", ("pg",)),), roles=(Role("pg", ()),))
    plan = SimpleNamespace(cluster=replace(one.model, settings=settings))
    return HeldAccess(plan, one.owner, credentials())


@pytest.mark.slow
@pytest.mark.parametrize("version", VERSIONS)
def test_what_is_held_works_until_its_release(cluster, version, tmp_path, monkeypatch):
    one = cluster(1, version=version, token_keys=token_keys()).bootstrap(access=True)

    def declare(password, *names):
        words = " ".join(f"--role {n} --user {n} --user-role {n} {n}" for n in names).split()
        lines = [json.dumps({"name": name, "password": password}) for name in names]
        one.run(1, "declare", "--remove", *words, stdin=credentials() + "\n".join(lines))

    def ask(method, **body):
        return one.call(1, method, body, one.token())

    def logs_in(name, password):
        return "token" in one.call(1, "auth/authenticate", {"name": name, "password": password})

    is_accepted, access = partial(accepts, one, tmp_path), held_access(one, monkeypatch)
    declare("first", "pg", "renamed")
    held, leaked = one.authority.issue_client(), one.authority.issue_client()
    hold = Hold(("pg", "renamed"), ("renamed",), (f"{serial_number(held):x}",))
    pids = one.pids()
    ask("maintenance/alarm", action="ACTIVATE", alarm="NOSPACE", memberID=one.member_id(1))
    assert "space exceeded" in one.put(1, "key", "value")["message"]

    one.run(1, "hold", stdin=json.dumps(asdict(hold)))
    for issued in (held, leaked):
        one.revoked.add(serial_number(issued))
        one.put_certificate(1)
        assert is_accepted(held)
    assert not is_accepted(leaked)
    assert facts_in(one.run(1, "facts", "--brief").stdout).hold == hold

    # The password is raised again while its first change is half done.
    for number, password in ((1, "second"), (2, "third"), (2, "third")):
        declare(password, "pg")
        assert access.admit_interim({"pg": password}) == {"pg": f"pg+interim-{number}"}
    for command in ("drop-user", "drop-role"):
        one.run(1, command, "--name", "renamed", stdin=credentials())
    assert logs_in("pg", "first")
    assert logs_in("renamed", "first")
    assert ask("auth/user/get", name="renamed")["roles"] == ["renamed"]
    assert ask("auth/user/get", name="pg+interim-2")["roles"] == ["pg"]

    assert access.outdated({"pg": "third"}) == {"pg"}
    access.set_passwords({"pg": "third"})
    assert access.outdated({"pg": "third"}) == set()
    assert logs_in("pg+interim-1", "second")
    assert logs_in("pg+interim-2", "third")

    for _ in range(2):
        access.release(hold, {"pg": "third"})
    assert ask("auth/user/list")["users"] == ask("auth/role/list")["roles"] == ["pg", "root"]
    assert logs_in("pg", "third")
    assert not is_accepted(held)
    assert not facts_in(one.run(1, "facts", "--brief").stdout).hold
    one.shell(1, f"sha256sum -c /etc/etcd/etcd/as-put.tls && test ! -e {PKI}/declared.crl")
    assert one.pids() == pids
