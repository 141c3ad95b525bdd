"""What a person sees of Pulumi's events, and when an update may begin."""

import copy
import json
import subprocess
import sys
from types import SimpleNamespace

import pytest

from etcd_component import inventory
from etcd_component.advice.message import Message, Rank, ShownMessages
from etcd_component.cli import progress, terminal
from etcd_component.cli.commands import backups, destroy
from etcd_component.cli.engine import process, run
from etcd_component.cli.engine.process import PulumiExit
from etcd_component.cli.engine.report import ProgressReport
from etcd_component.command_lines.message_protocol import encode
from etcd_component.inventory.stack_config import SITE_FILE
from etcd_component.model import resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.ssh.workstation import loaded_files
from etcd_component.state import backend
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.steps import REMOTE_COMMAND
from etcd_component.status.collect import signs_of_life
from tests.unit.helpers.agent_calls import answer_calls

STEP = f"urn:pulumi:prod::etcd::{resource_types.CLUSTER}${REMOTE_COMMAND}::"
MACHINE = "urn:pulumi:prod::etcd::cloud:index:Machine::vm"
CRASH = "an unhandled error occurred: Program exited with non-zero exit code: 1"
AGENT = ["etcd-1: stored", 'result v1: {"run": "1"}', "etcd-1: stored [etcd-node backup done]"]


def said(message, severity="info", **fields):
    return {"diagnosticEvent": {"message": f"{message}\n", "severity": severity, **fields}}


def summary(text, rank=Rank.NOTE, **fields):
    return said(encode(Message(text, rank=rank, is_summary=True, **fields)))


def step(urn, op="update", old=None, new=None, event="resourcePreEvent"):
    sides = {"old": {"inputs": old}, "new": {"inputs": new}}
    return {event: {"metadata": {"op": op, "urn": urn, **sides}}}


@pytest.fixture
def printed(capsys):
    def of(*events, status=0, is_preview=True, diff=False):
        report = ProgressReport(progress.Progress(""), ShownMessages(), is_preview=is_preview)
        for event in events:
            report.read_event(event if isinstance(event, str) else json.dumps(event))
        report.conclude(status, with_diff=diff)
        return capsys.readouterr().out

    return of


def test_the_action_is_first_and_the_dangers_are_last(printed):
    paragraph = summary("etcd-3 leaves", Rank.MINOR)
    text = printed(paragraph, said("drift", "warning"), said("a detail"))
    assert text == "warning: etcd-3 leaves\n\nResources: none.\n\na detail\nwarning: drift\n"


def test_a_diff_is_shown_once_and_on_request(printed):
    steps = [
        step(f"{STEP}{name}", old={"stdin": f"{name}\nq: 1"}, new={"stdin": f"{name}\nq: 2"})
        for name in "ab"
    ]
    assert "q:" not in printed(*steps)
    assert printed(*steps, diff=True).startswith("a, b:\n  - q: 1\n  + q: 2\n\nto update: a, b\n")


def test_other_resources_are_always_listed(printed):
    steps = [step(MACHINE, op) for op in ("create-replacement", "replace", "delete-replaced")]
    assert printed(*steps).startswith("to replace: cloud:index:Machine vm\nResources")
    assert "Machine vm" in printed(steps[-1])


def test_a_step_prints_its_sentence_once(printed):
    urn = f"{STEP}etcd-1-backup-first"
    lines = [said(line, urn=urn, ephemeral=True) for line in AGENT]
    text = printed(*lines, step(urn, event="resOutputsEvent"), is_preview=False)
    assert text.startswith("etcd-1: stored\n\nResources")


@pytest.mark.parametrize(
    ("cause", "shown"), [("Process exited with status 1", ""), ("wait: no exit", " wait: no exit")]
)
def test_the_error_of_a_node_has_no_command_line(printed, cause, shown):
    urn = f"{STEP}etcd-1-rollout"
    error = said(f'{cause}: running "etcd-node \\"a\\": b":\nno quorum', "error", urn=urn)
    events = said("no quorum", urn=urn, ephemeral=True), error, said("update failed", "error")
    assert printed(*events, status=1) == f"error: the step for etcd-1 failed:{shown}\n  no quorum\n"


@pytest.mark.parametrize("ending", ["update", "delete", "failure"])
def test_the_warning_of_a_node_is_shown_once(printed, ending):
    urn, line = f"{STEP}etcd-1-member", "warning: no backup"
    ended = [
        said(f"{line} [etcd-node join done]", urn=urn, ephemeral=True),
        step(urn, ending, event="resOutputsEvent"),
    ]
    rest = {
        "update": [*ended, said("etcd-1: no backup", "warning")],
        "delete": ended,
        "failure": [said(f'EOF: running "x":\n{line}\nno quorum', "error", urn=urn)],
    }[ending]
    first = said(line, urn=urn, ephemeral=True)
    text = printed(first, *rest, is_preview=False, status=int(ending == "failure"))
    assert text.count("no backup") == 1
    assert "\nwarning: etcd-1: no backup\n" in text


@pytest.mark.parametrize("status", [0, 1])
def test_a_new_danger_comes_before_the_next_step_and_is_named_at_the_end(printed, status):
    begun = {"metadata": {"op": "update", "urn": f"{STEP}etcd-1-tls", "new": {"custom": True}}}
    danger = said("etcd-2 is down (off; cold). Start it", "warning")
    text = printed(danger, *[{"resourcePreEvent": begun}] * 2, is_preview=False, status=status)
    assert text.startswith("warning: etcd-2 is down (off; cold). Start it\n\n")
    assert text.count("Start it") == 2


@pytest.mark.parametrize("urn", [f"{STEP}b-1-member", MACHINE])
def test_a_danger_precedes_a_deletion_although_another_cluster_is_done(printed, urn):
    begun = {"metadata": {"op": "delete", "urn": urn, "old": {"custom": True}}}
    done, danger = summary("Done in cluster a."), said("b-2 is down", "warning")
    text = printed(done, danger, {"resourcePreEvent": begun}, is_preview=False)
    assert text.startswith("warning: b-2 is down\n")


def test_a_danger_precedes_a_delivery_or_a_wait_of_the_program(printed):
    events = said("b-2 is down", "warning"), said("Waiting 900 s", ephemeral=True)
    assert printed(*events, is_preview=False).startswith("warning: b-2 is down\n")
    assert printed(*events).count("b-2 is down") == 1


def test_the_step_of_a_cluster_names_only_the_member_that_speaks(printed):
    assert printed(said("etcd-1: done", urn=f"{STEP}etcd-declared")).startswith("etcd-1: done")


def test_a_refusal_of_several_nodes_is_shown_once(printed):
    output = 'exit status 1: running "x":\netcd-node: no start\n  journal\netcd-node: no start'
    errors = (said(output, "error", urn=f"{STEP}etcd-{seq}-rollout") for seq in (2, 1))
    assert printed(*errors, status=1) == (
        "error: the step for etcd-1 and etcd-2 failed:\n    journal\n  etcd-node: no start\n"
    )


@pytest.mark.parametrize(
    ("name", "subject"),
    [
        ("pg-1-12-restore-stop", "pg-1-12"),
        ("a-user-db-1-leader-zone", "a-user-db-1"),
        ("etcd-user-pg-main", "etcd"),
        ("my-etcd-declared", "my-etcd"),
        ("monitor-10.0.0.9-serve", "monitor-10.0.0.9"),
    ],
)
def test_a_line_names_the_subject_of_its_step(printed, name, subject):
    assert printed(said("done", urn=STEP + name)).startswith(f"{subject}: done\n")


def test_a_removal_counts_as_done_only_after_a_success(printed):
    leaves = summary("leaves", afterwards="left")
    assert printed(leaves, is_preview=False).endswith("\nleft\n")
    assert printed(leaves, is_preview=False, status=1).startswith("\nleaves\n")
    gone = step(
        f"urn:pulumi:prod::etcd::{resource_types.CLUSTER}::two", "delete", event="resOutputsEvent"
    )
    assert "Removed from the stack: cluster two." in printed(gone, is_preview=False)


def test_a_machine_whose_etcd_answers_is_not_called_dead(printed, monkeypatch):
    monkeypatch.setattr(signs_of_life, "find_for_machine", lambda _, host: f"{host} answers")
    error = "after 10 failed attempts: dial tcp 10.0.0.1:22: connect: connection refused"
    text = printed(said(error, "error", urn=f"{STEP}etcd-1-tls"), is_preview=False, status=1)
    assert "runs (10.0.0.1 answers)" in text
    assert "dead-machine" not in text


def test_a_machine_that_is_down_is_named_once_and_last(printed):
    error = "after 10 failed attempts: dial tcp 10.0.0.1:22: i/o timeout"
    urns = f"{STEP}etcd-1-config", f"{STEP}etcd-1-tls"
    dials = [said("Dial 1/10 failed: retrying", urn=urn, ephemeral=True) for urn in urns]
    errors = [said(error, "error", urn=urn) for urn in urns]
    text = printed(*dials, *errors, is_preview=False, status=1)
    assert "Dial" not in text
    assert text.count("Fix:") == 1
    assert "the machine 10.0.0.1 does not answer" in text.splitlines()[-1]


@pytest.mark.parametrize("has_run", [True, False])
def test_after_ctrl_c_the_lines_of_a_step_come_from_its_output(printed, has_run):
    urn = f"{STEP}etcd-1-rollout"
    output = 'begun\nwarning: slow\nresult v1: {"restarted": true}\nup [etcd-node rollout done]'
    new = {"custom": True, "outputs": {"stdout": output}}
    running = {"metadata": {"op": "update", "urn": urn, "new": new, "old": {} if has_run else new}}
    text = printed(
        {"resourcePreEvent": running},
        said("begun", urn=urn, ephemeral=True),
        {"stdoutEvent": {"message": "^C received; cancelling."}},
        said('INFO up hostLogFailed="context canceled"', "info#err"),
        {"resOutputsEvent": running},
        is_preview=False,
        status=1,
    )
    assert "Waiting for etcd-1:" in text
    assert text.count(": begun") == 1
    assert "hostLog" not in text
    for words in "etcd-1: up", "etcd-1: slow", "stopped, etcd-1 restarted.":
        assert (words in text) is has_run


def test_a_refusal_ends_with_its_own_sentence(printed):
    assert printed(said("no", "error"), said(CRASH, "error"), status=1) == "error: no\n"


@pytest.mark.parametrize(
    ("event", "text"),
    [
        (said(CRASH, "error"), CRASH),
        (said("no quota", "error", urn=MACHINE), "error: vm: no quota"),
        (said("Traceback", "info#err"), "Traceback"),
        (said("cut off", urn=f"{STEP}a", ephemeral=True), "a: cut off"),
        ({"stdoutEvent": {"message": "^C received"}}, "^C received"),
        ({"policyEvent": {"policyName": "tags", "message": "none"}}, "policy tags: none"),
        (said("or pass --target-dependents to proceed.", "error"), "after the --"),
        ("not an event", "not an event"),
        ({"cancelEvent": {}}, "pulumi has ended with status 9"),
    ],
)
def test_nothing_else_is_swallowed(printed, event, text):
    assert text in printed(event, status=9)


@pytest.fixture
def engine(monkeypatch):
    engine = SimpleNamespace(calls=[], ending=PulumiExit(0), agrees=True)

    def start(words, *_, **__):
        engine.calls.append(" ".join(words).replace(" --stack prod", ""))
        return engine.ending

    monkeypatch.setattr(process, "run_with_events", start)
    monkeypatch.setattr(process, "run_in_terminal", lambda words: start(["plain", *words]))
    monkeypatch.setattr(run, "_is_interactive", lambda: True)
    monkeypatch.setattr(terminal, "agrees", lambda _: engine.agrees)
    monkeypatch.setattr(backend, "export_state", lambda *_, **__: {"deployment": {}})
    monkeypatch.setenv("PULUMI_CONFIG_PASSPHRASE", "")
    monkeypatch.delenv("PULUMI_SKIP_CONFIRMATIONS", raising=False)
    monkeypatch.setenv("PULUMI_OPTION_PRESERVE_CONFIG", "true")
    return engine


def test_the_preview_gets_the_options_of_the_update(engine):
    assert run.pulumi("up", "prod", "-t", "a", "--continue-on-error") == 0
    assert engine.calls == ["preview -t a", "up -t a --continue-on-error --yes --skip-preview"]


@pytest.mark.parametrize("command", ["up", "destroy"])
def test_nothing_changes_unless_the_preview_is_complete_and_confirmed(engine, command, monkeypatch):
    engine.agrees = False
    with pytest.raises(ReportedError, match="no changes"):
        run.pulumi(command, "prod")
    engine.ending = PulumiExit(0, was_interrupted=True)
    with pytest.raises(ReportedError, match="no changes"):
        run.pulumi(command, "prod", yes=True)
    engine.ending = PulumiExit(7)
    assert run.pulumi(command, "prod", yes=True) == 7
    monkeypatch.setattr(run, "_is_interactive", lambda: False)
    engine.agrees, engine.ending = True, PulumiExit(0)
    run.pulumi(command, "prod")
    assert not any("--yes" in call for call in engine.calls)


@pytest.mark.parametrize("option", ["--json", "-j", "--diff", "--strict", "--show-secrets"])
def test_other_options_keep_the_display_of_pulumi(engine, option):
    run.pulumi("up", "prod", option, yes=True)
    assert engine.calls == [f"plain up --yes {option}"]


def test_events_are_read_to_the_end_after_our_output_was_closed():
    def closed(_):
        raise BrokenPipeError

    lines = iter("abc")
    process._read(lines, closed)
    assert not [*lines]


def test_a_backup_shows_progress_on_a_terminal_and_its_result_once(cluster, monkeypatch, capsys):
    monkeypatch.setattr(
        backups, "_find_clusters_with_backups", lambda *_: [cluster(etcd_backup=True)]
    )
    answer_calls(monkeypatch, lambda *_: "\n".join(AGENT))
    backups.take("prod", None)
    assert capsys.readouterr() == ("etcd-1: stored\n", "")
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    monkeypatch.setenv("TERM", "xterm")
    backups.take("prod", None)
    shown = capsys.readouterr().err
    assert "Taking a backup" in shown
    assert shown.split("\r")[-2].isspace()


def test_wrapping_keeps_commands_whole():
    assert terminal.wrap_line("then run `pulumi up` now", 18) == "then run\n  `pulumi up` now"
    assert "\n" not in terminal.wrap_line("    etcd-node uninstall --cluster etcd", 18)
    assert terminal.wrap_line("then set {a: 1, b: 2}", 18) == "then set\n  {a: 1, b: 2}"


@pytest.mark.parametrize(
    ("error", "advice"),
    [
        ("PULUMI_ACCESS_TOKEN must be set for login", "pulumi login"),
        ("secrets manager: passphrase must be set with X", "export PULUMI_CONFIG_PASSPHRASE_FILE"),
    ],
)
def test_a_missing_login_or_passphrase_is_named(monkeypatch, error, advice):
    failed = subprocess.CompletedProcess([], 1, "", f"error: {error}")
    monkeypatch.setattr(subprocess, "run", lambda *_, **__: failed)
    with pytest.raises(backend.NoAccessError, match=advice):
        backend.export_state("prod")


@pytest.mark.parametrize("command", ["up", "destroy"])
@pytest.mark.parametrize("changed", ["configuration", "state"])
def test_a_yes_counts_only_for_what_was_previewed(engine, monkeypatch, tmp_path, command, changed):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "Pulumi.yaml").write_text("name: etcd")
    deployment = {"resources": []}

    def agrees(_):
        if changed == "state":
            deployment["resources"] = [{"urn": MACHINE}]
        else:
            (tmp_path / "Pulumi.prod.yaml").write_text("config: {'etcd:sshUser': other}")
        return True

    monkeypatch.setattr(backend, "export_state", lambda *_, **__: {"deployment": deployment})
    monkeypatch.setattr(terminal, "agrees", agrees)
    with pytest.raises(ReportedError, match="has changed since the preview"):
        run.pulumi(command, "prod")
    assert len(engine.calls) == 1


INVENTORY = "etcd: {hosts: {10.0.0.1: {etcd_seq: 1}}, vars: {etcd_cluster: etcd}}"
SOURCES = {
    "Pulumi.yaml": "name: etcd",
    "Pulumi.prod.yaml": "config: {}",
    "hosts.yml": INVENTORY,
    "group_vars/etcd/a.yml": "etcd_snapshot_count: 9000",
    "site.yml": "sshUser: admin",
    "SHA256SUMS": f"{'a' * 64}  etcd-v3.6.99-linux-amd64.tar.gz",
}


@pytest.fixture
def project(engine, monkeypatch, tmp_path):
    """A project whose program loads its inventory in each run of the engine."""
    monkeypatch.chdir(tmp_path)

    def write(name, text):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        if text is None:
            (tmp_path / name).unlink()
        else:
            (tmp_path / name).write_text(text)

    def load():
        get = {"inventoryFile": "hosts.yml", "checksumsFile": "SHA256SUMS"}.get
        inventory.load(get, {SITE_FILE: "site.yml"}, offline=True)

    for each in SOURCES.items():
        write(*each)
    start = process.run_with_events
    monkeypatch.setattr(process, "run_with_events", lambda *words: load() or start(*words))
    return SimpleNamespace(write=write, load=load)


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("hosts.yml", INVENTORY.replace("10.0.0.1", "10.0.0.2")),
        ("group_vars/etcd/a.yml", "etcd_snapshot_count: 9001"),
        ("group_vars/etcd/a.yml", None),
        ("group_vars/etcd/b.yml", "etcd_safeguard: false"),
        ("group_vars/all.yml", "etcd_safeguard: false"),
        ("host_vars/10.0.0.1.yml", "etcd_repair: 1"),
        ("site.yml", "sshUser: other"),
        ("SHA256SUMS", SOURCES["SHA256SUMS"].replace("aa", "bb")),
        ("Pulumi.yaml", "{name: etcd, config: {'etcd:sshUser': other}}"),
        ("Pulumi.prod.yaml", "{config: {}, environment: [other]}"),
    ],
)
def test_a_yes_counts_only_for_the_files_that_were_loaded(engine, project, monkeypatch, name, text):
    monkeypatch.setattr(terminal, "agrees", lambda _: project.write(name, text) or True)
    with pytest.raises(ReportedError, match="has changed since the preview"):
        run.pulumi("up", "prod")
    assert engine.calls == ["preview"]


@pytest.mark.parametrize("name", ["hosts.yml", "group_vars/.all.yml.swp", "notes.txt"])
def test_a_file_that_is_saved_unchanged_or_not_loaded_stops_nothing(project, monkeypatch, name):
    monkeypatch.setattr(terminal, "agrees", lambda _: project.write(name, INVENTORY) or True)
    assert run.pulumi("up", "prod") == 0


def test_the_program_notices_an_edit_while_pulumi_itself_asks(project, monkeypatch):
    def preview_and_update(_):
        project.load()
        project.load()
        loaded_files.require_same()
        project.write("site.yml", "sshUser: other")
        project.load()
        loaded_files.require_same()

    monkeypatch.setattr(process, "run_in_terminal", preview_and_update)
    with pytest.raises(ReportedError, match=r"site\.yml has changed since the preview"):
        run.pulumi("up", "prod", "--diff")


@pytest.mark.usefixtures("engine")
def test_each_question_of_a_destroy_counts_only_for_the_state_before_it(monkeypatch):
    resources = []
    state = {"deployment": {"resources": resources}}
    monkeypatch.setattr(backend, "export_state", lambda *_, **__: copy.deepcopy(state))
    monkeypatch.setattr(sys.stdin, "isatty", lambda: True)
    destroy._confirm("prod", "Destroy?", "--yes")
    monkeypatch.setattr(terminal, "agrees", lambda _: resources.append({"urn": MACHINE}) or True)
    with pytest.raises(ReportedError, match="has changed since"):
        destroy._confirm("prod", "Destroy?", "--yes")


@pytest.mark.parametrize("options", ["--target", "-m", "--", "-c a=b", "--config-file other"])
def test_incomplete_options_and_another_configuration_get_a_single_run(engine, options):
    run.pulumi("up", "prod", *options.split())
    assert engine.calls == [f"plain up {options}"]


def test_pulumi_asks_for_a_passphrase_that_no_file_can_hold(engine, monkeypatch):
    state = {"deployment": {"secrets_providers": {"type": "passphrase"}}}
    monkeypatch.setattr(backend, "export_state", lambda *_, **__: state)
    monkeypatch.setattr(run.passphrase, "is_in_shell", lambda: False)
    monkeypatch.setattr(run.dialog, "has_person", lambda: True)
    monkeypatch.setattr("getpass.getpass", lambda _: "secret ")
    run.pulumi("up", "prod")
    assert engine.calls == ["plain up"]


def test_an_advised_destroy_names_the_stack_because_another_may_be_selected(capsys):
    error = "You must run with the `--run-program` flag to use delete hooks during destroy"
    report = ProgressReport(
        progress.Progress(""), ShownMessages(), is_preview=True, stack="acme/test"
    )
    report.read_event(json.dumps(said(error, "error")))
    report.conclude(1, with_diff=False)
    shown = " ".join(capsys.readouterr().out.split())
    assert "`pulumi destroy --run-program --stack acme/test`" in shown


NO_PLUGIN = (
    "Could not automatically download and install resource plugin 'pulumi-resource-tls' at version"
    " v5.6.2, install the plugin using `pulumi plugin install resource tls v5.6.2`: error"
    " downloading provider tls to file: failed to download plugin: tls-5.6.2: 404 HTTP error"
)


@pytest.mark.parametrize("is_event", [True, False])
@pytest.mark.parametrize(("error", "count"), [(NO_PLUGIN, 1), ("failed to download etcd", 0)])
def test_a_plugin_that_cannot_be_downloaded_leads_to_the_manual(capsys, is_event, error, count):
    report = ProgressReport(progress.Progress(""), ShownMessages(), is_preview=True)
    for text in (error, error.replace("tls", "command")):
        if is_event:
            report.read_event(json.dumps(said(text, "error")))
        else:
            report.read_error(f"error: {text}")
    report.conclude(1, with_diff=False)
    assert capsys.readouterr().out.count("`etcd-cluster help closed-networks/") == count


@pytest.mark.parametrize("restoring", [0, 2])
def test_an_interrupted_restore_says_that_etcd_is_down(engine, monkeypatch, capsys, restoring):
    record = SimpleNamespace(clusters={"etcd": ClusterRecord("etcd", restoring=restoring)})
    monkeypatch.setattr(run.lost_connections, "read_record", lambda _: record)
    engine.ending = PulumiExit(255, was_interrupted=True)
    run.pulumi("up", "prod", yes=True, skip_preview=True)
    said = " ".join("".join(capsys.readouterr()).split())
    assert ("etcd is down until it is finished" in said) is bool(restoring)
