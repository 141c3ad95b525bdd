"""The sources of temporary credentials, and when they are asked."""

import json
import math
import shlex
import socket
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from etcd_component.shared.backups.stores import StoreError, s3
from etcd_component.shared.backups.stores.s3 import command, instance_role, temporary
from etcd_component.shared.backups.stores.s3.client import Patience
from etcd_component.shared.backups.stores.s3.signature import S3Credentials
from etcd_component.shared.machine import scratch
from tests.support.servers.cloud import ROLES, TOKEN, Role, serving
from tests.support.servers.ports import closed_port

KEYS = {"Version": 1, "AccessKeyId": "a", "SecretAccessKey": "hunter2"}


def printing(**fields):
    return shlex.join(["echo", json.dumps(KEYS | fields)])


def test_credentials_are_renewed_early_and_kept_while_the_source_is_down(monkeypatch):
    first, second = S3Credentials("a", "s", "t", 1000), S3Credentials("b", "s", "t", 5000)
    fetch = Mock(side_effect=[first, StoreError("down"), second, StoreError("down")])
    source = temporary.TemporaryCredentials("it", fetch)

    def at(now):
        clock = SimpleNamespace(time=lambda: now, monotonic=lambda: now + 77)
        monkeypatch.setattr(temporary, "time", clock)
        return source.current().access_key, fetch.call_count

    expected = {0: ("a", 1), 759: ("a", 1), 760: ("a", 2), 789: ("a", 2), 790: ("b", 3)}
    assert {now: at(now) for now in expected} == expected
    source.discard()
    with pytest.raises(StoreError, match="down"):
        source.current()


@pytest.mark.parametrize(
    ("text", "seconds"),
    [
        (None, math.inf),
        ("1970-01-02T00:00:00Z", 86400),
        ("1970-01-02T00:00:00.123456789Z", 86400),
        ("1970-01-02T05:30:00+05:30", 86400),
        ("1970-01-01T23:00:00-0100", 86400),
        ("1970-01-02T00:00:00UTC", 86400),
        ("1970-01-02 00:00:00 +0000 UTC", 86400),
        ("1970-01-02T01:00+01", 86400),
        ("19700102T000000Z", 86400),
        *((other, math.inf) for other in ("2 Jan 2030", "2030-13-01T00:00:00Z", 1900000000, [1])),
    ],
)
def test_the_expiration_is_read(text, seconds):
    assert command.fetch(printing(Expiration=text)) == S3Credentials("a", "hunter2", "", seconds)


@pytest.mark.parametrize(
    ("is_in_time", "status", "message"), [(False, 0, "did not end"), (True, 3, "status 3")]
)
def test_keys_of_a_late_or_failed_command_are_not_used(monkeypatch, is_in_time, status, message):
    readable = ["its output"] if is_in_time else []
    monkeypatch.setattr("select.select", Mock(side_effect=[(readable, [], [])] * 9))
    with pytest.raises(StoreError, match=message):
        command.fetch(shlex.join(["sh", "-c", f"{printing()}; exit {status}"]))


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("/nonexistent hunter2", "cannot be started .No such file"),
        ("/etc/passwd", "cannot be started .Permission denied"),
        ("sh -c 'echo hunter2; echo hunter2 >&2; exit 3'", "ended with status 3"),
        ("echo hunter2", "not one JSON object"),
        ("echo []", "not one JSON object"),
        ("cat", "not one JSON object"),
        ("yes hunter2", "more than 64 KiB"),
        (printing(Version=2), "Version is not 1"),
        (printing(AccessKeyId=None), "AccessKeyId is missing"),
        (printing(SessionToken="hunter2\n"), "SessionToken is missing, or is not"),
    ],
)
def test_a_failing_command_is_explained_without_its_output(line, message, capfd):
    with pytest.raises(StoreError, match=message) as caught:
        command.fetch(line)
    assert "hunter2" not in f"{caught.value}{capfd.readouterr()}"


@pytest.mark.parametrize("script", ["sleep 999", "exec >&-; sleep 999", "sleep 999 &"])
def test_a_command_that_hangs_is_ended(script):
    with pytest.raises(StoreError, match=r"did not end within 0\.2 s"):
        command.fetch(f"sh -c '{script}'", seconds=0.2)


def test_only_off_the_nodes_a_command_gets_the_callers_environment(monkeypatch):
    monkeypatch.setenv("PROFILE", "mine")
    template = json.dumps(KEYS | {"AccessKeyId": "%s"})
    line = shlex.join(["sh", "-c", 'printf "$0" "${PROFILE:-none}"', template])
    assert command.fetch(line).access_key == "none"
    assert command.fetch(line, on_node=False).access_key == "mine"


@pytest.mark.parametrize(
    ("path", "reply", "message"),
    [
        ("/latest/api/token", (403, {}, b""), "status 403: enable IMDSv2"),
        ("/latest/api/token", (404, {}, b""), "status 404: enable IMDSv2"),
        ("/latest/api/token", (200, {}, b"<p>a hunter2</p>"), "not a session token"),
        (ROLES, (302, {"Location": "/elsewhere"}, b""), "status 302"),
        (ROLES, (200, {}, b""), "attach an instance profile"),
        (ROLES, (200, {}, b"<p>hunter2</p>"), "not a role's name"),
        (f"{ROLES}etcd-node", (200, {}, b"hunter2"), "not one JSON object"),
        (f"{ROLES}etcd-node", (200, {}, Role().document(Code="Denied")), "trust policy"),
    ],
)
def test_a_bad_answer_of_the_metadata_service_is_its_last(path, reply, message):
    asked = []

    def answer(request, body):
        asked.append(request.path)
        return reply if request.path == path else Role().metadata(request, body)

    with serving(answer) as url, pytest.raises(StoreError, match=message) as caught:
        instance_role.fetch(url)
    assert asked[-1] == path
    assert "hunter2" not in str(caught.value)


@pytest.mark.parametrize("path", ["/latest/api/token", ROLES, f"{ROLES}etcd-node"])
@pytest.mark.parametrize(
    "reply",
    [
        (401, {}, b""),
        (200, {"Content-Length": "99"}, b"etc"),
        (200, {"Transfer-Encoding": "chunked"}, b"9\r\netc"),
        (200, {}, b'{"Code": "Succ'),
    ],
)
def test_one_bad_answer_of_the_metadata_service_fails_no_request(path, reply):
    pending = [reply]

    def answer(request, body):
        return pending.pop() if pending and request.path == path else Role().metadata(request, body)

    with serving(answer) as metadata, serving(lambda *_: (200, {}, b"<ListBucketResult/>")) as url:
        store = s3.open_store(
            url=url, bucket="b", credentials="instance_role", metadata_url=metadata
        )
        bucket = replace(store.bucket, patience=Patience(retries=1, pause=0, new_role=0))
        assert replace(store, bucket=bucket).files() == {}
    assert not pending


def test_a_token_that_never_arrives_names_the_hop_limit(monkeypatch):
    monkeypatch.setattr(instance_role, "_SECONDS", 0.2)
    with socket.create_server(("127.0.0.1", 0)) as silent, pytest.raises(StoreError) as caught:
        instance_role.fetch(f"http://127.0.0.1:{silent.getsockname()[1]}")
    assert "--http-put-response-hop-limit 2" in str(caught.value)


@pytest.mark.parametrize("runtime", [".", "not yet created"])
def test_the_home_of_a_command_is_below_the_runtime_directory(runtime, tmp_path, monkeypatch):
    monkeypatch.setattr(scratch.paths, "RUN", tmp_path / runtime)
    template = json.dumps(KEYS | {"AccessKeyId": "%s"})
    home = Path(command.fetch(shlex.join(["sh", "-c", 'printf "$0" "$HOME"', template])).access_key)
    assert home.parent == tmp_path
    assert not home.exists()


def test_a_metadata_service_that_is_down_may_return():
    with pytest.raises(temporary.Unavailable, match=r"connection refused.*metadata_url"):
        instance_role.fetch(f"http://127.0.0.1:{closed_port()}")


def test_a_role_is_never_used_off_the_nodes():
    with serving(Role().metadata) as url, pytest.raises(StoreError, match="no source here"):
        s3.open_store(
            url=url, bucket="b", credentials="instance_role", metadata_url=url, on_node=False
        )


def test_an_error_page_that_repeats_the_token_is_not_shown_with_it():
    source = {"credentials": "process", "credential_process": printing(SessionToken=TOKEN)}
    with serving(lambda *_: (431, {}, f"too long: {TOKEN}".encode())) as url:
        store = s3.open_store(url=url, bucket="b", **source)
        with pytest.raises(StoreError, match="too long") as caught:
            store.files()
    assert TOKEN not in f"{caught.value}{store!r}"
