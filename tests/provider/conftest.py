"""Makes the stand-in plugins importable: they are installed as copies, not as a package."""

import asyncio
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parents[2] / "dev" / "plugins"))


@pytest.fixture(autouse=True, scope="module")
def keep_event_loop():
    """`asyncio.run` removes the event loop, which Pulumi's mocks need in later tests."""
    try:
        loop = asyncio.get_event_loop()
    except RuntimeError:
        loop = asyncio.new_event_loop()
    yield
    asyncio.set_event_loop(loop)
