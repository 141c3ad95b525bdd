"""Each way that a refused adoption advises is followed, until `inspect` accepts the cluster."""

from __future__ import annotations

import contextlib
import re
import shlex
from ipaddress import ip_address

import pytest
import yaml
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.x509.oid import ExtendedKeyUsageOID

from dev.authority import Authority, dated, named, pem_of, unlocked
from dev.clients.gateway import encoded
from dev.nodes import foreign
from dev.waiting import eventually
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.errors import ApiError
from etcd_component.observe.existing_etcd.adoption import inspect_cluster
from etcd_component.shared.adoption import adoption_ways
from etcd_component.shared.adoption.adoption_ways import MOVE
from tests.node.adoption import NEW, inspect, losing_no_write, planned
from tests.support.instructions.advised_ways import pattern_of
from tests.unit.helpers.plan.plans import plan_of

pytestmark = pytest.mark.slow

CONFIG = "/etc/etcd/etcd.conf"


def follows(*ways):
    """Mark a test, which then fails unless `inspect` has advised these ways."""

    def mark(test):
        test.ways = ways
        return test

    return mark


class Inspector:
    """Runs `etcd-cluster inspect`, and remembers its refusals."""

    def __init__(self, directory):
        self.directory, self.refusals, self.has_accepted = directory, "", False

    def run(self, former):
        (self.directory / "password").write_text(foreign.PASSWORD)
        hosts = map(former.address, former.seqs)
        return inspect(former.lab, self.directory, *hosts, "--root-password-file", "password")

    def refuses(self, former) -> str:
        done = self.run(former)
        assert done.returncode == 1
        self.refusals += done.stderr
        self.has_accepted = False
        return done.stderr

    def accepts(self, former) -> None:
        assert self.run(former).returncode == 0
        self.has_accepted = True


@pytest.fixture
def inspector(request, tmp_path):
    inspector = Inspector(tmp_path)
    yield inspector
    assert inspector.has_accepted
    for way in getattr(request.function, "ways", ()):
        assert re.search(pattern_of(way), inspector.refusals), way


def setting(flag: str, value: object = None) -> str:
    """A script that changes or deletes a line of Autobase's file. `$own` is the node's address."""
    name = f"ETCD_{flag.upper().replace('-', '_')}"
    added = "" if value is None else f'echo "{name}={value}" >>{CONFIG}\n'
    return f"sed -i /^{name}=/d {CONFIG}\n{added}"


def change(former, seq: int, script: str) -> None:
    former.shell(seq, f"own={former.address(seq)}\n{script}\nsystemctl restart etcd")


def at_once(former, script: str) -> None:
    """Give the cluster an obstacle. A leader that is stopped would wait for a successor."""
    former.on_all(lambda seq: change(former, seq, f"{script}\nsystemctl kill -s KILL etcd"))


def in_turn(former, script: str) -> None:
    """Change one member after another, while the others must take a write."""
    for seq in former.seqs:
        former.shell(seq, "systemctl stop etcd")
        former.etcdctl("--command-timeout 20s put /quorum kept", seq % former.size + 1)
        change(former, seq, script)
        former.etcdctl("--command-timeout 20s endpoint health --cluster", seq)


def run_advised_command(former, refusal: str) -> None:
    (arguments,) = {*re.findall("run `etcdctl (member .*?)`", refusal)}
    former.etcdctl(arguments)


def certificate(former, name: str, *usages: x509.ObjectIdentifier) -> str:
    """A script that writes NAME.crt and NAME.key, which are valid for all members."""
    key, authority = Authority().key, former.authority
    addresses = [x509.IPAddress(ip_address(former.address(seq))) for seq in former.seqs]
    issued = (
        dated(named(name), authority.certificate.subject, key)
        .add_extension(x509.SubjectAlternativeName(addresses), critical=False)
        .add_extension(x509.ExtendedKeyUsage(usages), critical=False)
        .sign(authority.key, hashes.SHA256())
    )
    files = {"crt": pem_of(issued), "key": unlocked(key)}
    return "".join(
        f"echo {shlex.quote(text)} >{former.pki}/{name}.{end}\n" for end, text in files.items()
    )


@follows(
    adoption_ways.close_listener,
    adoption_ways.trust_ca,
    adoption_ways.move_wal,
    adoption_ways.clear_data_directory,
    adoption_ways.advertise,
)
def test_listeners_and_directories_are_changed_while_the_cluster_serves(nodes, inspector):
    wal = f"{foreign.Autobase.data_dir}/log"
    former = foreign.autobase(nodes, options={"wal-dir": wal, "client-cert-auth": "false"})
    other = "https://127.0.0.1:2379"
    secure = f"https://$own:2379,{other}"
    at_once(
        former,
        setting("listen-client-urls", f"{secure},http://127.0.0.1:2479")
        + setting("trusted-ca-file")
        + setting("advertise-client-urls", other)
        + f"touch {former.data_dir}/dump",
    )
    with losing_no_write(former):
        assert "also holds dump, which" in inspector.refuses(former)
        former.on_all(lambda seq: former.shell(seq, f"mv {former.data_dir}/dump /var/tmp/etcd-a"))
        moved = f"mv {wal} {former.data_dir}/member/wal\n{setting('wal-dir')}"
        in_turn(former, moved + setting("listen-client-urls", secure))
        assert f"the CA in {former.pki}/ca.crt" in inspector.refuses(former)
        in_turn(former, setting("trusted-ca-file", f"{former.pki}/ca.crt"))
        inspector.refuses(former)
        in_turn(former, setting("advertise-client-urls", f"{other},https://$own:2379"))
    inspector.accepts(former)


@follows(
    adoption_ways.enable_gateway, adoption_ways.delete_setting, adoption_ways.switch_to_passwords
)
def test_the_gateway_names_of_peers_and_logins_are_changed(nodes, inspector):
    former = foreign.autobase(nodes)
    server, client = ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH
    at_once(
        former,
        certificate(former, "front", server)
        + setting("cert-file", f"{former.pki}/front.crt")
        + setting("key-file", f"{former.pki}/front.key")
        + setting("enable-grpc-gateway", "false")
        + setting("peer-cert-allowed-cn", "etcd"),
    )
    inspector.refuses(former)
    usable = certificate(former, "front", server, client)
    in_turn(former, usable + setting("enable-grpc-gateway", "true"))
    assert "delete peer-cert-allowed-cn" in inspector.refuses(former)
    in_turn(former, setting("peer-cert-allowed-cn"))

    # The members' certificate has the name etcd, and is the only login that anybody has.
    for line in ("add root:forgotten", "add etcd:forgotten", "grant-role etcd root"):
        former.etcdctl(f"user {line}")
    former.etcdctl("auth enable")
    inspector.refuses(former)
    for user in ("root", "etcd"):
        former.etcdctl(f"user passwd {user} --interactive=false <<END\n{foreign.PASSWORD}\nEND")
    former.password = foreign.PASSWORD
    in_turn(former, setting("client-cert-auth", "false"))
    assert former.call("auth/authenticate", {"name": "etcd", "password": foreign.PASSWORD})
    inspector.accepts(former)


def test_a_member_with_the_api_v2_cannot_be_checked_and_has_to_move(nodes, tmp_path):
    former = foreign.autobase(nodes, 1, version="3.5.35", options={"enable-v2": "true"})
    with contextlib.closing(Connection(former.client().urls[0], former.tls)) as connection:
        assert connection.get("/readyz").startswith(b"404")
    assert f"has no /readyz. Fix: {MOVE}" in Inspector(tmp_path).refuses(former)


@follows(adoption_ways.finish_upgrade)
def test_an_upgrade_is_finished(nodes, inspector):
    former = foreign.autobase(nodes, version="3.5.35")
    with losing_no_write(former):
        former.on_all(lambda seq: former.install_programs(seq, foreign.VERSION))
        change(former, 1, "")
        assert f"install {foreign.VERSION}" in inspector.refuses(former)
        in_turn(former, "")
    eventually("the cluster has the new version", lambda: inspector.run(former).returncode == 0)
    inspector.accepts(former)


@follows(
    adoption_ways.start,
    adoption_ways.start_others,
    adoption_ways.remove_member,
    adoption_ways.respell_peer_url,
    adoption_ways.simplify_settings,
)
def test_members_are_started_removed_and_corrected(nodes, inspector):
    former = foreign.pigsty(nodes)
    for seq in (2, 3):
        former.shell(seq, "systemctl stop etcd")
    inspector.refuses(former)
    former.on_all(lambda seq: former.shell(seq, "systemctl start etcd"))

    former.shell(1, f"sed -i 's/^name: /name: [/' {CONFIG}")
    inspector.refuses(former)
    former.shell(1, f"sed -i 's/^name: \\[/name: /' {CONFIG}")

    with losing_no_write(former):
        url = f"https://{former.address(2)}"
        update = {"ID": former.member_ids()[f"{url}:2380"], "peerURLs": [f"{url}:02380"]}
        former.call("cluster/member/update", update)
        run_advised_command(former, inspector.refuses(former))
        former.insist("cluster/member/add", {"peerURLs": [f"https://{former.address(4)}:2380"]})
        run_advised_command(former, inspector.refuses(former))

    former.shell(3, "systemctl stop etcd")
    former.size = 2
    run_advised_command(former, inspector.refuses(former))
    inspector.accepts(former)


@follows(adoption_ways.delete_setting)
def test_a_forced_member_and_a_certificate_that_cannot_be_kept(nodes, inspector):
    former = foreign.autobase(nodes, 1)
    change(former, 1, setting("force-new-cluster", "true"))
    assert "delete force-new-cluster" in inspector.refuses(former)
    change(former, 1, setting("force-new-cluster"))
    inspector.accepts(former)

    # The gateway has a certificate of its own, so it works.
    script = certificate(former, "front", ExtendedKeyUsageOID.SERVER_AUTH)
    for flag, end in (("cert-file", "crt"), ("key-file", "key")):
        script += setting(flag, f"{former.pki}/front.{end}")
        script += setting(f"client-{flag}", f"{former.pki}/server.{end}")
    change(former, 1, script)
    done = inspector.run(former)
    assert "set etcd_ca_key, so that it gets a new one" in done.stderr
    inventory = yaml.safe_load(done.stdout)
    inventory["etcd"]["vars"]["etcd_ca_key"] = former.ca_key
    plan = planned(nodes, inventory)
    assert [*inspect_cluster(plan_of(NEW, plan.clusters[0]), plan.checksums).waiting] == ["etcd-1"]


def fill(former) -> None:
    body = {"key": encoded("/large"), "value": encoded("x" * 200_000)}
    with contextlib.suppress(ApiError):
        for _ in range(500):
            former.call("kv/put", body)


def test_a_full_database_is_compacted_or_gets_a_higher_quota(nodes, inspector):
    former = foreign.autobase(nodes, options={"quota-backend-bytes": 32 << 20})
    fill(former)
    commands = dict.fromkeys(re.findall("`etcdctl (.*?)`", inspector.refuses(former)))
    revision = former.call("maintenance/status")["header"]["revision"]
    for arguments in commands:
        former.etcdctl(arguments.replace("REVISION", revision))
    former.etcdctl("put /room again")
    inspector.accepts(former)

    fill(former)
    assert "a higher quota-backend-bytes" in inspector.refuses(former)
    for seq in former.seqs:
        change(former, seq, setting("quota-backend-bytes", 1 << 30))
    former.etcdctl("alarm disarm")
    former.etcdctl("put /room again")
    inspector.accepts(former)
