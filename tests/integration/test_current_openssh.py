"""The tests of SSH logins pass with a current client too, and not only with Debian's."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]


def test_the_logins_work_with_conda_forges_client():
    client = subprocess.check_output([ROOT / "dev/get-conda", "openssh=10.5p1"], text=True).strip()
    own = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "tests/integration/ssh"],
        cwd=ROOT,
        env=own | {"PATH": f"{client}/bin:{os.environ['PATH']}"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout
