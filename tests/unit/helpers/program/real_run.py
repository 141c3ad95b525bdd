"""Lets chosen modules of the program act as in a real run, although the test has no engine."""

import sys

import pulumi

from etcd_component.resources.engine.capabilities import Capabilities


def real_capabilities(*, is_preview=False):
    return Capabilities(
        has_stack=True,
        has_engine=True,
        has_machines=True,
        has_local_files=True,
        is_preview=is_preview,
    )


def as_in_a_real_run(monkeypatch, *modules):
    """Give these modules all capabilities. The test must fake the machines that they visit.

    The answer depends on the module that asks, because all others would connect to the made-up
    addresses of the test. Calls add up.
    """
    names, former = {module.__name__ for module in modules}, Capabilities.__getattribute__
    names |= getattr(former, "modules", set())

    def answer(capabilities, name):
        if sys._getframe(1).f_globals["__name__"] in names:
            capabilities = real_capabilities(is_preview=pulumi.runtime.is_dry_run())
        return object.__getattribute__(capabilities, name)

    answer.modules = names
    monkeypatch.setattr(Capabilities, "__getattribute__", answer, raising=False)


def as_under_mocks(monkeypatch):
    """Take back `as_in_a_real_run`."""
    monkeypatch.setattr(Capabilities, "__getattribute__", object.__getattribute__)
