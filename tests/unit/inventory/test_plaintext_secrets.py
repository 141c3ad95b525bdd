"""Unencrypted secrets in a stack file get a warning, without their value."""

from __future__ import annotations

from typing import Any

import pytest

from etcd_component.inventory.plaintext_secrets import DECLARED, plaintext_warnings
from etcd_component.inventory.schema.declarations import Declaration
from etcd_component.model.errors import InvalidValue

SECRET = "s3cret-4711"


ENCRYPTED = {"secure": "AAABAKo="}


@pytest.mark.parametrize(
    "key", ["etcd_root_password", "etcd_ca_key", "sshPrivateKey", "sshPrivateKeyPassphrase"]
)
def test_only_unencrypted_secrets_get_a_warning(key: str) -> None:
    (message,) = plaintext_warnings({key: SECRET})
    assert f"etcd:{key} is in plain text in the stack file" in message
    assert f"`pulumi config set --secret 'etcd:{key}'`" in message
    assert SECRET not in message
    assert plaintext_warnings({key: ENCRYPTED}) == []
    assert plaintext_warnings({}) == []


@pytest.mark.parametrize("secret", DECLARED, ids=lambda secret: secret.name)
@pytest.mark.parametrize(
    "value", [471147114711, [SECRET], {SECRET: SECRET}, f"{SECRET} {SECRET}\0", 100 * SECRET]
)
@pytest.mark.usefixtures("context")
def test_the_error_of_an_invalid_secret_does_not_contain_the_secret(
    secret: Declaration, value: Any
) -> None:
    message = ""
    try:
        secret.type.read(value)
    except InvalidValue as error:
        message = f"{error} {error.problem} {error.fix}"
    assert "4711" not in message


def test_warnings_name_the_path_of_each_secret_in_the_inventory() -> None:
    inventory = {
        "etcd": {
            "hosts": {"10.10.10.10": {"etcd_seq": 1, "etcd_root_password": SECRET}},
            "vars": {
                "etcd_root_password": SECRET,
                "etcd_root_password_generation": 2,
                "etcd_users": {
                    "app": {"password": SECRET, "roles": ["app"]},
                    "tool": {"password": ENCRYPTED},
                },
                "etcd_backup": {
                    "passphrase": SECRET,
                    "targets": {
                        "s3": {"access_key": "public", "secret_key": SECRET, "ca_cert": "public"},
                        "nas": {"private_key": SECRET, "host_key": "public"},
                    },
                },
                "etcd_restore": {"identity": SECRET},
            },
        }
    }
    messages = plaintext_warnings({"inventory": inventory})
    assert [warning.split(" ", 1)[0] for warning in messages] == [
        'etcd:inventory.etcd.hosts["10.10.10.10"].etcd_root_password',
        "etcd:inventory.etcd.vars.etcd_root_password",
        "etcd:inventory.etcd.vars.etcd_users.app.password",
        "etcd:inventory.etcd.vars.etcd_backup.passphrase",
        "etcd:inventory.etcd.vars.etcd_backup.targets.s3.secret_key",
        "etcd:inventory.etcd.vars.etcd_backup.targets.nas.private_key",
        "etcd:inventory.etcd.vars.etcd_restore.identity",
    ]
    assert all("--secret --path 'etcd:inventory." in warning for warning in messages)
    assert SECRET not in "".join(messages)
    assert plaintext_warnings({"inventory": ENCRYPTED}) == []
