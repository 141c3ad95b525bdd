"""The checks of the pages for a first project fail before their tasks, and pass after them."""

import subprocess

import pytest
import yaml

from dev.driver.stack import CHECKOUT, COMMITTED_SUBNET
from dev.nodes.inspection import FIRST, processes, shell
from tests.live import checks
from tests.live.newcomer import NEW, STATE, TRUST, user
from tests.support.instructions import documented

__all__ = ["user"]

pytestmark = pytest.mark.slow

UNIT = "/etc/systemd/system/patroni.service"
DEPENDENT = r"[Unit]\nAfter=etcd.service\nRequires=etcd.service\n[Service]\nExecStart=/bin/true\n"


def in_project_of(user, subnet):
    def run(commands):
        line = ["bash", "-c", f"exec 2>&1\n{commands}"]
        options = {"cwd": user.project, "env": user.environment, "input": "", "text": True}
        printed = subprocess.run(line, stdout=subprocess.PIPE, check=False, **options).stdout
        return printed.replace(f"{subnet}.", COMMITTED_SUBNET)

    return run


@pytest.mark.timeout(1200)
def test_from_init_to_a_program_in_another_backend(nodes, user):
    subnet, up = nodes.naming.subnet, "cd my-etcd; etcd-cluster up --yes"
    run, file = in_project_of(user, subnet), user.project / "stacks/Pulumi.prod.yaml"
    user.types(f"uv build --quiet --wheel --out-dir . '{CHECKOUT}'; uv tool install ./*.whl")
    machines = " ".join(f"--node {nodes.address(position)}" for position in range(3))
    mirror = nodes.archive_url.partition("/v{")[0]
    init = f"etcd-cluster init my-etcd {machines} --ssh-user admin --mirror {mirror}/wrong"
    user.types(init, STATE, *NEW, ("Save it", "y"), *[(TRUST, "y")] * 3, status=1)
    passphrase = user.home / ".config/etcd-cluster/my-etcd.prod.passphrase"
    user.environment["PULUMI_CONFIG_PASSPHRASE_FILE"] = str(passphrase)

    with checks.proves("mirror", lambda line: user.types(f"cd my-etcd; ({line}) || true")):
        file.write_text(file.read_text().replace("/wrong", ""))
    user.follows(documented.unit_test_of_a_project(subnet))

    shell(nodes, FIRST, "mkdir -p /data/etcd && mount -t tmpfs tmpfs /data/etcd")
    with checks.proves("prepare-nodes", run):
        shell(nodes, FIRST, "umount /data/etcd")

    shell(nodes, FIRST, f"printf '{DEPENDENT}' >{UNIT}")
    with checks.proves("independent-unit", lambda line: shell(nodes, FIRST, f"({line}) || true")):
        shell(nodes, FIRST, f"sed -i '/^Requires/s/etcd.service//' {UNIT}; systemctl daemon-reload")
    shell(nodes, FIRST, f"rm {UNIT}")

    with checks.proves("create-cluster", run):
        user.types(up)
    before = processes(nodes, 3)

    settings = yaml.safe_load(file.read_text())
    with checks.proves("zones", run), checks.proves("cloud", run):
        settings["config"]["etcd:inventory"]["etcd"] |= documented.hosts_with_zones(subnet)
        file.write_text(yaml.safe_dump(settings))
        user.types(up)

    with checks.proves("own-program", run):
        file.write_text(yaml.safe_dump(settings | {"config": {}}))
        (user.project / "__main__.py").write_text(documented.own_program(subnet))
        user.types(up)

    with checks.proves("change-backend", run):
        user.follows(documented.change_of_the_backend())
    assert processes(nodes, 3) == before
