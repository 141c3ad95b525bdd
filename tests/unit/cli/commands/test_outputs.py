"""Stack outputs, and the shell variables for etcdctl."""

from __future__ import annotations

import os
import re
import stat
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from etcd_component.cli import main as command_line
from etcd_component.resources.components.cluster import by_cluster
from tests.docs.pages import PAGES
from tests.unit.helpers.clients.bundles import AWKWARD
from tests.unit.helpers.program.recording import cluster, recorded

ROOT = Path(__file__).parents[4]
KEY = "-----BEGIN EC PRIVATE KEY-----\nof the client\n-----END EC PRIVATE KEY-----\n"
PASSWORD = "root's $ecret"


def outputs(*names: str, **changes: str) -> dict[str, Any]:
    """The stack outputs that the login of root needs, for clusters with these names."""
    own = {
        "client_urls": "https://10.10.10.10:2379",
        "ca_cert": "the CAs\n",
        "client_cert": "the certificate\n",
        "client_key": KEY,
        "root_password": PASSWORD,
    } | changes
    return by_cluster(
        {name: {output: f"{value}" for output, value in own.items()} for name in names}
    )


@pytest.fixture
def run(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> Callable[..., tuple[int, str, str]]:
    """Runs `etcdctl` on outputs: exit status, standard output, standard error."""
    session = tmp_path / "session"
    session.mkdir(mode=0o700)
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(session))
    monkeypatch.setenv("HOME", str(tmp_path / "home"))

    def etcdctl(stack_outputs: dict[str, Any], *arguments: str) -> tuple[int, str, str]:
        monkeypatch.setattr(
            "etcd_component.cli.commands.outputs.read_revealed", lambda stack: stack_outputs
        )
        monkeypatch.setattr("sys.argv", ["etcd_component", "etcdctl", *arguments, "prod"])
        status = command_line.main()
        captured = capsys.readouterr()
        return status, captured.out, captured.err

    return etcdctl


def evaluated(lines: str, shell: str = "sh") -> dict[str, str]:
    """The variables of etcdctl in a shell that has evaluated these lines."""
    done = subprocess.run(
        [shell, "-euc", 'eval "$LINES_TO_EVALUATE"; unset LINES_TO_EVALUATE; env -0'],
        env={"PATH": os.environ["PATH"], "LINES_TO_EVALUATE": lines},
        capture_output=True,
        text=True,
        check=True,
    )
    assert done.stderr == ""
    environment = dict(entry.split("=", 1) for entry in done.stdout.split("\0") if "=" in entry)
    return {name: text for name, text in environment.items() if name.startswith("ETCDCTL_")}


def test_each_output_is_a_map_by_cluster() -> None:
    single = by_cluster(recorded(cluster(1)).outputs)
    several = by_cluster(recorded(cluster(1), cluster(1, name="other")).outputs)
    assert (
        single.keys() == several.keys() >= {"endpoints", "root_password", "monitoring", "members"}
    )
    assert {tuple(clusters) for clusters in single.values()} == {("etcd",)}
    assert {tuple(clusters) for clusters in several.values()} == {("etcd", "other")}
    assert single["endpoints"] == {"etcd": ["10.10.10.10:2379"]}
    # Shell commands are no output, because with two clusters each output is a map.
    assert "etcdctl_env" not in single


def test_the_variables_configure_etcdctl_and_contain_no_key(
    run: Callable[..., tuple[int, str, str]], tmp_path: Path
) -> None:
    status, lines, errors = run(outputs("etcd"))
    assert (status, errors) == (0, "")
    assert "PRIVATE KEY" not in lines
    assert "of the client" not in lines
    variables = evaluated(lines)
    key = Path(variables.pop("ETCDCTL_KEY"))
    assert key.is_relative_to(tmp_path / "session")
    assert variables == {
        "ETCDCTL_ENDPOINTS": "https://10.10.10.10:2379",
        "ETCDCTL_CACERT": str(key.parent / "ca.crt"),
        "ETCDCTL_CERT": str(key.parent / "client.crt"),
        "ETCDCTL_USER": "root",
        "ETCDCTL_PASSWORD": PASSWORD,
    }
    assert lines.endswith('export NO_PROXY="${NO_PROXY:-${no_proxy:-}},10.10.10.10"\n')
    assert key.read_text() == KEY
    assert stat.S_IMODE(key.parent.stat().st_mode) == 0o700
    assert {stat.S_IMODE(path.stat().st_mode) for path in key.parent.iterdir()} == {0o600}
    # A second call writes to the same directory.
    assert run(outputs("etcd"))[1] == lines
    assert [*(tmp_path / "session").iterdir()] == [key.parent]


@pytest.mark.parametrize("shell", ["sh", "bash"])
@pytest.mark.parametrize(
    "awkward", [*AWKWARD, "'; touch /planted; '", "a\nexport PATH=/x\n", "$(touch /planted)"]
)
def test_all_values_are_quoted_for_the_shell(
    run: Callable[..., tuple[int, str, str]],
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
    awkward: str,
    shell: str,
) -> None:
    session = tmp_path / awkward.replace("/", "|")
    session.mkdir(mode=0o700)
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(session))
    stack_outputs = outputs(awkward, root_password=awkward, client_urls=awkward)
    status, lines, _ = run(stack_outputs, "--cluster", awkward)
    assert status == 0
    variables = evaluated(lines, shell)
    assert variables["ETCDCTL_PASSWORD"] == variables["ETCDCTL_ENDPOINTS"] == awkward
    assert Path(variables["ETCDCTL_KEY"]).is_relative_to(session)
    assert not Path("/planted").exists()


def test_with_several_clusters_one_must_be_chosen(
    run: Callable[..., tuple[int, str, str]],
) -> None:
    both = outputs("etcd", "other")
    both["root_password"]["other"] = "of the other"
    status, lines, errors = run(both)
    assert (status, lines) == (1, "")
    assert errors == (
        "etcdctl: the stack prod has the clusters etcd, other; choose one, such as --cluster etcd\n"
    )
    status, lines, errors = run(both, "--cluster", "nosuch")
    assert (status, lines) == (1, "")
    assert "no cluster nosuch; its clusters are: etcd, other" in errors
    status, lines, _ = run(both, "--cluster", "other")
    assert evaluated(lines)["ETCDCTL_PASSWORD"] == "of the other"
    assert PASSWORD not in lines
    first = evaluated(run(both, "--cluster", "etcd")[1])
    assert first["ETCDCTL_KEY"] != evaluated(lines)["ETCDCTL_KEY"]


def test_a_failed_command_prints_nothing_to_evaluate(
    run: Callable[..., tuple[int, str, str]], tmp_path: Path
) -> None:
    (tmp_path / "session").rmdir()
    (tmp_path / "home").write_text("no directory")
    status, lines, errors = run(outputs("etcd"))
    assert (status, lines) == (1, "")
    assert "cannot write to" in errors


def test_a_terminal_shows_no_password(
    run: Callable[..., tuple[int, str, str]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    status, lines, errors = run(outputs("etcd"))
    assert status == 0
    assert "PASSWORD" not in lines
    assert PASSWORD not in lines + errors
    assert 'run: eval "$(etcd-cluster etcdctl prod)"' in errors


def test_no_key_is_written_to_a_directory_of_another_user(
    run: Callable[..., tuple[int, str, str]], tmp_path: Path
) -> None:
    session = tmp_path / "session"
    session.chmod(0o777)
    key = Path(evaluated(run(outputs("etcd"))[1])["ETCDCTL_KEY"])
    assert key.is_relative_to(tmp_path / "home" / ".cache")

    session.chmod(0o700)
    key = Path(evaluated(run(outputs("etcd"))[1])["ETCDCTL_KEY"])
    assert key.is_relative_to(session)
    elsewhere = tmp_path / "elsewhere"
    elsewhere.mkdir()
    for path in key.parent.iterdir():
        path.unlink()
    key.parent.rmdir()
    key.parent.symlink_to(elsewhere)
    status, lines, errors = run(outputs("etcd"))
    assert (status, lines) == (1, "")
    assert "is not a directory of this user" in errors
    assert not [*elsewhere.iterdir()]


@pytest.mark.parametrize(
    "page", [*PAGES, ROOT / "Makefile"], ids=lambda page: str(page.relative_to(ROOT))
)
def test_pages_use_eval_only_for_commands_that_print_shell_code(page: Path) -> None:
    allowed = r' "\$\((make -s|etcd-cluster) (env|etcdctl|completion)[ \w=]*\)"'
    for argument in re.findall(r"\beval\b(.*)", page.read_text().replace("$$", "$")):
        assert re.match(allowed, argument), argument
