"""How a parameter or setting is declared.

Readers, the reference (`docs/reference/configuration.md`), the example stack, `Pulumi.yaml` and
the JSON Schemas are derived from the declarations; `make docs` writes those files.
"""

import dataclasses
import enum
import json
import re
from collections.abc import Iterable
from dataclasses import MISSING, dataclass
from typing import Any, Final, Self, TypeVar

from etcd_component.inventory.schema.value_types import ValueType
from etcd_component.inventory.values import Reader
from etcd_component.inventory.values.characters import read_naming_pasted
from etcd_component.model import Instance, Settings
from etcd_component.model.etcd_keys import keys_of

_KEYS_OF_FIELDS: Final = keys_of(Instance) | keys_of(Settings)


class Level(enum.Enum):
    """Where a parameter may be set."""

    CLUSTER = "cluster"
    """In the vars of the group, or above: it applies to all instances."""
    INSTANCE = "host"
    """On the host only."""
    EITHER = "both"
    """In the vars of the group, or on a host, whose value then overrides the group's."""


class Effect(enum.Enum):
    """What a changed value does to a running member."""

    RESTART = "rolling restart"
    MAY_RESTART = "may restart"
    ONLINE = "no restart"
    REFUSED = "refused"
    RESTORE = "replaces all data"


@dataclass(frozen=True, slots=True)
class Declaration:
    """A parameter, a setting, or a field of one."""

    name: str
    type: ValueType
    description: str
    """Markdown, with links relative to `docs/reference/`. The first sentence is a summary."""
    _: dataclasses.KW_ONLY
    default: Any = None
    """The default value, as a user would write it; None if there is no fixed default."""
    unset: str = ""
    """Markdown for the reference that says what applies by default, if no fixed value does."""
    example: Any
    """A valid value other than the default."""
    in_model: str = ""
    """The name of the model's field for this value; empty if that is `name` without `etcd_`."""

    def read(self, value: Any) -> Any:
        """Convert a value for the model. Raises InvalidValue."""
        if self.type.is_secret:
            return self.type.read(value)
        return read_naming_pasted(self.type.read, value)

    @property
    def field(self) -> str:
        """The name of its field in the model."""
        return self.in_model or self.name.removeprefix("etcd_")

    @property
    def schema(self) -> dict[str, Any]:
        """The JSON Schema of its value, with the description and hints that an editor shows."""
        texts = [plain_text(self.description), f"Values: {plain_text(self.type.text)}."]
        hints: dict[str, Any] = {"examples": [self.example]}
        if self.unset:
            texts.append(f"Default: {plain_text(self.unset)}.")
        elif self.default is not None:
            text = self.default if isinstance(self.default, str) else json.dumps(self.default)
            texts.append(f"Default: {text}.")
            hints["default"] = self.default
        return {"description": " ".join(texts), **self.type.accepted, **hints}


@dataclass(frozen=True, slots=True, kw_only=True)
class Parameter(Declaration):
    """A parameter of the inventory."""

    level: Level = Level.CLUSTER
    effect: Effect = Effect.ONLINE
    promoted_from: str = ""
    """The key in `etcd_options` that sets the same etcd option; see `from_option`."""

    @classmethod
    def from_option(
        cls,
        name: str,
        value_type: ValueType,
        description: str,
        *,
        key: str,
        unset: str,
        example: Any,
    ) -> Self:
        """Declare a parameter as another way to set the `key` of `etcd_options`.

        Such a parameter is called promoted, and the option stays valid. Like the option, the
        parameter applies to the whole cluster and has no default: while it is unset, etcd's
        configuration stays as it was. `unset` says what applies then.
        """
        return cls(
            name,
            value_type,
            f"{description} The option `{key}` is an alias, and must not contradict it.",
            unset=unset,
            example=example,
            effect=Effect.RESTART,
            promoted_from=key,
        )

    @property
    def is_promoted(self) -> bool:
        """Whether its value is an entry of `Settings.options`, and not a field of the model."""
        return bool(self.promoted_from)

    @property
    def key(self) -> str:
        """Its key in etcd's configuration file; empty if it has none."""
        of_field = _KEYS_OF_FIELDS.get(self.field)
        return of_field.name if of_field else self.promoted_from


_Declared = TypeVar("_Declared", bound=Declaration)


def plain_text(markdown: str) -> str:
    """Strip links and code marks from Markdown."""
    return re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", markdown).replace("`", "")


def with_defaults(model: type, *declarations: _Declared) -> tuple[_Declared, ...]:
    """Return the declarations, with missing defaults taken from the dataclass `model`."""
    defaults = {
        field.name: field.default if field.default_factory is MISSING else field.default_factory()
        for field in dataclasses.fields(model)
    }

    def completed(declaration: _Declared) -> _Declared:
        default = defaults.get(declaration.field)
        if declaration.unset or declaration.default is not None or default in (MISSING, None):
            return declaration
        return dataclasses.replace(declaration, default=declaration.type.to_yaml(default))

    return tuple(map(completed, declarations))


def readers(declarations: Iterable[Declaration]) -> dict[str, Reader]:
    """Return the reader of each declaration, by name."""
    return {declaration.name: declaration.read for declaration in declarations}
