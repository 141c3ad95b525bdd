"""No dataclass shows a secret in its `repr`, which ends up in tracebacks and logs."""

import dataclasses
import importlib
import pkgutil
import re
from collections.abc import Iterator

import etcd_component
from etcd_component.ssh.credentials.keys import Key

SECRET = re.compile(r"(.*_)?(passwords?|passphrase|private_key|secret_key|ca_key|identity|secrets)")


def fields() -> Iterator[tuple[str, dataclasses.Field[object]]]:
    """The fields of all dataclasses of the package, with their classes and names."""
    for found in pkgutil.walk_packages(etcd_component.__path__, "etcd_component."):
        if found.name.endswith("__main__"):
            continue
        for name, value in vars(importlib.import_module(found.name)).items():
            if isinstance(value, type) and dataclasses.is_dataclass(value):
                yield from ((f"{name}.{field.name}", field) for field in dataclasses.fields(value))


def test_fields_that_hold_secrets_are_left_out() -> None:
    secret = [
        (name, field)
        for name, field in fields()
        if SECRET.fullmatch(field.name)
        and "Output" not in str(field.type)
        and field.type is not bool
    ]
    assert {"Settings.root_password", "SftpStore.private_key"} <= {name for name, _ in secret}
    assert [name for name, field in secret if field.repr] == []
    assert "the text of a key" not in repr(Key("the text of a key"))
