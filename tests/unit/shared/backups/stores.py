"""Opens an S3 store with short time limits on a test's server."""

from __future__ import annotations

from dataclasses import replace

from etcd_component.shared.backups.stores import s3
from etcd_component.shared.backups.stores.s3 import S3Store
from etcd_component.shared.backups.stores.s3.client import Patience


def open_store(url: str, ca: str = "", answer: float = 1) -> S3Store:
    store = s3.open_store(url=url, bucket="backups", access_key="a", secret_key="s", ca_cert=ca)
    return replace(store, bucket=replace(store.bucket, patience=Patience(answer=answer, pause=0)))
