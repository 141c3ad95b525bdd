"""The choice of the election timeout for each test on nodes."""

from contextlib import nullcontext

import pytest

from dev import elections


@pytest.fixture(autouse=True)
def election_timeout(request):
    """Tests with Patroni's servers, and marked ones, keep the timeout that users have."""
    is_marked = request.node.get_closest_marker("default_election_timeout")
    with nullcontext() if is_marked or "pair" in request.fixturenames else elections.long_timeout():
        yield
