"""Access keys with the manual's policy, and with less or more, on SeaweedFS over HTTPS."""

from __future__ import annotations

import json
import re
import secrets
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest

from etcd_component.agent.backup import trial
from etcd_component.shared.backups.stores import StoreError, s3
from etcd_component.shared.backups.stores.s3.client import Patience, S3Request
from tests.backup import seaweedfs
from tests.backup.job import back_up
from tests.backup.seaweedfs import ADMIN, SeaweedFs
from tests.support.instructions import documented
from tests.support.servers import proxy

MIB = 1 << 20
DOCUMENTED = documented.s3_policy("backups")


def changed(without: str = "^$", more: tuple[str, ...] = ()) -> str:
    """The manual's policy for all buckets, without the actions that match, and with more."""
    policy = json.loads(documented.s3_policy("*"))
    (statement,) = policy["Statement"]
    kept = [name for name in statement["Action"] if not re.search(without, name)]
    statement["Action"] = [*kept, *more]
    return json.dumps(policy)


POLICIES = {
    "documented": DOCUMENTED,
    "any-bucket": changed(),
    "read-only": changed("Put|Delete|Abort"),
    "no-delete": changed("Delete|Multipart"),
    "versions": changed(more=("s3:DeleteObjectVersion",)),
    "locks": changed(more=("s3:PutObjectRetention", "s3:GetObjectRetention")),
}


@pytest.fixture(scope="module")
def server(weed: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[SeaweedFs]:
    with seaweedfs.running(weed, tmp_path_factory.mktemp("seaweedfs"), POLICIES) as running:
        yield running


@dataclass
class Bucket:
    """A bucket, and what a node does with it."""

    server: SeaweedFs
    work: Path
    name: str

    def store(self, key: str, **settings: Any) -> s3.S3Store:
        return s3.open_store(**self.server.target(self.name, key, prefix="etcd/", **settings))

    def tried(self, key: str, **settings: Any) -> trial.TrialResult:
        """The result of the trial of `pulumi up`."""
        target = {"kind": "s3", **self.server.target(self.name, key, prefix="etcd/", **settings)}
        return trial._try(target, "etcd", secrets.token_hex(4), "", self.work)

    def snapshots_with_data(self) -> int:
        """Includes the versions behind delete markers."""
        answer = self.server.request(self.name, S3Request("GET", "", query={"versions": ""}))
        return len(re.findall(rb"<Version><Key>[^<]*\.db</Key>", answer))


@pytest.fixture
def new_bucket(server: SeaweedFs, tmp_path: Path) -> Any:
    def create(name: str = "", **features: bool) -> Bucket:
        name = name or f"bucket-{secrets.token_hex(4)}"
        server.create_bucket(name, **features)
        return Bucket(server, tmp_path, name)

    return create


def test_the_policy_of_the_manual_is_enough_for_small_and_large_backups(new_bucket, capsys):
    bucket = new_bucket("backups")
    assert bucket.tried("documented") == trial.TrialResult()
    store = bucket.store("documented")
    assert back_up(store, bucket.work, (1, 2)) == [2]
    in_parts = replace(store, part_size=5 * MIB, largest_whole=5 * MIB)
    assert back_up(in_parts, bucket.work, (3,), size=6 * MIB) == [3]
    assert len(store.files()) == 2
    assert "warning" not in capsys.readouterr().out
    with pytest.raises(StoreError, match="is denied access"):
        back_up(replace(store, prefix="other/"), bucket.work, (4,))


def test_a_read_only_key_fails_the_trial_and_large_uploads_say_why(new_bucket):
    bucket = new_bucket()
    assert bucket.tried("read-only").error.endswith("grant it s3:PutObject")
    with pytest.raises(StoreError, match=r"grant it s3:PutObject$"):
        back_up(bucket.store("read-only"), bucket.work, (1,), size=20 * MIB)


@pytest.mark.parametrize("has_versions", [False, True])
def test_a_key_without_delete_stores_backups_with_a_warning(new_bucket, capsys, has_versions):
    bucket = new_bucket(has_versions=has_versions)
    result = bucket.tried("no-delete")
    assert not result.error
    assert re.search(r"grant it s3:DeleteObject\. .*`prune: false`", result.warning)
    assert bucket.tried("no-delete", prune=False) == trial.TrialResult()
    assert back_up(bucket.store("no-delete"), bucket.work, (1, 2)) == [1, 2]
    assert result.warning in capsys.readouterr().out


@pytest.mark.parametrize(("key", "with_data"), [("any-bucket", 2), ("versions", 1)])
def test_old_versions_are_erased_only_if_the_key_may(new_bucket, capsys, key, with_data):
    bucket = new_bucket(has_versions=True)
    assert bucket.tried(key) == trial.TrialResult()
    assert back_up(bucket.store(key), bucket.work, (1, 2)) == [2]
    assert bucket.snapshots_with_data() == with_data
    assert "warning" not in capsys.readouterr().out


def test_locked_backups_are_not_hidden_behind_delete_markers(new_bucket):
    bucket = new_bucket(has_lock=True)
    assert bucket.tried("locks", lock_days=1) == trial.TrialResult()
    assert back_up(bucket.store("locks", lock_days=1), bucket.work, (1, 2)) == [1, 2]
    assert "s3:PutObjectRetention" in bucket.tried("read-only", lock_days=1).error
    assert "has no object lock" in new_bucket().tried("locks", lock_days=1).error


def test_uploads_in_parts_work_beside_an_unfinished_one_without_a_date(new_bucket, server):
    bucket = new_bucket()
    server.request(bucket.name, S3Request("POST", "", "etcd/unfinished", {"uploads": ""}))
    store = replace(bucket.store(ADMIN), part_size=5 * MIB, largest_whole=5 * MIB)
    assert back_up(store, bucket.work, (1,), size=6 * MIB) == [1]
    uploads = server.request(bucket.name, S3Request("GET", "", query={"uploads": ""}))
    assert (uploads.count(b"<Upload>"), b"<Initiated>" in uploads) == (1, False)


def test_a_session_token_of_the_server_works_through_a_proxy(new_bucket, server, tmp_path):
    bucket, file = new_bucket(), tmp_path / "credentials"
    printed = {"Version": 1, **server.assume_role("any-bucket")}
    file.write_text(json.dumps(printed))
    with proxy.running(tmp_path, server.port) as tunnel:
        settings = {"credentials": "process", "credential_process": f"cat {file}"}
        settings |= {"proxy": tunnel.url, "proxy_login": proxy.LOGIN}
        assert bucket.tried("unused", **settings) == trial.TrialResult()
        store = bucket.store("unused", **settings)
        assert back_up(store, bucket.work, (1, 2)) == [2]
        file.write_text(json.dumps(printed | {"SessionToken": None}))
        store = bucket.store("unused", **settings)
        with pytest.raises(StoreError, match="the credential process"):
            replace(store, bucket=replace(store.bucket, patience=Patience(pause=0))).files()
