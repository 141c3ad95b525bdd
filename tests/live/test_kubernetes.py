"""A real API server keeps its objects and its watches while its etcd changes."""

import subprocess

import pytest
import yaml

from dev.clients.gateway import Member, encoded
from dev.lab.releases import DEFAULT, PREVIOUS
from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import inventory
from tests.live.data import back_up
from tests.live.kubernetes import ApiServer, program
from tests.live.runs import words
from tests.node.defragmentation import JOURNAL, spans_in
from tests.support.instructions import documented

pytestmark = pytest.mark.slow

VARIABLES = documented.kubernetes_variables()


@pytest.fixture
def server(tmp_path):
    server = ApiServer(tmp_path)
    yield server
    server.stop()


def assert_kubeadm_passes_the_same_arguments(nodes, server):
    """kubeadm runs on a node, because it writes to /etc/kubernetes."""
    unused = FIRST + 4
    with program("kubeadm").open("rb") as binary:
        install = ["sh", "-c", "cat >/srv/etcd-kubeadm && chmod +x /srv/etcd-kubeadm"]
        subprocess.run(nodes.exec_command(unused, install), stdin=binary, check=True)
    # Without a version, kubeadm would look one up on the internet.
    config = (server.files / "kubeadm.yaml").read_text() + "kubernetesVersion: v1.34.3\n"
    manifest = shell(
        nodes,
        unused,
        "cat >/srv/etcd-kubeadm.yaml"
        " && /srv/etcd-kubeadm init phase control-plane apiserver --config /srv/etcd-kubeadm.yaml"
        " >&2 && cat /etc/kubernetes/manifests/kube-apiserver.yaml && rm -r /etc/kubernetes",
        stdin=config,
    )
    (container,) = yaml.safe_load(manifest)["spec"]["containers"]
    arguments = (server.files / "kube-apiserver.args").read_text().splitlines()
    assert {*arguments} == {each for each in container["command"] if each.startswith("--etcd-")}
    assert str(server.files) in [mount["mountPath"] for mount in container["volumeMounts"]]


@pytest.fixture
def stack(nodes, project, server, request):
    """A cluster that the API server uses. A test's parameter has further variables."""
    stack = project.stack(inventory(nodes, 3, **VARIABLES, **getattr(request, "param", {})))
    assert "hold the Secrets of Kubernetes" in words(stack.up())
    stack.client("k8s", server.files)
    server.restart()
    return stack


def test_api_server_loses_no_object_in_a_rolling_restart(stack, server):
    with server.in_use("restart"):
        stack.edit(etcd_snapshot_count=20000)
        stack.up()


@pytest.mark.parametrize("stack", [{"etcd_version": PREVIOUS}], indirect=True, ids=[PREVIOUS])
def test_api_server_loses_no_object_in_other_operations(nodes, stack, connect, server):
    assert_kubeadm_passes_the_same_arguments(nodes, server)
    with server.in_use("replacement"):
        config = stack.config
        hosts = config["inventory"]["etcd"]["hosts"]
        del hosts[nodes.address(2)]
        hosts[nodes.address(3)] = {"etcd_seq": 4}
        stack.write(config)
        assert "give each API server the new list of endpoints" in words(stack.preview())
        stack.up()
    assert "kube-apiserver.args" in stack.client("k8s", server.files)
    server.restart()

    renewed = {"kind": "kubernetes", "cert_generation": 2}
    with server.in_use("renewal"):
        stack.edit(etcd_cert_generation=2, etcd_clients={"k8s": renewed})
        stack.up()
        assert "client.key" in stack.client("k8s", server.files)

    # The API server has not restarted, and now has to connect again with its new certificate.
    with server.in_use("upgrade"):
        stack.edit(etcd_version=DEFAULT, etcd_clients={"k8s": renewed | {"revoked": [1]}})
        stack.up()
    root = connect(stack)
    assert {status["version"] for status in root.statuses()} == {DEFAULT}
    server.eventually(
        "compaction",
        lambda: "has been compacted" in root.run("get", "compact_rev_key", "--rev=2").stderr,
    )

    with server.in_use("defragmentation"):
        stack.action("defrag", "--compact")

    restore(nodes, stack, server)


def restore(nodes, stack, server):
    stored = server.names()
    # The timer of the new member may take its first backup at any time, which would be `latest`.
    backup, later = back_up(nodes), "after-the-backup"
    server.eventually("later object", lambda: server.create(later) or later in server.names())
    stack.edit(etcd_restore={"from": backup, "number": 1})
    assert "Kubernetes: restart all API servers" in words(stack.up())
    server.eventually("list of the restored objects", lambda: server.names() == stored)
    server.restart()
    assert server.names() == stored
    with server.in_use("restored"):
        assert stack.status().status == 0


TIMER = """set -e
mkdir -p /run/systemd/system/etcd_defrag.service.d
cat >/run/systemd/system/etcd_defrag.service.d/waits.conf <<'END'
[Service]
Environment='ETCD_NODE_WAITS={"quiet": 0}'
END
systemctl daemon-reload
systemctl start etcd_defrag.service || true
rm -r /run/systemd/system/etcd_defrag.service.d
journalctl --sync; journalctl -u etcd_defrag -o cat
"""


def write_megabytes(root, prefix, count):
    access, value = root.access(), encoded("x" * 1_000_000)
    member = Member(access.urls[0], access)
    access.renew("", member)
    for number in range(count):
        member.call("kv/put", {"key": encoded(f"{prefix}{number}"), "value": value})


def free_pages(root):
    write_megabytes(root, "/waste/", 20)
    revision = root.json("del", "--prefix", "/waste/")["header"]["revision"]
    root("compact", "--physical", "--command-timeout=60s", str(revision))


def test_no_write_waits_for_the_defragmentation_of_a_large_database(
    nodes, project, connect, server
):
    rule = {"min_free_percent": 1, "min_free_size": "5MiB"}
    stack = project.stack(
        inventory(nodes, 3, **VARIABLES | {"etcd_defrag": rule, "etcd_backup": False})
    )
    stack.up()
    machines, root = range(FIRST, FIRST + 3), connect(stack)
    for node in machines:
        shell(nodes, node, "systemctl stop etcd_defrag.timer")
    write_megabytes(root, "/ballast/", 400)
    stack.client("k8s", server.files)
    server.restart()
    follower = 1 if root.leader() == "etcd-1" else 0

    def holds_writes(label, defragment):
        """For each defragmentation, whether no write was acknowledged in its last two thirds."""
        free_pages(root)
        with server.in_use(label) as traffic:
            traffic.pause = 0.01
            print(defragment())
        found = (span for node in machines for span in spans_in(shell(nodes, node, JOURNAL)))
        spans = [(begin.timestamp(), end.timestamp()) for begin, end in found]
        spans = [span for span in spans if span[0] > traffic.spans[0][0]]
        longest = max(end - begin for begin, end in traffic.spans)
        print(
            f"{label}: took {[round(b - a, 2) for a, b in spans]} s; longest write {longest:.2f} s"
        )
        # etcd fails a held write after seven seconds, and the next one goes to another member.
        spans = [(begin, min(end, begin + 6)) for begin, end in spans]
        return [
            not any(begin + (end - begin) / 3 < done < end for _, done in traffic.spans)
            for begin, end in spans
        ]

    # The plain request shows that this database is large enough.
    one = {"ETCDCTL_ENDPOINTS": root.endpoints[follower]}
    held = [
        holds_writes("request", lambda: root.run("defrag", "--command-timeout=60s", **one).stdout),
        holds_writes("timer", lambda: shell(nodes, FIRST + follower, TIMER)),
        holds_writes("command", lambda: stack.action("defrag")),
    ]
    assert held == [[True], [False], [False] * 3]
