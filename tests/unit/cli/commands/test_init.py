"""`etcd-cluster init` writes a whole project or nothing. A live test runs what it writes."""

import errno
from pathlib import Path

import pytest
import yaml

from etcd_component.cli import installation
from etcd_component.cli.commands import migrate
from etcd_component.model import releases
from etcd_component.toolchain import tested_versions
from tests.unit.cli.stacks import run


def test_a_checkout_names_itself_and_an_existing_gitignore_stays(tmp_path):
    (tmp_path / ".gitignore").write_text("mine")
    assert run("init", tmp_path)[0] == 0
    root = Path(__file__).resolve().parents[4]
    own, _, *pins = (tmp_path / "requirements.txt").read_text().splitlines()
    assert own == f"etcd-component @ {root.as_uri()}"
    tested = ("pulumi", "pulumi-command", "pulumi-tls")
    assert pins == [f"{name}=={tested_versions.PACKAGES[name]}" for name in tested]
    assert (tmp_path / ".gitignore").read_text() == "mine"


def test_the_program_is_that_of_the_repository(tmp_path):
    assert run("init", tmp_path)[0] == 0
    ours = Path(__file__).resolve().parents[4] / "__main__.py"
    assert (tmp_path / "__main__.py").read_text() == ours.read_text(), "run `make docs`"


def test_git_ignores_the_state_that_a_switch_of_transport_saves(tmp_path, monkeypatch):
    assert run("init", tmp_path)[0] == 0
    monkeypatch.chdir(tmp_path)
    saved = migrate.save("prod", {}, "switch")
    assert any(map(saved.match, (tmp_path / ".gitignore").read_text().split()))


@pytest.mark.parametrize("name", ["Pulumi.yaml", "Pulumi.yml", "__main__.py", "stacks"])
def test_nothing_is_written_if_one_file_is_in_the_way(tmp_path, name):
    (tmp_path / name).write_text("mine")
    assert run("init", tmp_path)[0] == 1
    assert [file.read_text() for file in tmp_path.iterdir()] == ["mine"]


@pytest.mark.parametrize(
    "flags",
    [
        '--node a"b',
        "--node a --node a",
        "--stack ../x",
        "--ssh-user a:b",
        "--source gone.whl",
        "--mirror ftp://a.invalid",
        "--mirror https://me:pw@a.invalid",
        "--mirror https://a.invalid/{os}",
    ],
)
def test_a_bad_flag_is_named(tmp_path, capsys, flags):
    assert run("init", tmp_path, *flags.split())[0] == 1
    assert flags.split()[0] in capsys.readouterr().err
    assert not [*tmp_path.iterdir()]


def test_the_next_steps_name_the_backend_and_the_passphrase(tmp_path, capsys):
    assert run("init", tmp_path)[0] == 0
    before = capsys.readouterr().out.partition("pulumi stack init")[0]
    assert "pulumi login" in before
    assert "PULUMI_CONFIG_PASSPHRASE_FILE" in before


def test_a_local_git_url_gets_a_host(tmp_path, monkeypatch):
    monkeypatch.setattr(installation, "source", lambda: "git+file:///srv/etcd@1234abc")
    assert run("init", tmp_path)[0] == 0
    assert (
        " @ git+file://localhost/srv/etcd@1234abc\n" in (tmp_path / "requirements.txt").read_text()
    )


def test_a_copy_of_unknown_origin_needs_a_source(tmp_path, monkeypatch):
    monkeypatch.setattr(installation, "source", str)
    assert run("init", tmp_path)[0] == 1
    assert run("init", tmp_path, "--source", "git+https://git.example.com/etcd")[0] == 0


def test_a_project_names_its_etcd_and_the_oldest_engine(tmp_path):
    assert run("init", tmp_path)[0] == 0
    stack = (tmp_path / "stacks/Pulumi.prod.yaml").read_text()
    assert f"etcd_version: {releases.default()}\n" in stack
    project = yaml.safe_load((tmp_path / "Pulumi.yaml").read_text())
    assert project["requiredPulumiVersion"] == f">={tested_versions.OLDEST_ENGINE}"


@pytest.mark.parametrize(
    ("given", "written"),
    [
        ("/etcd/", "/etcd/v{version}/etcd-v{version}-linux-{arch}.tar.gz"),
        ("/{version}/{arch}", "/{version}/{arch}"),
        ("/etcd.tgz", "/etcd.tgz"),
    ],
)
def test_a_mirror_is_a_folder_or_the_url_of_the_archive(tmp_path, given, written):
    assert run("init", tmp_path, "--mirror", f"https://a.invalid{given}")[0] == 0
    stack = (tmp_path / "stacks/Pulumi.prod.yaml").read_text()
    assert f"etcd_archive_url: https://a.invalid{written}\n" in stack


def test_it_can_be_repeated_after_the_disk_was_full(tmp_path, monkeypatch):
    open_file = Path.open

    def fill_up(path, *arguments, **options):
        if path.name == "requirements.txt" and "x" in arguments:
            raise OSError(errno.ENOSPC, "No space left on device")
        return open_file(path, *arguments, **options)

    with monkeypatch.context() as patch:
        patch.setattr(Path, "open", fill_up)
        assert run("init", tmp_path)[0] != 0
    assert run("init", tmp_path)[0] == 0
