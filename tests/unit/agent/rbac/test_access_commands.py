"""What the commands for root, users and roles refuse."""

from functools import partial

import pytest

from etcd_component.agent.runtime import markers
from etcd_component.etcd_api.errors import AuthNotEnabled, NoLogin
from etcd_component.shared.adoption.adoption_record import FINISHED, NodeAdoption
from tests.unit.helpers.codes import Code

ACCESS = "access --peers etcd-2=https://10.0.0.2:2380,etcd-3=https://10.0.0.3:2380"


@pytest.fixture
def node(joined, etcd):
    """A member of a cluster with authentication, whose only user is root."""
    etcd.answer("kv/range", NoLogin("user name is empty"))
    etcd.answer("auth/user/list", {"users": ["root"]})
    etcd.answer("auth/role/list", {"roles": ["root"]})
    return joined


@pytest.fixture
def writes(etcd):
    """The methods that have changed users and roles. The cluster only acknowledges them."""
    methods = []
    changes = ("user/add", "user/grant", "user/changepw", "user/delete", "role/add", "role/delete")
    for method in (*changes, "enable"):
        etcd.answer(f"auth/{method}", {})
        etcd.after(f"auth/{method}", partial(methods.append, method))
    return methods


def disable_authentication(etcd):
    etcd.answer("auth/authenticate", AuthNotEnabled("authentication is not enabled"))


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("drop-user --name root", "user root is built in"),
        ("drop-role --name root", Code("root-is-built-in", kind="role")),
        ("drop-user --name a/b", "is not the name of a user"),
        ("declare --role root", Code("root-is-built-in", kind="role")),
        ("declare --user root", Code("root-is-built-in", kind="user")),
        ("declare --role app --user app", "the login of user app is missing"),
        ("declare --role-grant app read key /a", "needs --role app"),
        ("declare --user-role app reader", "needs --user app"),
        ("declare --role app --role-grant app all key /a", "read, write or readwrite, not `all`"),
        ("declare --role app --role-grant app read tree /a", "not for a `tree`"),
    ],
)
def test_wrong_declaration_changes_no_user_or_role(node, writes, line, message):
    node.refuses(line, message)
    assert writes == []


@pytest.mark.parametrize("line", ["declare", "drop-user --name app", "drop-role --name app"])
def test_users_and_roles_are_not_managed_without_authentication(node, etcd, writes, line):
    disable_authentication(etcd)
    node.refuses(line, "authentication is disabled, so permissions have no effect")
    assert writes == []


def test_failure_names_its_role(node, etcd):
    etcd.fail("auth/role/get")
    node.refuses("declare --role app", "^role app: etcd refuses")


@pytest.mark.parametrize(("option", "expected"), [("", []), ("--remove", ["user/delete"])])
def test_unmanaged_user_is_only_removed_on_request(node, etcd, writes, option, expected):
    etcd.answer("auth/user/list", {"users": ["root", "theirs"]})
    node.run(f"declare {option}")
    assert writes == expected


def test_failed_login_is_not_taken_for_disabled_authentication(node, etcd, writes):
    etcd.fail("auth/authenticate")
    node.refuses(ACCESS, "login as root failed at")
    assert writes == []


def test_authentication_stays_off_for_the_clients_of_an_adopted_cluster(node, etcd, writes):
    disable_authentication(etcd)
    node.run(f"{ACCESS} --auth-off")
    assert "user/add" in writes
    assert "enable" not in writes


def test_access_succeeds_only_once_authentication_is_on(node, etcd, writes, capsys):
    disable_authentication(etcd)
    node.refuses(ACCESS, "authentication is still disabled")
    etcd.after("auth/enable", lambda: etcd.answer("auth/authenticate", {"token": "token"}))
    node.run(ACCESS)
    assert "root created, authentication enabled" in capsys.readouterr().out


def test_access_fails_if_keys_can_be_read_without_a_login(node, etcd):
    etcd.answer("kv/range", {})
    node.refuses(ACCESS, "keys can be read without a login")


def test_password_stays_while_a_removal_still_needs_it(node, etcd):
    etcd.password = "former"
    node.refuses("access --peers etcd-2=https://10.0.0.2:2380", "would also remove .*etcd-3")
    assert etcd.password == "former"
    node.run(ACCESS)
    assert etcd.password == "desired"


def test_access_fails_if_the_former_password_stays_valid(node, etcd):
    etcd.password = "former"
    etcd.answer("auth/user/changepw", {})
    node.refuses(ACCESS, "still accepts the previous one")


@pytest.mark.parametrize("was_adopted", [True, False])
def test_only_the_root_of_another_tool_is_created_anew(node, etcd, writes, was_adopted):
    if was_adopted:
        markers.note_adoption(node.paths, NodeAdoption("ab", FINISHED))
    disable_authentication(etcd)
    node.run(f"{ACCESS} --auth-off")
    assert ("user/delete" in writes) is was_adopted


def test_password_that_is_up_to_date_is_not_set_again(node, writes):
    node.run(ACCESS)
    assert writes == []
