"""A unit that depends on etcd's, and following the advice about such units."""

import re

from etcd_component.shared.machine.dependent_units import Dependent


def patroni(setting="Requires"):
    name = "patroni.service"
    return Dependent(name, setting, "etcd.service", (name,), True, "delete that line")


def start_dependent(lab, number):
    """Run a unit that requires etcd. Returns a check that it ran all the time, which ends it."""

    def shell(script):
        return lab.exec(number, "sh", "-ec", script).stdout

    pid = "systemctl show -p MainPID dependent"
    before = shell(f"systemd-run -qG -u dependent -p Requires=etcd.service sleep infinity; {pid}")
    return lambda: shell(f"{pid}; systemctl stop dependent") == before


def follow_fixes(message):
    """A script that does what the fixes in a message say."""
    copies = re.findall(r"copy (\S+) to (\S+) and", message)
    edits = re.findall(r"delete (\S+) from (\w+=) in ([^\s,;]+)", message)
    assert "run `systemctl daemon-reload`" in message
    return " && ".join(
        [
            *(f"cp {source} {target}" for source, target in copies),
            *(f"sed -i '/^{setting}/s/{name}//' {file}" for name, setting, file in edits),
            *(f"rm -f {link}" for link in re.findall(r"delete the link ([^\s,;]+)", message)),
            "systemctl daemon-reload",
        ]
    )
