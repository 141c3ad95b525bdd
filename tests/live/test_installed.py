"""The package, installed outside the checkout, runs a cluster with `etcd-cluster` alone."""

import json
import shutil
import subprocess
import sys
import sysconfig
import venv

import pytest

from dev.driver import quick
from dev.driver.run import SECONDS
from dev.driver.stack import CHECKOUT, engine_environment
from dev.nodes.inspection import FIRST, traces
from tests.live.readme import user_environment

UP = "etcd-cluster up --yes --skip-preview"
PASSPHRASE = "the passphrase of all backups"
OWN_PROGRAM = f"""\
import pulumi_tls
pulumi_tls.PrivateKey("etcd-client", algorithm="ED25519")
EtcdCluster(
    "etcd",
    EtcdClusterArgs(
        nodes=nodes,
        ssh=ssh,
        clients={{"pg": {{"kind": "patroni", "prefix": "/pg/"}}}},
        backup={{"passphrase": pulumi.Output.secret("{PASSPHRASE}")}},
        rm_pkg=True,
        safeguard=False,
    ),
    pulumi.ResourceOptions(parent=pulumi.ComponentResource("my:index:Site", "site")),
)
"""


class User:
    def __init__(self, lab, home, etcdctl):
        self.home = self.directory = home
        environment = user_environment(lab, home, etcdctl.parent)
        path = engine_environment()["PATH"].split(":")
        path = [str(etcdctl.parent), *(each for each in path if str(CHECKOUT) not in each)]
        self.environment = environment | {
            "PATH": ":".join([f"{home}/site/venv/bin", f"{home}/tool/bin", *path]),
            "PULUMI_BACKEND_URL": f"file://{home}",
            "PYTHONPATH": str(quick.pip(home / "quick")),
            "UV_NO_BUILD_ISOLATION": "true",
            "UV_OFFLINE": "true",
            "XDG_RUNTIME_DIR": "",
        }
        self(f"ssh-keyscan -T 60 -t ed25519 {lab.address(0)} >.ssh/known_hosts")

    def __call__(self, line, status=0):
        done = subprocess.run(
            ["sh", "-euc", line],
            cwd=self.directory,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
            timeout=SECONDS,
        )
        assert done.returncode == status, f"{line}\n{done.stdout}"
        assert "Traceback" not in done.stdout
        return done.stdout

    def install(self, name, requirement):
        """Into a new environment, which borrows the dependencies: tests download nothing."""
        venv.create(self.directory / name, symlinks=True)
        (packages,) = (self.directory / name).glob("lib/python*/site-packages")
        (packages / "dependencies.pth").write_text(sysconfig.get_path("purelib") + "\n")
        self(f"uv pip install --python {name}/bin/python --no-deps --compile {requirement}")

    def init(self, requirement, options):
        self.install("tool", requirement)
        self(f"etcd-cluster init site {options}")
        self.directory = self.home / "site"
        self("head -n 1 requirements.txt >own.txt")  # The others are borrowed.
        self.install("venv", "-r own.txt")
        self("pulumi stack init prod")


@pytest.fixture
def user(nodes, etcdctl, tmp_path):
    return User(nodes, tmp_path / "home", etcdctl)


@pytest.mark.slow
def test_a_git_url_runs_the_project_that_init_writes(user, nodes):
    source = user.home / "source"
    ignore = shutil.ignore_patterns("__pycache__")
    for name in ("etcd_component", "docs"):
        shutil.copytree(CHECKOUT / name, source / name, ignore=ignore)
    for name in ("pyproject.toml", "LICENSE", *CHECKOUT.glob("*.md")):
        shutil.copy(CHECKOUT / name, source)
    user("cd source; git init; git add .; git -c user.name=t -c user.email=t@t commit -qm Add")
    commit = user("git -C source rev-parse HEAD")
    user.init(f"git+file://{source}", f"--node {nodes.address(0)} --ssh-user admin")
    assert user("cat own.txt") == f"etcd-component @ git+file://localhost{source}@{commit}"

    assert "preflight passed" in user("etcd-cluster preflight")
    assert "etcd-1" in user(user(UP).partition("type or paste:")[2].partition("warning: ")[0])
    advice = user("etcd-cluster destroy --yes", 1).partition("then:")[2]
    user("sed -i 's/etcd_safeguard: true/etcd_rm_pkg: true/' stacks/Pulumi.prod.yaml")
    user(advice.replace(" prod", " prod --yes --skip-preview"))
    assert traces(nodes, FIRST) == []


@pytest.mark.slow
def test_the_wheel_has_every_command_for_a_program_that_exports_nothing(user, nodes):
    user(f"uv build --python '{sys.executable}' --wheel --out-dir . '{CHECKOUT}'")
    user.init("./*.whl", f"--typed --node {nodes.address(0)}")
    assert user("etcd-cluster --version").split()[1] in user("cat requirements.txt")
    assert "--node ADDRESS" in user("etcd-cluster preflight", 3)
    user(f"etcd-cluster preflight --node {nodes.address(0)}")
    assert "etcd-1-member" in user("etcd-cluster preview --diff")
    program = user.directory / "__main__.py"
    # Only the built-in transport has logins for `relogin` to replace.
    builtin = '"builtin", private_key_file="~/.ssh/id_ed25519"'
    start = program.read_text().partition("cluster = ")[0].replace('"openssh"', builtin)
    program.write_text(start + OWN_PROGRAM)
    user(UP)
    assert "login of 0 " not in user("etcd-cluster relogin --ssh-user admin")

    # As for an inline program of the Automation API, there is no project from here on.
    shutil.rmtree(user.directory)
    user.directory, stack = user.home, "organization/site/prod"
    for command in ("status", "preflight", "recover", "backup", "backup-verify"):
        user(f"etcd-cluster {command} {stack}")
    assert "KiB" in user(f"etcd-cluster backups {stack}")
    (user.home / "passphrase").write_text(PASSPHRASE)
    key = user("etcd-cluster backup-key --passphrase-file passphrase").split()[-1]
    assert key in user(f"etcd-cluster backup-key {stack}")
    assert key not in user(f"pulumi stack export --stack {stack}")
    user(f"etcd-cluster client {stack} pg pg; . pg/etcdctl.env; etcdctl put /pg/a written")
    assert "written" in user(f'eval "$(etcd-cluster etcdctl {stack})"; etcdctl get /pg/a')
    assert nodes.address(0) in user(f"etcd-cluster monitoring {stack} m; cat m/targets/*.yml")
    outputs = json.loads(user(f"etcd-cluster outputs {stack}"))
    assert outputs["root_password"] == {"etcd": "[secret]"}
    assert "has no monitor" in user(f"etcd-cluster dashboards {stack}", 1)

    assert "PrivateKey etcd-client" in user(f"etcd-cluster removal {stack}")
    assert "--all" in user(f"etcd-cluster destroy {stack} --yes", 1)
    user(f"etcd-cluster destroy {stack} --yes --skip-preview --all")
    assert traces(nodes, FIRST) == []
    assert "--inventory FILE" in user(f"etcd-cluster backups {stack}", 3)
    (user.home / "gone.yml").write_text(
        f"etcd: {{hosts: {{{nodes.address(0)}: {{etcd_seq: 1}}}}, vars: {{etcd_backup: true}}}}"
    )
    assert "KiB" in user(f"etcd-cluster backups {stack} --inventory gone.yml")
