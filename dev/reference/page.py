"""The tables of `docs/reference/configuration.md`, between markers in a text by hand."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from dev.reference.markdown import table
from dev.reference.yaml_text import flow
from etcd_component.advice.terms import argument_name
from etcd_component.inventory import stack_config
from etcd_component.inventory.arguments import table as argument_table
from etcd_component.inventory.building import defrag, monitor
from etcd_component.inventory.schema import (
    access_fields,
    backup_fields,
    delivery_fields,
    parameter_table,
)
from etcd_component.inventory.schema.declarations import Declaration, Parameter

_ACCESS: Final = {
    "a permission": access_fields.PERMISSION_FIELDS,
    "a user": access_fields.USER_FIELDS,
    "a client": access_fields.CLIENT_FIELDS,
    "a client with servers": delivery_fields.FIELDS,
    "a user or client": access_fields.PASSWORD_FIELDS,
}
_BACKUP: Final = {
    "`etcd_backup`": backup_fields.BACKUP_FIELDS,
    "a target": backup_fields.TARGET_FIELDS,
    "`etcd_restore`": backup_fields.RESTORE_FIELDS,
}


def tables() -> dict[str, str]:
    """Return the tables by the names of their markers."""
    return {
        **{title: _of_parameters(group) for title, group in parameter_table.GROUPS.items()},
        "fields of roles, users and clients": _of_fields(_ACCESS),
        "fields of backups and targets": _of_fields(_BACKUP),
        "fields of etcd_defrag": _of_fields({"`etcd_defrag`": defrag.FIELDS}),
        "settings": _of_settings(stack_config.SETTINGS),
        "fields of the monitor": _of_monitor(monitor.DECLARATIONS),
        "arguments": _of_arguments(argument_table.SHAPES),
    }


def _of_parameters(parameters: Sequence[Parameter]) -> str:
    """The arguments get a column only if they are not simply the names without `etcd_`."""
    renamed = any(
        argument_name(each.name) != each.name.removeprefix("etcd_") for each in parameters
    )
    argument = ["argument"] if renamed else []
    return table(
        ("parameter", "scope", "default", "values", "change", *argument, "description"),
        (
            (
                f"`{parameter.name}`",
                parameter.level.value,
                _default(parameter),
                parameter.type.text,
                parameter.effect.value,
                *([_argument(parameter)] if renamed else []),
                parameter.description,
            )
            for parameter in parameters
        ),
    )


def _of_fields(fields: Mapping[str, Iterable[Declaration]]) -> str:
    """One table for each owner of fields."""
    return "\n".join(
        table((f"field of {owner}", "default", "values", "description"), map(_field, declared))
        for owner, declared in fields.items()
    )


def _field(field: Declaration) -> tuple[str, ...]:
    return f"`{field.name}`", _default(field), field.type.text, field.description


def _of_settings(settings: Iterable[Declaration]) -> str:
    return table(
        ("setting", "default", "values", "argument", "description"),
        (
            (
                f"`{setting.name}`",
                _default(setting),
                setting.type.text,
                _argument(setting),
                setting.description,
            )
            for setting in settings
        ),
    )


def _of_monitor(fields: Iterable[Declaration]) -> str:
    own = [field for field in fields if not isinstance(field, Parameter)]
    login = ", ".join(f"`{field.name}`" for field in fields if isinstance(field, Parameter))
    return table(
        ("field", "default", "values", "description"),
        (*map(_field, own), (login, "as for nodes", "as for nodes", "The SSH login.")),
    )


def _of_arguments(shapes: Iterable[argument_table.Shape]) -> str:
    rows = (
        (f"`{shape.name}`", ", ".join(f"`{each.name}`" for each in inputs))
        for shape in shapes
        if (inputs := [each for each in shape.arguments.values() if each.is_input])
    )
    return table(("class", "may be unknown in a preview"), rows)


def _argument(declaration: Declaration) -> str:
    name = declaration.name
    return "" if name in argument_table.WITHOUT_ARGUMENT else f"`{argument_name(name)}`"


def _default(declaration: Declaration) -> str:
    if declaration.default is None:
        return declaration.unset
    return f"`{flow(declaration.default)}`"
