"""Other Pulumi SDKs than the locked one, from the package index."""

import functools
import subprocess
import sys
import tomllib
from pathlib import Path

ROOT = Path(__file__).parents[3]
OPTIONS = {
    # With the locked dependencies, so that no release of any package changes the result.
    "lowest": ("--resolution", "lowest-direct", "--no-deps"),
    # Any release of Pulumi may break this one, so only slow tests use it.
    "newest": ("--resolution", "highest"),
}


@functools.cache
def python_path(which: str, base: Path) -> str:
    """Install one below `base`; the entry of PYTHONPATH that puts it before the locked one."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    (requirement,) = (each for each in project["dependencies"] if each.startswith("pulumi>"))
    target = base / f"sdk-{which}"
    install = ["uv", "pip", "install", "--quiet", "--python", sys.executable, "--target", target]
    subprocess.run([*install, *OPTIONS[which], requirement], check=True)
    return str(target)
