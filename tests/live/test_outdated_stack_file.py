"""A colleague's outdated stack file is noticed, and the advice of the refusals works."""

import json

import pytest

from dev.driver import vault
from tests.live.conftest import inventory
from tests.live.runs import assert_refused, words

pytestmark = pytest.mark.slow


@pytest.mark.feature("secrets")
def test_the_former_file_brings_back_neither_passphrase_nor_generation_silently(nodes, project):
    def provider():
        exported = json.loads(stack.pulumi("stack", "export", keep=False).text)
        return exported["deployment"]["secrets_providers"]["type"]

    def generations(number):
        own = {"cert_generation": number, "password_generation": number}
        return {
            "etcd_clients": {"pg": {"kind": "patroni", "prefix": "/pg/main/"} | own},
            "etcd_cert_generation": number,
            "etcd_auth_token": "jwt",
            "etcd_auth_token_generation": number,
        }

    stack = project.stack(inventory(nodes, 1, **generations(2)), passphrase=True)
    stack.environment |= vault.environment()
    stack.up()
    with_passphrase = stack.file.read_text()
    stack.pulumi("stack", "change-secrets-provider", vault.PROVIDER)
    with_first_key = stack.file.read_text()

    stack.file.write_text(with_passphrase)
    assert_refused(stack.attempt("up", "--yes"), "change-secrets-provider")
    assert provider() == "cloud"

    stack.pulumi("stack", "change-secrets-provider", vault.PROVIDER)
    said = words(stack.attempt("up", "--yes"))
    assert "stack file" not in said
    assert "falls from" not in said
    assert provider() == "cloud"

    stack.file.write_text(with_first_key)
    stack.edit(**generations(1))
    said = words(stack.attempt("preview"))
    print(said)
    assert "another encryption key" in said
    assert said.count("falls from 2 to 1") == 4, said

    # This is why the manual says to retire the passphrase everywhere.
    stack.file.write_text(with_passphrase)
    stack.up()
    assert provider() == "passphrase"
