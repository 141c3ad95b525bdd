"""Two people manage one cluster through the system's `ssh`, each by their own configuration."""

import re

from dev.nodes.inspection import FIRST, logins, traces
from dev.nodes.proxied import INNER, OUTER, Proxy
from tests.live.conftest import inventory
from tests.live.hosts import names
from tests.live.status import assert_status_is_healthy

MEMBERS = range(FIRST, FIRST + 3)
QUOTA = 64 * 2**20


def users(lab, numbers):
    return [[user for user, _ in logins(lab, number)] for number in numbers]


def test_cluster_behind_proxies_is_created_changed_by_a_colleague_and_destroyed(
    proxied, project, connect
):
    lab = proxied.lab
    first, second = proxied.person("admin", Proxy.CHAIN), proxied.person("root", Proxy.OPAQUE)
    stack = project.stack({"sshTransport": "openssh"} | inventory(lab, 3, etcd_rm_pkg=True))
    stack.environment = first.environment
    assert "etcd-1, etcd-2 and etcd-3 formed a new cluster." in stack.up().text
    assert users(lab, MEMBERS) == [["admin"]] * 3
    # On a busy machine, the other logins may stop waiting for the first one through the bastions.
    assert [{*each} for each in users(lab, (OUTER, INNER))] == [{"admin"}] * 2
    client = proxied.inside(connect(stack))
    cluster_id = client.assert_one_healthy_cluster(*names(1, 2, 3))
    assert_status_is_healthy(stack)

    state = stack.pulumi("stack", "export", "--show-secrets", keep=False).text
    assert "BEGIN CERTIFICATE" in state
    personal = (
        '"privateKey":',  # The input of a connection; the keys for TLS have other names.
        re.escape(first.key.read_text().splitlines()[2]),
        re.escape(str(proxied.directory)),
        rf"\b{first.user}\b",
    )
    assert [each for each in personal if re.search(each, state)] == []

    stack.environment = second.environment
    preview = stack.preview()
    assert preview.changed == {}, preview.text
    stack.edit(etcd_quota=QUOTA)
    stack.up()
    assert [status["dbSizeQuota"] for status in client.statuses()] == [QUOTA] * 3
    assert client.assert_one_healthy_cluster(*names(1, 2, 3)) == cluster_id
    assert [each[-1] for each in users(lab, MEMBERS)] == ["root"] * 3

    # A destroy runs no program, so the recorded launcher is all that it has.
    stack.environment = first.environment
    stack.destroy()
    assert [traces(lab, number) for number in MEMBERS] == [[]] * 3
