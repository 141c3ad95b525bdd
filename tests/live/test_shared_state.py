"""A cluster's life with its state in S3 or in PostgreSQL, with the commands of the manual."""

import json
import re
import shutil
import subprocess

import pytest

from dev.driver.stack import PASSPHRASE, Stack
from dev.driver.state import State
from dev.nodes.inspection import FIRST, processes, shell
from dev.s3_server import CLIENT_ENVIRONMENT, SECRET_KEY, S3Server, backend_url, versitygw_program
from dev.waiting import eventually
from etcd_component.shared.backups.stores.s3 import open_store
from tests.live.conftest import inventory
from tests.support.instructions import documented

pytestmark = pytest.mark.slow

BUCKET = "etcd-state"
DATABASE_NODE = 21
DATABASE_PASSWORD = "password-of-the-state"


class SharedStack(Stack):
    """A stack whose state is not in a local file."""

    def deployment(self):
        return json.loads(self.pulumi("stack", "export").text)["deployment"]

    def state(self):
        file = self.project.new_file("state")
        file.write_text(json.dumps({"checkpoint": {"latest": self.deployment()}}))
        return State(file, PASSPHRASE)

    def follow(self, commands):
        done = subprocess.run(
            ["bash", "-euc", commands.replace("--stack prod", f"--stack {self.name}")],
            cwd=self.project.program,
            env=self.project.environment | self.environment,
            input="",
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr


@pytest.fixture
def s3(project, tmp_path):
    project.secrets.add(SECRET_KEY)
    server = S3Server(versitygw_program(), tmp_path, has_versions=True)
    try:
        server.start()
        server.create_bucket(BUCKET)
        server.enable_versioning(BUCKET)
        yield server
    finally:
        server.kill()


@pytest.fixture
def database_url(nodes, project):
    project.secrets.add(DATABASE_PASSWORD)
    try:
        nodes.up_with_postgres(DATABASE_NODE)
        shell(
            nodes,
            DATABASE_NODE,
            "pg_createcluster 15 state -o 'listen_addresses=*'"
            " && echo 'host all all samenet scram-sha-256' >>/etc/postgresql/15/state/pg_hba.conf"
            " && pg_ctlcluster 15 state start && runuser -u postgres -- psql -v ON_ERROR_STOP=1",
            stdin=f"CREATE USER team PASSWORD '{DATABASE_PASSWORD}';"
            " CREATE DATABASE state OWNER team;",
        )
        address = f"{nodes.naming.subnet}.{DATABASE_NODE}"
        yield f"postgres://team:{DATABASE_PASSWORD}@{address}/state?sslmode=disable"
    finally:
        nodes.remove(DATABASE_NODE)


def create_despite_a_kill(stack, nodes):
    stack.write({"sshTransport": "openssh"} | inventory(nodes, 1))
    stack.pulumi("stack", "init", stack.name)
    with stack.started("up", "--yes", "--skip-preview") as run:
        assert run.read_until(lambda text: " etcd-1-member creating " in text), run.text
        eventually("a pending step", lambda: stack.deployment().get("pending_operations"))
        run.kill()

    assert "pulumi cancel" in stack.action("up", "--yes", check=False)
    stack.follow(documented.state_commands("locks"))
    stack.action("up", "--yes")
    assert not stack.deployment().get("pending_operations")
    stack.collect_secrets()


def change_a_setting(stack, nodes):
    stack.edit(etcd_snapshot_count=20000)
    stack.up()
    assert "snapshot-count: 20000" in shell(nodes, FIRST, "cat /etc/etcd/etcd/etcd.yaml")


def check_and_destroy(stack, nodes):
    stack.preview("--expect-no-changes")
    stack.patient.action("status")
    stack.destroy()
    assert not stack.deployment().get("resources")
    assert nodes.exec(FIRST, "pgrep", "--exact", "etcd", check=False).returncode == 1


def test_a_cluster_lives_with_a_compressed_state_in_s3(nodes, project, connect, s3):
    plain = CLIENT_ENVIRONMENT | {"PULUMI_BACKEND_URL": backend_url(s3.url, BUCKET)}
    advised = dict(re.findall(r"export (\w+)=(\w+)", documented.state_commands("set-up-a-bucket")))
    stack, colleague = (SharedStack(project, "s3", each) for each in (plain | advised, plain))
    store = open_store(**s3.target(BUCKET, prefix=".pulumi/stacks/etcd"))

    def checkpoints():
        return {"s3.json", "s3.json.zst"} & set(store.files())

    create_despite_a_kill(stack, nodes)
    cluster_id = connect(stack).assert_one_healthy_cluster("etcd-1")
    assert checkpoints() == {"s3.json.zst"}
    created = stack.state()

    change_a_setting(colleague, nodes)
    assert checkpoints() == {"s3.json"}
    assert stack.state().changes_since(created)

    # This server has no lifecycle rules, so all noncurrent versions are deleted from its disk.
    shutil.rmtree(s3.folder / "versions" / BUCKET)
    history = s3.folder / "objects" / BUCKET / ".pulumi/history/etcd/s3"
    back = re.sub(
        "earlier=.*", f"earlier={history}", documented.state_commands("back-to-an-earlier-state")
    )
    stack.follow(back.replace("tail -n 1", "tail -n 2 | head -n 1"))
    assert stack.state().changes_since(created) == {}
    running = processes(nodes, 1)
    stack.action("up", "--yes")
    assert processes(nodes, 1) == running
    assert checkpoints() == {"s3.json.zst"}

    assert connect(stack).assert_one_healthy_cluster("etcd-1") == cluster_id
    check_and_destroy(colleague, nodes)


def test_a_cluster_lives_with_its_state_in_postgresql(nodes, project, connect, database_url):
    stack = SharedStack(project, "postgres", {"PULUMI_BACKEND_URL": database_url})
    create_despite_a_kill(stack, nodes)
    cluster_id = connect(stack).assert_one_healthy_cluster("etcd-1")
    change_a_setting(stack, nodes)
    assert connect(stack).assert_one_healthy_cluster("etcd-1") == cluster_id
    check_and_destroy(stack, nodes)
