"""No machine gets a secret while its sudo is seen to record it."""

from dataclasses import replace

import pytest

from etcd_component.model import Delivery, Monitor, Restore, User
from etcd_component.model.resource_types import SERVERS
from etcd_component.observe.connections import logins, sudo_settings
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.observations import PatroniView, UploadTrial
from etcd_component.remote_agent import sudo_probe
from etcd_component.resources.engine import run
from etcd_component.resources.review import observation
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.ssh.sudo import sudo_listing
from etcd_component.ssh.sudo.sudo_listing import SudoSettings
from etcd_component.state.last_update import parse
from tests.unit.helpers.clients.simulated_servers import MAIN
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster, node, recorded
from tests.unit.helpers.state.exported import export, stack_of, state_after
from tests.unit.helpers.state.ssh_logins import as_logged_in
from tests.unit.helpers.state.states import NEW, after

REFUSED, SKIPPED = Code("secrets-recorded"), Code("server-skipped-for-sudo")
FIRST, SECOND, FOURTH, OTHER = "10.10.10.10", "10.10.10.11", "10.10.10.13", "10.10.20.10"


class Site:
    """Machines whose sudo has a setting, by address."""

    def __init__(self):
        self.settings, self.asked = {}, []

    def ask(self, login, _seconds=0):
        self.asked.append(login.host)
        listing = f"Matching Defaults entries for a on b:\n    {self.settings.get(login.host)}\n"
        return sudo_listing.parse(login, listing)

    def review(self, plan, *addresses, setting="log_input"):
        self.settings = dict.fromkeys(addresses, setting)
        plan = observation.try_connections(sudo_settings.observe_servers(plan))
        return run_stages(plan, CheckStage.CONNECTIONS, CheckStage.SUDO)


@pytest.fixture
def site(monkeypatch):
    # These are shared, so they must not see the patches.
    after(3)
    recorded(with_server())
    recorded(with_server(address=FIRST))
    made = Site()
    monkeypatch.setattr(sudo_probe, "ask", made.ask)
    made.run = run.EngineRun()
    monkeypatch.setattr(run, "current", lambda: made.run)
    monkeypatch.setattr(observation, "silent_ports", lambda _: [])
    monkeypatch.setattr(observation.uploads, "observe", lambda _: {})
    return made


def with_server(size=3, address=OTHER):
    return cluster(size, clients=(replace(MAIN, delivery=Delivery((node(address),))),))


@pytest.mark.parametrize(
    "left",
    [
        pytest.param([cluster(2)], id="a member"),
        pytest.param([cluster(3)], id="a user"),
        pytest.param([], id="the cluster"),
    ],
)
def test_a_deletion_is_refused_for_the_sudo_of_its_recorded_login(site, monkeypatch, left):
    monkeypatch.setattr(logins, "explain_outdated", lambda *_: "")
    monkeypatch.setattr(observation.last_sound_data, "observe", lambda plan: plan)
    before = parse(export(recorded(cluster(3, users=(User("a", ()),))), revealed=True))
    as_root = [as_logged_in(each, user="root", sudo=False) for each in left]
    commands = frozenset(name for _, name in recorded(*left).resources) if left else frozenset()
    plan = in_run(stack_plan_of(before, *as_root), commands=commands, whole_stack=True)

    def refusals():
        return [*run_stages(observation.inspect_deletions(plan), CheckStage.DELETIONS).refusals]

    assert refusals() == []
    site.settings = dict.fromkeys((FIRST, SECOND, "10.10.10.12"), "log_input")
    assert (found := refusals()) == [REFUSED]
    assert "log in as root" not in str(*found)
    monkeypatch.setattr(sudo_probe, "ask", lambda *_: SudoSettings(failure="slow", is_late=True))
    assert refusals()[0] == Code("sudo-not-listed", outcome="nothing is deleted")


def edit_first(model, **fields):
    first, *others = model.instances
    return replace(model, instances=(replace(first, **fields), *others))


def edit_record(record, **fields):
    return replace(record, clusters={"etcd": replace(record.cluster("etcd"), **fields)})


def server_of(plan):
    (server,) = plan.configuration.servers
    return server


def in_repair(plan):
    """The update repairs etcd-1, which is down."""
    model = edit_first(plan.clusters[0].cluster, repair=1)
    view = PatroniView(ScopesReading(), down=frozenset({"etcd-1"}))
    return having_seen(stack_plan_of(plan.previous, model), patroni={"etcd": view})


def test_the_words_for_new_machines_that_record(site):
    (refusal,) = site.review(stack_plan_of(NEW, cluster(3)), FIRST, SECOND).refusals
    assert str(refusal) == (
        f"etcd-1 ({FIRST}), etcd-2 ({SECOND}): sudo records the input of admin, and would write"
        f" passwords and keys to its log; as root on {FIRST}, run `visudo` and add the line"
        f" `Defaults:admin !log_input, !log_output` at the very end (likewise on {SECOND})"
        "; or log in as root, with etcd:sshUser: root, or with ansible_user where that is set"
    )


def test_a_running_member_is_refused_too_and_its_secrets_are_to_be_replaced(site):
    plan = site.review(stack_plan_of(after(3), cluster(4)), FIRST, FOURTH)
    assert (plan.refusals, plan.warnings) == ((REFUSED, REFUSED), ())
    replaces = {each.place: "To replace the secrets" in str(each) for each in plan.refusals}
    assert replaces == {f"etcd-1 ({FIRST})": True, f"etcd-4 ({FOURTH})": False}


def test_a_new_monitor_or_server_is_refused(site):
    for plan in (
        stack_plan_of(after(3), cluster(3), monitor=Monitor(node(OTHER))),
        stack_plan_of(after(3), with_server()),
    ):
        assert site.review(plan, OTHER).refusals == (REFUSED,)


def test_another_login_with_sudo_is_refused_too(site):
    login = replace(node(FIRST).login, user="ops")
    model = edit_first(cluster(3, snapshot_count=5), node=replace(node(FIRST), login=login))
    plan = site.review(stack_plan_of(after(3), model), FIRST)
    assert (plan.refusals, plan.warnings) == ((REFUSED,), ())


def test_a_member_that_moves_is_refused(site):
    plan = site.review(stack_plan_of(after(3), edit_first(cluster(3), node=node(OTHER))), OTHER)
    assert (plan.refusals, plan.warnings) == ((REFUSED,), ())


@pytest.mark.parametrize(
    "fields",
    [{"is_member": False, "binary": None, "pki": {}}, {"lost": True}],
    ids=["claim", "lost"],
)
def test_neither_a_claim_nor_the_address_of_a_lost_machine_counts(fields):
    record = stack_of(after(3))
    first = replace(record.instances["etcd-1"], **fields)
    edited = edit_record(record, instances={**record.instances, "etcd-1": first})
    had = [each.has_sent_secrets_to(node(FIRST)) for each in (record, edited)]
    assert had == [True, False]


def test_a_recorded_server_has_had_none_after_an_obstacle_or_a_failed_first_update():
    server = node(OTHER)
    record = stack_of(state_after(recorded(with_server())))
    served = edit_record(record, deliveries={"main": Delivery((server,))})
    assert served.has_sent_secrets_to(server)
    skipped = server.with_obstacle("it records", "exempt it")
    for state in (
        edit_record(served, deliveries={"main": Delivery((skipped,))}),
        edit_record(served, under_way=frozenset({Operation.CREATE})),
    ):
        assert not state.has_sent_secrets_to(server)


def test_a_recovery_is_refused_for_a_member_and_skips_a_new_server(site):
    plan = site.review(in_repair(stack_plan_of(after(3), with_server())), FIRST, OTHER)
    assert (plan.refusals, plan.warnings) == ((REFUSED,), (SKIPPED,))


def test_a_restore_is_refused_before_its_inspection_and_passes_as_root(site):
    model = cluster(3, restore=Restore(1, backup="latest"))
    plan = site.review(stack_plan_of(after(3), model), FIRST)
    assert run_stages(plan, CheckStage.CONNECTIONS).refusals == (REFUSED,)
    as_root = as_logged_in(model, user="root", sudo=False)
    assert site.review(stack_plan_of(after(3), as_root), FIRST).refusals == ()


def test_a_repair_of_a_serving_member_skips_no_server(site):
    plan = stack_plan_of(after(3), edit_first(with_server(), repair=1))
    plan = having_seen(plan, patroni={"etcd": PatroniView(ScopesReading())})
    assert site.review(plan, OTHER).refusals == (REFUSED,)


def test_the_rest_of_a_failed_first_update_skips_no_server(site):
    record = edit_record(stack_of(after(3)), under_way=frozenset({Operation.CREATE}))
    assert site.review(in_repair(stack_plan_of(record, with_server())), OTHER).refusals == (
        REFUSED,
    )


def test_a_limited_update_is_not_refused_for_what_it_leaves_out(site):
    plan = stack_plan_of(after(3), with_server(4))
    plan = site.review(in_run(plan, is_limited=True, targets=("::etcd-1-tls",)), FOURTH, OTHER)
    assert (plan.refusals, plan.warnings) == ((), (SKIPPED,))


@pytest.mark.parametrize(("adopt", "refusals"), [(None, ()), ("abc", (REFUSED,))])
def test_recorded_output_counts_only_where_secrets_are_printed(site, adopt, refusals):
    plan = stack_plan_of(NEW, cluster(1, adopt=adopt))
    assert site.review(plan, FIRST, setting="log_output").refusals == refusals


def test_an_adoption_is_checked_even_by_a_preview_without_drift(site):
    plan = in_run(stack_plan_of(NEW, cluster(1, adopt="abc")), is_preview=True)
    plan = replace(plan, configuration=replace(plan.configuration, drift=False))
    assert run_stages(site.review(plan, FIRST), CheckStage.CONNECTIONS).refusals == (REFUSED,)


def test_the_restore_that_rebuilds_a_cluster_is_refused(site):
    plan = site.review(stack_plan_of(NEW, cluster(1, restore=Restore(1, backup="latest"))), FIRST)
    assert (plan.refusals, plan.warnings) == ((REFUSED,), ())


@pytest.mark.parametrize("answer", [SudoSettings(), SudoSettings(failure="no route")])
def test_a_sudo_that_gives_no_listing_is_not_seen_to_record(site, monkeypatch, answer):
    monkeypatch.setattr(sudo_probe, "ask", lambda *_: answer)
    plan = site.review(stack_plan_of(after(3), with_server(4)))
    assert (plan.refusals, plan.warnings, server_of(plan).login.obstacle) == ((), (), ())


def test_a_login_without_sudo_is_not_asked(site):
    root = replace(node(FIRST).login, user="root", sudo=False)
    site.review(stack_plan_of(NEW, edit_first(cluster(1), node=replace(node(FIRST), login=root))))
    assert site.asked == []


def test_an_update_without_a_change_and_the_preview_of_a_create_ask_nobody(site):
    site.review(stack_plan_of(after(3), cluster(3)))
    site.review(in_run(stack_plan_of(NEW, with_server()), is_preview=True))
    assert site.asked == []


def test_a_create_takes_the_answer_from_the_test_of_its_uploads(site, monkeypatch):
    site.settings = {FIRST: "log_input"}
    trials = {"etcd-1": UploadTrial(sudo=site.ask(node(FIRST).login))}
    monkeypatch.setattr(observation.uploads, "observe", lambda _: trials)
    site.asked.clear()
    (refusal,) = site.review(stack_plan_of(NEW, with_server(1, FIRST))).refusals
    assert (refusal.place, site.asked) == (f"etcd-1 ({FIRST}), server {FIRST}", [])


def test_a_state_that_lists_recording_servers_still_opens():
    exported = export(recorded(with_server()), revealed=True)
    resources = exported["deployment"]["resources"]
    (own,) = (each for each in resources if each["type"] == SERVERS)
    urn = own["urn"].replace("etcd-servers", "etcd-recording-servers")
    resources.append(own | {"urn": urn, "outputs": {"addresses": [OTHER]}})
    assert [each.address for each in stack_of(parse(exported)).servers] == [OTHER]


def test_a_restore_is_refused_if_sudo_answers_too_late(site, monkeypatch):
    monkeypatch.setattr(sudo_probe, "ask", lambda *_: SudoSettings(failure="slow", is_late=True))
    plan = stack_plan_of(NEW, cluster(1, restore=Restore(1, backup="latest")))
    assert site.review(plan).refusals == (Code("sudo-not-listed"),)
