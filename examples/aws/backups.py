"""The bucket for backups, and the role with which the nodes use it."""

import pulumi
from pulumi_aws import iam, s3

from etcd_component import BackupTargetArgs

PREFIX = "etcd/"
# Without s3:DeleteObjectVersion, a node can prune a backup but cannot erase it.
ACTIONS = [
    "s3:ListBucket",
    "s3:GetObject",
    "s3:PutObject",
    "s3:DeleteObject",
    "s3:ListBucketMultipartUploads",
    "s3:AbortMultipartUpload",
]


class Backups:
    """`target` is for the cluster, and `profile` for its machines."""

    def __init__(self, region: str) -> None:
        bucket = _create_bucket()
        role = iam.Role(
            "etcd",
            assume_role_policy=_allow(
                Action="sts:AssumeRole", Principal={"Service": "ec2.amazonaws.com"}
            ),
        )
        objects = pulumi.Output.concat(bucket.arn, f"/{PREFIX}*")
        policy = iam.RolePolicy(
            "etcd", role=role.name, policy=_allow(Action=ACTIONS, Resource=[bucket.arn, objects])
        )
        # The first update tests the target, so the policy must exist before the machines do.
        self.profile = iam.InstanceProfile(
            "etcd", role=role.name, opts=pulumi.ResourceOptions(depends_on=policy)
        )
        self.target = BackupTargetArgs(
            kind="s3",
            url=f"https://s3.{region}.amazonaws.com",
            style="virtual",
            bucket=bucket.bucket,
            prefix=PREFIX,
            credentials="instance_role",
        )


def _create_bucket() -> s3.Bucket:
    """A private bucket with versions. A destroy leaves it and its settings in place."""
    kept = pulumi.ResourceOptions(retain_on_delete=True)
    bucket = s3.Bucket("etcd-backups", opts=kept)
    s3.BucketPublicAccessBlock(
        "etcd-backups",
        bucket=bucket.id,
        block_public_acls=True,
        block_public_policy=True,
        ignore_public_acls=True,
        restrict_public_buckets=True,
        opts=kept,
    )
    versioning = s3.BucketVersioning(
        "etcd-backups", bucket=bucket.id, versioning_configuration={"status": "Enabled"}, opts=kept
    )
    s3.BucketLifecycleConfiguration(
        "etcd-backups",
        bucket=versioning.bucket,
        rules=[
            {
                "id": "erase-pruned-backups",
                "status": "Enabled",
                "filter": {"prefix": PREFIX},
                "noncurrent_version_expiration": {"noncurrent_days": 14},
                "expiration": {"expired_object_delete_marker": True},
            }
        ],
        opts=kept,
    )
    return bucket


def _allow(**statement: object) -> pulumi.Output[str]:
    document = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]}
    return pulumi.Output.json_dumps(document)
