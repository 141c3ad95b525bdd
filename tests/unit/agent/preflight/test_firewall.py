"""What the preflight says about firewalls."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from etcd_component.agent.preflight import firewall, ufw
from etcd_component.agent.runtime.options import PreflightOptions
from etcd_component.agent.system.process import Done
from tests.support.instructions.firewalls import advised_commands

ANYWHERE = "0.0.0.0/0 any 0.0.0.0/0"
LIMIT = f"limit tcp 22 {ANYWHERE} OpenSSH - in"


def remarks(check, *, has_joined: bool = False, **options) -> str:
    options = {"address": "10.0.0.1", "peers": "etcd-2=https://10.0.0.2:2380"} | options
    subject = SimpleNamespace(options=PreflightOptions(**options), has_joined=has_joined)
    return "\n".join(remark.text for remark in check(subject))


@pytest.fixture(autouse=True)
def etc(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(ufw, "ETC", tmp_path)
    monkeypatch.setattr(firewall.host, "own_addresses", lambda: ["10.0.0.1", "fd00::1"])
    (tmp_path / "ip").write_text("#!/bin/sh\necho 10.0.0.2 dev eth0\n")
    (tmp_path / "ip").chmod(0o755)
    monkeypatch.setattr("etcd_component.shared.machine.paths.SEARCH_PATH", str(tmp_path))
    return tmp_path


def set_ufw(etc: Path, *rules: str, enabled: str = "yes", policy: str = "DROP") -> None:
    for name, text in {
        "ufw/ufw.conf": f"# ENABLED=yes\nENABLED={enabled}\n",
        "default/ufw": f'DEFAULT_INPUT_POLICY="{policy}"\n',
        "ufw/user.rules": "".join(f"\n### tuple ### {rule}\n-A ufw-user-input\n" for rule in rules),
    }.items():
        (etc / name).parent.mkdir(exist_ok=True)
        (etc / name).write_text(text)


@pytest.mark.parametrize(
    ("rule", "closed"),
    [
        (LIMIT, "2379,2380"),
        (f"allow tcp 2379 {ANYWHERE} in", "2380"),
        (f"allow udp 2379,2380 {ANYWHERE} in", "2379,2380"),
        (f"allow tcp 2379,2380 {ANYWHERE} out", "2379,2380"),
        (f"allow tcp 2379,2380 {ANYWHERE} in comment=65746364", ""),
        (f"allow_log tcp 22,2379:2380 {ANYWHERE} in_eth0", ""),
        ("allow any any 0.0.0.0/0 any 10.0.0.0/24 in", ""),
        ("allow any any 0.0.0.0/0 any 10.9.0.0/24 in", "2379,2380"),
        ("allow any any 10.9.0.1 any 0.0.0.0/0 in", "2379,2380"),
        ("allow any any ::/0 any ::/0 in", "2379,2380"),
        (f"allow any any {ANYWHERE} in_eth1", "2379,2380"),
        (f"route:allow any any {ANYWHERE} in", "2379,2380"),
    ],
)
def test_ports_that_ufw_closes_are_reported(etc: Path, rule: str, closed: str) -> None:
    set_ufw(etc, rule)
    text = remarks(firewall.own_ports)
    command = f"`ufw allow proto tcp from 10.0.0.2 to any port {closed}`"
    assert command in text if closed else text == ""
    assert remarks(firewall.own_ports, has_joined=True, peers="") == ""


@pytest.mark.parametrize("settings", [{"enabled": "no"}, {"policy": "ACCEPT"}])
def test_ufw_that_blocks_nothing_is_not_reported(etc: Path, settings: dict[str, str]) -> None:
    set_ufw(etc, **settings)
    assert remarks(firewall.own_ports) == ""


@pytest.mark.parametrize(
    ("rules", "warns"),
    [
        ([LIMIT], True),
        ([f"allow tcp 2379 {ANYWHERE} in", f"limit any 22 {ANYWHERE} in"], True),
        (["allow tcp 22 0.0.0.0/0 any 10.0.0.9 in", LIMIT], False),
        ([LIMIT, "allow tcp 22 0.0.0.0/0 any 10.0.0.9 in"], True),
        ([f"allow tcp 22 {ANYWHERE} in"], False),
    ],
)
def test_rate_limit_of_ssh_is_reported(etc: Path, rules: list[str], warns: bool) -> None:
    set_ufw(etc, *rules)
    assert ("`ufw prepend allow" in remarks(firewall.ssh_limit)) is warns


def test_port_for_node_metrics_is_checked_for_a_member_too(etc: Path) -> None:
    set_ufw(etc)
    text = remarks(firewall.own_ports, has_joined=True, exporter_port=2381)
    assert "`ufw allow proto tcp from ADDRESS to any port 2381`" in text
    (remark,) = firewall.metrics_port("https://10.0.0.1:2379", 2381)
    assert remark.text in text


def test_each_caller_gets_only_the_ports_that_it_needs(etc):
    set_ufw(etc)
    peers = "etcd-2=https://10.0.0.2:2380,etcd-3=https://10.0.0.3:2380"
    text = remarks(firewall.own_ports, peers=peers, exporter_port=2381, monitor="10.0.0.9")
    assert advised_commands(text) == [
        "for ip in 10.0.0.2 10.0.0.3; do ufw allow proto tcp from $ip to any port 2379,2380; done",
        "ufw allow proto tcp from ADDRESS to any port 2379",
        "ufw allow proto tcp from 10.0.0.9 to any port 2379,2381",
    ]
    assert "monitor" not in remarks(firewall.own_ports, exporter_port=2381, monitor="10.0.0.1")


@pytest.mark.parametrize("policy", ["DROP", "ACCEPT"])
def test_the_advised_rule_precedes_one_that_denies(etc, policy):
    set_ufw(etc, f"deny tcp 2000:3000 {ANYWHERE} in", f"allow any any {ANYWHERE} in", policy=policy)
    rule = "`ufw prepend allow proto tcp from 10.0.0.2 to any port 2379,2380`"
    assert rule in remarks(firewall.own_ports)


def test_one_open_address_of_a_name_is_enough(etc, monkeypatch):
    names = {"one": ["10.0.0.1", "fd00::1"], "two": ["10.0.0.2", "fd00::2"]}
    monkeypatch.setattr(firewall.resolver, "look_up", names.get)
    options = {"address": "one", "peers": "etcd-2=https://two:2380,etcd-3=https://unknown:2380"}
    set_ufw(etc)
    assert "for ip in 10.0.0.2 fd00::2;" in remarks(firewall.own_ports, **options)
    set_ufw(etc, f"allow any any {ANYWHERE} in")
    assert remarks(firewall.own_ports, **options) == ""


DEFINITIONS = {
    "--get-default-zone": "public",
    "--info-service=etcd-client": "etcd-client; ports: 2379/tcp",
    "--info-service=etcd-server": "etcd-server; ports: 2380/tcp",
    "--info-service=range": "range; ports: 22/tcp 2379-2380/tcp",
    "--info-service=udp": "udp; ports: 2379/udp; source-ports: 2380/tcp",
    "--info-service=outer": "outer; ports: ; includes: outer etcd-client",
    "--info-service=elsewhere": "elsewhere; ports: 2379/tcp; destination: ipv4:10.9.0.1",
    "--info-ipset=peers": "peers; entries: 10.9.0.0/16 10.0.0.2-10.0.0.4",
}
BOTH = "public closes port 2379 and port 2380"
OPEN = "public; ports: 2379-2380/tcp"
TRUSTED = "trusted (active); target: ACCEPT"
FROM_PEER = 'family="ipv4" source address="10.0.0.2"'


@pytest.fixture
def firewalld(monkeypatch):
    """Return the preflight's warnings for listings in which "; " begins an indented line."""

    def check(zones, permanent=None, policies=None, **options):
        def run(program, *words, **_):
            if program == "ip":
                return Done(0, "10.0.0.2 dev eth0", "")
            listed = permanent if permanent and "--permanent" in words else zones
            answers = DEFINITIONS | {"--list-all-zones": listed, "--list-all-policies": policies}
            if (text := answers.get(words[-1])) is None:
                return Done(2 if words[-1] in answers else 1, "", "")
            return Done(0, text.replace("; ", "\n  "), "")

        monkeypatch.setattr(firewall.process, "run", run)
        return remarks(firewall.own_ports, **{"has_joined": True} | options)

    return check


@pytest.mark.parametrize(
    ("zones", "closed"),
    [
        ("public", BOTH),
        (OPEN, ""),
        ("public; protocols: tcp", ""),
        ("public; ports: 2379/tcp", "public closes port 2380"),
        ("public; services: etcd-server", "public closes port 2379"),
        ("public; services: etcd-client etcd-server", ""),
        ("public; services: range", ""),
        ("public; services: outer", "public closes port 2380"),
        ("public; services: udp elsewhere", BOTH),
        (f"public; interfaces: eth0\n{TRUSTED}; sources: 10.0.0.0/8", ""),
        (f"public\n{TRUSTED}; sources: ipset:peers", ""),
        (f"public\n{TRUSTED}; sources: 10.9.0.0/16 ::/0 00:11:22:33:44:55", BOTH),
        (f"public\n{TRUSTED}; interfaces: eth+", ""),
        (f"public\n{TRUSTED}; interfaces: docker0", BOTH),
        (f"public; sources: 10.0.0.0/8\n{TRUSTED}; sources: 10.0.0.2", BOTH),
        (f"public; sources: 10.0.0.2\n{TRUSTED}; ingress-priority: -1; interfaces: eth0", ""),
        (f"{OPEN}\nwork; interfaces: eth0; ports: 2379/tcp", "work closes port 2380"),
        (f"public; rule {FROM_PEER} accept", ""),
        (f'public; rule {FROM_PEER} destination address="10.9.0.1" accept', BOTH),
        (f'public; rule {FROM_PEER} log prefix="we accept it"', BOTH),
        ('public; rule family="ipv6" service name="range" accept', BOTH),
        ('public; rule protocol value="icmp" accept; rule icmp-type name="any" accept', BOTH),
        ('public; rule source ipset="peers" service name="range" accept', ""),
        (f'{OPEN}; rule source NOT ipset="peers" drop', ""),
        (f'{OPEN}; rule port port="2380" protocol="tcp" reject', "public closes port 2380"),
        (f'{OPEN}; rule priority="1" {FROM_PEER} drop', ""),
    ],
)
def test_ports_that_firewalld_closes_are_reported(firewalld, zones, closed):
    text = firewalld(zones)
    assert text.startswith(f"firewalld's zone {closed} to etcd-2.") if closed else text == ""


def test_services_of_etcd_do_not_open_other_ports(firewalld):
    ports = {"client_port": 2479, "peer_port": 2482, "exporter_port": 2481}
    text = firewalld("public; services: etcd-client etcd-server", **ports)
    assert "closes port 2479 and port 2482 to etcd-2" in text
    assert "closes port 2481 to all monitors" in text
    assert "2479-" not in text


def test_only_the_configuration_that_lacks_a_rule_gets_one(firewalld):
    rule = "rule family=ipv4 source address=10.0.0.2 port port=2379-2380 protocol=tcp accept"
    options = f'--zone=public --add-rich-rule="{rule}"'
    assert advised_commands(firewalld("public", OPEN)) == [f"firewall-cmd {options}"]
    text = firewalld(OPEN, "public")
    assert text.startswith("after a reload or a reboot")
    assert advised_commands(text) == [f"firewall-cmd --permanent {options}"]


def test_the_advised_rich_rule_precedes_what_denies(firewalld):
    assert "rule priority=-6 " in firewalld(f'public; rule priority="-5" {FROM_PEER} drop')
    assert "a higher number" in firewalld(f'public; rule priority="-32768" {FROM_PEER} drop')
    policy = "wall; target: DROP; ingress-zones: ANY; egress-zones: HOST; priority: "
    assert "--policy=wall" in firewalld(OPEN, policies=f"{policy}-1")
    assert firewalld(OPEN, policies=f"{policy}1") == ""


def test_a_client_may_be_in_any_zone_that_has_sources(firewalld):
    alone = {"peers": "", "has_joined": False}
    assert firewalld(f"public\n{TRUSTED}; sources: 10.9.0.0/16", **alone) == ""
    text = firewalld("public\nwork; sources: 10.9.0.0/16", **alone)
    assert ("--zone=public" in text, "--zone=work" in text, "2380" in text) == (True, True, False)


def test_clients_are_neither_on_a_blocklist_nor_of_another_address_family(firewalld):
    alone = {"peers": "", "has_joined": False}
    text = firewalld("public\ndrop; target: DROP; sources: 203.0.113.0/24", **alone)
    assert ("--zone=public" in text, "--zone=drop" in text) == (True, False)
    for sources in ("10.0.0.0/8", "ipset:peers"):
        zones = f"public\n{TRUSTED}; sources: {sources}"
        assert firewalld(zones, **alone) == ""
        assert "to all clients" in firewalld(zones, address="fd00::1", **alone)


@pytest.mark.parametrize("zones", ["public; services: unknown", ""])
def test_rules_that_cannot_be_read_get_no_advice(firewalld, zones):
    assert firewalld(zones).startswith("firewalld's rules are unchecked")


def test_firewalld_that_does_not_run_is_not_reported(etc):
    (etc / "firewall-cmd").write_text("#!/bin/sh\nexit 252\n")
    (etc / "firewall-cmd").chmod(0o755)
    assert remarks(firewall.own_ports) == ""
