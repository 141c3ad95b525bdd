"""Root, roles and users, and the rotation of a client's login."""

import json

import pytest

from etcd_component.agent.runtime import markers
from etcd_component.shared.adoption.adoption_record import NodeAdoption
from tests.unit.agent.fake_cluster import PEERS
from tests.unit.agent.fake_etcd import ROOT

ACCESS = f"access --owner ours --name etcd-1 --peers {PEERS}"
OURS = "--owner ours --instance etcd-1"
DECLARE = (
    f"declare {OURS} --role pg --role-grant pg readwrite prefix /pg/ --user pg --user-role pg pg"
)


def logins(**passwords):
    lines = (json.dumps({"name": name, "password": each}) for name, each in passwords.items())
    return ROOT + "\n".join(lines)


@pytest.fixture
def auth(node):
    """Patroni's user and role, and those that a person has made, must not change."""
    node.etcd.auth.add("theirs", "secret", "theirs")
    node.foreign |= {
        f"etcd {kind} {name}" for kind in ("user", "role") for name in ("pg", "theirs")
    }
    return node.etcd.auth


@pytest.mark.sweeps("etcd-node access")
def test_authentication_is_enabled(node, auth, sweep):
    auth.is_enabled = False
    auth.call("user/delete", {"name": "root"})
    auth.call("role/delete", {"role": "root"})
    end = sweep(node, node.command(ACCESS))
    assert (end["etcd auth"], end["etcd user root"]) == (True, ("desired", {"root"}))


@pytest.mark.sweeps("etcd-node access")
@pytest.mark.parametrize("flag", ["", pytest.param("--auth-off", marks=pytest.mark.slow)])
def test_an_adopted_root_without_a_password_is_replaced(node, auth, sweep, flag):
    markers.note_adoption(node.paths, NodeAdoption("ab"))
    auth.is_enabled, auth.passwords["root"] = False, None
    end = sweep(node, node.command(f"{ACCESS} {flag}"))
    assert (end["etcd auth"], end["etcd user root"]) == (not flag, ("desired", {"root"}))


@pytest.mark.sweeps("etcd-node access")
def test_root_gets_a_new_password(node, auth, sweep):
    auth.passwords["root"] = "former"
    assert sweep(node, node.command(ACCESS))["etcd user root"] == ("desired", {"root"})


@pytest.mark.sweeps("etcd-node declare")
@pytest.mark.parametrize("before", ["absent", "different", "without a password"])
def test_a_user_and_its_role_become_what_is_declared(node, auth, sweep, before):
    if before != "absent":
        auth.add("app", "former" if before == "different" else None, "pg")
        auth.roles["app"] = dict(auth.roles["pg"])
    line = f"{DECLARE} --role app --role-grant app read key a --user app --user-role app app"
    end = sweep(node, node.command(line, logins(pg="current", app="new")))
    assert (end["etcd user app"], end["etcd role app"]) == (
        ("new", {"app"}),
        {("YQ==", ""): "READ"},
    )


@pytest.mark.sweeps("etcd-node declare")
def test_what_is_neither_declared_nor_held_is_removed(node, auth, sweep):
    auth.add("pg+cert", None, "pg")
    auth.add("old", "secret", "old")
    node.run("hold", json.dumps({"users": ["pg", "theirs"], "roles": ["theirs"], "serials": []}))
    end = sweep(node, node.command(f"{DECLARE} --remove", logins(pg="new")))
    assert not {"etcd user pg+cert", "etcd user old", "etcd role old"} & {*end}


@pytest.mark.parametrize(
    "kind",
    [
        pytest.param("role", marks=pytest.mark.sweeps("etcd-node drop-role")),
        pytest.param("user", marks=pytest.mark.sweeps("etcd-node drop-user")),
    ],
)
def test_a_role_or_a_user_is_removed(node, auth, sweep, kind):
    auth.add("old", "secret", "old")
    assert f"etcd {kind} old" not in sweep(node, node.command(f"drop-{kind} {OURS} --name old"))


@pytest.mark.sweeps("etcd-node outdated-logins")
def test_a_new_password_is_tried(node, changes_nothing):
    changes_nothing(node, node.command(f"outdated-logins {OURS}", logins(pg="new")))


@pytest.mark.sweeps("etcd-node interim-users")
def test_an_interim_user_is_created_beside_that_of_an_earlier_edit(node, auth, sweep):
    auth.add("pg+interim-1", "earlier", "pg")
    node.foreign.add("etcd user pg+interim-1")
    end = sweep(node, node.command(f"interim-users {OURS}", logins(pg="new")))
    assert end["etcd user pg+interim-2"] == ("new", {"pg"})


@pytest.mark.sweeps("etcd-node retire")
def test_former_logins_are_retired(node, auth, sweep):
    def check():
        assert "new" in auth.passwords.values(), "no user has the password that the servers have"

    auth.add("pg+interim-1", "new", "pg")
    auth.add("old", "secret", "old")
    node.foreign.remove("etcd user pg")
    node.checks.append(check)
    line = f"retire {OURS} --interim pg --user old --role old"
    end = sweep(node, node.command(line, logins(pg="new")))
    assert end["etcd user pg"] == ("new", {"pg"})
    assert not {"etcd user pg+interim-1", "etcd user old", "etcd role old"} & {*end}
