"""Errors for a person: each says what is wrong and how to fix it."""

import re
from collections.abc import Container, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import Text, join, render

_PRINTED_ERRORS = 100
_NAMES = r"password|passphrase|_pass|(?:secret|access|private|ca)_?key|identity(?=\W+AGE-)"
_SECRET = re.compile(rf"""(?is)(?:({_NAMES})(?:["']:|\s*=|\s*:(?! ))|<hidden>).*""")
"""A secret in a text, such as `password:x`, `password=x` or `"password": x`.

The match extends to the end of the text, because a secret may have spaces.
"""
_URN = re.compile(r"'urn:pulumi:[^']*'")
"""A quoted Pulumi URN in a suggested command.

URNs are removed before the search for secrets, because `privateKey:PrivateKey` in the URN of a key
would match `_SECRET`.
"""


class ReportedError(Exception):
    """An error that is printed without a traceback. Its message gives the cause and the fix."""


@dataclass(frozen=True, slots=True, order=True)
class ConfigurationError:
    """One error in the configuration. It is not an exception: `InvalidInventory` carries it.

    It is printed, so no part of it may hold a secret. A part may be a `Text`, a string that can be
    reworded for an inventory or for a program's arguments. The result of `str` can still be
    reworded.

    Args:
        location: Where the error is, such as the path of a parameter in the inventory.
        problem: What is wrong.
        fix: What to do about it.
    """

    location: str
    problem: str
    fix: str

    def __str__(self) -> str:
        """Return the error as one line."""
        return Text(
            "{location}: {problem}; {fix}",
            location=self.location,
            problem=self.problem,
            fix=self.fix,
        )

    def in_terms(self, terms: Terms) -> "ConfigurationError":
        """Return a copy that names inventory parameters or program arguments, as `terms` says."""
        parts = (self.location, self.problem, self.fix)
        return ConfigurationError(*(render(part, terms) for part in parts))


def redact_key(key: object, value: object, known: Container[str] = ()) -> str:
    """Return a key for an error's location, hiding any part that may be a secret.

    A key without a value may be a mistyped `pasword:x`, or the `y` of `{password: x,y}`.
    """
    name = re.split(r"(?<!^etcd):|[^\w:-]", str(key))[0]
    name = name if name in known or name.startswith(("etcd_", "etcd:", "ansible_")) else ""
    return str(key) if name == key or value not in (None, "") else f"{name}<hidden>"


def mask_secret(text: str) -> str:
    """Cut off a text where a secret seems to begin, as in `password=x`."""
    # Return the same object if there is no secret. `sub` could turn a `Text` into a plain string,
    # which cannot be reworded for a program's arguments.
    return _SECRET.sub(r"\1<hidden>", text) if _SECRET.search(text) else text


def _without_secret(error: ConfigurationError) -> ConfigurationError:
    """Return the error, reduced to its location if a typing error has put a secret into it."""
    if not any(map(_SECRET.search, (error.location, error.problem, _URN.sub("URN", error.fix)))):
        return error
    location = mask_secret(error.location)
    name = "".join(re.findall(r"\b(\w+)<hidden>", location)) or "NAME"
    fix = f"write `{name}: VALUE` with a space, at the right depth; quote a value that has a comma"
    return ConfigurationError(location, "it is mistyped or misplaced, and may hold a secret", fix)


class InvalidValue(Exception):  # noqa: N818 - the domain's word
    """An invalid value, raised where its location is not known."""

    def __init__(self, problem: str, fix: str) -> None:
        """Keep what is wrong and how to fix it."""
        super().__init__(problem, fix)
        self.problem = problem
        self.fix = fix

    def at(self, location: str) -> ConfigurationError:
        """Return the configuration error for this value at a location."""
        return ConfigurationError(location, self.problem, self.fix)


class AlreadyReportedError(Exception):
    """Ends a `Diagnostics.at` block that cannot continue after the errors that it has reported."""


@dataclass(slots=True)
class Diagnostics:
    """Errors and warnings collected during a load, so that all are reported together."""

    errors: list[ConfigurationError] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    is_for_update: bool = True
    """False for a command that only looks at the clusters."""
    _warned: set[str] = field(default_factory=set, init=False, repr=False, compare=False)

    def error(self, location: str, problem: str, fix: str) -> None:
        """Add an error."""
        self.errors.append(ConfigurationError(location, problem, fix))

    def refuse_update(self, location: str, problem: str, fix: str) -> None:
        """Add an error that stops only an update. Any other command goes on, with a warning."""
        if self.is_for_update:
            self.error(location, problem, fix)
        else:
            self.warn(str(ConfigurationError(location, problem, fix)))

    def warn(self, message: str) -> None:
        """Add a warning, once."""
        if _SECRET.search(message):
            message = str(_without_secret(ConfigurationError(message, "", "")))
        if message not in self._warned:
            self._warned.add(message)
            self.warnings.append(message)

    @contextmanager
    def at(self, location: str) -> Iterator[None]:
        """Catch an InvalidValue in the block, and add it as an error at this location."""
        try:
            yield
        except InvalidValue as invalid:
            self.errors.append(invalid.at(location))
        except AlreadyReportedError:
            assert self.errors

    def raise_errors(self) -> None:
        """Raise InvalidInventory if there are errors."""
        if self.errors:
            raise InvalidInventory(self.errors)


class InvalidInventory(ReportedError):  # noqa: N818 - the domain's word
    """All configuration errors of a run, found before any node was changed."""

    def __init__(self, errors: Iterable[ConfigurationError]) -> None:
        """Keep each error once in `errors`, sorted by location and with secrets masked.

        Args:
            errors: The errors that were found.
        """
        self.errors = tuple(sorted(set(map(_without_secret, errors))))
        super().__init__(self.errors)

    def __str__(self) -> str:
        """Return a heading, and one numbered line for each error."""
        count = len(self.errors)
        heading = f"{count} configuration error{'s' if count > 1 else ''}; no changes were made:"
        lines = [
            f"  {n}. " + str(error) for n, error in enumerate(self.errors[:_PRINTED_ERRORS], 1)
        ]
        if count > _PRINTED_ERRORS:
            lines.append(f"  and {count - _PRINTED_ERRORS} more")
        return join("\n", [heading, *lines])
