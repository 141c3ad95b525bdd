"""Values in a text."""

import pytest

from etcd_component.shared.values.parsing import as_number


@pytest.mark.parametrize(("text", "number"), [(" 12\n", 12), ("", 0), ("-1", 0), ("²", 0)])
def test_a_text_that_is_no_number_gives_zero(text, number):
    assert as_number(text) == number
