"""Which texts are unfilled references, and which may be real secrets."""

import random
import string

import pytest

from etcd_component.inventory.values.references import is_unfilled


@pytest.mark.parametrize(
    "text",
    [
        "${BACKUP_PASSPHRASE}",
        " ${x}\n",
        "${PASSWORD:-not set}",
        "${aws.secrets.root}",
        "${{ secrets.ETCD }}",
        "prod-${ROOT_PW}-1",
        "prod-${db_password}",
        "$(pass show etcd/root)",
        "$(cat ~/.secret | head -1)",
        "$DCS_ROOT_PASSWORD",
        "$PASSWORD",
        "$etcd_root_password",
        "$env:ROOT_PASSWORD",
        "{{ x }}",
        "{{x}}",
        "{{ lookup('env', 'X') }}",
        "{{ .Values.root }}",
        "a-{{ vaulted | trim }}",
        "%DCS_ROOT_PASSWORD%",
        "__ROOT_PASSWORD__",
        "#{EtcdRootPassword}",
        '<%= ENV["PASSWORD"] %>',
        "<your password here>",
        "op://infra/etcd/password",
        "file:///run/secrets/etcd",
        "vault:secret/data/etcd#root",
        "$ANSIBLE_VAULT;1.1;AES256 6162",
        "v1:c2FsdC9z+WxAc2Fs:Y2lwaGVyY2lwaGVyY2lwaGVy",
        "[secret]",
        "None",
        "undefined",
        "[object Object]",
        "Calling __str__ on an Output[T] is not supported.",
    ],
)
def test_a_reference(text):
    assert is_unfilled(text)


@pytest.mark.parametrize(
    "text",
    [
        "correct horse battery staple",
        "Pa$$w0rd",
        "$uper_man",
        "$TARWARS",
        "$ecret",
        "$2y$10$abcdefghijklmnopqrstuv",
        "x7${q}Lm2!",
        "k9$(a)Zr4",
        "s3cret-{{4711}}-long-enough",
        "{{7%z!}}",
        "%HELLO%",
        "<Batman>",
        "vault:101",
        "AAABAAABAAABAAABAAABAAABAAAB",
        "Etcd.Root",
    ],
)
def test_a_possible_secret(text):
    assert not is_unfilled(text)


def test_no_generated_password_is_taken_for_one():
    choices, letters = random.Random(1).choices, string.printable.strip()
    passwords = ("".join(choices(letters, k=24)) for _ in range(20_000))
    assert [*filter(is_unfilled, passwords)] == []
