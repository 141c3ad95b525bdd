"""A colleague's outdated stack file is noticed, and the advice of the refusals works."""

import json

import pytest

from dev.driver import vault
from dev.driver.release import with_release
from dev.nodes.inspection import processes
from tests.live.cert_logins import TOOL, assert_cannot_connect, client_of
from tests.live.conftest import inventory
from tests.live.runs import assert_refused, words

__all__ = ["client_of"]

pytestmark = pytest.mark.slow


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
    assert_refused(stack.pulumi("up", "--yes", check=False), "change-secrets-provider")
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
    assert said.count("another encryption key") == 1, said
    assert "another encryption key" in words(stack.preview())

    # This is why the manual says to retire the passphrase everywhere.
    stack.file.write_text(with_passphrase)
    assert_refused(stack.up(check=False), "even if this update fails")
    assert provider() == "passphrase"
    stack.file.write_text(with_first_key)
    stack.up()
    assert provider() == "cloud"


def test_the_former_file_lifts_no_revocation_of_an_earlier_release(nodes, project, client_of):
    def with_tool(size, **fields):
        return inventory(nodes, size, etcd_cert_logins=True, etcd_clients={"tool": TOOL | fields})

    def assert_only_valid(client, *others):
        for endpoint in client.endpoints:
            assert client.run("put", "/tool/a", "1", ETCDCTL_ENDPOINTS=endpoint).returncode == 0
            for each in others:
                assert_cannot_connect(each, ETCDCTL_ENDPOINTS=endpoint)

    stack = project.stack(with_tool(1))
    old = with_release(stack, "0.10")
    old.up()
    first = client_of(stack, "tool")
    stack.write(with_tool(1, cert_generation=2, revoked=[1]))
    old.up()
    second, running = client_of(stack, "tool"), processes(nodes, 1)

    stack.write(with_tool(1))
    assert "the client keeps generation 2" in words(stack.save_plan())
    stack.up()
    assert_only_valid(second, first)
    assert processes(nodes, 1) == running

    # A member that joins gets the list too. The advised new certificate cures a mistake.
    stack.write(with_tool(2, cert_generation=3))
    assert "revocation is permanent" not in words(stack.up())
    assert_only_valid(client_of(stack, "tool"), first)
    assert stack.status().status == 0
    stack.preview("--expect-no-changes")
