"""A node's services outlive its Python, but not their declaration."""

import pytest

from dev.driver.quick import REAL_EXPORT
from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, processes, shell, traces
from tests.live.conftest import inventory
from tests.live.status import apply_edits, assert_status_is_healthy, read_status

pytestmark = pytest.mark.slow

SERVICES = {
    "etcd_backup": True,
    "etcd_defrag": True,
    "etcd_exporter_port": 9379,
    "etcd_pigsty_paths": True,
    "etcd_safeguard": False,
}
_USE_ALL = """set -e
systemctl restart etcd_fence
systemctl start etcd_backup.service etcd_defrag.service etcd_exporter.service
etcd-node backup
etcdctl version
bash -c 'exec 3<>/dev/tcp/{address}/9379; printf "GET /metrics HTTP/1.0\\r\\n\\r\\n" >&3; head <&3'
"""
_LEFT = """systemctl list-units --plain --no-legend 'etcd*.timer' 'etcd*.socket'
ls /etc/etcd/server.key /etc/etcd/etcd/backup.json 2>/dev/null || :"""


def test_services_outlive_their_python(nodes, project):
    def assert_all_work():
        assert "200 OK" in shell(nodes, FIRST, _USE_ALL.format(address=nodes.address(0)))
        assert_status_is_healthy(stack)

    stack = project.stack(inventory(nodes, 1, **SERVICES))
    stack.environment |= REAL_EXPORT
    shell(nodes, FIRST, "ln -s /usr/bin/python3 /usr/local/bin/python3")
    with_release(stack, "0.6").up()
    before = processes(nodes, 1)

    shell(nodes, FIRST, "rm /usr/local/bin/python3; systemctl restart etcd_fence")
    report = read_status(stack)
    assert ("etcd-1", "python-lost") in report.findings
    (step,) = report.cluster["fix"]
    assert step["line"].removesuffix(f" --stack {stack.name}") == "pulumi up"
    stack.up()

    shell(nodes, FIRST, "rm /usr/bin/python3")
    assert_all_work()

    shell(nodes, FIRST, "mkdir /usr/bin/hidden; mv /usr/bin/python3* /usr/bin/hidden")
    print(text := stack.status().text)
    assert "install the package python3" in " ".join(text.partition("\nFix:")[2].split())
    shell(nodes, FIRST, "mv /usr/bin/hidden/* /usr/bin")
    assert processes(nodes, 1) == before

    # The status would miss the record that the agent makes at each start.
    shell(nodes, FIRST, "rm /run/etcd-node/*.started; systemctl restart etcd")
    assert_all_work()
    stack.destroy()
    assert traces(nodes, FIRST) == ["/opt/etcd"]


def test_services_end_with_their_declaration(nodes, project):
    stack = project.stack(inventory(nodes, 3, **SERVICES))
    stack.up()
    nodes.kill(FIRST + 2)
    stack.write(inventory(nodes, 2, **SERVICES))
    assert stack.pulumi("up", "--yes", "--skip-preview", "--continue-on-error", check=False).status
    nodes.start(FIRST + 2)
    assert "etcd_backup.timer" in shell(nodes, FIRST + 2, f"systemctl start etcd; {_LEFT}")
    before = processes(nodes, 3)
    kept = "/etc/systemd/system/etcd_backup.* /etc/etcd/etcd/backup.json"
    shell(nodes, FIRST, f"tar -cPf /root/timer.tar {kept}")

    stack.write(inventory(nodes, 3, etcd_pigsty_paths=False))
    stack.save_plan()
    assert "etcd-3: removed the service backup" in stack.up().text
    assert shell(nodes, FIRST + 2, _LEFT) == ""

    # Earlier releases have left such timers.
    shell(nodes, FIRST, "tar -xPf /root/timer.tar; rm /root/timer.tar")
    shell(nodes, FIRST, "systemctl enable --now etcd_backup.timer")
    report = read_status(stack)
    assert [name for name, key in report.findings if key == "unmanaged-service"] == ["etcd-1"]
    apply_edits(stack, report)
    stack.up()
    assert shell(nodes, FIRST, _LEFT) == ""
    assert "No drift" in stack.status().text
    assert stack.preview().changed == {}
    assert processes(nodes, 3) == before
