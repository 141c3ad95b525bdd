"""The limit on what the aliases of a file may repeat."""

import pytest

from etcd_component.guest.files import yaml_load
from etcd_component.shared.io.output import Refusal


def test_aliases_may_repeat_only_so_much():
    def repeated(times):
        return yaml_load.load(f"a: &a {'x' * 1000}\nb: [{'*a,' * times}]", "a.yml")["b"]

    assert len(repeated(50)) == 50
    with pytest.raises(Refusal, match="repeat more than 50,000 characters"):
        repeated(51)
