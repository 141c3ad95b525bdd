"""The log of a cluster's life has its calls and steps, and none of its secrets."""

import json
import re
from dataclasses import replace

import pytest
import yaml

from dev.driver.secrets import files_with, secret_patterns
from dev.driver.stack import PASSPHRASE
from dev.nodes import foreign
from dev.nodes.inspection import FIRST, shell
from dev.nodes.sudo_passwords import require_password
from etcd_component.shared.backups.backup_names import NAME
from tests.live.person import person
from tests.live.runs import assert_refused
from tests.live.sudo_site import CORE, PASSWORD, stack_of
from tests.live.sudo_user import program, typed

__all__ = ["person"]

pytestmark = pytest.mark.slow

PLANTED = "planted-Wk4-password"
STEP = r"\] step etcd-1[\w-]*: "


def test_the_log_of_a_clusters_life_has_no_secret(  # noqa: PLR0915 - one story
    nodes, project, person, connect, tmp_path
):
    former, address = foreign.pigsty(nodes, 1), nodes.naming.address(FIRST)
    former.add_user("pg-main", PLANTED, "/pg/main/")
    require_password(nodes, FIRST, PASSWORD)
    stack, log = stack_of(project, person, {}), tmp_path / "etcd.log"
    seen, missing = [], []
    stack.environment["ETCD_CLUSTER_LOG"] = str(log)

    def new_lines(*patterns):
        seen.append(log.read_text().removeprefix("".join(seen)))
        missing.extend((len(seen), each) for each in patterns if not re.search(each, seen[-1]))
        return seen[-1]

    # An adoption. The program's lines reach the terminal, too.
    proposal = tmp_path / "inventory.yaml"
    typed(stack, f"etcd-cluster inspect -vK --ssh-user admin {address} >{proposal}")
    new_lines(rf"ssh admin@{address} \(etcd-node inspect\): exit status 0 after")
    stack.write(stack.config | {"inventory": yaml.safe_load(proposal.read_text())})
    screen = typed(stack, "etcd-cluster up -K -v --yes")
    lines = new_lines("pulumi up .*: exit status 0 after", STEP).splitlines()
    assert len({line.split()[1] for line in lines}) >= 3
    assert len({line.split()[1] for line in lines if re.search(STEP, line)}) == 1
    assert [line for line in lines if " ".join(line.split()) not in screen] == []
    stack.collect_secrets()

    # A backup, and a restore under plain Pulumi.
    stack.environment |= program(nodes, tmp_path)
    stack.edit(etcd_backup=True, etcd_safeguard=False)
    stack.up()
    connect(stack)("put", "key", PLANTED)
    backup = NAME.search(typed(stack, "etcd-cluster backup -K -v"))[0]
    stack.edit(etcd_restore={"from": backup, "number": 1})
    assert ": started" not in stack.up().text
    new_lines(f"{STEP}.*serves {backup}")
    assert json.loads(stack.status("-v", "--json").text)
    new_lines(r"etcd POST https://\S+/v3/auth/authenticate: HTTP 200 after")

    # No input of a step depends on the log.
    stack.up()
    assert (
        replace(stack, environment=stack.environment | {"ETCD_CLUSTER_LOG": ""}).up().changed == {}
    )

    # A step fails under plain Pulumi.
    shell(nodes, FIRST, "mount --bind -o ro /etc/etcd /etc/etcd")
    stack.edit(etcd_quota=2**30)
    assert stack.up(check=False).status
    new_lines(f"{STEP}etcd-node: ", f"{STEP}failed")
    shell(nodes, FIRST, "umount /etc/etcd")

    # A parser's error quotes a password, and so may that of a backend.
    intact = stack.file.read_text()
    proposal.write_text(f'etcd_root_password: "{PLANTED}\n')
    settings = yaml.safe_load(intact)
    del settings["config"]["etcd:inventory"]
    settings["config"]["etcd:inventoryFile"] = str(proposal)
    stack.file.write_text(yaml.safe_dump(settings))
    assert_refused(stack.attempt("preview", "-v", secret=True), "it is not valid YAML")
    new_lines("pulumi preview .*: exit status 1")
    stack.file.write_text(f'{intact}\npassword: "{PLANTED}\n')
    assert stack.attempt("preflight", "-v", secret=True).status
    new_lines("pulumi .*: exit status [1-9]")
    stack.file.write_text(intact)
    backend = {"PULUMI_BACKEND_URL": f"file://me:{PLANTED}@{tmp_path}/none?token={PLANTED}"}
    failing = replace(stack, environment=stack.environment | backend)
    assert failing.attempt("up", "-v", "--yes", secret=True).status
    new_lines("pulumi .*: exit status [1-9]", "continuing after PulumiError")

    typed(stack, "etcd-cluster destroy -K -v --yes")
    new_lines("pulumi destroy .*: exit status 0 after", STEP)
    secrets = {*secret_patterns(project.secrets), CORE, PLANTED, PASSPHRASE, foreign.PASSWORD}
    assert files_with({*secrets, "-----BEGIN", "result v", '{"'}, [log]) == []
    assert log.stat().st_mode & 0o777 == 0o600
    assert missing == []
