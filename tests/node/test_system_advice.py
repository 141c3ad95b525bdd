"""Advice that edits a file of the system is followed as it is printed."""

import re

import pytest

pytestmark = pytest.mark.slow

GENERAL = "/etc/systemd/system/service.d/site.conf"


def test_the_advice_of_the_preflight_fits_its_cause(cluster):
    single = cluster(1)
    single.prepare(1)
    single.shell(
        1,
        f"""set -e; mkdir -p $(dirname {GENERAL})
        printf '[Service]\\nExecStartPre=/bin/true\\n' >{GENERAL}
        chgrp etcd /data; chmod 701 /data
        echo '/opt /opt none bind,user 0 0' >>/etc/fstab; mount /opt""",
    )
    output = single.preflight()[1]
    commands = re.findall("`((?:chmod|mount|mkdir) .*?)`", output)
    assert len(commands) == 3, output
    single.shell(1, " && ".join(commands))
    assert "add `,exec` to the end of its options" in output
    single.shell(1, "sed -i 's/bind,user/&,exec/' /etc/fstab && umount /opt && mount /opt")
    status, output = single.preflight()
    assert status == 0, output
    assert "/bin/true" not in single.shell(1, "systemctl show -p ExecStartPre etcd")
    assert "/bin/true" in single.shell(1, "systemctl show -p ExecStartPre ssh")
