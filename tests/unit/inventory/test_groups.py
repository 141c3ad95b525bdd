"""Groups and hosts: which variables apply to a cluster, and which are refused."""

from collections.abc import Callable
from typing import Any

import pytest

from etcd_component.inventory.reading.host_ranges import expand
from etcd_component.model.errors import ConfigurationError
from tests.unit.conftest import Read

Errors = Callable[..., tuple[ConfigurationError, ...]]


def test_a_cluster_has_the_vars_of_all_groups_that_contain_it(read: Read) -> None:
    for text in (
        """
        all:
          children:
            production: {children: {etcd: }, vars: {etcd_cluster: prod, etcd_safeguard: true}}
        etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}}
        """,
        """
        etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}}
        all: {children: {etcd: {vars: {etcd_cluster: prod, etcd_safeguard: true}}}}
        """,
        """
        etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}}
        production:
          hosts: {10.10.10.10: }
          vars: {etcd_cluster: prod, etcd_safeguard: true}
        """,
        """
        all: {hosts: {10.10.10.10: {etcd_seq: 1}}}
        etcd: {hosts: {10.10.10.10: }, vars: {etcd_cluster: prod, etcd_safeguard: true}}
        """,
    ):
        (cluster,), _ = read(text)
        assert (cluster.name, cluster.settings.safeguard) == ("prod", True)


def test_another_group_can_override_variables_of_some_hosts(read: Read) -> None:
    (cluster,), _ = read(
        """
        etcd: {hosts: {10.10.10.10: {etcd_seq: 1}, 10.10.10.11: {etcd_seq: 2}}}
        slow: {hosts: {10.10.10.11: }, vars: {etcd_data: /srv/etcd, ansible_user: dba}}
        """
    )
    assert [instance.data_dir for instance in cluster.instances] == ["/data/etcd", "/srv/etcd"]
    assert [instance.node.login.user for instance in cluster.instances] == ["root", "dba"]


def test_a_cluster_parameter_for_some_hosts_is_refused(errors: Errors) -> None:
    (error,) = errors(
        """
        etcd: {hosts: {10.10.10.10: {etcd_seq: 1}, 10.10.10.11: {etcd_seq: 2}}}
        slow: {hosts: {10.10.10.11: }, vars: {etcd_safeguard: true}}
        """
    )
    assert error == ConfigurationError(
        "slow.vars.etcd_safeguard",
        "etcd_safeguard applies to a whole cluster, but this group has only some hosts of etcd",
        "move it to etcd.vars",
    )


def test_a_variable_of_a_host_applies_in_all_its_groups(read: Read) -> None:
    (cluster,), _ = read(
        """
        all: {hosts: {10.10.10.10: {etcd_data: /srv/etcd}}}
        etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}}
        """
    )
    assert cluster.instances[0].data_dir == "/srv/etcd"


def test_groups_of_another_cluster_on_the_same_machine_do_not_apply(read: Read) -> None:
    (etcd, events), _ = read(
        """
        apps: {children: {events: }, vars: {etcd_safeguard: true, etcd_data: /data/events}}
        etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}}
        events:
          hosts: {10.10.10.10: {etcd_seq: 1, ansible_user: dba}}
          vars: {etcd_cluster: events, etcd_port: 1, etcd_peer_port: 2}
        """
    )
    assert (etcd.settings.safeguard, events.settings.safeguard) == (None, True)
    assert (etcd.instances[0].data_dir, etcd.instances[0].client_port) == ("/data/etcd", 2379)
    assert etcd.instances[0].node.login.user == "dba"


@pytest.mark.parametrize(
    ("text", "location", "problem"),
    [
        (
            """
            all: {children: {production: {vars: {etcd_safeguard: true}}}}
            etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}}
            """,
            "all.children.production.vars.etcd_safeguard",
            "etcd_safeguard applies to no instance",
        ),
        (
            """
            etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}}
            infra: {hosts: {10.10.10.99: }, vars: {etcd_data: /srv/etcd}}
            """,
            "infra.vars.etcd_data",
            "etcd_data applies to no instance",
        ),
        (
            """
            etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}, children: {sub: {vars: {etcd_port: 1}}}}
            """,
            "etcd.children.sub.vars.etcd_port",
            "etcd_port applies to no instance",
        ),
        (
            """
            etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}}
            infra: {hosts: {10.10.10.99: {etcd_data: /srv/etcd}}}
            """,
            "infra.hosts.10.10.10.99.etcd_data",
            "etcd_data applies to no instance: no line of 10.10.10.99 has an etcd_seq",
        ),
        (
            """
            all: {hosts: {10.10.10.10: {etcd_data: /srv/etcd}}}
            etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}}
            events:
              hosts: {10.10.10.10: {etcd_seq: 1}}
              vars: {etcd_cluster: events, etcd_port: 1, etcd_peer_port: 2, etcd_data: /data/ev}
            """,
            "all.hosts.10.10.10.10.etcd_data",
            "etcd_data is ambiguous: 10.10.10.10 has an instance in each of etcd and events",
        ),
        (
            """
            etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}, vars: {etcd_port: 1}}
            all: {children: {etcd: {vars: {etcd_port: 3}}}}
            """,
            "etcd.vars.etcd_port",
            "all.children.etcd.vars.etcd_port has another value",
        ),
        (
            """
            all: {children: {a: {children: {b: {children: {c: }}}}}}
            c: {children: {a: }}
            etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}}
            """,
            "c.children.a",
            "groups contain each other: a > b > c > a",
        ),
        (
            "etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}, children: {etcd: }}",
            "etcd.children.etcd",
            "groups contain each other: etcd > etcd",
        ),
        (
            """
            etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}, children: {all: }}
            """,
            "etcd.children.all",
            "groups contain each other: all > etcd > all",
        ),
        (
            "etcd: {hosts: {10.10.10.10: {etcd_seq: 1}}, vars: {ansible_group_priority: high}}",
            "etcd.vars.ansible_group_priority",
            "it is not a whole number",
        ),
    ],
)
def test_unused_and_contradicting_variables_are_refused(
    errors: Errors, text: str, location: str, problem: str
) -> None:
    (error,) = errors(text)
    assert error.location == location
    assert problem in error.problem


def test_variables_of_a_range_apply_to_each_host(read: Read) -> None:
    (cluster,), _ = read(
        """
        all: {hosts: {"10.10.10.[10:11]": {ansible_user: dba}}}
        etcd: {hosts: {10.10.10.10: {etcd_seq: 1}, 10.10.10.11: {etcd_seq: 2}}}
        """
    )
    assert [instance.node.login.user for instance in cluster.instances] == ["dba", "dba"]


@pytest.mark.parametrize(
    "key",
    [
        *("fd00::1", 10, "[a:9]", "[3:1]", "[01:3]", "a["),
        *("n[1:99999999999999999999]", f"n[1:{'9' * 5000}]"),
    ],
)
def test_an_invalid_range_stays_unchanged(key: Any) -> None:
    assert expand(key) == [key]
