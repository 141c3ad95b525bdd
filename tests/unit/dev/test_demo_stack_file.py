"""`make up PATRONI=1` adds a client to a stack file, and `make lab-down` takes it out again."""

import pytest
import yaml

from dev.demo.stack_file import with_client, without_client
from dev.driver.stack import lab_stack_text
from dev.lab import LabError

SERVERS = ["10.10.10.40", "10.10.10.41"]
THREE = lab_stack_text("three", "10.10.10")


@pytest.mark.parametrize(
    "more",
    [
        "",
        "  # 10.10.10.40\n  etcd:drift: false\n",
        "        etcd_ca_trusted:\n        - 1\n",
        "        note: |\n          text\n  etcd:drift: false\n",
        "        etcd_clients:\n          app: { prefix: /app/ } # mine\n        etcd_port: 2389\n",
    ],
)
def test_the_client_comes_once_and_goes_without_a_trace(more):
    text = with_client(THREE + more, SERVERS)
    clients = yaml.safe_load(text)["config"]["etcd:inventory"]["etcd"]["vars"]["etcd_clients"]
    assert clients["pg-main"] == {
        "kind": "patroni",
        "prefix": "/pg/main/",
        "hosts": SERVERS,
        "config": "/etc/patroni/config.yml",
    }
    edited = text.replace("pg-main:", "pg-2:\n            password_generation: 2")
    assert with_client(edited, SERVERS) == edited
    assert without_client(edited) == THREE + more


@pytest.mark.parametrize("clients", ["{}", "\n          pg-main: { prefix: /a/ }", "[broken"])
def test_a_file_without_a_place_for_it_is_left_to_the_user(clients):
    text = f"{THREE}        etcd_clients: {clients}\n"
    with pytest.raises(LabError, match=r"hosts: \[10.10.10.40, 10.10.10.41\]"):
        with_client(text, SERVERS)
    assert without_client(text) == text
