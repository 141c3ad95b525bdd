"""A dataclass with deferred methods behaves like any other."""

import dataclasses
import pickle
from dataclasses import FrozenInstanceError, dataclass, field, replace
from inspect import signature

import pytest

from etcd_component.shared.values import deferred_methods
from etcd_component.shared.values.deferred_methods import defer_methods

needs_factory = pytest.mark.skipif(
    not hasattr(dataclasses, "_create_fn"), reason="this Python compiles all methods at once"
)


@pytest.fixture
def own_module(monkeypatch):
    monkeypatch.setattr(deferred_methods, "_PACKAGE", __name__)


def define():
    with defer_methods():

        @dataclass(frozen=True, slots=True, order=True)
        class Login:
            """A class with every kind of generated method."""

            name: str
            password: str = field(default="", repr=False, compare=False)
            roles: tuple = field(default_factory=tuple, kw_only=True)

    return Login


def test_the_methods_work(own_module, monkeypatch):
    kind = define()
    login = kind("app", "secret")
    assert repr(login).endswith("Login(name='app', roles=())")
    assert {login, kind(name="app")} == {login}
    assert login < replace(login, roles=("reader",)) != login
    with pytest.raises(FrozenInstanceError):
        login.name = "other"
    with pytest.raises(FrozenInstanceError):
        del login.name
    with pytest.raises(TypeError, match=r"Login.__init__\(\) missing .* 'name'"):
        kind()
    kind.__qualname__ = "Login"
    monkeypatch.setitem(globals(), "Login", kind)
    assert pickle.loads(pickle.dumps(login)).password == "secret"


@needs_factory
def test_only_a_method_that_is_called_is_compiled_and_only_once(own_module, monkeypatch):
    compiled, create = [], dataclasses._create_fn

    def recording(name, *source, **options):
        compiled.append(name)
        return create(name, *source, **options)

    monkeypatch.setattr(dataclasses, "_create_fn", recording)
    kind = define()
    assert compiled == []
    assert kind("app") == kind("app")
    assert compiled == ["__init__", "__eq__"]
    assert dataclasses._create_fn is recording


def test_a_class_of_another_package_keeps_its_signature():
    assert [*signature(define()).parameters] == ["name", "password", "roles"]


def test_a_python_without_the_factory_is_left_alone(own_module, monkeypatch):
    monkeypatch.setattr(deferred_methods, "_FACTORY", "_missing")
    assert "name" in signature(define()).parameters
    assert not hasattr(dataclasses, "_missing")
