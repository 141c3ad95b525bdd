"""What people paste into a backup target is understood, or refused with the fields to write."""

import pytest

from tests.unit.conftest import PRIVATE_KEY

ED25519 = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
ECDSA = "ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTY="
AMAZON = "https://s3.eu-west-1.amazonaws.com"
S3 = {"kind": "s3", "url": "https://s3.example.com", "bucket": "b", "access_key": "a"}
S3 |= {"secret_key": "s"}
SFTP = {"kind": "sftp", "host": "nas", "user": "etcd", "directory": "/srv/etcd"}
SFTP |= {"private_key": PRIVATE_KEY, "host_key": ED25519}


def inventory(field, value):
    target = {**(SFTP if field in SFTP else S3), field: value}
    vars_ = {"etcd_backup": {"targets": {"far": target}}}
    return {"etcd": {"hosts": {"192.0.2.10": {"etcd_seq": 1}}, "vars": vars_}}


def options(read, field, value):
    (cluster,), _ = read(inventory(field, value))
    return cluster.settings.backup.targets[0].options


@pytest.mark.parametrize(
    ("field", "pasted", "meant"),
    [
        ("host_key", f"backup.example.com {ED25519}", ED25519),
        ("host_key", f"ssh-backup {ED25519}", ED25519),
        ("host_key", f"[nas]:2222,192.0.2.9 {ED25519}", ED25519),
        ("host_key", f"|1|c2FsdA==|aGFzaA== {ED25519}", ED25519),
        ("host_key", f"{ED25519} root@nas\n", ED25519),
        (
            "host_key",
            f"# nas:22 SSH-2.0-OpenSSH_9.2\r\nnas {ECDSA}\r\nnas {ED25519}\r\nother {ED25519}\r\n",
            f"{ECDSA}\n{ED25519}",
        ),
        ("host", "2001:db8::9", "2001:db8::9"),
        ("host", "NAS.example.com", "nas.example.com"),
        ("bucket", "s3://backups/", "backups"),
        ("bucket", "arn:aws:s3:::backups", "backups"),
        ("bucket", "tenant:backups", "tenant:backups"),
        ("url", "s3:https://s3.example.com/", "https://s3.example.com"),
        ("url", "http://[2001:db8::9]:9000", "http://[2001:db8::9]:9000"),
        ("url", "http://my_minio:9000", "http://my_minio:9000"),
        ("url", "https://b.s3.example.com", "https://b.s3.example.com"),
        ("storage_class", "GLACIER_IR", "GLACIER_IR"),
        ("prune", "no", False),
    ],
)
def test_a_value_with_one_meaning_is_understood(read, field, pasted, meant):
    assert options(read, field, pasted)[field] == meant


@pytest.mark.parametrize(
    ("field", "pasted", "advice"),
    [
        ("url", "s3://backups/etcd", "write bucket: backups and prefix: etcd/, and a url"),
        ("url", "minio:9000", "write https://minio:9000, or http://"),
        ("url", f"{AMAZON}/backups/a/b", f"url: {AMAZON}, and the rest as bucket: backups and"),
        ("url", "https://my.b.s3.eu-west-1.amazonaws.com", f"url: {AMAZON} and bucket: my.b"),
        ("url", "https://s3.console.aws.amazon.com/s3/buckets/b", "not the console"),
        ("url", f"{AMAZON}/b/file?X-Amz-Signature=hidden", "it has a query"),
        ("url", "https://key:hidden@minio", "access_key and secret_key"),
        ("url", "https://minio:90000", "URL"),
        ("url", "https://s3..example.com", "is not the URL of a server"),
        ("url", "https://<account>.r2.example.com", "is not the URL of a server"),
        ("bucket", "s3://backups/etcd/", "write bucket: backups and prefix: etcd/"),
        ("bucket", "arn:aws:s3:::backups/etcd/*", "write bucket: backups and prefix: etcd/"),
        ("bucket", "https://key:hidden@minio/b", "write the server in url"),
        ("storage_class", "GLACIER", "each backup is read back"),
        ("storage_class", "deep_archive", "each backup is read back"),
        ("host", "nas:2222", "write host: nas, port: 2222"),
        ("host", "etcd@nas:/srv/etcd", "write user: etcd, host: nas, directory: /srv/etcd"),
        ("host", "sftp://etcd@[2001:db8::9]:23/srv", "host: 2001:db8::9, port: 23, directory"),
        ("host", "sftp://etcd:hidden@nas", "logins use private_key"),
        ("host_key", "256 SHA256:abcd nas (ED25519)", "only its fingerprint"),
        ("host_key", "nas ssh-ed25519", "ssh-keyscan"),
        ("host_key", f"@revoked nas {ED25519}", "ssh-keyscan"),
        ("host_key", f"@cert-authority * {ED25519}", "ssh-keyscan"),
        ("host_key", "-----BEGIN hidden KEY-----", "ssh-keyscan"),
        ("directory", "nas:/export/etcd", "a mount point"),
        ("directory", "s3://backups", "kind: s3"),
    ],
)
def test_another_value_is_refused_with_what_to_write(errors, field, pasted, advice):
    (error,) = errors(inventory(field, pasted))
    assert error.location == f"etcd.vars.etcd_backup.targets.far.{field}"
    assert advice in str(error)
    assert "hidden" not in str(error)


@pytest.mark.parametrize(
    ("url", "region"),
    [
        (AMAZON, "eu-west-1"),
        ("https://s3.dualstack.us-gov-west-1.amazonaws.com", "us-gov-west-1"),
        ("https://s3.us-east-1.amazonaws.com", None),
        ("https://s3.amazonaws.com", None),
        ("https://bucket.vpce-1.s3.eu-west-1.vpce.amazonaws.com", "eu-west-1"),
        ("https://vpce-1-eu-west-1a.s3.eu-west-1.vpce.amazonaws.com", "eu-west-1"),
        ("https://s3.eusc-de-east-1.amazonaws.eu", "eusc-de-east-1"),
        ("https://S3.cn-north-1.amazonaws.com.cn:443", "cn-north-1"),
        ("https://minio-1.eu-west-1.elb.amazonaws.com", None),
        ("https://s3.eu-west-1.example.com", None),
    ],
)
def test_an_endpoint_of_aws_sets_the_region(read, url, region):
    found = options(read, "url", url)
    assert found.get("region") == region
    assert "prune" not in found


def test_a_url_as_prefix_stays_and_causes_a_warning(read):
    (cluster,), warnings = read(inventory("prefix", "s3://b/etcd/"))
    assert cluster.settings.backup.targets[0].options["prefix"] == "s3://b/etcd/"
    assert any("prefix: it looks like a URL" in warning for warning in warnings)


def test_times_are_understood_as_people_write_them(cluster):
    written = {
        "every": "daily",
        "verify_every": "7d",
        "keep_daily": "14d",
        "keep_weekly": "4 weeks",
    }
    backup = cluster(etcd_backup=written).settings.backup
    assert (backup.every, backup.verify_every) == (86400, 7 * 86400)
    assert (backup.keep_daily, backup.keep_weekly) == (14, 4)
