"""The files for monitoring: targets, scrape jobs and rules, rendered from the model."""

from __future__ import annotations

import contextlib
import io
import json
import re
import stat
from collections.abc import Callable
from dataclasses import asdict, replace
from pathlib import Path

import pytest
import yaml

from etcd_component.cli import main as command_line
from etcd_component.cli.commands import monitoring
from etcd_component.model import Instance, Monitor, Node
from etcd_component.model.decoding import from_json
from etcd_component.model.errors import ReportedError
from etcd_component.monitoring import bundle
from etcd_component.monitoring.bundle import files
from etcd_component.monitoring.monitored_cluster import MonitoredCluster, MonitoredMember
from etcd_component.shared.backups.backup import GRACE
from etcd_component.shared.members.gate import LAG
from etcd_component.status.findings.members.health import EXPIRY_DAYS
from tests.unit.helpers.clients.bundles import ADDRESSES, TARGETS, monitored
from tests.unit.helpers.program.recording import cluster, recorded

DIRECTORY = "/etc/prometheus/etcd"


def labels(name: str, seq: int, job: str = "etcd") -> dict[str, str]:
    return {"cls": name, "ins": f"{name}-{seq}", "ip": ADDRESSES[seq - 1], "job": job}


def test_monitored_members_follow_from_the_model() -> None:
    model = cluster(1)
    login = model.instances[0].node.login
    instances = [
        Instance("etcd", seq, Node(address, login), learner=seq == 3, client_port=4379)
        for seq, address in enumerate(ADDRESSES, start=1)
    ]
    lost = Instance("etcd", 4, Node("10.10.10.13", login), lost=True)
    result = MonitoredCluster.from_model(
        replace(model, instances=(*instances, lost)), "CAs\n", "certificate\n", "key of a client\n"
    )
    assert result == monitored()


def test_a_monitored_cluster_can_be_read_back_from_the_outputs() -> None:
    members = (*monitored().members, MonitoredMember("etcd-4", "x", "x:1", "voter", exporter="x:2"))
    original = monitored(members=members)
    assert from_json(MonitoredCluster, json.loads(json.dumps(bundle.output(original)))) == original
    assert "key of a client" not in repr(original)
    assert set(bundle.output(original)) == {*asdict(original), "targets", "scrape", "model_rules"}


def test_the_outputs_contain_the_monitoring_credentials_and_are_secret() -> None:
    recording = recorded(cluster(3))
    assert "monitoring" in recording.secret_outputs
    output = from_json(MonitoredCluster, recording.outputs["etcd"]["monitoring"])
    assert (output.ca, output.cert, output.key) == (
        "certPem of etcd-ca\n",
        "certPem of etcd-monitoring\n",
        "privateKeyPem of etcd-monitoring\n",
    )
    assert [member.target for member in output.members] == recording.outputs["etcd"]["endpoints"]


def test_each_instance_is_a_target_with_the_labels_of_the_model() -> None:
    targets = yaml.safe_load(files([monitored()], DIRECTORY)["targets/etcd.yml"])
    assert targets == [
        {"targets": [target], "labels": labels("etcd", seq)}
        for seq, target in enumerate(TARGETS, start=1)
    ]


def test_nodes_with_an_exporter_are_targets_of_their_own_job() -> None:
    first, *others = monitored().members
    exporting = monitored(members=(replace(first, exporter="10.10.10.10:2381"), *others))
    path = "targets-node/etcd.yml"
    assert yaml.safe_load(files([exporting], DIRECTORY)[path]) == [
        {"targets": ["10.10.10.10:2381"], "labels": labels("etcd", 1, "etcd-node")}
    ]
    # The job always exists, so the scrape configuration stays the same when the first node exports.
    assert yaml.safe_load(files([monitored()], DIRECTORY)[path]) == []
    _, of_nodes = yaml.safe_load(files([monitored()], DIRECTORY)["scrape.yml"])["scrape_configs"]
    assert of_nodes["metric_relabel_configs"] == [
        {"target_label": "job", "replacement": "etcd"},
        {"action": "labeldrop", "regex": "exported_(cls|ins|ip)"},
    ]
    assert "relabel_configs" not in of_nodes


def test_each_cluster_is_scraped_with_its_own_certificate() -> None:
    contents = files([monitored(), monitored("other", cert="of the other\n")], DIRECTORY)
    jobs = yaml.safe_load(contents["scrape.yml"])["scrape_configs"]
    names = ["etcd-etcd", "etcd-node-etcd", "etcd-other", "etcd-node-other"]
    assert [job["job_name"] for job in jobs] == names
    for job in jobs:
        for path in (*job["file_sd_configs"][0]["files"], *job.get("tls_config", {}).values()):
            assert path.removeprefix(f"{DIRECTORY}/") in contents, path
    assert jobs[2]["tls_config"]["cert_file"] == f"{DIRECTORY}/pki/other/client.crt"
    assert contents["pki/other/client.crt"] == "of the other\n"


def test_each_declared_instance_has_a_series() -> None:
    groups = yaml.safe_load(files([monitored(), monitored("other")], DIRECTORY)["rules/model.yml"])[
        "groups"
    ]
    assert [group["name"] for group in groups] == ["etcd-model-etcd", "etcd-model-other"]
    for name, group in zip(("etcd", "other"), groups, strict=True):
        assert [rule["labels"] for rule in group["rules"]] == [
            {**labels(name, seq), "role": role, "version": "3.6.14"}
            for seq, role in ((1, "voter"), (2, "voter"), (3, "learner"))
        ]
        assert {(rule["record"], rule["expr"]) for rule in group["rules"]} == {
            ("etcd_model_instance", "vector(1)")
        }


def test_alerts_link_to_the_configured_runbook() -> None:
    clusters, runbook = [monitored()], "https://git.example.com/etcd/docs/alerts.md"
    default, linked = files(clusters, DIRECTORY), files(clusters, DIRECTORY, runbook)
    alerts = "rules/alerting.yml"
    assert {name for name in default if default[name] != linked[name]} == {alerts}
    for text, page in ((default[alerts], "docs/alerts.md"), (linked[alerts], runbook)):
        rules = [rule for group in yaml.safe_load(text)["groups"] for rule in group["rules"]]
        for rule in rules:
            section = rule["alert"].lower()
            assert rule["annotations"]["runbook_url"] == f"{page}#{section}"


def test_the_monitor_of_the_stack_links_to_the_configured_runbook() -> None:
    node = cluster(1).instances[0].node
    monitor = Monitor(node, runbook_url="https://git.example.com/alerts.md")
    rules = bundle.monitor_files(monitor, [monitored()])["rules/alerting.yml"]
    assert "runbook_url: https://git.example.com/alerts.md#etcdserverdown\n" in rules


# ---- the files


@pytest.fixture
def stack(monkeypatch: pytest.MonkeyPatch) -> Callable[..., None]:
    """Sets the outputs of the stack to those with these clusters."""

    def offer(*clusters: MonitoredCluster, **others: str) -> None:
        by_cluster = {
            monitored_cluster.name: bundle.output(monitored_cluster)
            for monitored_cluster in clusters
        }
        outputs = json.loads(json.dumps({"monitoring": by_cluster, **others}))
        monkeypatch.setattr(
            "etcd_component.cli.commands.outputs.read_revealed", lambda name: outputs
        )

    return offer


def write(stack: str, directory: Path, target: str | None = None) -> dict[str, list[str]]:
    """Run the command; return the files that it reports, by `wrote` and `removed`."""
    with contextlib.redirect_stdout(io.StringIO()) as printed:
        monitoring.run(stack, directory, target, None)
    lists = re.findall(r"(wrote|removed) (.*?)(?:;| \()", printed.getvalue())
    return {verb: names.split(", ") for verb, names in lists}


def paths(directory: Path) -> set[str]:
    return {str(path.relative_to(directory)) for path in directory.rglob("*") if path.is_file()} - {
        ".written.json",
        ".gitignore",
    }


def test_only_keys_are_private_and_only_changed_files_are_written(
    stack: Callable[..., None], tmp_path: Path
) -> None:
    directory = tmp_path / "made" / "monitoring"
    stack(monitored(), monitored("other"))
    written = write("prod", directory)["wrote"]
    assert (
        set(written) == paths(directory) == set(files([monitored(), monitored("other")], DIRECTORY))
    )
    private = {name for name in written if stat.S_IMODE((directory / name).stat().st_mode) == 0o600}
    assert private == {"pki/etcd/client.key", "pki/other/client.key"}
    assert {stat.S_IMODE((directory / name).stat().st_mode) for name in {*written} - private} == {
        0o644
    }
    assert f"{directory}/pki/etcd/ca.crt" in (directory / "scrape.yml").read_text()

    assert write("prod", directory) == {}
    assert write("prod", directory, target=DIRECTORY)["wrote"] == ["scrape.yml"]
    stack(monitored(), monitored("other", members=monitored("other").members[:2]))
    changed = write("prod", directory, target=DIRECTORY)["wrote"]
    assert changed == ["targets/other.yml", "rules/model.yml"]


def test_only_files_of_removed_clusters_are_removed(
    stack: Callable[..., None], tmp_path: Path
) -> None:
    stack(monitored(), monitored("other"))
    write("prod", tmp_path)
    (tmp_path / "targets" / "own.yml").write_text("[]")
    (tmp_path / "pki" / "etcd" / "own.key").write_text("")
    stack(monitored("other"))
    removed = write("prod", tmp_path)["removed"]
    assert set(removed) == {
        *(f"pki/etcd/{name}" for name in ("ca.crt", "client.crt", "client.key")),
        "targets/etcd.yml",
        "targets-node/etcd.yml",
        "dashboards/vmui/1-etcd.json",
        *(f"dashboards/vmui/2-{member.ins}.json" for member in monitored().members),
    }
    assert (tmp_path / "targets" / "own.yml").exists()
    assert (tmp_path / "pki" / "etcd" / "own.key").exists()
    assert write("prod", tmp_path) == {}
    stack(monitored())
    write("prod", tmp_path)
    assert not (tmp_path / "pki" / "other").exists()


def test_the_files_take_the_runbook_from_the_outputs_of_the_stack(
    stack: Callable[..., None], tmp_path: Path
) -> None:
    stack(monitored())
    write("prod", tmp_path)
    stack(monitored(), runbook_url="https://git.example.com/alerts.md")
    assert write("prod", tmp_path)["wrote"] == ["rules/alerting.yml"]


def test_a_directory_belongs_to_one_stack(stack: Callable[..., None], tmp_path: Path) -> None:
    stack(monitored())
    write("prod", tmp_path)
    with pytest.raises(
        ReportedError,
        match=r"has the files of the stack prod; choose another",
    ):
        write("test", tmp_path)
    assert write("organization/prod", tmp_path) == {}
    for namesake in "acme/prod", "organization/other/prod":
        with pytest.raises(ReportedError, match="choose another"):
            write(namesake, tmp_path)


def test_the_command_line_reports_changes_but_no_secrets(
    stack: Callable[..., None],
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    argv = ["etcd_component", "monitoring", "prod", str(tmp_path / "files")]
    monkeypatch.setattr("sys.argv", [*argv, "--at", DIRECTORY])
    stack(monitored())
    assert command_line.main() == 0
    assert command_line.main() == 0
    first, second = capsys.readouterr().out.splitlines()
    assert first.startswith("wrote pki/etcd/ca.crt, ")
    assert second == f"all files are up to date ({tmp_path / 'files'})"
    stack(monitored("other"))
    assert command_line.main() == 0
    output = capsys.readouterr()
    assert "; removed pki/etcd/ca.crt, " in output.out
    assert "key of a client" not in output.out + first


def test_alerts_and_status_have_the_same_thresholds() -> None:
    text = bundle.rules("alerting")
    assert f"etcd:ins:raft_lag > {LAG})" in text
    assert f"certificate_days_left < {EXPIRY_DAYS} " in text
    assert f"(etcd_node_backup_interval_seconds) + {GRACE})" in text
