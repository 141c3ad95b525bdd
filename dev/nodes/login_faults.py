"""Faults of the SSH login on a node, each for the length of a `with` block."""

import contextlib
import re
from collections.abc import Iterator
from contextlib import AbstractContextManager

from dev.lab import Lab
from dev.nodes import network_faults
from dev.nodes.inspection import shell

_DROP_IN = "/etc/ssh/sshd_config.d/00-no-forwarding.conf"
_RELOAD = "systemctl try-restart ssh"


@contextlib.contextmanager
def changed(lab: Lab, number: int, change: str, cure: str) -> Iterator[None]:
    """Run one script as root before the block, and the other after it."""
    shell(lab, number, f"set -e; {change}")
    try:
        yield
    finally:
        shell(lab, number, cure)


@contextlib.contextmanager
def no_forwarding(lab: Lab, number: int, how: str = network_faults.PROHIBIT) -> Iterator[None]:
    """The client port is closed to this machine, and sshd forwards no ports."""
    rule = f"INPUT -s {lab.naming.gateway} -p tcp --dport 2379 -j {how}"
    forbid = f"echo AllowTcpForwarding no >{_DROP_IN}; {_RELOAD}"
    with (
        changed(lab, number, forbid, f"rm -f {_DROP_IN}; {_RELOAD}"),
        network_faults.rules(lab, number, rule),
    ):
        yield


def printing_start_file(
    lab: Lab, number: int, file: str = "/root/.bashrc", command: str = "echo Welcome aboard"
) -> AbstractContextManager[None]:
    """A start file of the login begins with a command that prints."""
    insert = (
        f"if [ -s {file} ]; then sed -i '1i {command}' {file}; else echo '{command}' >{file}; fi"
    )
    return changed(lab, number, insert, f"sed -i 1d {file}; [ -s {file} ] || rm {file}")


def new_host_keys(lab: Lab, number: int) -> AbstractContextManager[None]:
    """The node's sshd has new Ed25519 and ECDSA keys."""
    keys, kept = "/etc/ssh/ssh_host_e*", "/etc/ssh/former"
    return changed(
        lab,
        number,
        f"mkdir {kept}; mv {keys} {kept}; ssh-keygen -A; {_RELOAD}",
        f"mv {kept}/* /etc/ssh; rmdir {kept}; {_RELOAD}",
    )


def sudo_rules(lab: Lab, number: int, rules: str) -> AbstractContextManager[None]:
    """The user admin has only these lines in sudoers. Edits within the block are undone too."""
    return changed(
        lab,
        number,
        f"cp -p /etc/sudoers /etc/sudoers.d/admin /root; echo '{rules}' >/etc/sudoers.d/admin",
        "mv /root/sudoers /etc; mv /root/admin /etc/sudoers.d",
    )


def follow_sudo_advice(lab: Lab, number: int, message: str) -> None:
    """Add the lines that a message names to the end of sudoers, with `visudo`."""
    lines = dict.fromkeys(re.findall(r"the\s+line\s+`([^`]+)`", message))
    text = "".join(" ".join(line.split()) + "\n" for line in lines)
    shell(lab, number, "EDITOR='tee -a' visudo -f /etc/sudoers", stdin=text)


def close_home(lab: Lab, number: int, user: str) -> None:
    """Until the next boot, a home is the user's own FUSE mount, which root cannot enter."""
    # Nor can sshd read the key there.
    script = f"""set -e
    timeout 60 apt-get -qq update </dev/null
    timeout 180 apt-get -qq install -y --no-install-recommends bindfs </dev/null
    [ -e /dev/fuse ] || mknod -m 666 /dev/fuse c 10 229
    install -m 644 /home/{user}/.ssh/authorized_keys /etc/ssh/keys
    echo AuthorizedKeysFile /etc/ssh/keys >/etc/ssh/sshd_config.d/00-keys.conf
    {_RELOAD}
    mv /home/{user} /srv
    install -d -o {user} /home/{user}
    su {user} -c 'bindfs -n /srv/{user} /home/{user}'"""
    shell(lab, number, script)
