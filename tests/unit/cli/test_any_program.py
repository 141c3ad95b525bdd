"""Commands work from the state of a program without configuration and outputs."""

import json
import re
from dataclasses import replace

import pytest

from etcd_component.cli.commands import destroy, outputs, up
from etcd_component.cli.stack import Stack
from etcd_component.inventory import Configuration
from etcd_component.model import AgeKey, Backup, BackupTarget, Client, Permission, resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.model.resource_types import CLUSTER
from etcd_component.observe.connections import logins, uploads
from etcd_component.observe.nodes import dependent_units
from etcd_component.plan.observations import PatroniView, UploadTrial
from etcd_component.remote_agent.timing_flags import timing_flags
from etcd_component.render.backup import store_arguments
from etcd_component.resources.components.cluster import by_cluster
from etcd_component.shared.patroni.parser import parse_scopes
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.facts import Facts
from etcd_component.ssh.diagnosis import failures
from etcd_component.state import last_update
from etcd_component.state.clusters import clusters, exports
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.values import as_secret, reveal
from tests.support.instructions.dependents import patroni
from tests.unit.cli.stacks import FOREIGN, run, state_of
from tests.unit.conftest import PRIVATE_KEY
from tests.unit.helpers.clients.moving import keys
from tests.unit.helpers.plan.demotions import scope
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import stack_of
from tests.unit.helpers.state.ssh_logins import as_logged_in
from tests.unit.helpers.state.stored_by_0_2 import STATE

CLIENTS = (
    Client("pg", "patroni", Permission("readwrite", "prefix", "/pg/"), cert_generation=2),
    Client("tool", "generic", Permission("readwrite", "prefix", "/tool/")),
    Client("vip", "vip-manager", Permission("read", "key", "/pg/leader")),
)
BACKUP = Backup(
    key=AgeKey("age1own", "AGE-SECRET-KEY-1OWN"),
    targets=(BackupTarget("offsite", "s3", {"bucket": "b"}, {"secret_key": "hidden"}),),
)
_PLAIN = cluster(
    2,
    clients=CLIENTS,
    backup=BACKUP,
    quota_bytes=1 << 30,
    install="package",
    heartbeat_interval=250,
    election_timeout=5000,
    safeguard=False,
    accept_demotion=("main", "b"),
)
_SECOND = replace(_PLAIN.instances[1], learner=True, client_port=3379, exporter_port=9979)
MODEL = replace(_PLAIN, instances=(_PLAIN.instances[0], _SECOND))
UNUSED = PatroniView(ScopesReading())


@pytest.fixture(scope="module")
def recording():
    return recorded(MODEL, cluster(1, "other", clients=CLIENTS[:1], safeguard=False))


@pytest.fixture
def state(recording, monkeypatch):
    monkeypatch.setattr(dependent_units, "facts_of", lambda *_: None)
    monkeypatch.setattr(destroy.patroni, "read_before_deletion", lambda _: UNUSED)
    return state_of(recording, FOREIGN)


def test_the_state_gives_the_outputs_that_a_program_could_export(recording, state):
    assert reveal(outputs.from_state(state)) == by_cluster(recording.outputs)


def test_outputs_shows_the_exports_without_the_passphrase(monkeypatch, capsys):
    def export_state(stack, *, secrets=True):
        if secrets:
            raise ReportedError("passphrase must be set")
        root = {"type": "pulumi:pulumi:Stack", "urn": "", "outputs": {"a": 1, "b": as_secret(2)}}
        return {"deployment": {"resources": [root]}}

    monkeypatch.setattr(outputs.backend, "export_state", export_state)
    outputs.run("prod", show_secrets=False)
    printed = capsys.readouterr()
    assert json.loads(printed.out) == {"a": 1, "b": "[secret]"}
    assert "passphrase must be set" in printed.err
    with pytest.raises(ReportedError):
        outputs.run("prod", show_secrets=True)


def test_the_state_gives_instances_and_backups(state):
    found, _ = clusters(from_export(state, resource_types.CLUSTER), exports(state))
    assert found.instances == MODEL.instances
    assert (found.settings.install, found.settings.quota_bytes) == ("package", 1 << 30)
    assert store_arguments(found.settings.backup) == store_arguments(BACKUP)
    assert found.settings.backup.key == BACKUP.key


def test_kinds_of_clients_of_release_0_2_come_from_outputs_or_permissions(recording, state):
    def kinds():
        return [
            client.kind
            for client in next(
                clusters(from_export(state, resource_types.CLUSTER), exports(state))
            ).settings.clients
        ]

    resources = state["deployment"]["resources"]
    for resource in resources:
        if resource["type"] == CLUSTER:
            del resource["outputs"]["desired"]["clients"]
    assert kinds() == ["patroni", "patroni", "vip-manager"]
    outputs = by_cluster(recording.outputs)
    resources.insert(0, {"type": "pulumi:pulumi:Stack", "urn": "", "outputs": outputs})
    assert kinds() == ["patroni", "generic", "vip-manager"]


@pytest.mark.parametrize("flags", [[], ["--show-secrets"]])
def test_outputs_shows_secrets_on_request_only(recording, state, capsys, flags):
    assert run("outputs", "prod", *flags, state=state) == (0, [])
    text = capsys.readouterr().out
    assert json.loads(text)["endpoints"].keys() == {"etcd", "other"}
    own = recording.outputs["etcd"]
    for secret in ("privateKeyPem", own["root_password"], *own["user_passwords"].values()):
        assert (secret in text) == bool(flags)


@pytest.mark.parametrize("line", ["etcdctl", "client a b", "monitoring b", "backups", "preflight"])
def test_an_empty_stack_is_reported(line, capsys):
    command, *more = line.split()
    assert run(command, "prod", *more, state={"deployment": {}})[0] != 0
    printed = capsys.readouterr()
    assert (printed.out, "`etcd-cluster up" in printed.err) == ("", True)


def test_relogin_takes_flags_and_leaves_other_resources_alone(state, tmp_path, capsys):
    key = tmp_path / "key"
    for flags in ([], ["--ssh-key", key], ["--ssh-user", "a b"]):
        assert run("relogin", "prod", *flags, state=state) == (1, [])
        assert "--ssh-" in capsys.readouterr().err
    key.write_text(PRIVATE_KEY)
    _, (after,) = run("relogin", "prod", "--ssh-user", "ops", "--ssh-key", key, state=state)
    login = (
        next(clusters(from_export(after, resource_types.CLUSTER), exports(after)))
        .instances[0]
        .node.login
    )
    before = MODEL.instances[0].node.login
    assert login == replace(before, user="ops", sudo=True, private_key=PRIVATE_KEY)
    assert after["deployment"]["resources"][-1] == FOREIGN


def test_destroy_needs_a_flag_for_other_resources_and_one_for_dead_machines(
    state, capsys, monkeypatch
):
    calls = []
    monkeypatch.setattr(destroy, "pulumi", lambda *words, **_: calls.append(words) or 0)
    monkeypatch.setattr(logins, "problem", lambda login: "off" * login.host.endswith(".11"))
    words = ["destroy", "prod", "--yes"]
    for reason in ("command:remote:Command etcd-1-config", "etcd-2 on 10.10.10.11: off"):
        assert (run(*words, state=state), calls) == ((1, []), [])
        errors = capsys.readouterr().err
        assert reason in errors
        assert "loses its final snapshot" in errors
        words.append(errors.split()[-1])
    assert (run(*words, state=state)[0], calls) == (0, [("destroy", "prod")])
    assert "uninstall --cluster etcd --name etcd-2 --remove-data" in capsys.readouterr().err


def test_destroy_needs_the_agent_before_its_first_change(capsys, monkeypatch):
    state = state_of(recorded(as_logged_in(cluster(), private_key=None, agent=True)))
    calls, words = [], ("destroy", "prod", "--yes", "--skip-unreachable")
    monkeypatch.setattr(destroy, "pulumi", lambda *words, **_: calls.append(words) or 0)
    monkeypatch.setattr(logins, "problem", lambda login: "")
    monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
    assert (run(*words, state=state), calls) == ((1, []), [])
    assert "`ssh-add` your key" in " ".join(capsys.readouterr().err.split())
    monkeypatch.setenv("SSH_AUTH_SOCK", "/no/such/agent")
    assert (run(*words, state=state)[0], calls) == (0, [("destroy", "prod")])


@pytest.mark.parametrize("is_recorded", [True, False])
def test_destroy_names_a_claim_that_the_state_may_lack(state, capsys, monkeypatch, is_recorded):
    monkeypatch.setattr(destroy, "pulumi", lambda *_, **__: 0)
    monkeypatch.setattr(logins, "problem", lambda login: "")
    if not is_recorded:
        resources = state["deployment"]["resources"]
        resources[:] = [each for each in resources if not each["urn"].endswith("::etcd-2-node")]
    assert run("destroy", "prod", "--yes", "--all", state=state)[0] == 0
    named = re.findall(r"etcd-node uninstall (.*) --owner \w+", capsys.readouterr().err)
    assert named == ([] if is_recorded else ["--cluster etcd --name etcd-2"])


def test_destroy_names_dependent_units_before_it_begins(state, capsys, monkeypatch):
    said, facts = [], Facts("", "", "joined", dependents=(patroni(),))
    monkeypatch.setattr(destroy, "pulumi", lambda *_, **__: said.append(capsys.readouterr().err))
    monkeypatch.setattr(logins, "problem", lambda login: "")
    monkeypatch.setattr(dependent_units, "facts_of", lambda *_: facts)
    run("destroy", "prod", "--yes", "--all", state=state)
    assert said[0].count(str(patroni())) == 1
    assert f"warning: etcd-1, etcd-2, other-1: {patroni()}" in said[0]


def test_destroy_names_the_live_scopes_in_its_question(state, capsys, monkeypatch):
    asked, found = [], tuple(parse_scopes(keys("db-1") | keys(prefix="/service/former/")))
    down = PatroniView(ScopesReading(error="no answer"), lacks_quorum=True)
    views = {"etcd": PatroniView(ScopesReading(found)), "other": down}
    monkeypatch.setattr(destroy, "pulumi", lambda *_, question, **__: asked.append(question))
    monkeypatch.setattr(logins, "problem", lambda login: "")
    monkeypatch.setattr(destroy.patroni, "read_before_deletion", lambda record: views[record.name])
    run("destroy", "prod", "--all", state=state)
    assert asked[0].endswith("and with it the etcd of the running PostgreSQL cluster main?")
    assert "whether Patroni uses cluster other is unknown" in capsys.readouterr().err


def test_a_failed_destroy_names_the_machine_that_went_away(state, capsys, monkeypatch):
    monkeypatch.setattr(destroy, "pulumi", lambda *_, **__: 1)
    monkeypatch.setattr(logins, "problem", lambda login: "")
    monkeypatch.setattr(logins, "has_gone_away", lambda login, _: login.host.endswith(".11"))
    assert run("destroy", "prod", "--yes", "--all", state=state)[0] == 1
    assert re.findall(r"(\S+) went away", capsys.readouterr().err) == ["10.10.10.11"]


def test_destroy_asks_also_without_a_preview(state, capsys, monkeypatch):
    monkeypatch.setattr(destroy, "pulumi", lambda *_, **__: 0)
    monkeypatch.setattr(logins, "problem", lambda login: "")
    words = ["destroy", "prod", "--all", "--skip-preview"]
    assert run(*words, state=state) == (1, [])
    assert run(*words, capsys.readouterr().err.split()[-1], state=state)[0] == 0


def test_destroy_refuses_a_cluster_in_use_by_default(capsys):
    state = state_of(recorded(cluster(clients=CLIENTS)))
    assert run("destroy", "prod", "--yes", state=state) == (1, [])
    assert (
        "the cluster etcd is protected, because it has clients, users or etcd_pigsty_paths, or was"
        " adopted. No changes were made. Set etcd_safeguard: false, then: etcd-cluster up"
    ) in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize(
    ("seen", "is_refused"),
    [
        (PatroniView(ScopesReading((scope("c"),))), True),
        (PatroniView(ScopesReading((scope("c", is_failsafe=True),))), True),
        (PatroniView(ScopesReading((scope("c", is_paused=True),))), True),
        (PatroniView(ScopesReading((scope(), scope("c")))), True),
        (PatroniView(ScopesReading((scope("c"),)), alarms=None), True),
        (PatroniView(ScopesReading((scope(),))), False),
        (PatroniView(ScopesReading((scope("c", paused=True),))), False),
        (PatroniView(ScopesReading((scope("c", servers=()),))), False),
        (PatroniView(ScopesReading((scope("c"),), is_stale=True), lacks_quorum=True), False),
        (PatroniView(ScopesReading((scope("c"),)), alarms=("NOSPACE",)), True),
        (PatroniView(ScopesReading((scope("c"),), error="no answer")), True),
        (PatroniView(ScopesReading((scope("c"),), error="no leader"), lacks_quorum=True), False),
    ],
)
def test_destroy_refuses_a_scope_that_may_run(state, capsys, monkeypatch, seen, is_refused):
    def read(record):
        return seen if record.name == "etcd" else UNUSED

    destroyed = []
    monkeypatch.setattr(destroy, "pulumi", lambda *words, **_: destroyed.append(words) or 0)
    monkeypatch.setattr(logins, "problem", lambda login: "")
    monkeypatch.setattr(destroy.patroni, "read_before_deletion", read)
    assert run("destroy", "prod", "--yes", "--all", state=state)[0] == is_refused
    assert bool(destroyed) != is_refused
    said = " ".join(capsys.readouterr().err.split())
    assert bool(re.search("in scope c.*No changes were made", said)) == is_refused
    assert ("patronictl pause" in said) == (is_refused and not (seen.alarms or seen.is_unread))
    assert ('set etcd_accept_demotion: ["main", "b", "c"]' in said) == is_refused


@pytest.mark.parametrize(
    ("inventory", "ending"),
    [
        pytest.param([cluster(accept_demotion=("main",))], "", id="accepted"),
        pytest.param([cluster()], 'etcd_accept_demotion: ["main"]', id="only in the state"),
        pytest.param(ReportedError("line 3 is wrong"), "", id="invalid"),
        pytest.param([], "", id="of a program"),
    ],
)
def test_destroy_takes_the_acceptance_from_the_inventory_and_else_from_the_state(
    state, capsys, monkeypatch, inventory, ending
):
    def configuration(_):
        if isinstance(inventory, ReportedError):
            raise inventory
        return Configuration(tuple(inventory), ())

    def read(record):
        return PatroniView(ScopesReading((scope(),))) if record.name == "etcd" else UNUSED

    monkeypatch.setattr(destroy, "pulumi", lambda *_, **__: 0)
    monkeypatch.setattr(logins, "problem", lambda login: "")
    monkeypatch.setattr(destroy.patroni, "read_before_deletion", read)
    monkeypatch.setattr(Stack, "configuration", configuration)
    assert run("destroy", "prod", "--yes", "--all", state=state)[0] == bool(ending)
    assert " ".join(capsys.readouterr().err.split()).endswith(ending)


def test_destroy_skips_no_machines_that_all_deny_the_keys_of_the_agent(capsys, monkeypatch):
    state = state_of(recorded(as_logged_in(cluster(3), private_key=None, agent=True)))
    denied = failures.failure("no key is accepted", kind=failures.Kind.DENIED)
    monkeypatch.setenv("SSH_AUTH_SOCK", "/no/such/agent")
    monkeypatch.setattr(logins, "problem", lambda _: denied)
    monkeypatch.setattr(destroy.relogin, "replace_failed", lambda *_: set())
    monkeypatch.setattr(destroy.patroni, "read_before_deletion", lambda _: UNUSED)
    monkeypatch.setattr(destroy, "_destroy", lambda *_: 0)
    monkeypatch.setattr(destroy, "_say_what_is_left", lambda *_: None)
    assert run("destroy", "prod", "--yes", "--skip-unreachable", state=state) == (1, [])
    assert "`ssh-add`" in capsys.readouterr().err


def test_destroy_refuses_a_protected_cluster_and_reads_the_uninstalls_of_0_2(capsys):
    assert run("destroy", "prod", "--yes", "--all", state=STATE) == (1, [])
    assert "etcd is protected" in capsys.readouterr().err
    assert destroy.describe_manual_uninstall(stack_of(last_update.parse(STATE)), "etcd-2", "a") == (
        "  etcd-2 on a, data in /data/etcd\n"
        "    etcd-node uninstall --cluster etcd --name etcd-2 --remove-data --remove-software --yes"
    )


@pytest.mark.parametrize("has_monitor", [False, True])
def test_up_passes_options_on_and_says_how_to_connect(state, capsys, monkeypatch, has_monitor):
    calls = []

    def update(*words, on_success, **_):
        calls.append(words)
        state["deployment"]["resources"] = created
        on_success()
        return 0

    monkeypatch.setattr(up, "pulumi", update)
    monkeypatch.setenv("PULUMI_STACK", "prod")
    monitor = {"type": "etcd-component:index:Monitor", "urn": "::monitor", "outputs": {"url": "u"}}
    created = state["deployment"]["resources"] + [monitor] * has_monitor
    state["deployment"]["resources"] = []
    assert run("up", "", state=state) == (1, [])
    assert run("up", "--yes", "--", "--parallel", "1", state=state) == (0, [])
    assert calls == [("up", "prod", "--parallel", "1")]
    hints = capsys.readouterr().err
    assert "etcd answers at https://10.10.10.10:2379" in hints
    assert "etcd-cluster etcdctl prod --cluster etcd" in hints
    assert ("etcd-cluster dashboards prod" in hints) == has_monitor
    assert run("up", "--yes", state=state) == (0, [])
    assert not capsys.readouterr().err


def test_preflight_judges_round_trips_by_the_recorded_timing_and_learners(state):
    assert dict(
        timing_flags(next(clusters(from_export(state, resource_types.CLUSTER), exports(state))))
    ) == {
        "--heartbeat-interval": "250",
        "--election-timeout": "5000",
        "--learner": "etcd-2",
    }


def test_preflight_asks_the_machines_of_the_state(state, monkeypatch, capsys):
    monkeypatch.setattr(uploads, "try_upload", lambda _: UploadTrial())
    monkeypatch.setattr("etcd_component.ssh.client.run_once", lambda *_: (255, "", "it is off"))
    assert run("preflight", "prod", state=state)[0] == 1
    (names,) = re.findall("(.*): not checked: it is off", capsys.readouterr().out)
    assert len(names.split(", ")) == 3


@pytest.mark.parametrize(
    ("reading", "status", "closing"),
    [
        (ScopesReading((scope(),)), 0, "PostgreSQL cluster main loses its primary"),
        (ScopesReading((scope(), scope("b"))), 0, "clusters main and b loses its primary"),
        (ScopesReading((scope(paused=True),)), 0, "only while it stays paused"),
        (ScopesReading((scope(is_failsafe=True),)), 0, "as soon as one member does not answer"),
        (ScopesReading(error="no answer"), 0, "not seen loses its primary (no answer)"),
        (ScopesReading((scope(),)), 1, "serves the running PostgreSQL cluster main"),
        (ScopesReading(), 0, ""),
    ],
)
def test_a_confirmed_destroy_warns_of_patroni_first_and_last(
    state, capsys, reading, status, closing
):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(destroy, "_destroy", lambda *_: destroy.terminal.say("PULUMI") or status)
        seen = {"etcd": PatroniView(reading, lacks_quorum=bool(reading.error)), "other": UNUSED}
        patch.setattr(destroy.patroni, "read_before_deletion", lambda record: seen[record.name])
        patch.setattr(logins, "problem", lambda login: "")
        assert run("destroy", "prod", "--yes", "--all", state=state)[0] == status
    before, after = capsys.readouterr().err.split("PULUMI")
    assert ("warning: " in before) == ("warning: " in after) == bool(closing)
    assert closing in after
