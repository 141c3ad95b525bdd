"""The commands in the README and in docs/operations work as documented."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

import pytest

from dev.driver.stack import CHECKOUT, COMMITTED_SUBNET, engine_environment
from dev.lab import Lab
from tests.live.readme import copy_checkout, follow, pages, steps

pytestmark = pytest.mark.feature("quickstart")


@pytest.mark.core
def test_commands_in_readme_and_operations_print_the_documented_output(
    nodes: Lab, etcdctl: Path, tmp_path: Path
) -> None:
    todo = steps(pages(CHECKOUT).replace(COMMITTED_SUBNET, f"{nodes.naming.subnet}."))
    assert len(todo) > 20, "the README lacks its `<!-- run -->` comments"
    home, checkout = tmp_path / "home", tmp_path / "checkout"
    follow(todo, copy_checkout(checkout), user_environment(nodes, home, etcdctl.parent))


def user_environment(lab: Lab, home: Path, client: Path) -> dict[str, str]:
    """The environment of a user with the lab's SSH key, a mirror for etcd, and a passphrase."""
    ssh = home / ".ssh"
    ssh.mkdir(parents=True, mode=0o700)
    shutil.copy(lab.private_key, ssh / "id_ed25519")
    site = home / "site.yaml"
    site.write_text(
        f"archiveUrl: {lab.archive_url!r}\nchecksumsFile: {str(lab.home / 'SHA256SUMS')!r}\n"
    )
    own_home = Path.home()
    return {
        **engine_environment(),
        "HOME": str(home),
        "ETCD_SITE": str(site),
        "PATH": f"{os.environ['PATH']}:{client}",
        "PULUMI_CONFIG_PASSPHRASE": "correct horse battery staple",
        "PULUMI_SKIP_CONFIRMATIONS": "true",
        # Builds and downloads of this machine are reused.
        "PULUMI_ETCD_CACHE": os.environ.get("PULUMI_ETCD_CACHE")
        or str(own_home / ".cache" / "pulumi-etcd"),
        "UV_CACHE_DIR": str(own_home / ".cache" / "uv"),
    }
