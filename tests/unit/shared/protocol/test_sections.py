"""Several files in one text."""

import pytest

from etcd_component.shared.protocol import sections


def test_joined_files_are_split_again():
    files = {"ca.crt": "one\ntwo\n", "empty": ""}
    assert sections.split_sections(sections.join_sections(files)) == files


def test_only_the_former_name_of_the_function_is_translated():
    with pytest.warns(DeprecationWarning, match="split_sections"):
        assert sections.sections is sections.split_sections
    assert not hasattr(sections, "section")
