"""Temporary credentials, with an S3 server behind a mock that lets session tokens expire."""

import json
from dataclasses import replace
from types import SimpleNamespace

import pytest

from etcd_component.agent.backup import show
from etcd_component.shared.backups.stores import StoreError
from etcd_component.shared.backups.stores.s3 import instance_role
from etcd_component.shared.io.output import Refusal
from tests.backup.s3_stores import QUICK, bucket, intercepted, opened, source, unfinished_uploads
from tests.support.running.waiting import NEVER
from tests.support.servers.cloud import TOKEN, Role, serving
from tests.support.servers.loopback import only_loopback

__all__ = ["bucket", "only_loopback", "source"]


@pytest.fixture
def role(monkeypatch):
    # A request that timed out would be repeated, and the role would count it twice.
    monkeypatch.setattr(instance_role, "_SECONDS", NEVER)
    return Role()


@pytest.fixture
def open_with(role, s3_server, bucket, tmp_path):
    """Opens a store that is given all three sources, of which it must use one."""
    with serving(role.metadata) as metadata, serving(role.in_front_of(s3_server)) as url:
        sources = {"metadata_url": metadata, "credential_process": f"cat {tmp_path}/printed"}
        yield lambda kind: opened(s3_server, bucket, url=url, credentials=kind, **sources)


@pytest.mark.parametrize("kind", ["instance_role", "process"])
@pytest.mark.parametrize(
    "expiry", [(400, "ExpiredToken"), (403, "InvalidAccessKeyId"), (403, "AccessDenied")]
)
def test_credentials_may_expire_before_every_request(role, open_with, source, kind, expiry):
    def expire(_):
        role.generation += 1
        source.with_name("printed").write_text(role.printed)

    role.expiry, store = expiry, intercepted(open_with(kind), expire)
    store.put("large", source)
    assert role.refused == ["POST", "PUT", "PUT", "PUT", "POST"]
    store.get("large", source.with_name("fetched"))
    assert source.with_name("fetched").read_bytes() == source.read_bytes()
    store.remove("large")
    assert role.refused[5:] == ["GET", "HEAD", "DELETE"]
    assert store.files() == {}


def test_an_upload_is_aborted_with_new_credentials(role, open_with, source):
    def interrupt(request):
        if request.query.get("partNumber") == "2":
            role.generation += 1
            raise KeyboardInterrupt

    store = open_with("instance_role")
    with pytest.raises(KeyboardInterrupt):
        intercepted(store, interrupt).put("large", source)
    assert role.refused == ["DELETE"]
    assert unfinished_uploads(store) == 0


def test_valid_credentials_are_fetched_once_and_only_when_needed(role, open_with, source):
    store = open_with("instance_role")
    assert role.issued == 0
    store.put("large", source)
    assert role.issued == 1


def test_credentials_that_only_this_clock_finds_expired_are_used(role, open_with):
    role.lifetime = -600
    assert open_with("instance_role").files() == {}


def test_a_new_role_is_awaited_but_a_later_denial_is_not(role, open_with):
    role.missing_for = role.denied_for = 6
    store = open_with("instance_role")
    assert store.files() == {}
    role.denied_for = 3
    with pytest.raises(StoreError, match=r"the instance role is denied .* grant it s3:ListBucket"):
        store.files()


def test_a_listing_for_a_person_asks_for_a_missing_role_once(role):
    role.missing_for = 2
    with serving(role.metadata) as url:
        target = {"kind": "s3", "url": url, "bucket": "b"}
        target |= {"credentials": "instance_role", "metadata_url": url}
        run = SimpleNamespace(options=SimpleNamespace(directory=""), stdin=json.dumps(target))
        with pytest.raises(Refusal, match="attach an instance profile"):
            show.files(run)
    assert role.missing_for == 1


def test_a_role_that_is_briefly_missing_at_a_renewal_is_asked_for_again(role, open_with):
    store = open_with("instance_role")
    store.files()
    role.generation, role.missing_for = 2, 2
    assert store.files() == {}


def test_no_source_is_a_fallback_for_another(role, open_with, tmp_path):
    with pytest.raises(StoreError, match="cat ended with status 1"):
        open_with("process").files()
    (tmp_path / "printed").write_text(role.printed)
    with pytest.raises(StoreError, match="access key backup has expired"):
        open_with("keys").files()
    role.missing_for, store = 100, open_with("instance_role")
    store = replace(store, bucket=replace(store.bucket, patience=replace(QUICK, new_role=0.05)))
    with pytest.raises(StoreError, match="attach an instance profile"):
        store.files()
    assert (role.issued, role.refused) == (0, ["GET"])


def test_a_source_that_keeps_expired_credentials_is_named(role, open_with, tmp_path):
    (tmp_path / "printed").write_text(role.printed)
    role.generation += 1
    with pytest.raises(StoreError, match=r"of the credential process \(ExpiredToken\)") as caught:
        open_with("process").files()
    assert TOKEN not in str(caught.value)
