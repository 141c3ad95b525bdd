"""Version and origin of this copy of the package."""

import json
import tomllib
from importlib import metadata
from pathlib import Path

NAME = "etcd-component"
_ROOT = Path(__file__).resolve().parents[2]


def _version_of_checkout() -> str:
    """Return the version in a checkout's pyproject.toml; empty for an installed package."""
    file = _ROOT / "pyproject.toml"
    project = tomllib.loads(file.read_text("utf-8")).get("project", {}) if file.exists() else {}
    return project["version"] if project.get("name") == NAME else ""


def version() -> str:
    """Return the package's version, such as `0.2.0`."""
    installed = (each.version for each in metadata.distributions(name=NAME))
    return _version_of_checkout() or next(installed, "unknown")


def source() -> str:
    """Return the URL from which pip installs this copy (PEP 610); empty if none is recorded."""
    if _version_of_checkout():
        return _ROOT.as_uri()
    records = (each.read_text("direct_url.json") for each in metadata.distributions(name=NAME))
    origin = json.loads(next(records, None) or "{}")
    url: str = origin.get("url", "")
    if vcs := origin.get("vcs_info"):
        url = f"{vcs['vcs']}+{url}@{vcs['commit_id']}"
    return f"{url}#subdirectory={origin['subdirectory']}" if "subdirectory" in origin else url


def installer() -> str:
    """Return the program that installed this copy, such as `pip` or `uv`; empty if unknown."""
    records = (each.read_text("INSTALLER") for each in metadata.distributions(name=NAME))
    return (next(records, None) or "").strip()
