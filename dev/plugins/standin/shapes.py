"""The properties that each resource of the `command` plugin has in its inputs and its state."""

from dataclasses import dataclass

from .wire import Properties, ProviderError, Value, is_unknown, not_supported, reveal

LOCAL, REMOTE, COPY = (
    "command:local:Command",
    "command:remote:Command",
    "command:remote:CopyToRemote",
)

_RUN_INPUTS = frozenset(
    [
        "addPreviousOutputInEnv",
        "create",
        "delete",
        "environment",
        "logging",
        "stdin",
        "triggers",
        "update",
    ]
)
_STREAMS = ("stdout", "stderr")


@dataclass(frozen=True)
class Shape:
    """The names of a resource's inputs, of those that it needs, and of its other outputs."""

    inputs: frozenset[str]
    required: tuple[str, ...]
    results: tuple[str, ...]


_SHAPES = {
    LOCAL: Shape(_RUN_INPUTS | {"archivePaths", "assetPaths", "dir", "interpreter"}, (), _STREAMS),
    REMOTE: Shape(_RUN_INPUTS | {"connection"}, ("connection",), _STREAMS),
    COPY: Shape(
        frozenset({"connection", "remotePath", "source", "triggers"}),
        ("connection", "remotePath", "source"),
        (),
    ),
}


def shape_of(token: str) -> Shape:
    """Return the shape of a resource type. Raises ProviderError for one that the stand-in lacks."""
    if token not in _SHAPES:
        raise not_supported(f"The resource type {token}")
    return _SHAPES[token]


def name_failures(
    properties: Properties, allowed: frozenset[str], required: tuple[str, ...], where: str = ""
) -> list[str]:
    """Return what is missing or unknown, by name only: the values may be secrets."""
    missing = [name for name in required if name not in properties]
    return [
        *(f"Missing required property '{where}{name}'" for name in missing),
        *(f"Unknown property '{where}{name}'" for name in sorted(properties.keys() - allowed)),
    ]


def text_failures(properties: Properties) -> list[str]:
    """Return the places that must hold a string and hold something else."""
    plain = {name: value for name, value in reveal(properties).items() if value is not None}
    texts: dict[str, Value] = {
        name: plain[name] for name in ("create", "update", "delete", "stdin") if name in plain
    }
    if not is_unknown(interpreter := plain.get("interpreter", [])):
        texts |= {f"interpreter[{index}]": word for index, word in enumerate(interpreter)}
    if not is_unknown(environment := plain.get("environment", {})):
        texts |= {f"environment[{name}]": value for name, value in environment.items()}
    wrong = [place for place, value in texts.items() if not isinstance(value, str)]
    return [f"Property '{place}' must be a string" for place in wrong]


def require_decodable(token: str, state: Properties, *, is_complete: bool = True) -> None:
    """Raise ProviderError for a state that the official plugin cannot decode.

    Only an edited state is like that. Without `is_complete`, properties may be missing.
    """
    shape = shape_of(token)
    required = (*shape.required, *shape.results) if is_complete else ()
    failures = name_failures(state, shape.inputs.union(shape.results), required)
    failures += text_failures(state)
    if failures:
        raise ProviderError("\n\t".join([f"{len(failures)} failures decoding:", *failures]))
