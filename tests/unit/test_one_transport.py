"""One module registers a step, one reads it from the state, and one dials an SSH port."""

import ast
import re

import pytest

from etcd_component.model import resource_types
from etcd_component.state import steps
from etcd_component.state.decoding.stack import stack_record
from etcd_component.state.last_update import parse
from tests.unit.helpers.source_code import PACKAGE, called, imports, sources, walk

OTHER_CONNECTIONS = {
    "etcd_api/connection.py": ["address"],
    "observe/existing_etcd/running_etcd.py": ["(instance.node.address, instance.client_port)"],
    "ssh/credentials/identities.py": ["path"],
    "ssh/connections/sharing.py": ["str(path)"],
}
"""What the program connects to besides SSH ports: etcd's client port, and local sockets."""


def program():
    """The syntax trees without those that also run on other machines, which know no login."""
    elsewhere = ("agent/", "guest/", "shared/")
    return {path: tree for path, tree in sources().items() if not path.startswith(elsewhere)}


def with_text(pattern):
    """The modules that have a string which matches as a whole."""
    return {
        path
        for path, tree in program().items()
        for node in walk(tree)
        if isinstance(node, ast.Constant) and re.fullmatch(pattern, str(node.value))
    }


def test_one_module_registers_steps():
    users = {
        path: names
        for path in program()
        if (names := {each for each in imports(PACKAGE / path) if each.startswith("pulumi_comm")})
    }
    assert users == {
        "resources/engine/transport.py": {"pulumi_command.remote", "pulumi_command.local"},
        "resources/engine/clock.py": {"pulumi_command.local"},
        "resources/steps/client_certificates.py": {"pulumi_command.local"},
    }


def test_one_module_knows_the_types_and_the_login_of_a_step():
    """The reader of release 0.1 keeps the names of that release."""
    for pattern in (r"\S*command:remote\S*", "connection"):
        assert with_text(pattern) == {"state/steps.py", "state/release_0_1.py"}
    naming = {path for path in program() if "REMOTE_COMMAND" in (PACKAGE / path).read_text()}
    assert naming == {"state/steps.py"}


@pytest.mark.parametrize(
    "name", ["remotePath", "privateKeyPassword", "dialErrorLimit", "perDialTimeout", "interpreter"]
)
def test_one_module_knows_the_other_inputs_of_the_plugin(name):
    assert with_text(name) == {"state/steps.py"}


def test_one_module_reads_the_source_of_an_upload():
    """Elsewhere, the word has other meanings."""
    readers = ("state/", "resources/", "cli/engine/", "plan/")
    assert {path for path in with_text("source") if path.startswith(readers)} == {"state/steps.py"}


def test_one_module_dials_ssh_ports():
    opening = {"create_connection", "open_connection", "connect", "connect_ex"}
    targets = {
        path: found
        for path, tree in program().items()
        if (found := [ast.unparse(n.args[0]) for n in walk(tree) if called(n) in opening])
    }
    assert targets.pop("ssh/dial.py")
    assert targets == OTHER_CONNECTIONS
    assert with_text("ssh-keyscan") == {"ssh/dial.py"}


@pytest.mark.parametrize("kind", [None, *steps.StepKind])
def test_only_a_local_command_that_is_no_step_holds_serial_numbers(monkeypatch, kind):
    monkeypatch.setattr(steps, "kind_of", lambda _: kind)
    local, name = resource_types.LOCAL_COMMAND, "etcd:tool:serials-1"
    resource = {"urn": f"urn:pulumi:s::p::{resource_types.CLIENT}${local}::{name}", "type": local}
    state = parse({"deployment": {"resources": [resource]}})
    assert [each.holds_serials for each in stack_record(state).resources] == [kind is None]
    assert state.names(local, "etcd:tool:") == ([] if kind else [name])
