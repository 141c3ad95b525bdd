"""`etcd-cluster checksums` prints what a release's SHA256SUMS has, and nothing else."""

import os
import re

import pytest
import yaml

from etcd_component import EtcdClusterArgs
from etcd_component.advice.terms import Terms
from etcd_component.advice.text import render
from etcd_component.model import releases
from tests.support.servers.cloud import serving
from tests.unit.cli.stacks import run

SUMS = {"amd64": "1" * 64, "arm64": "b" * 64}
AMD64, ARM64 = (f"{sum_}  etcd-v3.6.99-linux-{arch}.tar.gz\n" for arch, sum_ in SUMS.items())
FILE = AMD64 + ARM64 + ARM64.replace("arm64", "s390x")


@pytest.fixture
def command(monkeypatch, capsys):
    """Runs it with a server on loopback in place of GitHub."""
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)

    def printed(line="3.6.99", text=FILE, status=200, headers=()):
        with serving(lambda *_: (status, dict(headers), text.encode())) as url:
            monkeypatch.setattr(releases, "checksums_url", lambda _: url)
            return run("checksums", *line.split())[0], *capsys.readouterr()

    return printed


def advised(fix):
    return re.search("`etcd-cluster checksums (.*?)`", fix)[1]


def test_the_refusal_of_an_unknown_release_names_the_command_that_ends_it(command, errors):
    group = {"hosts": {"10.10.10.10": {"etcd_seq": 1}}, "vars": {"etcd_version": "3.6.99"}}
    (error,) = errors({"etcd": group})
    lines = yaml.safe_load(command(advised(error.fix))[1])
    assert lines == {"etcd_version": "3.6.99", "etcd_archive_sha256": SUMS}
    assert not errors({"etcd": group | {"vars": lines}})

    arguments = command(advised(render(error.fix, Terms.ARGUMENTS)))[1]
    args = eval(f"Args(nodes=[], {arguments})", {"Args": EtcdClusterArgs})
    assert (args.version, args.archive_sha256) == ("3.6.99", SUMS)


@pytest.mark.parametrize(
    ("given", "reason"),
    [
        ({"status": 404}, "does not have this release"),
        ({"text": "<html>"}, "no checksum of an etcd release"),
        ({"text": FILE[1:]}, "damaged"),
        ({"text": FILE + AMD64.replace("1", "2")}, "contradicts"),
        ({"text": FILE + " " * (5 << 20)}, "too large"),
        ({"text": AMD64, "headers": {"Content-Length": len(FILE)}}, "interrupted"),
        ({"line": "3.6.14"}, "no checksum of etcd 3.6.14"),
        ({"line": "3.6"}, "minor version"),
        ({"line": "3.6.99 --from missing"}, "missing cannot be read"),
        ({"line": "3.6.99 --from file:///missing"}, "or a path"),
        ({"line": "3.6.99 --proxy http://me:hidden@a.invalid:1"}, "takes no login"),
    ],
)
def test_no_line_is_printed_from_an_unusable_source(command, given, reason):
    status, out, err = command(**given)
    assert (status, out) == (1, "")
    assert reason in err
    assert "hidden" not in err


def test_the_checksums_of_the_package_are_compared_but_never_filled_in(command, tmp_path):
    (tmp_path / "sums").write_text(AMD64.replace("3.6.99", "3.6.14"))
    _, out, err = command(f"v3.6.14 --from {tmp_path}/sums")
    assert yaml.safe_load(out)["etcd_archive_sha256"] == {"amd64": SUMS["amd64"]}
    assert "another checksum for the official amd64" in err
    assert "no checksum for arm64" in err


def test_the_proxy_is_that_of_the_flag_or_else_of_the_environment(command, monkeypatch):
    with serving(lambda *_: (407, {}, b"")) as proxy:
        monkeypatch.setenv("http_proxy", proxy.replace("//", "//me:hidden@"))
        assert f"the proxy {proxy} rejects the login" in command()[2]
        monkeypatch.setenv("no_proxy", "127.0.0.1")
        assert command()[0] == 0
        assert "requires a login" in command(f"3.6.99 --proxy {proxy}")[2]


def test_an_unusable_proxy_is_named_without_its_login(command, monkeypatch):
    monkeypatch.setenv("http_proxy", "socks5://me:hidden@a.invalid:1080")
    _, _, err = command()
    assert "http_proxy is not usable" in err
    assert "hidden" not in err
