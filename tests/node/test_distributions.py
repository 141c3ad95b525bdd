"""The preflight with the real apt and dnf, and with files as other systems have them."""

import json
import re

import pytest

from tests.support.packages import apt

pytestmark = pytest.mark.slow


@pytest.fixture
def single(cluster):
    members = cluster(1)
    members.send_program(1)
    return members


def advised(output, program):
    return re.search(rf"`({program} [^`]+)`", output)[1]


def test_age_is_looked_up_in_the_repositories(single):
    single.shell(1, f"{apt.install('dnf')} && mkdir /root/age && cp /usr/bin/age /root/age")
    single.shell(1, "dpkg --purge age; rm -r /var/lib/apt/lists/*")
    code, output = single.preflight("--needs-age")
    assert (code, "program age" in output) == (0, False), output
    assert single.shell(1, "find /var/lib/apt -name '*Packages*'") == ""

    for step in ("rm -r /etc/apt/sources.list*", "rm /usr/bin/apt-get"):
        single.shell(1, step)
        code, output = single.preflight("--needs-age")
        assert (code, "not in any configured repository" in output) == (1, True), output

    single.shell(1, f"cd /root; {advised(output, 'install')}")
    assert single.preflight("--needs-age")[0] == 0


def test_link_to_a_home_directory_is_replaced_as_advised(single):
    single.shell(
        1,
        "cp /bin/true /root/etcd; cd /usr/local/bin; ln -s /root/etcd; cp /bin/true etcdctl",
    )
    code, output = single.preflight(method="preinstalled")
    assert (code, "ProtectHome=yes" in output) == (1, True), output
    single.shell(1, advised(output, "rm"))
    assert single.preflight(method="preinstalled")[0] == 0


def test_drop_in_of_the_distribution_is_not_reported(single):
    single.shell(
        1,
        "mkdir -p /usr/lib/systemd/system/service.d; cat >/usr/lib/systemd/system/service.d/a.conf",
        stdin="[Service]\nTimeoutStopFailureMode=abort\n",
    )
    single.bootstrap()
    assert "/a.conf" in single.shell(1, "systemctl show -p DropInPaths etcd")
    assert "/a.conf" not in str(json.loads(single.run(1, "facts").stdout)["drop_ins"])
    assert "/a.conf" not in single.run(1, "status").stdout
