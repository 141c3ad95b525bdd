"""What `preview`, `up` and `destroy` print and ask, with the real engine."""

import contextlib
import os
import pty
import re
import subprocess
import sys
from unittest import mock

import pytest

from etcd_component.state import backend
from tests.scripts.conftest import ROOT

PROGRAM = """\
import os, pulumi
from etcd_component.resources.messages import display
display.summary("The paragraph.")
pulumi.warn("take care. Much.")
print("printed")
if os.path.exists("refuse"):
    raise pulumi.RunError("not like this")
pulumi.Stash("own", input={"size": 1, "key": pulumi.Output.secret("hush-hush")})
pulumi.export("answer", 42)
"""


@pytest.fixture
def secrets_provider():
    return "passphrase"


def typed(project, line, answers=None, **variables):
    """The status and the lines that stay on a terminal; the shell has no passphrase if asked."""
    answers = dict(answers or {})
    environment = project.backend.environment | {"PULUMI_STACK": "three", "TERM": "xterm"}
    environment |= variables
    environment["PYTHONPATH"] += f":{ROOT}"
    environment.pop("PULUMI_CONFIG_PASSPHRASE_FILE", None)
    if "Passphrase" in answers:
        del environment["PULUMI_CONFIG_PASSPHRASE"]
    ours, theirs = pty.openpty()
    words = ["setsid", "-wc", sys.executable, "-m", "etcd_component", *line.split()]
    streams = dict.fromkeys(("stdin", "stdout", "stderr"), theirs)
    text = ""
    with subprocess.Popen(words, cwd=project.directory, env=environment, **streams) as process:
        os.close(theirs)
        with contextlib.suppress(OSError), os.fdopen(ours, "r+b", buffering=0) as screen:
            while part := screen.read(4096):
                text += part.decode()
                for question in [each for each in answers if each in text]:
                    screen.write(answers.pop(question).encode())
    return process.returncode, "\n".join(each.split("\r")[-1] for each in text.split("\r\n"))


def test_a_stack_is_created_refused_and_destroyed_on_a_terminal(project):
    (project.directory / "__main__.py").write_text(PROGRAM)
    status, text = typed(project, "up --diff", {"Passphrase": "for a test\n", "[y/N]": "y\n"})
    assert status == 0, text
    assert text.index("The paragraph.") < text.index("+ input.size: 1")
    assert "warning: take care. Much.\n\nUpdate the stack three? [y/N]" in text
    assert text.endswith("The paragraph.\n\nwarning: take care. Much.\n")
    for once in (
        "printed",
        "+ input.size: 1",
        "[secret]",
        "created: pulumi:index:Stash own",
    ):
        assert text.count(once) == 1, text
    for hidden in ("hush-hush", "for a test", "answer"):
        assert hidden not in text

    (project.directory / "refuse").touch()
    status, text = typed(project, "up --yes")
    assert status != 0
    assert text.endswith("\nerror: not like this\n")

    status, text = typed(project, "destroy --all", {"[y/N]": "y\n"})
    assert status == 0, text
    assert "to delete: pulumi:index:Stash own" in text.partition("[y/N]")[0]
    assert not project.state()["deployment"].get("resources")


def test_pulumis_variable_confirms_an_update_and_a_destroy(project):
    (project.directory / "__main__.py").write_text(PROGRAM)
    for line, has_resources in (("up", True), ("destroy --all", False)):
        status, text = typed(project, line, PULUMI_SKIP_CONFIRMATIONS="true")
        assert status == 0, text
        assert bool(project.state()["deployment"].get("resources")) is has_resources


def test_a_wrong_passphrase_is_noticed_in_a_stack_without_secrets(project, monkeypatch):
    monkeypatch.chdir(project.directory)
    (file,) = project.directory.rglob("Pulumi.three.yaml")
    before = file.read_text()
    with mock.patch.dict(os.environ, project.backend.environment):
        backend.check_passphrase("three", file)
        os.environ["PULUMI_CONFIG_PASSPHRASE"] = "wrong"
        with pytest.raises(backend.PulumiError, match="incorrect passphrase"):
            backend.check_passphrase("three", file)
    assert file.read_text() == before


@pytest.mark.parametrize("line", ["up three", "up three -- --json", "destroy three"])
def test_without_a_terminal_only_a_flag_of_the_command_is_advised(project, line):
    done = subprocess.run(
        [sys.executable, "-m", "etcd_component", *line.split()],
        cwd=project.directory,
        env=project.backend.environment | {"PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode
    assert [word for word in done.stderr.split() if word.startswith("--")] == ["--yes"]


def test_an_update_starts_pulumi_five_times_or_less(project, tmp_path):
    (project.directory / "__main__.py").write_text(PROGRAM)

    def starts(line, log):
        status, text = typed(project, line, {"[y/N]": "y\n"}, ETCD_CLUSTER_LOG=str(log))
        assert status == 0, text
        return re.findall(r"\] pulumi ([a-z ]+) --.*: started", log.read_text())

    export = "stack export"
    assert starts("up", tmp_path / "first") == [export, "preview", export, "up", export]
    assert starts("up --yes --skip-preview", tmp_path / "no change") == [export, "up"]
