"""A new generation with root's present password changes nothing, so it only gets a warning."""

import pulumi
import pytest

from etcd_component.state.last_update import LastUpdate, parse
from tests.unit.helpers.program.recording import cluster, record
from tests.unit.helpers.state.exported import export


@pytest.fixture(autouse=True)
def said(monkeypatch):
    texts = []
    for level in ("info", "warn"):
        monkeypatch.setattr(pulumi, level, lambda text, *_: texts.append(text))
    return texts


def update(previous, password, generation, size=1, **options):
    model = cluster(size, root_password=password, root_password_generation=generation)
    return record(model, before=previous, review=True, **options)


def after(*passwords, size=1):
    previous = LastUpdate()
    for generation, password in enumerate(passwords, 1):
        previous = parse(export(update(previous, password, generation, size), revealed=True))
    return previous


@pytest.mark.parametrize("password", ["first", "second"])
def test_the_preview_says_whether_the_password_changes(password, said):
    update(after("first"), password, 2, preview=True)
    text = " ".join(" ".join(said).split())
    assert ("password stays as it is" in text) is (password == "first")
    assert ("password changes" in text) is (password == "second")


def test_the_advice_of_the_update_ends_the_warning(said):
    previous = after("first", "first")
    assert "raise etcd_root_password_generation to 3" in " ".join(said)
    said.clear()
    update(previous, "second", 3)
    assert "stays as it is" not in " ".join(said)


def test_only_another_password_keeps_a_member_from_leaving():
    previous = after("first", size=2)
    update(previous, "first", 2)
    with pytest.raises(pulumi.RunError, match="rule: password-during-removal"):
        update(previous, "second", 2)


def test_only_another_password_keeps_the_generation_from_going_back():
    update(after("first", "first"), "first", 1)
    with pytest.raises(
        pulumi.RunError, match="etcd_root_password_generation must stay 2 while etcd may have"
    ):
        update(after("first", "second"), "first", 1)
