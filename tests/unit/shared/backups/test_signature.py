"""S3 request signatures, with the examples of Amazon: sig-v4-header-based-auth.html."""

from __future__ import annotations

import hashlib

import pytest

from etcd_component.shared.backups.stores import s3
from etcd_component.shared.backups.stores.s3.signature import (
    S3Credentials,
    encode_query,
    sign_headers,
)

CREDENTIALS = S3Credentials("AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY")
NOW = 1369353600  # 2013-05-24T00:00:00Z


@pytest.mark.parametrize(
    ("method", "path", "query", "headers", "body", "signature"),
    [
        pytest.param(
            "GET",
            "/test.txt",
            {},
            {"Range": "bytes=0-9"},
            b"",
            "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41",
            id="get",
        ),
        pytest.param(
            "PUT",
            "/test$file.text",
            {},
            {"Date": "Fri, 24 May 2013 00:00:00 GMT", "x-amz-storage-class": "REDUCED_REDUNDANCY"},
            b"Welcome to Amazon S3.",
            "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd",
            id="put",
        ),
        pytest.param(
            "GET",
            "/",
            {"lifecycle": ""},
            {},
            b"",
            "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543",
            id="query without a value",
        ),
        pytest.param(
            "GET",
            "/",
            {"prefix": "J", "max-keys": "2"},
            {},
            b"",
            "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7",
            id="list",
        ),
    ],
)
def test_signature_matches_examples_of_amazon(
    method: str,
    path: str,
    query: dict[str, str],
    headers: dict[str, str],
    body: bytes,
    signature: str,
) -> None:
    store = s3.open_store(
        url="https://s3.amazonaws.com",
        bucket="examplebucket",
        access_key="a",
        secret_key="s",
        style="virtual",
    )
    host, encoded_path = store.bucket._address(path.removeprefix("/"))
    signed_headers = sign_headers(
        CREDENTIALS,
        "us-east-1",
        (method, encoded_path, encode_query(query)),
        {"Host": host, **headers},
        hashlib.sha256(body).hexdigest(),
        NOW,
    )
    assert signed_headers["Authorization"].endswith(f",Signature={signature}")


def test_secret_key_is_never_shown() -> None:
    assert CREDENTIALS.secret_key not in repr(CREDENTIALS)
    signed_headers = sign_headers(
        CREDENTIALS,
        "us-east-1",
        ("GET", "/", ""),
        {"Host": "h"},
        hashlib.sha256(b"").hexdigest(),
        NOW,
    )
    assert CREDENTIALS.secret_key not in str(signed_headers)
