"""The preflight with the real firewalld and ufw. Real connections check its verdicts and advice."""

import re

import pytest

from dev.lab import hardened
from tests.node.members import Members
from tests.support.instructions import documented
from tests.support.instructions.firewalls import advised_commands, open_ports
from tests.support.packages import apt

pytestmark = pytest.mark.slow

CALLER, HARDENED = 11, 31
"""The node with the addresses of all callers, and the one with Debian 13."""
IPV4, IPV6 = "10.77.0.", "fd00:77::"
MEMBER, CLIENT, MONITOR, OUTSIDER = 1, 97, 98, 99
"""The last parts of addresses. The peers have those from 2."""
BOTH = [2379, 2380]
LISTEN = """
import signal, socket
options = dict(family=socket.AF_INET6, dualstack_ipv6=True, backlog=4096)
servers = [socket.create_server(('', port), **options) for port in (2379, 2380, 2381)]
signal.pause()
"""


class Machine:
    """A node that listens on the three ports behind its firewall."""

    def __init__(self, members):
        self.members, self.lab, self.net = members, members.lab, IPV4
        members.send_program(1)
        callers = [*range(2, 16), CLIENT, MONITOR, OUTSIDER]
        for node, ends in ((members.node(1), [MEMBER]), (CALLER, callers)):
            lines = [f"address add {IPV4}{end}/24 dev eth0\n" for end in ends]
            lines += [f"address add {IPV6}{end}/64 dev eth0 nodad\n" for end in ends]
            self.lab.exec(node, "ip", "-batch", "-", stdin="".join(lines))
        self.lab.exec(members.node(1), "systemd-run", "python3", "-c", LISTEN)

    def shell(self, script):
        return self.members.shell(1, f"set -e\n{script}")

    def configure(self, *lines):
        """Change firewalld's permanent configuration, and load it."""
        self.shell("".join(f"firewall-cmd --permanent {line}\n" for line in lines))
        self.shell("firewall-cmd --reload")

    def preflight(self, peers, *options):
        host = f"[{IPV6}{{}}]" if self.net == IPV6 else f"{IPV4}{{}}"
        urls = ",".join(f"etcd-{end}=https://{host.format(end)}:2380" for end in peers)
        options = ("--only-firewall", "--peers", urls, *options)
        status, output = self.members.preflight(*options, address=f"{self.net}{MEMBER}")
        print(output)
        assert status == 0
        return output

    def follow(self, output):
        self.shell("\n".join(advised_commands(output)).replace("ADDRESS", f"{self.net}{CLIENT}"))

    def open_to(self, *ends):
        sources = [f"{self.net}{end}" for end in ends]
        return [*open_ports(self.lab, CALLER, sources, f"{self.net}{MEMBER}").values()]

    def assert_advice_admits(self, peers, *, shut_out, reload="firewall-cmd --reload"):
        """The preflight names the peers that cannot connect, and its advice opens nothing else."""
        *before, outsider = self.open_to(*peers, OUTSIDER)
        assert {
            end for end, ports in zip(peers, before, strict=True) if ports[:2] != BOTH
        } == shut_out
        output = self.preflight(peers)
        assert {*map(int, re.findall(r"(?:to|and) etcd-(\d+)", output))} == shut_out
        self.follow(output)
        expected = [*(sorted({*ports, *BOTH}) for ports in before), outsider]
        assert self.open_to(*peers, OUTSIDER) == expected
        self.shell(reload)
        assert self.open_to(*peers, OUTSIDER) == expected
        assert "warning" not in self.preflight(peers)

    def assert_each_gets_what_it_needs(self):
        options = ("--exporter-port", "2381", "--monitor", f"{self.net}{MONITOR}")
        self.follow(self.preflight([2, 3], *options))
        expected = [BOTH, BOTH, [2379], [2379, 2381], []]
        assert self.open_to(2, 3, CLIENT, MONITOR, OUTSIDER) == expected
        assert "warning" not in self.preflight([2, 3], *options)

    def assert_the_manual_works(self, program):
        self.shell(documented.firewall_commands(program, f"{IPV4}15"))
        assert self.open_to(15, OUTSIDER) == [BOTH, []]


@pytest.fixture(params=["debian-12", "debian-13"])
def firewalld(request, nodes):
    """Debian 12 has firewalld 1, as RHEL 9 does, and Debian 13 has firewalld 2."""
    if request.param == "debian-12":
        machine = Machine(Members(nodes, 1))
        machine.members.shell(1, apt.install("firewalld netbase"))
        machine.shell("systemctl restart dbus firewalld")
        yield machine
        return
    nodes.up_with_system(hardened.NAME, HARDENED)
    try:
        yield Machine(Members(nodes, 1, first_node=HARDENED))
    finally:
        nodes.remove(HARDENED)


def rich(end, rest, priority=0):
    return (
        f"--add-rich-rule='rule priority={priority} family=ipv4 source address={IPV4}{end} {rest}'"
    )


def test_a_trusted_intranet_needs_no_rule_and_a_closed_zone_only_narrow_ones(firewalld):
    firewalld.configure(f"--zone=trusted --add-source={IPV4}0/28")
    assert "warning" not in firewalld.preflight([2, 3], "--exporter-port", "2381")
    assert firewalld.open_to(2, OUTSIDER) == [[*BOTH, 2381], []]

    firewalld.shell(f"firewall-cmd --permanent --zone=trusted --remove-source={IPV4}0/28")
    output = firewalld.preflight([4])
    assert "after a reload or a reboot" in output
    firewalld.shell(f"{advised_commands(output)[0]}; firewall-cmd --reload")
    assert firewalld.open_to(2, 4) == [[], BOTH]
    firewalld.assert_the_manual_works("firewall-cmd")

    firewalld.configure("--zone=work --add-interface=eth0")
    for firewalld.net in (IPV4, IPV6):
        firewalld.assert_each_gets_what_it_needs()


def test_each_peer_is_judged_by_the_rules_that_its_packets_meet(firewalld):
    firewalld.configure(
        "--new-ipset=peers --type=hash:net",
        f"--ipset=peers --add-entry={IPV4}2/31",
        f"--zone=trusted --add-source=ipset:peers --add-source={IPV4}4",
        f"--zone=trusted {rich(3, 'port port=2380 protocol=tcp drop')}",
        f"--zone=drop --add-source={IPV4}4/31",
        f"--zone=home --add-source={IPV4}6/31",
        "--zone=home --add-service=etcd-client --add-service=etcd-server",
        f"--zone=home {rich(6, 'drop', 5)} {rich(7, 'reject', -5)}",
        f"--zone=work --add-source={IPV4}8/31",
        "--zone=work --add-port=2000-2380/tcp",
        f"--zone=work --add-rich-rule='rule family=ipv4 source not address={IPV4}8 drop'",
        f"{rich(10, 'accept')} {rich(11, 'service name=etcd-client accept')} {rich(12, 'accept')}",
        "--new-policy=early",
        "--policy=early --add-ingress-zone=ANY",
        "--policy=early --add-egress-zone=HOST",
        f"--policy=early {rich(12, 'drop')} {rich(13, 'accept')}",
    )
    firewalld.shell(f"firewall-cmd --permanent --zone=trusted --add-source={IPV4}14")
    firewalld.shell(f"firewall-cmd {rich(14, 'port port=2381 protocol=tcp accept')}")
    firewalld.assert_advice_admits(range(2, 15), shut_out={3, 4, 5, 7, 9, 11, 12, 14})
    assert firewalld.open_to(OUTSIDER) == [[]]

    # etcd's services open only their own ports.
    other = ("--client-port", "2479")
    output = firewalld.preflight([6], *other)
    assert "zone home closes port 2479 to etcd-6" in output
    firewalld.follow(output)
    assert "warning" not in firewalld.preflight([6], *other)


def test_ufw_admits_only_those_that_need_a_port(cluster):
    machine = Machine(cluster(1))
    machine.members.shell(1, apt.install("ufw"))
    machine.shell("ufw logging off; ufw allow 22/tcp; ufw --force enable")
    for machine.net in (IPV6, IPV4):
        machine.assert_each_gets_what_it_needs()
    machine.assert_the_manual_works("ufw allow")
    machine.shell(
        f"ufw deny from {IPV4}4/31; ufw allow proto tcp from {IPV4}5 to any port 2379,2380\n"
        f"ufw reject proto tcp from {IPV4}6 to any port 2379,2380\n"
        f"ufw allow in on eth0 from {IPV4}7; ufw allow in on eth1 from {IPV4}8"
    )
    machine.assert_advice_admits(range(3, 9), shut_out={4, 5, 6, 8}, reload="ufw reload")
