"""Fixtures of the tests of the documentation: its inventories are read as in unit tests."""

from tests.support.servers.loopback import only_loopback  # noqa: F401 - a fixture
from tests.unit.conftest import cluster, context, errors, read  # noqa: F401 - fixtures
