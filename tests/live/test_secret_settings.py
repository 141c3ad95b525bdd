"""An encrypted setting of the stack file that the state would show in plain text."""

import re
import shlex

import pytest

from tests.live.conftest import inventory

pytestmark = pytest.mark.slow

PATH = "etcd:inventory.etcd.vars.etcd_archive_url"
TOKEN = "t0ken-of-the-mirror"


def test_it_is_refused_unless_the_state_shows_it_already(nodes, project):
    stack = project.stack(inventory(nodes, 1))
    url = f"{nodes.archive_url}?token={TOKEN}"
    stack.pulumi("config", "set", "--secret", "--path", PATH, stdin=url)
    for refused in (stack.up(check=False), stack.preflight()):
        assert refused.status != 0
        assert f"{PATH}: it is a secret" in refused.text, refused.text
        assert TOKEN not in refused.text + stack.state_file.read_text()

    advised = re.search(r"`pulumi (config set [^`]*)`", " ".join(refused.text.split()))[1]
    stack.pulumi(*shlex.split(advised), stdin=url)
    stack.up()

    stack.pulumi("config", "set", "--secret", "--path", PATH, stdin=url)
    assert stack.up().changed == {}
