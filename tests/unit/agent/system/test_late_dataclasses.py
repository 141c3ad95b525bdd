"""A dataclass of the agent is decorated at its first use, and then behaves like any other."""

import copy
import dataclasses
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import Mock

import pytest

from etcd_component.agent.system import late_dataclasses

CLASSES = """
from dataclasses import dataclass, field

@dataclass(frozen=True, order=True)
class Base:
    name: str
    urls: tuple = field(default_factory=tuple)

@dataclass(frozen=True)
class Derived(Base):
    kind: int = 3

@dataclass
class Failure(Exception):
    reason: str
"""


@pytest.fixture
def standard(monkeypatch):
    """The standard decorator, which records its calls."""
    decorator = Mock(wraps=dataclasses.dataclass)
    monkeypatch.setattr(late_dataclasses, "_standard", decorator)
    monkeypatch.setattr(dataclasses, "dataclass", dataclasses.dataclass)
    late_dataclasses.install()
    return decorator


def define(module=late_dataclasses.__name__):
    names = {"__name__": module}
    exec(CLASSES, names)
    return names["Base"], names["Derived"]


def decorated(standard):
    return [call.args[0].__name__ for call in standard.call_args_list]


def test_only_classes_that_are_used_are_decorated_and_only_once(standard):
    base, _ = define()
    assert decorated(standard) == ["Failure"]
    assert base("a") == base(name="a") < base("b")
    assert decorated(standard) == ["Failure", "Base"]


def test_classes_of_other_packages_are_decorated_at_once(standard):
    define("json")
    assert decorated(standard) == ["Base", "Derived", "Failure"]


@pytest.mark.usefixtures("standard")
def test_a_subclass_that_is_used_first_behaves_as_usual():
    _, derived = define()
    made = derived("a", kind=4)
    assert repr(made) == "Derived(name='a', urls=(), kind=4)"
    assert dataclasses.asdict(dataclasses.replace(made, name="b"))["name"] == "b"
    assert {made} == {copy.deepcopy(made)}
    with pytest.raises(dataclasses.FrozenInstanceError):
        made.name = "b"
    with pytest.raises(TypeError, match="name"):
        derived()


@pytest.mark.usefixtures("standard")
def test_fields_are_known_without_an_instance():
    _, derived = define()
    assert [field.name for field in dataclasses.fields(derived)] == ["name", "urls", "kind"]


def test_an_interrupted_decoration_is_repeated(standard):
    base, _ = define()

    def interrupted(kind, **options):
        standard.side_effect = None
        standard(kind, **options)
        raise KeyboardInterrupt

    standard.side_effect = interrupted
    with pytest.raises(KeyboardInterrupt):
        base("a")
    assert base("a").urls == ()


def test_other_threads_are_kept_out_during_a_decoration(standard, monkeypatch):
    lock, entered = threading.RLock(), []
    monkeypatch.setattr(late_dataclasses.importer, "lock", lock)
    base, _ = define()

    def decorate(kind, **options):
        with ThreadPoolExecutor() as other:
            entered.append(other.submit(lock.acquire, blocking=False).result())
        standard.side_effect = None
        standard(kind, **options)

    standard.side_effect = decorate
    assert (base("a").name, entered) == ("a", [False])
