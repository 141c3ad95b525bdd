"""Installation of etcd from archives, uploads, preinstalled binaries and packages."""

from __future__ import annotations

import contextlib
import socket
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import replace

import pytest

from dev.lab import Lab
from dev.waiting import eventually
from tests.node.conftest import SUBNET
from tests.node.members import VERSION, Members, credentials
from tests.node.reuse import reused

DIRECTORY = f"/opt/etcd/versions/{VERSION}"


def claimed(lab: Lab) -> Members:
    """A machine with the node program and without etcd."""
    members = Members(lab, 1)
    members.send_program(1)
    members.claim(1)
    return members


@pytest.fixture
def single(nodes: Lab) -> Members:
    return claimed(nodes)


@pytest.fixture
def empty(lab: Lab, request: pytest.FixtureRequest) -> Members:
    """Like `single`, but shared by tests that install nothing."""
    return replace(reused(request, lambda: claimed(lab)))


def installed_versions(members: Members) -> list[str]:
    return members.shell(1, "ls -A /opt/etcd/versions", check=False).split()


def fetch(members: Members) -> str:
    """Download the release to a file on the node; return its path."""
    url = members.lab.archive_url.replace("{version}", VERSION).replace("{arch}", "amd64")
    members.shell(1, f"curl -fsS -o /var/tmp/etcd-test.tar.gz {url}")
    return "/var/tmp/etcd-test.tar.gz"


def test_archive_is_installed_once_and_beside_other_versions(single: Members) -> None:
    assert f"etcd {VERSION} is installed in {DIRECTORY}" in single.put_binary(1).stdout
    assert single.shell(1, f"ls {DIRECTORY}/bin").split() == ["etcd", "etcdctl", "etcdutl"]
    assert (
        single.shell(1, f"stat -c '%U %a' {DIRECTORY} {DIRECTORY}/bin/etcd").split("\n")
        == ["root 755"] * 2
    )
    again = single.put_binary(
        1, "--url", f"http://{SUBNET}.1:1/nothing", "--sha256-amd64", single.sha256()
    )
    assert "is already installed" in again.stdout
    single.version = "3.7.5"
    single.put_binary(1)
    assert installed_versions(single) == [VERSION, "3.7.5"]


def test_archive_with_wrong_checksum_is_refused(empty: Members) -> None:
    wrong = "0" * 64
    refused = empty.put_binary(
        1, "--url", empty.lab.archive_url, "--sha256-amd64", wrong, check=False
    )
    assert refused.returncode == 1
    assert f"SHA-256 is {empty.sha256()}, expected {wrong}; nothing was" in refused.stderr
    assert installed_versions(empty) == []


@pytest.mark.slow
def test_archive_without_known_checksum_is_not_downloaded(empty: Members) -> None:
    refused = empty.put_binary(1, "--url", f"http://{SUBNET}.1:1/nothing", check=False)
    assert refused.returncode == 1
    assert "no checksum of etcd 3.6.16 for amd64 is known" in refused.stderr


@pytest.mark.slow
def test_truncated_archive_is_refused(empty: Members) -> None:
    path = fetch(empty)
    empty.shell(1, f"truncate -s 1000000 {path}")
    checksum = empty.shell(1, f"sha256sum {path}").split()[0]
    refused = empty.put_binary(
        1, "--url", f"file://{path}", "--sha256-amd64", checksum, check=False
    )
    assert refused.returncode == 1
    assert "the archive cannot be unpacked; nothing was installed" in refused.stderr
    assert installed_versions(empty) == []


@pytest.mark.slow
def test_archive_of_another_version_is_refused(empty: Members) -> None:
    path = f"file://{fetch(empty)}"
    empty.version = "3.6.17"
    refused = empty.put_binary(
        1, "--url", path, "--sha256-amd64", empty.sha256(VERSION), check=False
    )
    assert refused.returncode == 1
    assert "the archive contains etcd 3.6.16, not 3.6.17; nothing was installed" in refused.stderr
    assert installed_versions(empty) == []


@pytest.mark.slow
def test_unreachable_mirror_is_reported_without_its_credentials(empty: Members) -> None:
    empty.waits = {"download_retry": 0.1}
    refused = empty.put_binary(
        1,
        "--url",
        f"http://me:hidden@{SUBNET}.1:1/{{arch}}",
        "--sha256-amd64",
        empty.sha256(),
        check=False,
    )
    assert refused.returncode == 1
    assert f"could not fetch http://{SUBNET}.1:1/amd64; nothing was installed" in refused.stderr
    assert "hidden" not in refused.stderr
    assert installed_versions(empty) == []


@contextlib.contextmanager
def mirror(serve: Callable[[socket.socket], None]) -> Iterator[str]:
    """Run a server that passes each connection to `serve`; yield its address."""
    with socket.create_server((f"{SUBNET}.1", 0)) as listener:

        def accept() -> None:
            with contextlib.suppress(OSError):
                while True:
                    threading.Thread(
                        target=serve, args=(listener.accept()[0],), daemon=True
                    ).start()

        threading.Thread(target=accept, daemon=True).start()
        yield "{}:{}".format(*listener.getsockname())
        listener.shutdown(socket.SHUT_RDWR)


def stall(line: socket.socket) -> None:
    """Send the beginning of a response and then nothing more."""
    line.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 25000000\r\n\r\nbeginning")
    with contextlib.suppress(OSError):
        while line.recv(1 << 16):
            pass


def trickle(line: socket.socket) -> None:
    line.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
    with contextlib.suppress(OSError):
        while True:
            line.sendall(b"a few bytes")
            time.sleep(0.2)


def never_end(line: socket.socket) -> None:
    line.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
    with contextlib.suppress(OSError):
        while True:
            line.sendall(bytes(1 << 20))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("serve", "reason"),
    [
        (stall, "no data received for 2 s"),
        (trickle, "the transfer is too slow"),
        (never_end, "the file exceeds 200 MiB"),
    ],
)
def test_download_from_a_stalled_or_endless_mirror_is_aborted(
    empty: Members, serve: Callable[[socket.socket], None], reason: str
) -> None:
    empty.waits = {"download_stall": 2, "download_slow": 3}
    start = time.monotonic()
    with mirror(serve) as address:
        refused = empty.put_binary(
            *(1, "--url", f"http://me:hidden@{address}/a", "--sha256-amd64", empty.sha256()),
            check=False,
        )
    assert refused.returncode == 1
    assert f"could not fetch http://{address}/a; nothing was installed: {reason}" in refused.stderr
    assert "hidden" not in refused.stdout + refused.stderr
    assert time.monotonic() - start < 30
    assert empty.shell(1, "ls -A /opt/etcd/versions") == ""


@pytest.mark.slow
def test_installation_keeps_foreign_files_in_the_version_directory(single: Members) -> None:
    single.shell(
        1,
        f"mkdir -p {DIRECTORY}/bin {DIRECTORY}/doc; cd {DIRECTORY}; echo theirs | tee doc/a bin/b",
    )
    output = single.put_binary(1).stdout
    assert f"other files in {DIRECTORY} were kept: bin/b doc/a" in output
    assert single.shell(1, f"ls {DIRECTORY}/bin {DIRECTORY}/doc").split() == [
        *(f"{DIRECTORY}/bin:", "b", "etcd", "etcdctl", "etcdutl"),
        *(f"{DIRECTORY}/doc:", "a"),
    ]
    # A switch to preinstalled binaries does not delete them either.
    single.shell(1, f"cp {DIRECTORY}/bin/etcd* /usr/local/bin")
    refused = single.put_binary(1, "--method", "preinstalled", check=False)
    assert f"{DIRECTORY} has files that etcd-node did not create" in refused.stderr
    assert single.shell(1, f"ls {DIRECTORY}/bin").split() == [
        "b",
        "etcd",
        "etcdctl",
        "etcdutl",
    ]


def test_uploaded_archive_is_installed(single: Members) -> None:
    options = ["--method", "upload", "--sha256-amd64", single.sha256(), "--archive"]
    missing = single.put_binary(1, *options, "/var/tmp/etcd-test.tar.gz", check=False)
    assert missing.returncode == 1
    assert (
        "the uploaded archive /var/tmp/etcd-test.tar.gz is no longer on this machine"
        in missing.stderr
    )

    assert "is installed" in single.put_binary(1, *options, fetch(single)).stdout


@pytest.mark.slow
def test_preinstalled_binaries_are_used_if_their_version_matches(single: Members) -> None:
    missing = single.put_binary(1, "--method", "preinstalled", check=False)
    assert missing.returncode == 1
    assert "this machine has no etcd, but etcd_version is 3.6.16" in missing.stderr

    single.put_binary(1)
    single.shell(1, f"cp {DIRECTORY}/bin/* /usr/local/bin && rm -rf /opt/etcd")
    assert "machine's own" in single.put_binary(1, "--method", "preinstalled").stdout
    assert single.shell(1, f"readlink {DIRECTORY}/bin/etcd") == "/usr/local/bin/etcd"

    single.version = "3.7.5"
    other = single.put_binary(1, "--method", "preinstalled", check=False)
    assert (
        "this machine has etcd 3.6.16, but etcd_version is 3.7.5; set etcd_version to 3.6.16"
        in other.stderr
    )


# ---- the distribution's package

_CREATE_REPOSITORY = r"""set -eu
rm -rf /srv/repository && mkdir -p /srv/repository && cd /srv/repository
for package in etcd-server etcd-client; do
  mkdir -p $package/DEBIAN
  cat >$package/DEBIAN/control <<END
Package: $package
Version: $1
Architecture: amd64
Maintainer: tests <tests@example.org>
Description: etcd
END
done
mkdir -p etcd-server/usr/bin etcd-server/lib/systemd/system etcd-client/usr/bin
cp /opt/etcd/versions/3.6.16/bin/etcd etcd-server/usr/bin
cp /opt/etcd/versions/3.6.16/bin/etcdctl /opt/etcd/versions/3.6.16/bin/etcdutl etcd-client/usr/bin
cat >etcd-server/lib/systemd/system/etcd.service <<'END'
[Service]
Type=notify
ExecStart=/usr/bin/etcd --data-dir /var/lib/etcd/default
[Install]
WantedBy=multi-user.target
END
cat >etcd-server/DEBIAN/postinst <<'END'
#!/bin/sh
# As debhelper writes it.
set -e
if deb-systemd-helper --quiet was-enabled etcd.service; then
  deb-systemd-helper enable etcd.service >/dev/null || true
fi
[ ! -e /srv/repository/slowly ] || sleep 300
systemctl daemon-reload
if [ -n "$2" ]; then action=restart; else action=start; fi
deb-systemd-invoke $action etcd.service
deb-systemd-invoke start other.service || true
END
chmod 755 etcd-server/DEBIAN/postinst
for package in etcd-server etcd-client; do
  dpkg-deb -Znone --build $package $package.deb >/dev/null
  cat $package/DEBIAN/control
  printf 'Filename: ./%s.deb\nSize: %s\nSHA256: %s\n\n' \
    $package "$(stat -c %s $package.deb)" "$(sha256sum $package.deb | cut -d' ' -f1)"
done >Packages
echo 'deb [trusted=yes] file:/srv/repository ./' >/srv/repository.list
cat >/etc/apt/apt.conf.d/99-tests <<'END'
Dir::Etc::sourcelist "/srv/repository.list";
Dir::Etc::sourceparts "-";
END
rm -rf /opt/etcd
"""


@pytest.fixture
def packaged(single: Members) -> Members:
    single.put_binary(1)
    return single


def packaged_service_never_ran(members: Members) -> bool:
    """Whether the package's own etcd.service has never run and does not start at boot."""
    active = members.shell(1, "systemctl is-active etcd", check=False)
    enabled = members.shell(1, "systemctl is-enabled etcd", check=False)
    data = members.shell(1, "ls -A /var/lib/etcd", check=False)
    links = members.shell(1, "ls /etc/systemd/system/*.wants/etcd.service", check=False)
    return (active, enabled, data, links) == ("inactive", "disabled", "", "")


@pytest.mark.slow
def test_killed_package_installation_is_completed_by_the_next_run(packaged: Members) -> None:
    packaged.shell(1, f"set -- 3.6.16-1; {_CREATE_REPOSITORY}")
    packaged.shell(1, "touch /srv/repository/slowly")
    options = ("--version", VERSION, "--method", "package")
    running = packaged.begin(1, "binary", *options, stdin=credentials())
    eventually(
        "the package is being installed",
        lambda: packaged.shell(1, "pgrep -f 'sleep 30[0]'", check=False),
    )
    for pattern in ("[e]tcd-node binary", "[a]pt-get", "[d]pkg", "sleep 30[0]", "[p]ostinst"):
        packaged.shell(1, f"pkill -9 -f '{pattern}'", check=False)
    running.wait()
    status = "dpkg-query -W -f '${db:Status-Status}' etcd-server"
    assert packaged.shell(1, status) == "half-configured"
    assert packaged.shell(1, "ls /usr/sbin/policy-rc.d", check=False) == ""
    assert packaged_service_never_ran(packaged)

    packaged.shell(1, "rm /srv/repository/slowly")
    packaged.put_binary(1, "--method", "package")
    assert packaged.shell(1, status) == "installed"
    assert "etcd-server" in packaged.shell(1, "apt-mark showhold")
    assert packaged_service_never_ran(packaged)
    assert installed_versions(packaged) == [VERSION, "package"]


_CREATE_OTHER_SERVICE = r"""
cat >/run/systemd/system/other.service <<'END'
[Service]
Type=oneshot
ExecStart=/bin/sh -c 'echo started >>/run/other'
[Install]
WantedBy=multi-user.target
END
printf '#!/bin/sh\necho "$*" >>/run/policy\nexit %s\n' "$1" >/usr/sbin/policy-rc.d
chmod 755 /usr/sbin/policy-rc.d
systemctl daemon-reload
systemctl enable -q other.service
"""

_DELETE_OTHER_SERVICE = r"""
systemctl disable -q other.service
rm -f /run/policy /run/other /run/systemd/system/other.service /usr/sbin/policy-rc.d
"""


@pytest.mark.slow
@pytest.mark.parametrize(("policy", "started"), [(0, "started"), (101, "")])
def test_package_installation_applies_policy_rc_d_to_other_services(
    packaged: Members, policy: int, started: str
) -> None:
    packaged.shell(1, f"set -- 3.6.16-1; {_CREATE_REPOSITORY}")
    packaged.shell(1, f"set -- {policy}; {_CREATE_OTHER_SERVICE}")
    try:
        packaged.put_binary(1, "--method", "package")
        assert packaged.shell(1, "cat /run/other", check=False) == started
        assert packaged.shell(1, "cat /run/policy") == "other.service start"
        assert f"exit {policy}" in packaged.shell(1, "cat /usr/sbin/policy-rc.d")
        assert packaged_service_never_ran(packaged)
    finally:
        packaged.shell(1, _DELETE_OTHER_SERVICE)


@pytest.mark.slow
def test_only_a_package_of_the_version_is_installed_and_its_service_never_starts(
    packaged: Members,
) -> None:
    """Otherwise the package would start a separate cluster on the same ports."""
    packaged.shell(1, f"set -- 3.6.16-1; {_CREATE_REPOSITORY}")
    packaged.version = "3.7.5"
    refused = packaged.put_binary(1, "--method", "package", check=False)
    assert refused.returncode == 1
    assert "offers etcd-server 3.6.16-1, but etcd_version is 3.7.5; nothing was" in refused.stderr
    assert packaged.shell(1, "ls /usr/bin/etcd*", check=False) == ""

    packaged.version = VERSION
    done = packaged.put_binary(1, "--method", "package")

    assert "machine's own (package)" in done.stdout
    assert packaged.shell(1, "ls -A /var/lib/etcd", check=False) == ""
    assert packaged.shell(1, "systemctl is-active etcd", check=False) == "inactive"
    assert packaged.shell(1, "systemctl is-enabled etcd", check=False) == "disabled"
    assert packaged.shell(1, "ls /usr/sbin/policy-rc.d", check=False) == ""
    assert "etcd-server" in packaged.shell(1, "apt-mark showhold")

    packaged.put_certificate(1)
    packaged.put_config(1)
    packaged.join(1, founders=[1])
    assert packaged.roles() == {"etcd-1": "voter"}
    assert "already installed" in packaged.put_binary(1, "--method", "package").stdout
    packaged.uninstall(1, "--remove-data", "--remove-software")
    assert packaged.shell(1, "ls /usr/bin/etcd*", check=False) == ""
