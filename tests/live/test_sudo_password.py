"""The life of a cluster and its client at a site that forbids NOPASSWD."""

from dev.driver.secrets import Sampler, files_with
from dev.nodes.inspection import FIRST, processes, shell, traces
from dev.nodes.login_faults import follow_sudo_advice
from dev.nodes.sudo_passwords import askpass, logs, require_password, take_attempts
from tests.live.conftest import inventory
from tests.live.person import person
from tests.live.sudo_site import CORE, PASSWORD, REFUSED, WRONG, stack_of, use_sudo_rs

__all__ = ["person"]


SUDO, SUDO_RS, NO_PASSWORD, SERVER = ALL = range(FIRST, FIRST + 4)
UNINSTALL = "only root can do this"
"""A text of the script that a destroy sends as input."""


def assert_no_password_is_stored(nodes, project):
    recorded = {number: logs(nodes, number) for number in ALL}
    assert [number for number in ALL if CORE in recorded[number]] == []
    assert all(UNINSTALL in recorded[each] for each in (SUDO, NO_PASSWORD)), "no input is logged"
    assert [number for number in ALL if "PRIVATE KEY" in recorded[number]] == []
    assert files_with([CORE], [project.output_directory, project.home / "state"]) == []


def on_recording_nodes(nodes, script):
    for number in SUDO, NO_PASSWORD:
        shell(nodes, number, script)


def prepare(nodes, passwords):
    use_sudo_rs(nodes, SUDO_RS)
    for number, password in passwords.items():
        require_password(nodes, number, password)
    on_recording_nodes(nodes, "echo Defaults log_input, log_output >>/etc/sudoers.d/admin")


def exempt_as_the_refusal_says(nodes, stack):
    refused = stack.up(check=False)
    assert refused.status, refused.text
    for number in SUDO, NO_PASSWORD:
        assert f"({nodes.naming.address(number)})" in refused.text
        follow_sudo_advice(nodes, number, refused.text)


def test_the_life_of_a_cluster(nodes, project, person, connect, tmp_path):
    address = nodes.naming.address
    right = {SUDO: PASSWORD, SUDO_RS: f"-{PASSWORD}", SERVER: f"ü{PASSWORD}"}
    prepare(nodes, right)
    app = {"kind": "generic", "prefix": "/a/", "hosts": [address(SERVER)], "owner": "root"}
    settings = {"etcd_clients": {"app": app}, "etcd_rm_pkg": True, "etcd_safeguard": False}
    stack = stack_of(project, person, inventory(nodes, 3, **settings))

    def give(*wrong):
        given = {address(n): WRONG if n in wrong else each for n, each in right.items()}
        stack.environment |= askpass(tmp_path / "askpass", given)

    def attempts():
        return take_attempts(nodes, SUDO, SUDO_RS), take_attempts(nodes, SERVER)

    give()
    exempt_as_the_refusal_says(nodes, stack)

    give(SUDO, SUDO_RS)
    refused = stack.up(check=False)
    assert (refused.status != 0, REFUSED in refused.text, attempts()) == (True, True, (1, 0))

    # The refusal is forgotten, and that of a client's server holds up nothing of etcd.
    give(SERVER)
    assert f"sudo on {address(SERVER)} {REFUSED}" in stack.up().text
    assert attempts() == (0, 1)
    connect(stack).assert_one_healthy_cluster("etcd-1", "etcd-2", "etcd-3")
    members = processes(nodes, 3)
    on_recording_nodes(nodes, "sed -i /^Defaults:admin/d /etc/sudoers")

    # A new password runs no step, and the delivery is made up for.
    right[SUDO] = f"new{PASSWORD}"
    shell(nodes, SUDO, "chpasswd", stdin=f"admin:{right[SUDO]}\n")
    give()
    with Sampler([CORE]) as sampler:
        assert stack.up().changed == {}
        status = stack.status()
    assert (sampler.matches, status.status) == (set(), 0), status.text
    assert "not inspected" not in status.text
    assert "PRIVATE KEY" in shell(nodes, SERVER, "cat /etc/etcd-client/app/client.key")
    assert CORE not in stack.pulumi("stack", "export", "--show-secrets", keep=False).text
    assert (processes(nodes, 3), attempts()) == (members, (0, 0))

    give(SUDO, SUDO_RS)
    refused = stack.destroy(check=False)
    assert (refused.status != 0, REFUSED in refused.text, attempts()) == (True, True, (1, 0))
    assert processes(nodes, 3) == members
    give()
    stack.destroy()
    assert (attempts(), [traces(nodes, number) for number in ALL[:3]]) == ((0, 0), [[]] * 3)
    assert_no_password_is_stored(nodes, project)
