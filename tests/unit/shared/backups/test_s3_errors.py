"""The messages for documented error responses of S3 servers."""

from __future__ import annotations

from email.message import Message

import pytest

from etcd_component.shared.backups.stores.s3.client import Bucket
from etcd_component.shared.backups.stores.s3.errors import Rejected, S3Answer
from etcd_component.shared.backups.stores.s3.signature import S3Credentials

AMAZON = Bucket(
    "https://s3.us-east-1.amazonaws.com", "backups", "us-east-1", S3Credentials("KEY", "s")
)
MINIO = Bucket("https://minio:9000", "backups", "us-east-1", S3Credentials("KEY", "s"))


def error_response(status: int, code: str = "", details: str = "", **headers: str) -> S3Answer:
    message = Message()
    for name, value in headers.items():
        message[name.replace("_", "-")] = value
    body = f'<?xml version="1.0"?>\n<Error><Code>{code}</Code>{details}</Error>' if code else ""
    return S3Answer(status, message, body.encode())


@pytest.mark.parametrize(
    ("bucket", "response", "expected"),
    [
        (
            AMAZON,
            error_response(301, "PermanentRedirect", x_amz_bucket_region="eu-central-1"),
            (
                "bucket backups is in region eu-central-1, not in us-east-1:"
                " set region eu-central-1 and the URL https://s3.eu-central-1.amazonaws.com"
            ),
        ),
        (
            AMAZON,
            error_response(301, x_amz_bucket_region="eu-west-1"),
            (
                "bucket backups is in region eu-west-1, not in us-east-1: set region eu-west-1"
                " and the URL https://s3.eu-west-1.amazonaws.com"
            ),
        ),
        (
            MINIO,
            error_response(400, "AuthorizationHeaderMalformed", "<Region>home</Region>"),
            "bucket backups is in region home, not in us-east-1: set region home",
        ),
        (
            MINIO,
            error_response(
                400,
                "AuthorizationHeaderMalformed",
                "<Message>the region is wrong; expecting &#39;home&#39;</Message>",
            ),
            "bucket backups is in region home, not in us-east-1: set region home",
        ),
        (
            Bucket(AMAZON.url, "backups", "us-east-1", S3Credentials("ASIAKEY", "s")),
            error_response(403, "InvalidAccessKeyId"),
            (
                f"{AMAZON.url} does not know access key ASIAKEY: use a permanent key, or set"
                " credentials to instance_role or process"
            ),
        ),
        (
            AMAZON,
            error_response(403, "InvalidObjectState"),
            (
                "the file is archived in bucket backups: restore it there first, and keep backups"
                " in a storage class that can be read at once, such as GLACIER_IR"
            ),
        ),
        (
            MINIO,
            error_response(403, "RequestTimeTooSkewed"),
            "this machine's clock differs from that of https://minio:9000: synchronize it with NTP",
        ),
        (
            MINIO,
            error_response(400, "ExpiredToken"),
            "access key KEY has expired: create a new one",
        ),
        (
            MINIO,
            error_response(507, "XMinioStorageFull"),
            "bucket backups is full or over its quota: delete files, or raise its quota",
        ),
        (
            MINIO,
            error_response(403, "QuotaExceeded"),
            "bucket backups is full or over its quota: delete files, or raise its quota",
        ),
        (
            MINIO,
            error_response(403, "AccessDenied", "<Message>Access Denied.</Message>"),
            (
                "access key KEY is denied access to bucket backups (Access Denied.): grant it"
                " s3:PutObject"
            ),
        ),
        (
            MINIO,
            error_response(403),
            "access key KEY is denied access to bucket backups: grant it s3:PutObject",
        ),
        (
            MINIO,
            error_response(405, "MethodNotAllowed", "<Message>Not here.</Message>"),
            "https://minio:9000 answers with status 405: MethodNotAllowed Not here.",
        ),
        (
            MINIO,
            S3Answer(502, Message(), b"<html>Bad\ngateway</html>"),
            "https://minio:9000 answers with status 502: <html>Bad gateway</html>",
        ),
    ],
)
def test_s3_error_message_suggests_a_fix(bucket: Bucket, response: S3Answer, expected: str) -> None:
    assert str(Rejected(response, bucket, "s3:PutObject")) == expected


@pytest.mark.parametrize(
    ("response", "may_pass"),
    [
        (error_response(503, "SlowDown"), True),
        (error_response(500), True),
        (error_response(400, "RequestTimeout"), True),
        (error_response(200, "InternalError"), True),
        (error_response(507, "XMinioStorageFull"), False),
        (error_response(403, "SignatureDoesNotMatch"), False),
    ],
)
def test_only_temporary_s3_errors_are_retried(response: S3Answer, *, may_pass: bool) -> None:
    assert Rejected(response, MINIO, "").may_pass == may_pass


@pytest.mark.parametrize(
    ("host", "region", "advice"),
    [
        (
            "s3-fips.dualstack.us-east-2.amazonaws.com",
            "us-east-2",
            "//s3-fips.dualstack.us-west-2.amazonaws.com",
        ),
        (
            "s3-us-west-1.amazonaws.com",
            "us-west-2",
            "us-west-1: set the URL https://s3.us-west-2.amazonaws.com",
        ),
        (
            "bucket.vpce-1.s3.us-east-2.vpce.amazonaws.com",
            "us-east-2",
            "//bucket.vpce-ID.s3.us-west-2.vpce.amazonaws.com",
        ),
        ("bucket.vpce-1.s3.us-west-2.vpce.amazonaws.com", "us-east-1", "set region us-west-2"),
        ("minio-1.us-east-2.elb.amazonaws.com", "us-east-1", "set region us-west-2"),
    ],
)
def test_the_advice_for_another_region_keeps_the_kind_of_endpoint(host, region, advice):
    bucket = Bucket(f"https://{host}", "backups", region, S3Credentials("KEY", "s"))
    answer = error_response(301, x_amz_bucket_region="us-west-2")
    assert str(Rejected(answer, bucket, "s3:ListBucket")).endswith(advice)
