"""Prints the public names of the package in the current directory, with their parameters.

Its arguments are further names, as `module:name`. It runs against each release and against today.
"""

import dataclasses
import importlib.util
import inspect
import json
import sys
import warnings

MODULES = [f"etcd_component{end}" for end in ("", ".model", ".inventory", ".testing")]
"""All of their `__all__` counts as public."""


def parameters(function):
    """Name, whether it is positional, and whether it is required."""
    found = inspect.signature(function).parameters.values()
    fixed = (each for each in found if each.kind not in (each.VAR_POSITIONAL, each.VAR_KEYWORD))
    return [
        (each.name, each.kind != each.KEYWORD_ONLY, each.default is each.empty) for each in fixed
    ]


def described(name, value):
    is_ours = getattr(value, "__module__", "").startswith("etcd_component")
    is_class = is_ours and inspect.isclass(value)
    yield name, parameters(value) if is_class or inspect.isfunction(value) else None
    for cls in value.__mro__ if is_class else ():
        if cls.__module__.startswith("etcd_component"):
            for key in {*vars(cls), *inspect.get_annotations(cls)}:
                member = inspect.getattr_static(value, key, None)
                if not key.startswith("_"):
                    yield (
                        f"{name}.{key}",
                        parameters(member) if inspect.isfunction(member) else None,
                    )


def sample(field):
    """A value that shows which field it was meant for, and has its type where that is a bool."""
    is_switch = isinstance(field.default, bool) or field.type == bool | None
    return field.default if is_switch else f"the-{field.name}"


def main():
    warnings.simplefilter("ignore")
    sys.path.insert(0, ".")
    wanted, names, calls, orders = {*sys.argv[1:]}, {}, {}, {}
    for module in MODULES:
        if importlib.util.find_spec(module):
            wanted |= {f"{module}:{name}" for name in importlib.import_module(module).__all__}
    for name in wanted:
        module, _, attribute = name.partition(":")
        try:
            value = getattr(importlib.import_module(module), attribute)
        except (ImportError, AttributeError):
            continue
        names.update(described(name, value))
        if dataclasses.is_dataclass(value):
            fields = (each for each in dataclasses.fields(value) if each.init and not each.kw_only)
            calls[name] = {each.name: sample(each) for each in fields}
            orders[name] = [each.name for each in dataclasses.fields(value)]
    print(json.dumps({"names": names, "calls": calls, "orders": orders}))


if __name__ == "__main__":
    main()
