"""`pytest` in a new clone and a new environment, as a user without root, network or tools."""

import os
import re
import shutil
import subprocess
import tomllib
from pathlib import Path

import pytest

from tests.support.packages.conda import NEWEST_PYTHON, conda

pytestmark = [pytest.mark.root, pytest.mark.slow]  # Root can become another user.

ROOT = Path(__file__).parents[2]
NOBODY = 65534
ABSENT = re.compile(r"pulumi.*|go|git|make|ssh.*|sftp|openssl|ps|pgrep|zstd|curl|sudo|systemctl")
"""Programs that a small image of Python lacks."""
STACKS = "tests/unit/resources/test_stacks.py"
PROPERTIES = "tests/unit/text/test_suggestions.py"
ADVICE = "pip install -e '.[test]'"
SKIPPED_WITHOUT_PROC = [
    "test_guard.py::test_deleted_database_is_saved_with_its_last_writes[data/member/snap]",
    "test_guard.py::test_deleted_database_is_saved_with_its_last_writes[data]",
]
DESCRIBE_SYSTEM = (
    "import os, platform, time; print(platform.python_version(), os.listdir('/proc'),"
    " hasattr(os, 'O_PATH'), time.strftime('%z'))"
)


def run(directory, *command):
    done = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[-8000:] + done.stderr
    return done.stdout


@pytest.fixture
def clone(tmp_path):
    own = tmp_path / "with space"
    clone = own / "clone"
    for name in ("clone", "home", "bin"):
        (own / name).mkdir(parents=True)
    files = run(ROOT, "git", "ls-files", "--cached", "--others", "--exclude-standard")
    run(ROOT, "cp", "-a", "--parents", "-t", clone, *files.splitlines())
    run(clone, "sh", "-c", "git init -q && git add .")
    for program in Path("/usr/bin").iterdir():
        if not ABSENT.fullmatch(program.name):
            (own / "bin" / program.name).symlink_to(program)
    return clone


def as_user(clone, line, *confine_options):
    """Run a command on a read-only machine, and require that it changes neither clone nor home."""
    own = clone.parent
    run(own, "chown", "-R", str(NOBODY), ".")
    printed = run(
        own,
        *(ROOT / "dev/guards/confine", *confine_options, own),
        *("setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"),
        *("env", "-i", "-C", clone, f"HOME={own}/home", f"PATH={own}/venv/bin:{own}/bin"),
        *("sh", "-ec", line),
    )
    run(own, "chown", "-R", "0", ".")
    assert run(clone, "git", "ls-files", "--modified", "--others", "--exclude-standard") == ""
    assert [*(own / "home").rglob("*")] == []
    return printed


def test_pytest_passes_after_pip_install(clone):
    run(clone, "/usr/bin/python3", "-m", "venv", "../venv")
    run(clone, "../venv/bin/pip", "install", "--no-compile", "-e", ".", "pytest")
    printed = as_user(clone, "pytest")
    print(printed)
    *_, rest, advice, counts = printed.splitlines()
    assert re.search(r"= \d+ passed(, \d+ warnings?)? in", counts)
    assert "make test-ci" in rest
    assert ADVICE in advice
    assert STACKS in printed


def run_uv(clone, *arguments):
    uv = shutil.which("uv", path=run(ROOT, "scripts/python", "--uv-dir").strip() or None)
    # Copies, because the user becomes the owner of these files.
    return run(clone, "env", "UV_LINK_MODE=copy", "UV_SYSTEM_CERTS=true", uv, *arguments)


def assert_pytest_passes_on_another_system(clone, *install_arguments):
    """Run the quick suite with conda's Python, in another time zone, and without Linux's extras."""
    own = clone.parent
    # The user may not be able to read the cache.
    run(own, "cp", "-a", conda(f"python={NEWEST_PYTHON}"), "python")
    run_uv(clone, "venv", "--python", own / "python/bin/python", own / "venv")
    run_uv(clone, "pip", "install", "--python", own / "venv", "-e", ".[test]", *install_arguments)
    (packages,) = own.glob("venv/lib/python*/site-packages")
    shutil.copy(ROOT / "tests/scripts/without_linux.py", packages / "sitecustomize.py")

    line = f'export TZ=FAR-13:45; python -c "{DESCRIBE_SYSTEM}"; pytest --no-fold-skipped'
    printed = as_user(clone, line, "--without-proc")
    print(printed)
    assert printed.splitlines()[0] == f"{NEWEST_PYTHON} [] False +1345"
    assert re.findall(r"(?m)^SKIPPED (?:\w+/)+(\S+)", printed) == SKIPPED_WITHOUT_PROC
    assert ADVICE not in printed
    assert STACKS in printed


def test_pytest_passes_on_another_system_with_the_lowest_versions(clone):
    ranges = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["dependencies"]
    lowest = [re.sub(r">=([^,]+).*", r"==\1", requirement) for requirement in ranges]
    assert all("==" in requirement for requirement in lowest), "a dependency has no lower bound"
    assert_pytest_passes_on_another_system(clone, *lowest)


@pytest.mark.slow  # Any release of any package may break it.
def test_pytest_passes_on_another_system_with_the_newest_versions(clone):
    assert_pytest_passes_on_another_system(clone, "--prerelease=allow", "--refresh")


def test_uv_has_pytest_and_needs_no_network_after_the_setup(clone):
    uv = shutil.which("uv", path=run(ROOT, "scripts/python", "--uv-dir").strip() or None)
    # Copies, because the user becomes the owner of these files.
    run(clone, "env", f"PATH=/usr/bin:{os.environ['PATH']}", "UV_LINK_MODE=copy", "scripts/python")
    shutil.copy(uv, clone.parent / "uv")
    uv = "../uv --offline --no-cache"
    printed = as_user(clone, f"{uv} sync --inexact; {uv} run pytest {PROPERTIES}")
    assert re.search(r"= \d+ passed", printed)
    assert ADVICE not in printed
