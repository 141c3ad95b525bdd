"""examples/automation: inline programs of two stacks, in the threads of one long-lived process."""

import contextlib
import io
import multiprocessing
import os
import runpy
import signal
import sys
from concurrent.futures import ProcessPoolExecutor

import pytest
import yaml

from dev.clients.etcdctl import EtcdctlClient
from dev.driver.run import SECONDS, Outcome
from dev.driver.stack import NO_CHECKPOINTS
from dev.nodes.inspection import FIRST
from tests.live.examples import ExampleStack, example

pytestmark = pytest.mark.slow


def process_state():
    handlers = {number: signal.getsignal(number) for number in signal.valid_signals()}
    return dict(vars(sys)), list(sys.path), handlers, dict(os.environ)


def run_example(directory, environment, action):
    """In the long-lived process, whose environment has neither backend nor passphrase."""
    argv = [action, "clusters.yaml", "--backend", environment.pop("PULUMI_BACKEND_URL")]
    argv += ["--passphrase-file", environment.pop("PULUMI_CONFIG_PASSPHRASE_FILE")]
    os.chdir(directory)
    os.environ.clear()
    os.environ.update(environment)
    main = runpy.run_path("fleet.py")["main"]
    before, printed = process_state(), io.StringIO()
    with contextlib.redirect_stdout(printed), contextlib.redirect_stderr(printed):
        status = main(argv)
    assert process_state() == before
    return Outcome(status, printed.getvalue())


@pytest.fixture
def fleet(nodes, project, tmp_path):
    return example("examples/automation", project, tmp_path)


@pytest.fixture
def run(fleet):
    """Raises BrokenProcessPool if the process has ended."""

    def run(action, status=0):
        environment = fleet.environment | NO_CHECKPOINTS
        outcome = process.submit(run_example, fleet.program, environment, action).result(SECONDS)
        fleet.new_file(action).write_text(outcome.text)
        assert outcome.status == status, outcome.text
        assert "Traceback" not in outcome.text, outcome.text
        return outcome.text

    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:
        yield run


def test_each_stack_has_its_own_past_and_its_own_failures(nodes, fleet, run, etcdctl, tmp_path):
    run("up")
    for position, name in enumerate(["orders", "billing"]):
        stack = ExampleStack(fleet, name)
        assert stack.state().outputs == {"endpoints": [f"{nodes.address(position)}:2379"]}
        stack.collect_secrets()
    login = ExampleStack(fleet, "organization/etcd-fleet/orders").client_environment()
    orders = EtcdctlClient(login, etcdctl)

    # One cluster is restored while the machine of the other hangs.
    orders("put", "key", "saved")
    orders("snapshot", "save", str(tmp_path / "snapshot.db"))
    orders("put", "key", "lost")
    file = fleet.program / "clusters.yaml"
    clusters = yaml.safe_load(file.read_text())
    clusters["orders"]["restore"] = {"from": str(tmp_path / "snapshot.db"), "number": 1}
    file.write_text(yaml.safe_dump(clusters))
    sshd = (FIRST + 1, "systemctl", "kill", "ssh.service")
    nodes.exec(*sshd, "--signal=STOP")
    try:
        printed = run("up", status=1)
    finally:
        nodes.exec(*sshd, "--signal=CONT")
    assert "shows no SSH banner" in printed.partition("billing failed")[2], printed
    assert "orders failed" not in printed, printed
    assert "before-restore-1" in printed, printed
    assert orders("get", "key").split() == ["key", "saved"]

    orders("put", "key", "written since")
    printed = run("up")
    assert "before-restore-1" not in printed, printed
    assert "written since" in orders("get", "key")
