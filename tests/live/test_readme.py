"""The commands in the README and in the pages of tasks work as documented."""

from __future__ import annotations

import re
from dataclasses import replace

import pytest

from dev.demo.stack_file import NUMBERS
from dev.driver.stack import CHECKOUT
from tests.live.newcomer import NEW, PASSPHRASE, STATE, TRUST, UNLOCK, user
from tests.live.readme import Step, clone_with_lab, copy_checkout, follow
from tests.support.instructions import documented
from tests.support.running.terminal import CTRL_C

__all__ = ["user"]


UP = [("Enter your passphrase", PASSPHRASE), ("perform this update?", "yes")]
HEALTHY = ("etcd: healthy. 3 of 3 voters healthy (quorum 2); 1 may fail", "No drift.")
FORMED = "Done in cluster etcd: etcd-1, etcd-2 and etcd-3 formed a new cluster."


def tour_in_a_new_clone(subnet, delivered):
    *create, up, output, edit, preview = documented.tour_of_the_lab(subnet)
    return [*create, replace(up, output=(FORMED, delivered)), output, edit, preview]


def tour_after_make_up_and_under_patroni(subnet, delivered):
    *create, up, output, edit, preview = documented.tour_of_the_lab(subnet)
    status = (
        *HEALTHY,
        "PostgreSQL: healthy. 1 of 1 scope with a leader",
        *(f"pg-main {subnet}.{number} running current ..." for number in NUMBERS),
    )
    refusal = "...Patroni demotes its primary in scope main, because user pg-main is removed;..."
    return [
        Step("make up"),
        *create,
        replace(up, output=(delivered,)),
        output,
        Step(documented.start_of_patroni_in_the_lab()),
        edit,
        preview,
        Step("etcd-cluster status", status),
        Step(
            r"sed -i 's/etcd_clients:/& {}/; /pg-main:/,/config: /d' stacks/Pulumi.three.yaml",
        ),
        Step("! etcd-cluster up --yes", (refusal,)),
    ]


@pytest.mark.slow
@pytest.mark.parametrize("tour", [tour_in_a_new_clone, tour_after_make_up_and_under_patroni])
@pytest.mark.timeout(1800)
def test_the_stack_file_its_client_and_plain_pulumi_work_as_documented(lab, tmp_path, tour):
    name, subnet = f"{lab.naming.name[:7]}t", lab.naming.subnet.replace("10.10.", "10.13.")
    todo = tour(subnet, f"Client pg-main: delivered its files to {subnet}.40 and {subnet}.41.")
    with clone_with_lab(tmp_path / "checkout", name, subnet) as environment:
        follow(todo, tmp_path / "checkout", environment | {"PULUMI_SKIP_CONFIRMATIONS": "true"})


@pytest.mark.parametrize(
    "without",
    [
        pytest.param(documented.SLOW_TASKS, id="most"),
        pytest.param((), id="all", marks=pytest.mark.slow),
    ],
)
@pytest.mark.timeout(1800)
def test_commands_in_readme_and_operations_print_the_documented_output(nodes, user, without):
    todo = documented.quickstart_and_tasks(nodes.naming.subnet, without)
    assert len(todo) > 15, "the README lacks its `<!-- run -->` comments"
    install, init, enter, up = (step.command for step in todo[:4])
    user.types(f"uv build --quiet --wheel --out-dir . '{CHECKOUT}'; {install}/*.whl")
    screen = user.types(init, STATE, *NEW, ("Save it", "y"), *[(TRUST, "y")] * 3)
    assert "The project has etcd:sshTransport: openssh" in screen
    assert screen.count("preflight passed") == 3
    assert f"  cd {user.project}\n  {up}\n" in screen
    assert screen.endswith("  pulumi up\n")
    assert PASSPHRASE not in screen
    screen = user.types(f"{enter}; {up}", UNLOCK, ("Update the stack prod?", "y"))
    assert "formed a new cluster" in "".join(screen.splitlines()[-20:])
    unlock, status, *tasks = todo[4:]
    user.follows([unlock, replace(status, output=(*status.output, "No drift.")), *tasks])
    assert not (user.home / ".pulumi/credentials.json").exists()


@pytest.mark.slow
def test_from_a_git_url_init_goes_on_after_each_mishap(nodes, user):
    source, address = copy_checkout(user.home / "source"), nodes.address(0)
    git = "git -C source -c user.name=t -c user.email=t@t"
    user.types(f"{git} init -q; {git} add .; {git} commit -qm Add")
    user.types(f"uv tool install --quiet git+file://{source}")
    user.types("mkdir other; pulumi login file://$HOME/other")
    login, known = user.home / ".pulumi/credentials.json", user.home / ".ssh/known_hosts"
    before = login.read_text()

    init = f"etcd-cluster init my-etcd --node {address} --ssh-user admin"
    screen = user.types(init, ("/other]", "~/state"), ("New passphrase:", CTRL_C), status=3)
    again = screen.partition("To go on, run:")[2].strip()
    screen = user.types(again, *NEW, ("Save it", ""), (TRUST, ""), status=1)
    assert not known.exists()
    fingerprint = re.search(r"SHA256:\S+", screen)[0]
    assert fingerprint in user.types(f"ssh-keyscan -t ed25519 {address} | ssh-keygen -lf -")

    user.types(f"echo {address} $(ssh-keygen -yf .ssh/id_ed25519) >{known}")
    screen = user.types(init, UNLOCK, status=1)
    user.types(re.search(r"(?s)has changed.*?`(.*?)`", screen)[1])

    # The node is its own bastion, and nothing listens on its port 23.
    config = user.home / ".ssh/config"
    usual = config.read_text()
    jump = (
        f"{usual}Host gate\nHostName {address}\nHostKeyAlias gate\nHost {address}\nProxyJump gate\n"
    )
    config.write_text(f"{jump}Port 23\n")
    assert f"[{address}]:23: " in user.types(again, UNLOCK, (TRUST, "y"), status=1)
    config.write_text(jump)
    assert "preflight passed" in user.types(f"{again} --host-key {fingerprint}", UNLOCK)
    config.write_text(usual)
    user.types("cd my-etcd; pulumi up", *UP)
    user.types(f"grep -rlF --exclude-dir=source '{PASSPHRASE}' .", status=1)
    assert login.read_text() == before

    (user.home / "secret").write_text(PASSPHRASE)
    user.follows([Step("PULUMI_CONFIG_PASSPHRASE_FILE=~/secret etcd-cluster status")])
    twin = init.replace("my-etcd", "twin/my-etcd")
    assert "already has a stack" in user.types(f"{twin} --backend state", status=1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("flag", "file", "term"),
    [
        ("", "stacks/Pulumi.prod.yaml", "etcd_archive_url"),
        ("--typed", "__main__.py", "`archive_url`"),
    ],
)
def test_a_project_is_ready_once_its_nodes_reach_the_mirror(nodes, user, flag, file, term):
    user.types(f"uv build --quiet --wheel --out-dir . '{CHECKOUT}'; uv tool install ./*.whl")
    mirror = nodes.archive_url.partition("/v{")[0]
    init = f"etcd-cluster init my-etcd {flag} --node {nodes.address(0)} --ssh-user admin"
    answers = STATE, *NEW, ("Save it", ""), (TRUST, "y")
    screen = " ".join(user.types(f"{init} --mirror {mirror}/wrong", *answers, status=1).split())
    assert re.search(f"answers 404.* set {term} .* in {file}", screen), screen
    assert "is ready" not in screen

    user.types(f"sed -i s,/wrong,, my-etcd/{file}")
    assert "The project is ready" in user.types(f"{init} --mirror {mirror}", UNLOCK)
    user.types("cd my-etcd; pulumi up", *UP)


@pytest.mark.slow
def test_the_error_for_an_added_node_leads_to_init(nodes, user):
    user.types(f"uv build --quiet --wheel --out-dir . '{CHECKOUT}'; uv tool install ./*.whl")
    init = f"etcd-cluster init my-etcd --stack test --node {nodes.address(0)} --ssh-user admin"
    user.types(init, STATE, *NEW, ("Save it", ""), (TRUST, "y"))
    file = user.home / "my-etcd/stacks/Pulumi.test.yaml"
    added = rf"\g<1>{nodes.address(1)}: {{ etcd_seq: 2 }}\n\g<0>"
    file.write_text(re.sub(rf"(?m)^( +){nodes.address(0)}:", added, file.read_text()))

    screen = user.types("cd my-etcd; ! pulumi preview", UP[0])
    advised = re.search("`(etcd-cluster init .*?)`", " ".join(screen.split()))[1]
    assert user.types(f"cd my-etcd; {advised}", UNLOCK, (TRUST, "y")).count("preflight passed") == 2
