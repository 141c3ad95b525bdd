"""Several files in one text."""

from etcd_component.shared.protocol import sections


def test_joined_files_are_split_again():
    files = {"ca.crt": "one\ntwo\n", "empty": ""}
    assert sections.split_sections(sections.join_sections(files)) == files
