"""An update without an edit registers every resource as the update before it did.

The engine saves the whole state for each resource that differs.
docs/contributing/resources.md lists the exceptions.
"""

import re
from dataclasses import fields, replace

import pulumi
import pytest

from dev.authority import Authority, unlocked
from etcd_component import EtcdCluster
from etcd_component.model import Backup, Monitor, Restore
from etcd_component.remote_agent import yaml_reader
from etcd_component.shared.operations.operations import Operation
from tests.unit.helpers.model.models import host, setting
from tests.unit.helpers.program.recording import cluster as plain
from tests.unit.helpers.program.recording import node, recorded
from tests.unit.helpers.state.operations import ADOPTED, CREATED, EDITS
from tests.unit.helpers.state.ssh_logins import as_logged_in
from tests.unit.helpers.state.states import NEW, created, state

CA = Authority()
SHAPES = {
    "five": (5, {}),
    "timers": (1, {"etcd_backup": True, "etcd_defrag": True, "etcd_pigsty_paths": True}),
    "clients": (1, {"etcd_clients": {"pg": {"kind": "patroni", "prefix": "/pg/"}}}),
    "zones": (1, {"etcd_zone": "a", "etcd_leader_zone": "a"}),
    "safeguard": (1, {"etcd_safeguard": True, "etcd_auth_token": "jwt"}),
    "own CA": (1, {"etcd_ca_cert": CA.pem, "etcd_ca_key": unlocked(CA.key)}),
}


def differences(*models, before=NEW, **options):
    """What a second update changes, by the name of the resource without the instance's."""
    first = recorded(*models, before=before, waits=False, **options)
    second = recorded(*models, before=state(first), waits=False, **options)
    found = {}
    for key in first.resources | second.resources:
        if changed := _changed(first.resources.get(key), second.resources.get(key)):
            found.setdefault(re.sub(r"^etcd-(\d-)?(\d: .*, )?", "", key[1]), set()).update(changed)
    return found


def _changed(old, new):
    if not (old and new):
        return {"name"}
    # The engine keeps the recorded value of an ignored input, and records no aliases.
    kept = {name: value for name, value in old.inputs.items() if name in new.ignore_changes}
    inputs = old.inputs if "*" in new.ignore_changes else new.inputs | kept
    new = replace(new, inputs=inputs, aliases=old.aliases)
    return {each.name for each in fields(old) if getattr(old, each.name) != getattr(new, each.name)}


@pytest.mark.parametrize("shape", SHAPES)
def test_after_a_create(cluster, shape):
    size, variables = SHAPES[shape]
    hosts = {f"10.10.10.{seq}": {"etcd_seq": seq} for seq in range(1, size + 1)}
    assert differences(cluster(hosts, **variables)) == {}


def test_after_a_create_of_two_clusters_and_a_monitor():
    monitor = Monitor(node("10.10.10.20"), listen_address="10.10.10.20")
    assert differences(plain(), plain(name="other"), monitor=monitor) == {}


def test_after_a_create_on_a_machine_that_the_program_makes():
    def program():
        address = pulumi.Output.from_input("10.10.10.1")
        EtcdCluster("etcd", {"nodes": [{"seq": 1, "address": address}]})

    assert differences(program=program) == {}


def test_after_a_create_that_took_two_attempts():
    failed = created(without=("member", "rollout", "access", "certified", "ready"))
    assert differences(CREATED, before=failed) == {}


@pytest.mark.parametrize("operation", [each for each in EDITS if each is not Operation.RESTORE])
def test_after_an_edit(operation):
    assert differences(EDITS[operation](CREATED), before=created()) == {}


def test_after_the_first_edit_that_takes_a_backup():
    before = created(plain(backup=Backup()))
    assert differences(plain(backup=Backup(), version="3.6.16"), before=before) == {}


def test_another_login_changes_only_the_dependencies_of_inputs():
    """A saved plan shows by these that it may choose a login. The engine saves nothing for them."""
    first = recorded(plain(), before=NEW, waits=False)
    second = recorded(as_logged_in(plain(), user="ada"), before=state(first), waits=False)
    for key, old in first.resources.items():
        assert _changed(old, second.resources[key]) <= {"input_needs"}, key


def test_only_the_steps_of_a_restore_are_frozen_so_that_it_never_runs_again():
    restore = setting(backup=Backup(), restore=Restore(1, "latest", backup="latest"))
    steps = {f"restore-{step}" for step in ("prepare", "stop", "switch", "reset")}
    assert differences(restore(CREATED), before=created()).keys() == {*steps, "backup-replaced"}


def test_only_the_removal_of_a_lost_member_is_frozen_so_that_no_other_node_repeats_it():
    assert differences(host(3, lost=True)(CREATED), before=created()) == {
        "lost": {"ignore_changes"}
    }


def test_only_the_claims_of_an_adoption_get_pyyaml():
    def has_pyyaml(model):
        claim = recorded(model, waits=False).command("etcd-1-node")
        return yaml_reader.packed() in claim.inputs["stdin"]

    assert has_pyyaml(ADOPTED)
    assert not has_pyyaml(CREATED)


def test_after_an_adoption_only_its_guards_change():
    assert differences(ADOPTED) == {
        # Until the end, a destroy hands the members back, and restarts one at a time for that.
        "guard": {"needs"},
        # From then on it deletes their data, and its preview must say so.
        "deleted with it only after a finished adoption": {"name"},
        "deleted with it": {"name"},
        # Frozen, so that it never runs on a machine that has been installed anew.
        "adopted": {"ignore_changes", "needs", "input_needs"},
    }
