"""`etcd-cluster inspect` reads Patroni's scopes from real etcds that cannot be adopted."""

import shlex

import pytest
import yaml

from dev.nodes import foreign
from dev.nodes.inspection import shell
from etcd_component.shared.patroni.search import PAGE
from tests.node.adoption import inspect, planned
from tests.support.clusters import debian_etcd
from tests.support.clusters.debian_etcd import ETCDCTL, NUMBERS

pytestmark = pytest.mark.slow

FIRST = NUMBERS[0]
MEMBER = shlex.quote('{"conn_url": "postgres://u:hidden@db/postgres", "state": "running"}')
V2 = f"ETCDCTL_API=2 {ETCDCTL}"
_MANY = f"""
for batch in $(seq {PAGE // 100 + 1}); do
  (echo; seq -f "put /a/$batch/%g x" 100; echo; echo) | {ETCDCTL} txn >/dev/null
done
"""
# Its own root directory and network, with a configuration that only exists inside.
_CONTAINER = f"""set -e
mkdir -p /srv/box/usr /srv/box/etc
cp /etc/hosts /srv/box/etc/
ln -s usr/lib usr/lib64 /srv/box/
printf 'data-dir: /data\\nenable-grpc-gateway: true\\nlisten-client-urls: http://0.0.0.0:4001
advertise-client-urls: http://box:4001\\n' >/srv/box/etcd.yml
systemd-run -q --unit box unshare --net --mount sh -ec 'ip link set lo up
  mount --bind /usr /srv/box/usr
  exec chroot /srv/box /usr/bin/etcd --config-file /etcd.yml'
for try in $(seq 20); do
  nsenter -n -t "$(systemctl show --value -p MainPID box)" /usr/bin/etcdctl \
    --endpoints 127.0.0.1:4001 put /service/boxed/members/db1 {MEMBER} && exit
done
exit 1
"""


@pytest.fixture
def proposed(nodes, tmp_path):
    """Runs the command; returns the loaded cluster, its clients' prefixes, and standard error."""

    def run(numbers, *flags):
        done = inspect(nodes, tmp_path, *map(nodes.naming.address, numbers), *flags)
        assert done.returncode == 1
        assert "hidden" not in done.stdout + done.stderr
        inventory = yaml.safe_load(done.stdout)
        (cluster,) = planned(nodes, inventory).clusters
        clients = inventory[cluster.name]["vars"].get("etcd_clients", {})
        assert ("INCOMPLETE" in done.stdout) == ("INCOMPLETE" in done.stderr)
        return cluster, [each["prefix"] for each in clients.values()], done.stderr

    return run


@pytest.mark.parametrize("suite", ["bookworm", "trixie"])
def test_debians_etcd_with_both_apis_logins_and_stopped_members(nodes, proposed, tmp_path, suite):
    with debian_etcd.cluster(nodes, suite, v2=True):
        shell(nodes, FIRST, f"{_MANY}{V2} set /db/eu/old/members/db1 {MEMBER}")
        for group in (0, 1):
            shell(nodes, FIRST, f"{ETCDCTL} put /service/citus/{group}/members/db {MEMBER}")
        listen = "systemd-run -q --socket-property ListenStream=127.0.0.1:2480 true"
        shell(nodes, NUMBERS[2], f"mkdir -p /data/etcd-dcs; {listen}; systemctl stop etcd")
        shell(nodes, FIRST, f"{ETCDCTL} --command-timeout 20s get a || {ETCDCTL} get a")
        cluster, prefixes, text = proposed(NUMBERS)
        assert prefixes == ["/db/eu/old/", "/service/citus/"]
        assert [(each.cluster, each.client_port) for each in cluster.instances] == [
            ("dcs2", 2579)
        ] * 3
        assert f"other programs in the API v3: {PAGE + 100}." in text
        assert "INCOMPLETE" not in text
        assert "INCOMPLETE: the machine of node32" in proposed(NUMBERS[:2])[2]

        for program in (ETCDCTL, V2):
            shell(nodes, FIRST, f"{program} user add root:hidden && {program} auth enable")
        shell(nodes, FIRST, f"{V2} -u root:hidden role remove guest")
        _, unread, text = proposed(NUMBERS)
        assert (unread, "root's password is unknown" in text) == ([], True)
        login = ("--root-password-file", "password")
        (tmp_path / "password").write_text("wrong")
        assert "root's password is not the given one" in proposed(NUMBERS, *login)[2]
        (tmp_path / "password").write_text("hidden")
        assert proposed(NUMBERS, *login)[1] == prefixes

        shell(nodes, NUMBERS[1], "systemctl stop etcd")
        _, unread, text = proposed(NUMBERS, *login)
        assert (unread, "until it has a quorum" in text) == ([], True)


def test_an_etcd_in_a_container_with_its_own_network(nodes, proposed):
    with debian_etcd.cluster(nodes, "bookworm", v2=False, numbers=[FIRST]):
        shell(nodes, FIRST, f"systemctl stop etcd\n{_CONTAINER}")
        cluster, prefixes, text = proposed([FIRST])
        assert "etcd runs in a container" in text
        assert prefixes == ["/service/boxed/"]
        assert cluster.instances[0].node.address == nodes.naming.address(FIRST)


def test_a_new_cluster_on_request_beside_one_with_tls_and_a_login(nodes, proposed, tmp_path):
    foreign.pigsty(nodes, 1).etcdctl("put /pg/pg-main/initialize 7400000000000000001")
    (tmp_path / "password").write_text(foreign.PASSWORD)
    assert proposed([10], "--new-cluster", "--root-password-file", "password")[1] == [
        "/pg/pg-main/"
    ]
