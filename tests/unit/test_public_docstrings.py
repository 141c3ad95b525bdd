"""Public functions and constructors document their arguments, results and errors."""

import dataclasses
import inspect
import re

import pytest

import etcd_component
from etcd_component import testing

EXPORTED = [
    getattr(module, name) for module in (etcd_component, testing) for name in module.__all__
]
# A dataclass describes its arguments in the docstrings of its fields.
CALLABLES = [
    *(each for each in EXPORTED if not dataclasses.is_dataclass(each)),
    testing.EtcdMocks.run,
    testing.EtcdMocks.inputs,
]


@pytest.mark.parametrize("public", CALLABLES, ids=lambda public: public.__qualname__)
def test_a_public_callable_has_its_sections(public):
    function = public.__init__ if inspect.isclass(public) else public
    text = f"{public.__doc__}\n{function.__doc__}"
    signature = inspect.signature(function)
    expected = [name for name in signature.parameters if name != "self"]
    if expected:
        expected.append("Args")
    if signature.return_annotation not in (None, "None"):
        expected.append("Returns")
    if re.search(r"^ +raise\b|\bRaises\b", inspect.getsource(function), re.MULTILINE):
        expected.append("Raises")
    assert [name for name in expected if not re.search(rf"^[ *]*{name}:", text, re.MULTILINE)] == []
