"""Command lines with mistakes, and without the stack."""

from pathlib import Path

import pytest

from etcd_component.cli import suggestions
from etcd_component.cli.arguments import parse
from etcd_component.cli.main import main
from etcd_component.manual import topics


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    (tmp_path / "Pulumi.yaml").write_text("name: etcd")
    (tmp_path / "Pulumi.prod.yaml").touch()
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        *((word, "`etcd-cluster status`?") for word in ("stauts", "STATUS", "tatus", "health")),
        ("stat", "`etcd-cluster status`?"),
        ("dashboard", "`etcd-cluster dashboards`?"),
        ("backup_verify", "`etcd-cluster backup-verify`?"),
        ("--verison", "`etcd-cluster --version`?"),
        ("restore prod --help", "`etcd-cluster help restore`"),
        ("restroe", "`etcd-cluster help restore`"),
        ("upgrade", "`etcd-cluster help versions`"),
        ("remove", "`etcd-cluster help members`"),
        ("add-member", "`etcd-cluster help members`"),
        ("prod status", "The command comes first"),
        ("--json status", "The command comes first"),
        ("xyzzy", "lists the commands"),
        ("status --jsno", "Did you mean --json?"),
        ("status -json", "Did you mean --json?"),
        ("status --stack prod", "Name the stack after the command"),
        ("init --nodes=a", "Did you mean --node?"),
        ("init --user a", "Did you mean --ssh-user?"),
        ("up -y", "Did you mean --yes?"),
        ("up --refresh", "What follows -- is passed on"),
        ("inspect db --root-password hunter2", "Did you mean --root-password-file?"),
        ("inspect db --password=hunter2", "--password."),
        ("monitoring prod", "DIR is missing"),
        ("client prod pg-main", "DIR is missing"),
        ("client a b c d", "unrecognized arguments: d"),
    ],
)
def test_a_mistake_gets_advice(monkeypatch, capsys, line, advice):
    monkeypatch.setattr("sys.argv", ["etcd-cluster", *line.split()])
    assert main() == 3
    out, error = capsys.readouterr()
    assert advice in " ".join(error.split())
    assert not out
    assert "hunter2" not in error


def test_each_task_has_its_page():
    assert [topic for topic in suggestions.TASKS if not topics.find(topic)] == []


@pytest.mark.parametrize("stack", [[], ["prod"]])
@pytest.mark.parametrize(("command", "name"), [("client", ["pg"]), ("monitoring", [])])
def test_the_stack_is_optional_wherever_a_flag_stands(command, stack, name):
    words = [*stack, *name, "./prod"]
    for at in range(len(words) + 1):
        found = parse([command, *words[:at], "--at", "/etc", *words[at:]])
        assert [found["stack"]] == (stack or [None])
        assert [found.get("name")] == (name or [None])
        assert (found["directory"], found["at"]) == (Path("prod"), "/etc")


@pytest.mark.parametrize("directory", ["out/files", "/etc/patroni", "../files"])
def test_a_client_may_have_the_name_of_a_stack(directory):
    found = parse(["client", "prod", directory])
    assert (found["stack"], found["name"], found["directory"]) == (None, "prod", Path(directory))
