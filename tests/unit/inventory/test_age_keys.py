"""Keys of age, derived from a passphrase or read from the output of `age-keygen`."""

import hashlib
from typing import Any

import pytest

from etcd_component import inventory
from etcd_component.inventory.arguments.loading import load_arguments
from etcd_component.inventory.arguments.tree import UNKNOWN
from etcd_component.inventory.values import age_keys
from etcd_component.model.errors import InvalidValue
from etcd_component.state.records.stack import StackRecord

PASSPHRASE = "correct horse battery staple"
RECIPIENT = "age1ugfh6qx9uff90tnne7ux2zft9nkstqat5tsaefwe5znxmuxwua6qjkmy4r"
IDENTITY = "AGE-SECRET-KEY-1YLKD4QZRXJDJ9W46RH5NCWF8M7907JWJ07W5FGV8EDUQRDGVCALSJW9780"
"""A key pair that `age-keygen` generated."""


def test_the_public_key_of_an_identity_matches_age_keygen() -> None:
    key = age_keys.from_identity(f"{IDENTITY}\n")
    assert (key.recipient, key.identity) == (RECIPIENT, IDENTITY)
    assert IDENTITY not in repr(key)


def test_a_passphrase_always_results_in_the_same_key(monkeypatch: pytest.MonkeyPatch) -> None:
    """Backups of former releases would be lost if this changed."""
    key = age_keys.from_passphrase(f" {PASSPHRASE}\n")
    assert key.recipient == "age1ukmjtww9xvcg60gd5gf675d0w22rgem4h6r9th3vp483wf2q65esyly22p"
    assert age_keys.from_identity(key.identity) == key
    monkeypatch.setattr(age_keys, "_COST", 2**10)
    composed, decomposed = (f"{PASSPHRASE} {text}" for text in ("\u00e9", "e\u0301"))
    assert age_keys.from_passphrase(composed) == age_keys.from_passphrase(decomposed)


@pytest.mark.parametrize("value", ["", "a" * 40, PASSPHRASE[:15], PASSPHRASE + "\0", None, 10**20])
def test_a_weak_or_invalid_passphrase_is_refused_and_not_printed(value: Any) -> None:
    with pytest.raises(InvalidValue) as refused:
        age_keys.from_passphrase(value)
    assert not value or str(value) not in str(refused.value)


@pytest.mark.parametrize("value", [RECIPIENT, IDENTITY[:-1], "AGE-SECRET-KEY-1QQQ", 7])
def test_an_invalid_identity_is_refused_and_not_printed(value: Any) -> None:
    with pytest.raises(InvalidValue, match="is not a private key of age") as refused:
        age_keys.from_identity(value)
    assert str(value) not in str(refused.value)


@pytest.fixture
def derived(context, monkeypatch):
    """The passphrase of each run of scrypt."""
    runs, scrypt = [], hashlib.scrypt

    def recording(passphrase, **options):
        runs.append(passphrase.decode())
        return scrypt(passphrase, **options)

    monkeypatch.setattr(hashlib, "scrypt", recording)
    return runs


def test_each_load_derives_each_passphrase_once_and_only_for_a_use(derived):
    other = f"another {PASSPHRASE}"
    restore = {"from": "latest", "number": 1, "passphrase": f"{PASSPHRASE}\n"}
    groups = {
        name: {
            "hosts": {name: {"etcd_seq": 1}},
            "vars": {"etcd_cluster": name, "etcd_backup": True, "etcd_restore": restore},
        }
        for name in "abc"
    }
    secrets = {
        name: {"etcd_backup": {"passphrase": passphrase}}
        for name, passphrase in {"a": PASSPHRASE, "b": other, "c": PASSPHRASE}.items()
    }
    for _ in range(2):
        derived.clear()
        plan = inventory.load({"inventory": groups, "secrets": secrets}.get, {}, offline=True)
        assert not derived
        for each in plan.clusters:
            assert all(key.recipient and key.identity for key in each.settings.restore.keys)
        assert sorted(derived) == [other, PASSPHRASE]
    own, shared = map(age_keys.from_passphrase, (other, PASSPHRASE))
    assert [each.settings.backup.key for each in plan.clusters] == [shared, own, shared]
    assert plan.clusters[1].settings.restore.keys == (own, shared)


@pytest.mark.parametrize(("passphrase", "runs"), [(PASSPHRASE, 1), (UNKNOWN, 0)])
def test_arguments_derive_a_known_passphrase_once(derived, passphrase, runs):
    values = {
        "nodes": [{"seq": 1, "address": "10.0.0.1"}],
        "backup": {"passphrase": passphrase},
        "restore": {"from": "latest", "number": 1, "passphrase": passphrase},
    }
    loaded = load_arguments("etcd", values, {}, previous=StackRecord(), offline=True)
    assert all(key.recipient for key in loaded.clusters[0].settings.restore.keys)
    assert len(derived) == runs
