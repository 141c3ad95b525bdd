"""A reboot or a defragmentation costs no primary whose Patroni has loaded a wrong login."""

import pytest

from dev.clients.patroni import SHORT_TIMES
from dev.clients.patroni_layouts import DIRECTORY
from dev.nodes.inspection import FIRST, processes
from tests.live.conftest import inventory
from tests.live.delivery_story import Story
from tests.live.patroni_pair import client_with_hosts, pair, same_primary
from tests.live.runbooks import in_project, reboot_as_documented
from tests.live.status import read_status
from tests.support.instructions import documented

__all__ = ["pair"]

pytestmark = pytest.mark.slow

EXTRA = "/etc/patroni/zzz.yml"


def test_a_wrong_login_holds_up_defrag_and_reboots(pair, project, connect, tmp_path):
    # With a client of Kubernetes, each release of etcd restarts for a defragmentation.
    clients = {"pg-main": client_with_hosts(pair), "k8s": {"kind": "kubernetes"}}
    pair.configure((DIRECTORY, DIRECTORY), **SHORT_TIMES)
    stack = project.stack(inventory(pair.lab, 3, etcd_clients=clients, etcd_cert_logins=True))
    stack.up()
    pair.start_patroni()
    etcdctl, primary = connect(stack), pair.leader
    for _ in range(15):  # A database below 1 MiB is left alone.
        etcdctl("put", "blob", "x" * 100_000)
    gate, reload = documented.login_check_before_a_reboot()

    def reload_primary():
        before = sum(pair.reloads())
        pair.run_on(primary, reload)
        pair.eventually("reload", lambda: sum(pair.reloads()) > before)

    with same_primary(pair):
        Story(stack, pair, connect, tmp_path).load_outdated_password(primary)
        before = processes(pair.lab, 3)
        refusal = in_project(stack, "etcd-cluster defrag", status=1)
        assert f"rejects the login of the primary {primary}" in " ".join(refusal.split())
        assert processes(pair.lab, 3) == before
        stack.up()
        assert "warning" not in in_project(stack, "etcd-cluster defrag")
        assert not any(each in before for each in processes(pair.lab, 3))

        pair.run_on(primary, f"echo 'etcd3: {{password: outdated}}' >{EXTRA}; chmod 644 {EXTRA}")
        reload_primary()
        assert EXTRA in in_project(stack, gate, status=1)
        pair.run_on(primary, f"rm {EXTRA}")
        for _ in range(2):  # The rejected trial counts until the leader has renewed its lease.
            pair.wait_for_contact()
        in_project(stack, gate)
        findings = read_status(stack.patient).cluster["clients"]["findings"]
        assert "server-changed" in {each["key"] for each in findings}
        reload_primary()
        for number in range(FIRST, FIRST + 3):
            reboot_as_documented(pair.lab, stack, number)
