"""An adoption, from the inventory and what runs to the refusals, the preview and the resources."""

import json
from dataclasses import replace

import pytest

from etcd_component import EtcdCluster, EtcdClusterArgs, InvalidInventory, NodeArgs
from etcd_component.cli.commands import destroy
from etcd_component.observe.existing_etcd import adoption as inspecting
from etcd_component.plan.adoption.adopted_cluster import from_inspection
from etcd_component.preview.removals import describe_leaving
from etcd_component.shared.adoption.found import Access, Installed
from etcd_component.shared.backups.backup_names import stack_of
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.decoding.stack import stack_record
from etcd_component.state.last_update import parse
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired
from etcd_component.status.collect.members import ClusterStatus
from etcd_component.status.output import formats
from etcd_component.status.output.update_summary import build
from etcd_component.status.results import Observation
from etcd_component.testing import EtcdMocks
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.adoption_site import (
    AFTER_FIRST_MEMBER,
    ID,
    LAST_STEPS,
    NEW,
    PASSWORD,
    VERSION,
    address,
    running,
    site,
)
from tests.unit.helpers.program.recording import awaited, record
from tests.unit.helpers.program.saved_plans import assert_keeps_its_plan
from tests.unit.helpers.state.exported import export, record_of

__all__ = ["site"]

UNLISTED = "3.6.99"


# ---- the parameter


@pytest.mark.parametrize(
    ("written", "read_as"),
    [(ID, ID), (f"0x{ID.upper()}", ID), ("00ff", "ff"), ("1234e56789012345",) * 2, ("12",) * 2],
)
def test_id_is_read_as_etcd_prints_it(cluster, written, read_as):
    assert cluster(etcd_adopt=written).settings.adopt == read_as


@pytest.mark.parametrize(
    ("written", "message"),
    [
        (1234567890123456, "write it in quotes"),
        (1.234e56, "write it in quotes"),
        *((other, "is not a cluster ID") for other in (True, "", "0", "xyz", f"{ID}0", [ID])),
    ],
)
def test_other_values_are_refused(cluster, written, message):
    with pytest.raises(InvalidInventory, match=message):
        cluster(etcd_adopt=written)


# ---- the first run


def test_preview_names_the_adoption_and_every_changed_setting(site):
    site.nodes[address(2)] = (running(2, name="pg2"),)
    site.review()
    text = "\n".join(site.printed)
    assert f"the running cluster {ID} (etcd {VERSION}) is adopted" in text
    assert "after a verified snapshot, etcd-1 (10.10.10.1), etcd-2" in text
    assert "\n  election-timeout: 5000 -> 1000\n" in text
    assert "\n  name: pg2 -> etcd-2 (etcd-2)\n" in text
    assert "new cluster" not in text
    assert PASSWORD not in text


def test_what_the_inventory_leaves_open_is_taken_from_the_members(site):
    settings = site.review().settings
    assert (settings.version, settings.root_password) == (VERSION, PASSWORD)
    assert (settings.auth, settings.pigsty_paths, settings.named_peers) == (True, True, True)
    assert settings.archive_sha256 == site.review(etcd_version=VERSION).settings.archive_sha256
    assert not site.review(etcd_ca_key=None).settings.named_peers
    assert not site.review(etcd_pigsty_paths=False).settings.pigsty_paths


def test_a_configured_password_is_tried_and_none_is_read(site):
    assert site.review(etcd_root_password="given").settings.root_password == "given"
    assert (site.requests[0].root_password, site.requests[0].reveal) == ("given", False)


@pytest.mark.parametrize(
    ("backup", "stack"), [("", stack_of("former")), (json.dumps({"stack": "1111"}), "1111")]
)
def test_backups_of_a_former_stack_keep_its_id(cluster, backup, stack):
    found = running(
        1, origin="ours", installed=Installed("etcd", "etcd-1", "former", backup=backup)
    )
    assert from_inspection(cluster(etcd_adopt=ID), [found]).settings.backup_stack == stack


@pytest.mark.parametrize("newer", ["3.7.1", UNLISTED])
def test_half_a_version_change_of_a_lost_stack_ends_at_the_older_release(site, newer):
    def ours(seq, version):
        installed = Installed("etcd", f"etcd-{seq}", "former")
        fields = {"origin": "ours", "installed": installed, "cluster_version": "3.6.0"}
        return (running(seq, version=version, **fields),)

    site.nodes = {address(1): ours(1, newer), **{address(n): ours(n, VERSION) for n in (2, 3)}}
    settings = site.review().settings
    assert settings.version == settings.adoption.version == VERSION
    assert f"etcd-1 restarts with etcd {VERSION}" in "".join(site.printed)
    assert f"set etcd_version to {VERSION}" in site.refusal(etcd_version="3.7.1")


@pytest.mark.parametrize("is_preview", [True, False])
def test_nodes_that_run_nothing_get_no_new_cluster(site, is_preview):
    site.nodes, site.is_preview = {}, is_preview
    refusal = site.refusal()
    assert "10.10.10.1, 10.10.10.2, 10.10.10.3: no etcd runs" in refusal
    assert "to create a new cluster, delete etcd_adopt" in refusal


@pytest.mark.parametrize(
    ("edit", "message"),
    [
        ({"etcd_adopt": "abc"}, f'set etcd_adopt: "{ID}"'),
        ({"hosts": (1, 2)}, "does not list the member etcd-3"),
        ({"hosts": (1, 2, 3, 4)}, "10.10.10.4: no etcd runs"),
        ({"etcd_version": "3.5.33"}, f'set etcd_version: "{VERSION}"'),
        (
            {"etcd_backup": True, "etcd_restore": {"from": "latest", "number": 1}},
            "etcd_restore cannot replace the data",
        ),
    ],
)
def test_inventory_that_does_not_describe_the_cluster_is_refused(site, edit, message):
    assert message in site.refusal(**edit)


def test_options_that_were_checked_for_another_minor_need_the_version(site):
    site.run_on_all(version="3.5.33")
    assert site.review(etcd_options={"max-request-bytes": 4096}).settings.version == "3.5.33"
    assert 'set etcd_version: "3.5.33"' in site.refusal(etcd_options={"max-learners": 2})


@pytest.mark.parametrize("version", [None, UNLISTED])
def test_only_a_new_member_needs_a_checksum(site, version):
    site.run_on_all(version=UNLISTED)
    assert "--sha256" not in site.up(etcd_version=version).command("etcd-1-binary").script
    later = {"etcd_adopt": None, "etcd_version": version}
    assert site.review(**later).settings.version == UNLISTED
    assert "cannot be installed for etcd-4" in site.refusal((1, 2, 3, 4), **later)
    site.review((1, 2, 3, 4), **later, etcd_archive_sha256="a" * 64)
    assert "checksum of etcd 3.6.98 is unknown" in site.refusal(etcd_version="3.6.98")


def test_password_of_a_refused_update_gives_way_to_the_running_one(site):
    site.up(etcd_adopt=None, etcd_root_password="other", without=("node", "member", "certified"))
    stash = site.up().stash("etcd-root-password")
    assert stash.inputs["input"]["password"]["value"] == PASSWORD
    assert stash.replace_on_changes == ("input",)


@pytest.mark.parametrize(
    ("without", "message"),
    [((), "manages it already"), (("member", "certified"), "installed etcd-1, etcd-2 and etcd-3")],
)
def test_a_stack_with_its_own_cluster_adopts_none(site, without, message):
    site.up(etcd_adopt=None, without=without)
    assert message in site.refusal()
    assert site.requests == []


# ---- resources


def test_members_are_taken_over_in_turn_and_none_is_a_founder(site):
    recording = site.up()
    members = [recording.command(f"etcd-{seq}-member") for seq in (1, 2, 3)]
    assert [f"--adopt {ID}" in each.inputs["create"] for each in members] == [True] * 3
    assert ["--snapshot" in each.script for each in members] == [True, False, False]
    assert not any("--founders" in each.script for each in members)
    assert members[0].depends_on >= {"etcd-3-guard", "etcd-3-tls", "etcd-3-binary", "etcd-3-config"}
    assert members[2].depends_on >= {"etcd-1-member", "etcd-2-member"}
    assert "etcd-2-rollout" in recording.command("etcd-3-rollout").depends_on
    assert "etcd-adopted" in recording.command("etcd-1-node").depends_on
    assert "etcd-2-guard" in recording.command("etcd-3-guard").depends_on
    assert recording.stash("etcd-adoption-finished").depends_on >= {"etcd-3-rollout", "etcd-access"}
    assert all(LAST_STEPS[3] in recording.command(name).depends_on for name in LAST_STEPS[:3])
    assert PASSWORD not in json.dumps(recording.stash("etcd-adopted").inputs)


def test_adoption_keeps_its_saved_plan(site):
    assert_keeps_its_plan(site.review(), before=NEW)


@pytest.mark.parametrize("line", [ID, None])
def test_the_next_update_changes_nothing_and_inspects_nothing(site, line):
    first = site.up().commands
    second = site.up(etcd_adopt=line).commands
    assert len(site.requests) == 1
    assert second.keys() == first.keys()
    for name, command in second.items():
        compared = () if "*" in command.ignore_changes else ("create", "update", "delete", "stdin")
        for key in {*compared} - {*command.ignore_changes}:
            assert command.inputs.get(key) == first[name].inputs.get(key), name


def test_a_targeted_update_registers_recorded_dependencies_first(site):
    first = record(site.review(), before=NEW, waits=False)
    site.previous = parse(export(first, revealed=True))
    second = record(site.review(), before=site.previous)
    for key in first.resources.keys() & second.resources.keys():
        assert first.resources[key].needs <= awaited(second, key), key
    recorded = record(site.review(), before=site.previous, waits=False)
    assert "etcd-2-guard" in first.command("etcd-3-guard").depends_on
    assert "etcd-2-guard" not in recorded.command("etcd-3-guard").depends_on


def test_no_guard_waits_for_another_when_the_safeguard_is_lifted(site):
    site.up(etcd_safeguard=True)
    assert "etcd-2-guard" not in site.up(etcd_safeguard=False).command("etcd-3-guard").depends_on


def test_no_guard_waits_for_another_after_half_a_destroy(site):
    site.up()
    assert "etcd-2-guard" in site.up().command("etcd-3-guard").depends_on
    site.up(without=("access", "declared", "rollout"))
    assert Operation.DESTROY in record_of(site.previous).under_way
    assert "etcd-2-guard" not in site.up().command("etcd-3-guard").depends_on


def test_a_later_member_joins_as_usual_but_cannot_bootstrap(site):
    site.up()
    recording = site.up((1, 2, 3, 4))
    scripts = "".join(each.script for each in recording.commands.values())
    assert "--adopt" not in scripts
    assert "--founders" not in scripts
    assert "etcd-4-adopted" not in recording.commands
    assert "has adopted" in site.refusal(etcd_adopt="abc")


@pytest.mark.parametrize("preview", [False, True])
def test_typed_arguments_adopt_under_mocks_without_an_inspection(monkeypatch, preview):
    monkeypatch.setattr(inspecting, "inspect", None)
    args = EtcdClusterArgs(nodes=[NodeArgs(seq=1, address="127.0.0.1")], adopt=ID)
    mocks = EtcdMocks()
    mocks.run(lambda: EtcdCluster("etcd", args), preview=preview)
    assert mocks.inputs("etcd-1-adopted")
    assert preview or f"--adopt {ID}" in mocks.inputs("etcd-1-member")["create"]


def test_summary_says_who_was_taken_over(site):
    outputs = {
        f"etcd-{seq}-member": 'result v1: {"member": "running"}\nruns [etcd-node join done]'
        for seq in (1, 2, 3)
    }
    assert build(plan_of(NEW, site.review()), outputs) == (
        "Done in cluster etcd: etcd-1, etcd-2 and etcd-3 were taken over."
    )


# ---- an unfinished adoption


def test_it_continues_although_a_member_is_down(site):
    site.up(without=AFTER_FIRST_MEMBER)
    site.run_on_all(unhealthy="no leader")
    del site.nodes[address(2)]
    assert site.review().settings.version == VERSION
    assert f"the adoption of {ID} continues; etcd-2 (10.10.10.2) and etcd-3" in site.printed[0]
    assert site.requests[-1].root_password == PASSWORD


MOVED = {address(9): {"etcd_seq": 3}} | {address(seq): {"etcd_seq": seq} for seq in (1, 2)}


@pytest.mark.parametrize(
    ("edit", "message"),
    [
        ({"etcd_adopt": None}, f'etcd_adopt must stay "{ID}" while the adoption'),
        ({"etcd_adopt": "abc"}, f'etcd_adopt must stay "{ID}" while the adoption'),
        ({"hosts": (1, 2)}, "etcd-3 cannot leave while the adoption"),
        ({"hosts": (1, 2, 3, 4)}, "etcd-4 cannot join while the adoption"),
        ({"hosts": MOVED}, "etcd-3 cannot get a new address while the adoption"),
        ({"hosts": MOVED | {address(1): {"etcd_seq": 1, "etcd_lost": True}}}, "be marked lost"),
        ({"etcd_version": "3.5.33"}, "etcd_version cannot change"),
        ({"etcd_port": 12379}, "set etcd_port: 2379"),
    ],
)
def test_edits_wait_until_it_has_finished(site, edit, message):
    site.up(without=AFTER_FIRST_MEMBER)
    assert message in site.refusal(**edit)


def test_the_id_may_be_corrected_until_a_node_is_claimed(site):
    site.up(without=("node", "member", *AFTER_FIRST_MEMBER))
    site.run_on_all(cluster_id=0xABC)
    site.up(etcd_adopt="abc")
    assert record_of(site.previous).adoption.found.cluster_id == "abc"


def test_a_destroy_keeps_the_data_until_it_has_finished(site):
    site.up(without=AFTER_FIRST_MEMBER)
    (sentence,) = describe_leaving(stack_record(site.previous))
    assert "are handed back, and keep running with their data" in sentence
    assert "hand-back" in destroy.describe_manual_uninstall(
        stack_record(site.previous), "etcd-2", address(2)
    )
    # From here on, any node may have been told, whatever the state has recorded.
    site.up(without=LAST_STEPS[:3])
    assert "is deleted" in next(describe_leaving(stack_record(site.previous)))


def test_a_destroy_does_not_threaten_the_data_of_members_that_were_handed_back(site):
    site.up()
    assert "members that were handed back keep running" in next(
        describe_leaving(stack_record(site.previous))
    )
    gone, removed = describe_leaving(
        stack_record(site.previous), (), {"etcd-1": True, "etcd-2": True, "etcd-3": False}
    )
    assert gone.endswith("from the state only; they keep running with their data")
    assert "etcd-3 (10.10.10.3) stops; its data in /data/etcd is deleted" in removed
    assert "handed back" not in removed


def test_status_names_the_members_that_are_left(site):
    site.up(without=AFTER_FIRST_MEMBER)
    (cluster,) = desired.read(_nested(site.exported["deployment"]), "prod")
    report = analyze(Observation(cluster, {}, ClusterStatus(), {}, 0))
    assert formats.verdict(report).startswith("ADOPTION UNFINISHED")
    found = [(finding.key, finding.member) for finding in report.findings]
    assert found == [("adoption-unfinished", "etcd-2"), ("adoption-unfinished", "etcd-3")]


def _nested(deployment):
    """As in a real state, where each URN has the cluster's type."""
    inside = "::etcd-component:index:Cluster$"
    resources = (
        each | {"urn": each["urn"].replace("::etcd::", f"::etcd{inside}", 1)}
        for each in deployment["resources"]
    )
    return {"resources": [*resources]}


def test_a_learner_does_not_say_that_authentication_is_on(site):
    members = (*running(1).members[:2], replace(running(1).members[2], is_learner=True))
    site.run_on_all(members=members, access=Access(enabled=False))
    site.nodes[address(3)] = (running(3, members=members, access=Access()),)
    hosts = {address(n): {"etcd_seq": n, "etcd_learner": n == 3} for n in (1, 2, 3)}
    settings = site.review(hosts).settings
    assert (settings.requires_login, settings.adoption.auth) == (False, False)


def test_cipher_suites_must_allow_the_certificates_that_are_issued(site):
    rsa, ecdsa = (f"TLS_ECDHE_{key}_WITH_AES_128_GCM_SHA256" for key in ("RSA", "ECDSA"))
    only_rsa = {"etcd_options": {"cipher-suites": [rsa]}}
    assert ecdsa in site.refusal(**only_rsa)
    site.review(etcd_options={"cipher-suites": [rsa, ecdsa]})
    site.up(etcd_ca_key=None, **only_rsa)
    assert ecdsa in site.refusal(etcd_adopt=None, **only_rsa)


def test_the_next_update_tells_the_nodes_that_the_last_one_missed(site):
    site.up(without=LAST_STEPS[1:3])
    recording = site.up(etcd_adopt=None)
    assert [bool(recording.command(name).script) for name in LAST_STEPS[:3]] == [False, True, True]
