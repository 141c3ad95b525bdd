"""The limits of roles, users and clients, and that the largest inventory still works."""

import shlex
import subprocess

import pytest

from etcd_component.agent.rbac.options import DeclareOptions
from etcd_component.agent.runtime.parsing import parse
from etcd_component.inventory.building.access import MAX_COMMAND_BYTES, MAX_ENTRIES, MAX_GRANTS
from etcd_component.remote_agent.command_line import command_line
from etcd_component.render import access


def group(**vars_):
    return {"etcd": {"hosts": {"a": {"etcd_seq": 1}}, "vars": vars_}}


def clients(count, name="c"):
    return {f"{name}{n}": {"kind": "patroni", "prefix": f"/pg/{name}{n}/"} for n in range(count)}


def test_the_agent_parses_the_command_for_500_clients_with_usual_names(cluster):
    model = cluster(etcd_clients=clients(500, "pg-payments-europe-"), etcd_backup=False)
    line = command_line(["declare"], access.options(model.all_roles, model.all_users))
    options = parse(DeclareOptions, "etcd-node", shlex.split(line.replace("\\\n", "")))
    assert len(options.users) == len(options.role_grants) == 500


def test_entries_are_limited(errors):
    assert not errors(group(etcd_clients=clients(MAX_ENTRIES)))
    (error,) = errors(group(etcd_clients=clients(MAX_ENTRIES + 1)))
    assert error.location.endswith("etcd_clients")
    assert error.problem == "it has 1001 entries, and the limit is 1000"


@pytest.mark.parametrize(
    "vars_",
    [
        {"etcd_roles": dict.fromkeys(clients(1000), [None] * 1000)},
        {"etcd_users": dict.fromkeys(clients(1000), {"roles": ["none"] * 1000})},  # noqa: RUF024
    ],
)
def test_aliases_that_expand_to_a_million_grants_are_one_error(errors, vars_):
    (error,) = errors(group(**vars_))
    assert error.problem.endswith(f"the limit is {MAX_GRANTS}")


def test_the_longest_command_line_is_one_that_linux_runs(errors):
    def role(size):
        return {"a": [{"permission": "read", "key": "k" * size}]}

    longest = MAX_COMMAND_BYTES - len(" \\\n  --role a \\\n  --role-grant a read key ")
    assert not errors(group(etcd_roles=role(longest)))
    (error,) = errors(group(etcd_roles=role(longest + 1)))
    assert "130,001 bytes of one command line, and the limit is 130,000" in error.problem
    # The program, the subject and the user of backups add less than a thousand bytes.
    subprocess.run(["sh", "-c", ": ".ljust(MAX_COMMAND_BYTES + 1000, "x")], check=True)
