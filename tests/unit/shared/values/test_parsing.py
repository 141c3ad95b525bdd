"""Values in a text."""

import pytest

from etcd_component.shared.values.parsing import as_number, without_port


@pytest.mark.parametrize(("text", "number"), [(" 12\n", 12), ("", 0), ("-1", 0), ("²", 0)])
def test_a_text_that_is_no_number_gives_zero(text, number):
    assert as_number(text) == number


@pytest.mark.parametrize("host", ["https://10.0.0.1", "https://[fd00::1]", "db.example.com", ""])
def test_only_the_port_is_cut_off(host):
    assert without_port(f"{host}:2380") == host
