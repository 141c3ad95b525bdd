"""Records programs that declare a cluster with arguments."""

import pulumi
import pytest

from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.program import recording

ADDRESS = "10.10.10.10"


def nodes(*addresses, **more):
    return {"nodes": [{"seq": at, "address": each} for at, each in enumerate(addresses, 1)], **more}


def unknown():
    return pulumi.Output.from_input(pulumi.UNKNOWN)


@pytest.fixture
def said(monkeypatch):
    messages = []
    for level in ("info", "warn"):
        monkeypatch.setattr(pulumi, level, lambda text, **_: messages.append(text))
    return messages


def record(program, before=None, **options):
    return recording.record(program=program, before=before or LastUpdate(), **options)
