"""The examples in the components' docstrings run, and register the children that are listed."""

import inspect
import re
import textwrap

from etcd_component import EtcdCluster, Monitor
from etcd_component.testing import EtcdMocks


def run_examples(mocks, *components):
    blocks = (
        re.search(r"Example:\n((?: .*\n|\n)+)", inspect.getdoc(each))[1] for each in components
    )
    program = textwrap.dedent("".join(blocks))
    return mocks.run(lambda: exec(program, {}))


def test_the_example_of_a_cluster_registers_the_listed_children():
    mocks = EtcdMocks()
    outputs = run_examples(mocks, EtcdCluster)
    assert outputs == {"endpoints": ["10.10.10.10:2379", "10.10.10.11:2379", "10.10.10.12:2379"]}
    listed = set(re.findall(r"`(etcd-[\w-]+)`", EtcdCluster.__doc__))
    assert "etcd-1-member" in listed
    assert listed - {each.name for each in mocks.resources} == set()


def test_the_example_of_a_monitor_continues_that_of_a_cluster():
    outputs = run_examples(EtcdMocks(), EtcdCluster, Monitor)
    assert outputs["monitor_url"].startswith("https://10.10.10.20:")
