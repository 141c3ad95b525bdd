"""A person whose own SSH configuration reaches the lab."""

import pytest

from dev.driver.person import environment_of_person


@pytest.fixture
def person(lab, tmp_path):
    """The environment of a person who has the lab's key in ~/.ssh/config, and in no site file."""
    return environment_of_person(lab, tmp_path, lab.site_file.read_text())
