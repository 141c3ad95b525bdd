"""What a bucket is asked after each kind of answer. `tests/backup` has real servers."""

import time
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from etcd_component.shared.backups.stores import AlreadyThere, DeleteDenied, Locked, StoreError
from etcd_component.shared.backups.stores.s3.client import Patience
from etcd_component.shared.backups.stores.s3.signature import S3Credentials
from etcd_component.shared.backups.stores.s3.temporary import NoRole, TemporaryCredentials
from tests.support.servers.cloud import serving
from tests.unit.shared.backups.stores import open_store


def success(body="", headers=None):
    return 200, headers or {}, f"<R>{body}</R>".encode()


def error(status, code):
    return status, {}, f"<Error><Code>{code}</Code></Error>".encode()


OK, DENIED, GONE = success(), error(403, "AccessDenied"), error(404, "NoSuchBucket")
INVALID = error(400, "InvalidArgument")


@pytest.fixture
def bucket(tmp_path):
    """Return a bucket that gives its `answers`, then accepts all, and records the `methods`."""
    fake = SimpleNamespace(answers=[], methods=[], headers={}, source=tmp_path / "source")
    fake.source.write_text("content")

    def answer(request, _body):
        fake.methods.append(request.command)
        fake.headers[request.command] = request.headers
        return fake.answers.pop(0) if fake.answers else OK

    with serving(answer) as url:
        fake.store = open_store(url, answer=60)
        yield fake


def test_an_object_is_not_replaced_on_a_server_that_ignores_conditions(bucket):
    bucket.answers = [success("<Contents><Key>one</Key><Size>1</Size></Contents>")]
    with pytest.raises(AlreadyThere):
        bucket.store.put("one", bucket.source)
    assert bucket.methods == ["GET"]


def test_a_file_that_cannot_be_read_does_not_count_as_stored(bucket):
    bucket.source.unlink()
    with pytest.raises(StoreError, match="source cannot be read"):
        bucket.store.put("one", bucket.source)
    assert bucket.methods == ["GET"]


@pytest.mark.parametrize(
    ("largest_whole", "answers", "message", "methods"),
    [
        (99, [DENIED], "grant it s3:PutObject", ["PUT"]),
        (99, [GONE, GONE], "has no bucket", ["PUT", "HEAD"]),
        (1, [INVALID], "InvalidArgument", ["POST"]),
    ],
)
def test_a_rejected_upload_is_not_tried_another_way(
    bucket, largest_whole, answers, message, methods
):
    bucket.answers = [OK, *answers]
    with pytest.raises(StoreError, match=message):
        replace(bucket.store, largest_whole=largest_whole).put("one", bucket.source)
    assert bucket.methods == ["GET", *methods]


@pytest.mark.parametrize(
    ("answer", "message"),
    [(DENIED, "grant it s3:GetObject"), (success("", {"Content-Length": "99"}), "cannot be used")],
)
def test_a_denied_or_truncated_download_leaves_no_file(bucket, tmp_path, answer, message):
    bucket.answers = [answer] * 4
    with pytest.raises(StoreError, match=message):
        bucket.store.get("one", tmp_path / "copy")
    assert not (tmp_path / "copy").exists()


@pytest.mark.parametrize(
    ("head", "methods"),
    [(GONE, ["HEAD"]), (success("", {"x-amz-version-id": "1"}), ["HEAD", "DELETE"])],
)
def test_an_object_that_is_gone_gets_no_delete_marker(bucket, head, methods):
    bucket.answers = [head]
    bucket.store.remove("one")
    assert bucket.methods == methods


@pytest.mark.parametrize(
    "lock",
    [{"x-amz-object-lock-retain-until-date": "2999-01-01"}, {"x-amz-object-lock-legal-hold": "ON"}],
)
def test_a_locked_version_is_not_hidden_by_a_delete_marker(bucket, lock):
    bucket.answers = [success("", {"x-amz-version-id": "1", **lock}), DENIED]
    with pytest.raises(Locked):
        bucket.store.remove("one")
    assert bucket.methods == ["HEAD", "DELETE"]


@pytest.mark.parametrize(
    ("answers", "kind", "message"),
    [
        ([DENIED], StoreError, "grant it s3:GetObject"),
        ([OK, DENIED], DeleteDenied, "grant it s3:DeleteObject"),
        ([OK, INVALID], StoreError, "InvalidArgument"),
    ],
)
def test_an_object_that_stays_does_not_count_as_deleted(bucket, answers, kind, message):
    bucket.answers = [*answers]
    with pytest.raises(kind, match=message):
        bucket.store.remove("one")


def upload(begun):
    return success(f"<Upload><Key>one</Key><Initiated>{begun}</Initiated></Upload>")


@pytest.mark.parametrize(("prefix", "is_own"), [("", False), ("etcd/", True)])
def test_an_old_upload_of_somebody_else_is_not_aborted(bucket, prefix, is_own):
    bucket.answers = [upload("2020-01-01T00:00:00Z")]
    replace(bucket.store, prefix=prefix).clean_up(lambda _: is_own)
    assert bucket.methods == ["GET"]


def test_only_an_old_upload_is_aborted_and_a_denial_is_reported(bucket):
    for begun in ("", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())):
        bucket.answers = [upload(begun)]
        bucket.store.clean_up(lambda name: name == "one")
    assert bucket.methods == ["GET", "GET"]
    bucket.answers = [upload("2020-01-01T00:00:00Z"), DENIED]
    with pytest.raises(StoreError, match="grant it s3:AbortMultipartUpload"):
        bucket.store.clean_up(lambda name: name == "one")


# ---- temporary credentials


def with_role(store, fetch, new_role=0):
    role = TemporaryCredentials("the role", fetch, may_be_new=True)
    patience = Patience(pause=0, new_role=new_role)
    return replace(store, bucket=replace(store.bucket, credentials=role, patience=patience))


def test_an_error_that_is_not_about_the_role_is_not_waited_out(bucket):
    bucket.answers = [GONE]
    fetch = [S3Credentials("a", "s", token) for token in "12"].pop
    with pytest.raises(StoreError, match="has no bucket"):
        with_role(bucket.store, fetch, new_role=60).files()
    assert bucket.methods == ["GET"]


def test_a_denied_request_is_not_repeated_with_the_same_credentials(bucket):
    bucket.answers = [DENIED]
    with pytest.raises(StoreError, match="the role is denied access"):
        with_role(bucket.store, lambda: S3Credentials("a", "s", "t")).files()
    assert bucket.methods == ["GET"]


def test_a_role_that_is_missing_after_the_wait_is_not_awaited_again(bucket):
    fetch = Mock(side_effect=[NoRole("attach a profile"), S3Credentials("a", "s", "t")])
    with pytest.raises(StoreError, match="attach a profile"):
        with_role(bucket.store, fetch).files()
    assert bucket.methods == []


def test_a_lock_is_recognized_without_the_permission_to_read_it(bucket):
    error = b"<Error><Code>AccessDenied</Code><Message>Protected by Object Lock</Message></Error>"
    bucket.answers = [success("", {"x-amz-version-id": "1"}), (403, {}, error)]
    with pytest.raises(Locked):
        bucket.store.remove("one")


def test_fixed_keys_that_were_rejected_are_not_tried_again(bucket):
    bucket.answers = [(403, {}, b"<Error><Code>InvalidAccessKeyId</Code></Error>")]
    with pytest.raises(StoreError):
        bucket.store.files()
    assert bucket.methods == ["GET"]


@pytest.mark.parametrize(("days", "mode"), [(0, None), (7, "GOVERNANCE")])
def test_an_object_is_locked_only_on_request(bucket, days, mode):
    replace(bucket.store, lock_days=days).put("one", bucket.source)
    assert bucket.headers["PUT"]["x-amz-object-lock-mode"] == mode
