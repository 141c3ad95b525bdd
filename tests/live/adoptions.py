"""Inventories that adopt a running cluster."""

import subprocess
import sys

import yaml

from tests.live.conftest import inventory


def described(former, count=3, **variables):
    """The inventory of the former cluster, with a node for each of `count` members."""
    shared = [*map(former.member_name, former.seqs), *map(former.address, former.seqs)]
    own = {"etcd_data": former.data_dir, "etcd_ca_cert": former.ca_cert, "etcd_cert_names": shared}
    return inventory(former.lab, count, **own, **variables)


def inspected(project, size):
    """The configuration of a stack with the printed inventory, and that text."""
    hosts = [project.lab.address(position) for position in range(size)]
    done = subprocess.run(
        [sys.executable, "-m", "etcd_component", "inspect", *hosts],
        cwd=project.program,
        env=project.environment,
        capture_output=True,
        text=True,
        check=False,
    )
    project.new_file("inspect").write_text(done.stdout + done.stderr)
    assert done.returncode == 0, done.stdout + done.stderr
    return {"inventory": yaml.safe_load(done.stdout)}, done.stdout
