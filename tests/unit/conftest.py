"""Fixtures of the unit tests: inventories without network access."""

import contextlib
import gc
import textwrap
from collections.abc import Callable
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import pytest
import yaml

from etcd_component import ssh
from etcd_component.agent.probes import survey
from etcd_component.agent.runtime import frame
from etcd_component.inventory.stack_config import BuildContext
from etcd_component.inventory.values import age_keys
from etcd_component.model import Cluster
from etcd_component.model.errors import ConfigurationError, InvalidInventory
from etcd_component.remote_agent import sudo_probe
from etcd_component.shared.io import output
from etcd_component.ssh.credentials import identities
from etcd_component.ssh.settings import config as ssh_config
from etcd_component.ssh.sudo.sudo_listing import SudoSettings
from etcd_component.state import backend
from etcd_component.status.collect import signs_of_life
from tests.support.servers.loopback import only_loopback  # noqa: F401 - a fixture
from tests.unit.helpers.model.loading import load_clusters

PRIVATE_KEY = (
    "-----BEGIN OPENSSH PRIVATE KEY-----\nbm90IGEga2V5\n-----END OPENSSH PRIVATE KEY-----\n"
)

Read = Callable[..., tuple[tuple[Cluster, ...], tuple[str, ...]]]

if find_spec("hypothesis"):
    from hypothesis import HealthCheck, settings

    # Neither chance nor a busy machine may fail a property.
    settings.register_profile(
        "repeatable",
        deadline=None,
        derandomize=True,
        suppress_health_check=[HealthCheck.too_slow, HealthCheck.function_scoped_fixture],
    )
    settings.load_profile("repeatable")


@pytest.fixture(autouse=True)
def no_probes(monkeypatch):
    """Remove the probes, which would measure the machine of the tests. Return the real list."""
    real = survey.PROBES
    monkeypatch.setattr(survey, "PROBES", {})
    return real


@pytest.fixture(autouse=True)
def no_locked_keys(monkeypatch):
    """The advice for a refused login would name the developer's own keys."""
    monkeypatch.setattr(identities, "find_locked_key", lambda *_: None)


@pytest.fixture(autouse=True)
def no_signs_of_life(monkeypatch):
    """The search for them would connect to the made-up addresses of the tests."""
    monkeypatch.setattr(signs_of_life, "find_for_machine", lambda *_: "")


@pytest.fixture(autouse=True)
def no_sudo_listings(monkeypatch):
    """Asking sudo would connect to the made-up addresses of the tests. Return the real function."""
    real = sudo_probe.ask
    monkeypatch.setattr(sudo_probe, "ask", lambda *_: SudoSettings())
    return real


@pytest.fixture(autouse=True)
def no_read_ahead(monkeypatch):
    """It would start the real `pulumi` beside a faked backend. Return the real function."""
    real = backend.read_ahead
    monkeypatch.setattr(backend, "read_ahead", lambda *_: contextlib.nullcontext())
    return real


@pytest.fixture(autouse=True)
def no_traces(monkeypatch):
    """The agent must not write to this machine's journal, nor keep this process's garbage."""
    monkeypatch.setattr(gc, "freeze", lambda: None)
    monkeypatch.setattr(output._State, "warnings", ())
    monkeypatch.setattr(output._State, "annotated", ())
    monkeypatch.setattr(output._State, "is_annotating", False)
    monkeypatch.setattr(frame, "_log", lambda _: None)


@pytest.fixture
def context(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> BuildContext:
    """A configuration with complete logins, so that no tool runs. Key derivation is made fast."""
    monkeypatch.setattr(age_keys, "_COST", 2**10)
    monkeypatch.setattr(ssh_config, "SYSTEM_FILE", tmp_path / "absent")
    login_settings = ssh.LoginSettings(
        private_key=PRIVATE_KEY, check_host_keys=False, home=tmp_path
    )
    return BuildContext(login_settings=login_settings, base=tmp_path)


@pytest.fixture
def read(context: BuildContext) -> Read:
    """Loads an inventory from YAML text or from a mapping."""

    def load(text: str | dict[Any, Any], **more: Any) -> Any:
        tree = yaml.safe_load(textwrap.dedent(text)) if isinstance(text, str) else text
        return load_clusters(tree, **{"context": context, **more})

    return load


@pytest.fixture
def cluster(read: Read) -> Callable[..., Cluster]:
    """Makes a cluster from hosts and the variables of its group."""

    def make(hosts: dict[Any, Any] | None = None, **vars_: Any) -> Cluster:
        (model,), _ = read(
            {"etcd": {"hosts": hosts or {"10.10.10.10": {"etcd_seq": 1}}, "vars": vars_}}
        )
        return model

    return make


@pytest.fixture
def errors(read: Read) -> Callable[..., tuple[ConfigurationError, ...]]:
    """The errors in an inventory; empty if it is valid."""

    def find(text: str | dict[Any, Any], **more: Any) -> tuple[ConfigurationError, ...]:
        try:
            read(text, **more)
        except InvalidInventory as invalid:
            return invalid.errors
        return ()

    return find


@pytest.fixture
def yaml_file(tmp_path: Path) -> Callable[..., Path]:
    """Writes a YAML file."""

    def write(content: str, name: str = "inventory.yml") -> Path:
        file = tmp_path / name
        file.write_text(textwrap.dedent(content))
        return file

    return write
