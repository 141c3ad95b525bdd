"""Command `archive-check` begins the download of etcd, and changes nothing."""

import base64
import gzip

import pytest

from etcd_component.agent.commands import NODE
from etcd_component.agent.runtime.frame import Run
from etcd_component.agent.system.waits import Waits
from etcd_component.shared.io.output import Refusal
from tests.support.servers.cloud import serving
from tests.unit.agent.fake_cluster import VERSION


def check(version="3.6.99", stdin="", **options):
    command = NODE.commands["archive-check"]
    given = command.options(version=version, **options)
    command.load()(Run(NODE, "archive-check", command, given, Waits(), (), [stdin]))


def test_the_archive_of_this_machine_is_requested_through_the_proxy(joined):
    requests, before = [], joined.contents()

    def proxy(request, _):
        requests.append((request.path, request.headers["Proxy-Authorization"]))
        return 200, {}, gzip.compress(b"etcd")

    with serving(proxy) as url:
        check(url="http://mirror.invalid/{version}/{arch}", proxy=url, stdin="me:pw")
    login = base64.b64encode(b"me:pw").decode()
    assert requests == [("http://mirror.invalid/3.6.99/amd64", f"Basic {login}")]
    assert joined.contents() == before


@pytest.mark.parametrize(("status", "reason"), [(404, "answers 404"), (200, "not a .tar.gz")])
def test_a_mirror_without_the_archive_is_refused_unless_the_release_is_here(
    joined, status, reason, capsys
):
    with serving(lambda *_: (status, {}, b"<html>")) as url:
        with pytest.raises(Refusal, match=f"{reason}.*set etcd_archive_url"):
            check(url=url)
        assert "available" not in capsys.readouterr().out
        check(VERSION, url=url)
    assert capsys.readouterr().out == '{"available": true}\n'
