"""A visit that is broken anywhere leaves a working program, and the next update completes it.

The guest removes no client: the files stay on the server.
"""

from dataclasses import replace
from functools import partial

import pytest

from etcd_component.shared.protocol.delivery import LOOK, RELOAD, WRITE
from tests.unit.sweep.effects import Fault
from tests.unit.sweep.guest import layouts
from tests.unit.sweep.guest.members import Members
from tests.unit.sweep.harness import Permitted

slow = partial(pytest.param, marks=pytest.mark.slow)

LOADED_BY_BOOT = Permitted(
    "reloads and restarts",
    "A program that the boot has started on the new files needs neither.",
    faults=(Fault.REBOOT,),
    when=lambda _, found: found == 0,
)
SECOND_RELOAD = Permitted(
    "reloads and restarts",
    "A reload counts only once it is noted, and a second one loads the same files.",
    at=" run/",
    when=lambda _, found: found == 2,
)
PROOF_LOST = Permitted(
    "has_loaded_login",
    "Until its time is noted, our write looks like a playbook's. An update that needs the proof"
    " reloads Patroni first.",
    faults=(Fault.STOP, Fault.FAILURE),
    when=lambda _, found: not found,
)


@pytest.fixture
def deliver(host, sweep):
    """Sweep a visit. As in an update, the second run writes first, and reloads only what is due."""

    def run(mode, bundle, *permitted, meanwhile=lambda: None, **options):
        def again():
            meanwhile()
            host.visit(WRITE)

        command = host.command(mode, bundle, **options)
        end = sweep(host, command, *permitted, again=again, then=host.reload_if_due)
        assert (end["to do"], end["reload_is_due"], end["needs_restart"]) == ((), False, False)
        assert not any("UNUSED" in key for key in end)
        if end["loaded login"]:
            assert (end["loaded login"][1], end["has_loaded_login"]) == (bundle.password, True)
        return end["reloads and restarts"]

    return run


@pytest.mark.sweeps("guest look")
@pytest.mark.parametrize("layout", [layouts.directory, layouts.copied_by_hand, layouts.vip_manager])
def test_a_look_changes_nothing(host, members, changes_nothing, layout):
    command = host.command(LOOK, members.new_password(layout(host)))
    host.reboot()
    changes_nothing(host, command)


@pytest.mark.sweeps("guest write")
@pytest.mark.parametrize(
    "layout",
    [
        layouts.new_directory,
        slow(layouts.new_file),
        slow(layouts.new_vip_manager),
        pytest.param(layouts.behind_a_users_link, marks=[pytest.mark.slow, pytest.mark.root]),
    ],
)
def test_a_first_delivery(host, deliver, layout):
    assert deliver(WRITE, layout(host)) == 0


@pytest.mark.sweeps("guest write")
@pytest.mark.parametrize(
    "layout",
    [
        layouts.one_file,
        slow(layouts.directory),
        slow(layouts.vip_manager),
    ],
)
def test_a_new_password(host, members, deliver, layout):
    assert deliver(WRITE, members.new_password(layout(host)), LOADED_BY_BOOT) == 1


@pytest.mark.sweeps("guest write")
@pytest.mark.parametrize(
    ("layout", "change"),
    [
        (layouts.directory, Members.new_ca),
        slow(layouts.copied_by_hand, Members.new_certificate),
        slow(layouts.one_file, Members.new_endpoints),
        slow(layouts.with_use_proxies, Members.all_replaced),
    ],
)
def test_what_patroni_gets_without_a_reload(host, members, deliver, layout, change):
    assert deliver(WRITE, change(members, layout(host)), PROOF_LOST) == 0


@pytest.mark.slow
@pytest.mark.sweeps("guest write")
def test_a_renewal_of_files_from_another_server(host, members, deliver):
    assert deliver(WRITE, members.new_certificate(layouts.copied_from_a_server(host))) == 0


@pytest.mark.slow
@pytest.mark.sweeps("guest write")
@pytest.mark.parametrize("password", ["short", "a-much-longer-one"])
def test_a_mounted_file_is_edited_in_place(host, members, deliver, password):
    bundle = layouts.mounted_file(host)
    former = members.new_password(bundle, password)
    host.config.write_text(host.config.read_text().replace(bundle.password, former.password))
    padding = Permitted(
        "etc/patroni/config.yml",
        "Empty lines pad the text, so that one write replaces all of it.",
        when=lambda ours, found: replace(found, content=found.content.rstrip() + b"\n") == ours,
    )
    assert deliver(WRITE, bundle, LOADED_BY_BOOT, padding) == 1


@pytest.mark.slow
@pytest.mark.sweeps("guest write")
def test_new_endpoints_for_a_generic_client(host, members, deliver):
    assert deliver(WRITE, members.new_endpoints(layouts.generic(host)), LOADED_BY_BOOT) == 1


@pytest.mark.sweeps("guest write")
def test_an_edit_that_keeps_the_settings_restarts_nothing(host, deliver):
    assert deliver(WRITE, layouts.vip_manager_with_former_names(host)) == 0


@pytest.mark.sweeps("guest write")
def test_the_first_visit_after_patronis_start(host, deliver):
    assert deliver(WRITE, layouts.directory(host)) == 0


@pytest.mark.sweeps("guest reload")
@pytest.mark.parametrize("layout", [layouts.directory, slow(layouts.one_file)])
def test_a_reload(host, members, deliver, layout):
    bundle = members.new_password(layout(host))
    assert deliver(RELOAD, bundle, LOADED_BY_BOOT, SECOND_RELOAD, is_written=True) == 1


@pytest.mark.sweeps("guest reload")
@pytest.mark.parametrize("layout", [layouts.vip_manager, layouts.generic])
def test_a_restart(host, members, deliver, layout):
    assert deliver(RELOAD, members.new_ca(layout(host)), LOADED_BY_BOOT, is_written=True) == 1


@pytest.mark.sweeps("guest reload")
def test_a_playbook_puts_its_file_back_before_each_run(host, members, deliver):
    host.bundle = members.new_password(layouts.one_file(host))
    earlier = host.config.read_text()
    host.visit(WRITE)
    host.config.write_text(earlier)

    def playbook():
        host.server.write("patroni/template", earlier).replace(host.config)
        host.take_login()

    undone = Permitted(
        "reloads and restarts",
        "The playbook's own reload has undone the first one.",
        when=lambda _, found: found == 2,
    )
    assert deliver(RELOAD, host.bundle, undone, meanwhile=playbook) == 1
