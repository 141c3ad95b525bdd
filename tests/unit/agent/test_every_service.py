"""Each row of the table of services has all its parts, from its step to its removal."""

import inspect
from dataclasses import replace

import pytest

from etcd_component.agent.backup import trial
from etcd_component.agent.commands import COMMANDS
from etcd_component.agent.member.units import services
from etcd_component.render.services import list_due, renderer
from etcd_component.shared.machine import node_services, paths
from etcd_component.shared.machine.node_services import SERVICES, NodeService
from etcd_component.status.collect import desired
from tests.unit.agent.fake_system import THEIR_UNIT
from tests.unit.helpers.model.services import call_of, with_all_services
from tests.unit.helpers.program.recording import recorded
from tests.unit.helpers.state.exported import state_after
from tests.unit.status.observations import exported, healthy, plain_certificates, with_facts
from tests.unit.status.reports import finding_of

__all__ = ["plain_certificates"]

MODEL = with_all_services(2)


def rows(having=lambda _: True):
    return pytest.mark.parametrize("service", [*filter(having, SERVICES)], ids=lambda row: row.name)


def call(service, script="create"):
    arguments, stdin = call_of(recorded(MODEL, owner="ours"), service, script)
    return " ".join(arguments), stdin


@pytest.fixture
def node(joined, monkeypatch):
    """The fake machine runs no unit, so it cannot try the targets of backups."""
    monkeypatch.setattr(trial, "find_faults", lambda *_: ())
    return joined


def test_the_table_lists_each_row_once():
    declared = {each for each in vars(node_services).values() if isinstance(each, NodeService)}
    assert declared == {*SERVICES}
    for field in ("name", "command", "module"):
        assert len({getattr(each, field) for each in SERVICES}) == len(SERVICES), field


@rows()
def test_a_row_has_all_parts(service):
    def functions(module):
        return {name for name, _ in inspect.getmembers(module, inspect.isfunction)}

    assert {"install", "is_installed", "uninstall"} <= functions(services.installer(service))
    assert "is_due" in functions(renderer(service))
    assert ("step_input" in functions(renderer(service))) == bool(service.moment)
    assert service.moment or not service.announcement, "a plan compares `step_input`"
    assert all((service.help, service.words, service.removed))
    assert bool(service.without) == bool(service.units)
    assert COMMANDS[service.command].load() is services.run, "another command has that name"


@rows()
def test_its_step_is_registered_and_goes_with_the_node(service):
    assert service in list_due(MODEL, MODEL.instances[0]), "turn it on in `with_all_services`"
    step = recorded(MODEL, owner="ours").command(f"etcd-1-{service.name}")
    assert step.deleted_with in {"etcd-1-node", "etcd-1-removal-check"}
    assert call(service, "delete")[0].endswith(" --remove")


@rows()
def test_its_step_is_frozen_on_a_lost_machine(service):
    first, second = MODEL.instances
    lost = replace(MODEL, instances=(first, replace(second, lost=True)))
    recording = recorded(lost, before=state_after(recorded(MODEL, owner="ours")))
    assert "*" in recording.command(f"etcd-2-{service.name}").ignore_changes
    assert "*" not in recording.command(f"etcd-1-{service.name}").ignore_changes


@rows()
def test_the_agent_installs_and_removes_it(node, service):
    node.run(*call(service))
    assert services.list_installed(node.paths) == (service.name,)
    node.run(*call(service, "delete"))
    assert services.list_installed(node.paths) == ()
    assert not any((paths.UNITS / name).exists() for name in service.unit_names(node.paths))


@rows()
def test_the_uninstall_removes_it(node, service):
    node.run(*call(service))
    node.run("uninstall --owner ours --name etcd-1")
    assert services.list_installed(node.paths) == ()
    assert not any((paths.UNITS / name).exists() for name in service.unit_names(node.paths))


@rows(lambda row: row.units)
def test_units_of_somebody_else_are_neither_replaced_nor_removed(node, service):
    for name in service.unit_names(node.paths):
        node.write(paths.UNITS / name, THEIR_UNIT)
    line, stdin = call(service)
    node.refuses(line, "was not created by etcd-node", stdin)
    assert services.list_installed(node.paths) == ()
    node.paths.last_refusal.unlink()
    node.changes_nothing(*call(service, "delete"))


@rows(lambda row: row.kept)
def test_an_unfinished_adoption_leaves_it_to_the_former_stack(node, service):
    node.run(*call(service))
    node.paths.former_stack.write_text("{}")
    node.changes_nothing(*call(service, "delete"))


@rows()
def test_the_status_reports_it_if_the_state_lacks_its_step(service):
    state, step = exported(MODEL), f"::etcd-2-{service.name}"
    (declared,) = desired.read(state, "test")
    assert service.name in declared.members[1].files.services
    others = [each for each in state["resources"] if not each["urn"].endswith(step)]
    (lacking,) = desired.read({"resources": others}, "test")
    seen = with_facts(healthy(lacking), 2, services=(service.name,))
    assert service.words in finding_of(seen, "unmanaged-service").message
