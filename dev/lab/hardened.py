"""A hardened system: as near as Debian gets to a locked-down RHEL, and to Ubuntu's Rust tools."""

from __future__ import annotations

from typing import TYPE_CHECKING

from dev.lab import base, layer

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

NAME = "hardened"

NOEXEC = ("/tmp", "/var/tmp", "/dev/shm", "/home", "/run")  # noqa: S108 - of nodes

_PACKAGES = """set -eu
export DEBIAN_FRONTEND=noninteractive
apt-get -qq update
apt-get -qq install -y --no-install-recommends firewalld netbase sudo-rs rust-coreutils </dev/null
rm -rf /var/lib/apt/lists/* /var/cache/apt/*
"""

# Debian installs the Rust programs beside the usual ones; here they replace them. nspawn mounts
# some of the directories itself and ignores /etc/fstab for those, so a unit sets their options.
_SETTINGS = f"""set -eu
cat >/etc/ssh/sshd_config.d/hardened.conf <<'END'
PermitRootLogin no
PasswordAuthentication no
AllowTcpForwarding no
DisableForwarding yes
MaxAuthTries 4
Banner /etc/issue.net
END
echo 'Authorized use only.' >/etc/issue.net
sed -i 's/pam_umask.so.*/pam_umask.so umask=077 nousergroups/' /etc/pam.d/common-session*
cat >/etc/systemd/system/noexec.service <<'END'
[Unit]
DefaultDependencies=no
After=local-fs.target
Before=sysinit.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -ec 'for each in {" ".join(NOEXEC)}; do \\
  mountpoint -q $$each || mount --bind $$each $$each; \\
  mount -o remount,bind,noexec,nosuid,nodev $$each; done'
[Install]
WantedBy=sysinit.target
END
mkdir /etc/systemd/system/ssh.service.d
printf '[Unit]\\nAfter=firewalld.service\\n' >/etc/systemd/system/ssh.service.d/firewalld.conf
systemctl -q enable noexec.service firewalld.service
ln -sf sudo-rs /usr/bin/sudo
for program in /usr/lib/cargo/bin/coreutils/*; do
  usual="/usr/bin/${{program##*/}}"
  if grep -qxF "$usual" /var/lib/dpkg/info/coreutils.list; then ln -sf "$program" "$usual"; fi
done
"""


def layers(say: Callable[[str], None]) -> tuple[Path, ...]:
    """Return the directories of the system, the upper one first; missing ones are built.

    Raises LabError when a package cannot be fetched.
    """
    packages = layer.add(f"{NAME}-packages", _PACKAGES, (base.ensure(say, base.NEXT),), say)
    return layer.add(NAME, _SETTINGS, packages, say)
