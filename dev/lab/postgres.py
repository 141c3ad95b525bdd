"""PostgreSQL on top of the base system: with Patroni and vip-manager, as users of etcd run them."""

from __future__ import annotations

import hashlib
import platform
import sys
from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab import base, cache, disk, mounts
from dev.lab.shell import run

if TYPE_CHECKING:
    from collections.abc import Callable

NAME = "postgres"

_CHECKOUT = Path(__file__).parents[2]
_PYTHON = "3.11"
"""Debian bookworm's, for which Patroni and what it needs are fetched."""

OLDER_PATRONI = "4.1.0"
"""The last release that lists members and renews leases without a login."""
PATRONI_5 = "5.0.0"

_WHEELS = {
    OLDER_PATRONI: "c59286911f3099a66ef11e78216505100228caca2d53088b7199fe063bca0587",
    PATRONI_5: "89a81cbf50b0d291b4ecbc29146ed4dc0ba45a2ccdc9a849ae2c4a5fb56d5fc9",
}
"""The checksums of the releases that a test can install instead of the one in the lock file."""

_OLDER_URLLIB3 = (
    "urllib3==1.25.11"
    " --hash=sha256:f5321fbe4bf3fefa0efd0bfe7fb14e90909eb62a48ccda331726b4319897dd5e"
)
"""The last release that raises KeyError for a URL with an unknown scheme."""

# Patroni makes its own database clusters. Only vip-manager is of the next Debian: the package of
# bookworm speaks API v2, which etcd has no more.
_CUSTOMIZE = """set -eu
export DEBIAN_FRONTEND=noninteractive
mkdir -p /etc/postgresql-common
echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.conf
sed -n 's,^\\(deb .*\\) bookworm main$,\\1 trixie main,p' /etc/apt/sources.list \\
  >/etc/apt/sources.list.d/trixie.list
printf 'Package: *\\nPin: release n=trixie\\nPin-Priority: 1\\n' >/etc/apt/preferences.d/trixie
apt-get -qq update
apt-get -qq install -y --no-install-recommends postgresql-15 python3 vip-manager2
systemctl -q disable postgresql.service vip-manager.service
python3 -m venv --without-pip /opt/venv
echo /opt/patroni >"$(echo /opt/venv/lib/*/site-packages)/patroni.pth"
python3 -m compileall -qq /opt/patroni
for program in patroni patronictl; do
  # What is written there names the Python of the machine that built it.
  { echo '#!/opt/venv/bin/python3'; sed -n '/^import/,$p' "/opt/patroni/bin/$program"; } \\
    >"/usr/local/bin/$program"
  chmod 755 "/usr/local/bin/$program"
done
cat >/etc/systemd/system/patroni.service <<'UNIT'
[Unit]
After=network.target
[Service]
User=postgres
ExecStart=/usr/local/bin/patroni /etc/patroni
ExecReload=/bin/kill -HUP $MAINPID
KillMode=process
Restart=no
[Install]
WantedBy=multi-user.target
UNIT
mkdir -p /etc/systemd/system/vip-manager.service.d
cat >/etc/systemd/system/vip-manager.service.d/config.conf <<'UNIT'
[Service]
ExecStart=
ExecStart=/usr/bin/vip-manager --config /etc/default/vip-manager.yml
UNIT
rm -rf /var/lib/apt/lists/* /var/cache/apt/* /etc/resolv.conf
"""


def layers(say: Callable[[str], None]) -> tuple[Path, ...]:
    """Return the directories of the system, the upper one first; missing ones are built.

    Raises LabError when a package cannot be fetched.
    """
    below = base.ensure(say)
    locked = _locked()
    recipe = f"{below.parent.name}\n{_CUSTOMIZE}\n{locked}"
    key = hashlib.sha256(recipe.encode()).hexdigest()[:12]

    def build(target: Path) -> None:
        say("PostgreSQL: adding it to the base system (once, takes about 30 s)")
        _build(target, below, locked)

    return cache.cached(f"lab-base/postgres-{key}", build) / "upper", below


def other_patroni(release: str) -> Path:
    """Return a directory with the package of another Patroni, without what it depends on.

    Raises LabError when it cannot be fetched.
    """
    return _cached_patroni(f"patroni=={release} --hash=sha256:{_WHEELS[release]}")


def older_urllib3() -> Path:
    """Return a directory with the package of an older urllib3. Raises LabError."""
    return _cached_patroni(_OLDER_URLLIB3)


def locked_patroni() -> Path:
    """Return a directory with the lab's Patroni and what it depends on. Raises LabError."""
    return _cached_patroni(_locked())


def _cached_patroni(locked: str) -> Path:
    key = hashlib.sha256(locked.encode()).hexdigest()[:12]
    return cache.cached(f"patroni-{key}", lambda target: _install_patroni(target, locked))


def _locked() -> str:
    """Requirements of Patroni with versions and checksums, from the lock file."""
    return run(
        ["uv", "export", "--quiet", "--frozen", "--only-group=patroni", "--no-emit-project"],
        cwd=_CHECKOUT,
    )


def _build(target: Path, below: Path, locked: str) -> None:
    root = target / "root"
    mounts.overlay("etcd-lab-postgres", target, (below,))
    try:
        (root / "etc/resolv.conf").write_text(disk.resolvers())
        _install_patroni(root / "opt/patroni", locked)
        run(["chroot", str(root), "sh"], stdin=_CUSTOMIZE)
    finally:
        mounts.unmount_below(root)


def _install_patroni(target: Path, locked: str) -> None:
    run(
        [
            *("uv", "pip", "install", "--quiet", "--require-hashes", "--no-deps"),
            *("--python", sys.executable, "--python-version", _PYTHON),
            *("--python-platform", f"{platform.machine()}-manylinux_2_28"),
            *("--target", str(target), "--requirement", "-"),
        ],
        stdin=locked,
        # A mirror may have a certificate that only this machine trusts.
        extra_environment={"UV_SYSTEM_CERTS": "true"},
    )
