"""Which texts are unfilled references, and which may be real secrets."""

import random
import re
import string

import pytest

from etcd_component import inventory
from etcd_component.inventory.values.references import is_unfilled
from etcd_component.model.errors import InvalidInventory
from etcd_component.plan.access.unfilled_secrets import declared_passwords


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
        "{{lookup('env','X')}}",
        "{{vaulted|default('x')}}",
        "{{ vaulted}}",
        "{{vaulted['root'] }}",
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


GENERATED = "r4{{Vn!8e}}Tq2w"


def load(variables, **settings):
    tree = {"etcd": {"hosts": {"10.10.10.10": {"etcd_seq": 1}}, "vars": variables}}
    return inventory.load({"inventory": tree, **settings}.get, {}, offline=True)


def test_the_setting_for_roots_password_may_have_braces():
    loaded = load({}, etcd_root_password=GENERATED)
    assert loaded.clusters[0].settings.root_password == GENERATED
    assert not [each for each in loaded.warnings if "looks" in each]


@pytest.mark.parametrize(
    "variables",
    [
        {"etcd_root_password": GENERATED},
        {"etcd_cluster": "dcs", "etcd_users": {"app": {"roles": ["root"], "password": GENERATED}}},
        {"etcd_clients": {"pg": {"kind": "patroni", "prefix": "/pg/main/", "password": GENERATED}}},
    ],
)
def test_a_password_with_braces_is_kept_by_the_advised_command(variables):
    with pytest.raises(InvalidInventory) as refused:
        load(variables)
    (error,) = refused.value.errors
    assert GENERATED not in str(error)
    (path,) = re.findall(r"pulumi config set --secret --path 'etcd:secrets\.(.*?)'", error.fix)
    secrets = GENERATED
    for key in reversed(path.split(".")):
        secrets = {key: secrets}
    (cluster,) = load(variables, secrets=secrets).clusters
    assert GENERATED in declared_passwords(cluster).values()


@pytest.mark.parametrize(
    "text",
    ["x7${q}Lm2!", "prod-{{pw}}", "{{a|trim}}-1", "{{ 'a' ~ b }}", "{% if a %}x{% endif %}"],
)
def test_the_warning_for_a_doubtful_password_says_that_it_may_stay(text):
    (warning,) = (e for e in load({}, etcd_root_password=text).warnings if "looks" in e)
    assert "If that is intended, ignore this" in warning
