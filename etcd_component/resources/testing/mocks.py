"""The mocks of `etcd_component.testing`."""

import asyncio
import logging
import warnings
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

import pulumi
from pulumi.runtime import MockCallArgs, MockResourceArgs, Mocks

from etcd_component.debug_log.errors import ignoring
from etcd_component.model import resource_types
from etcd_component.resources.engine.run import share_mocked_run
from etcd_component.resources.testing import mock_outputs


@dataclass(frozen=True, slots=True)
class MockedResource:
    """A resource that a program has registered."""

    type: str
    name: str
    inputs: Mapping[str, Any] = field(repr=False)
    """The inputs by the provider's names, such as `privateKey`. Secrets are plain values."""


class EtcdMocks(Mocks):
    """Pulumi mocks that record all resources, and imitate the providers `tls` and `command`.

    Call `run`, or pass the object to `pulumi.runtime.set_mocks`. The stack is always a new one.
    """

    resources: list[MockedResource]
    """The registered resources, in the order of their registration."""
    warnings: list[str]
    """The warnings that the last `run` logged."""

    def __init__(
        self, others: Mocks | None = None, *, outputs: Mapping[str, Mapping[str, Any]] | None = None
    ) -> None:
        """Create the mocks.

        Args:
            others: Mocks for the program's own resources and provider functions.
            outputs: Outputs to return, by a resource's name or type, or by a function's token. They
                take precedence over `others`.
        """
        _ensure_event_loop()  # `set_mocks` needs one, and the caller may pass this object to it.
        self._others = others
        self._outputs = outputs or {}
        self.resources, self.warnings = [], []

    def new_resource(self, args: MockResourceArgs) -> tuple[str | None, dict[str, Any]]:
        """Record a resource. Pulumi calls this method.

        Args:
            args: The resource's type, name and inputs.

        Returns:
            The resource's ID and outputs.
        """
        inputs = mock_outputs.unwrap_secrets(args.inputs)
        self.resources.append(MockedResource(args.typ, args.name, inputs))
        outputs = dict(args.inputs)
        # Do not guess the output of the program's own Commands.
        if not args.typ.startswith(resource_types.COMMAND_PLUGIN):
            is_preview = pulumi.runtime.is_dry_run()
            # The user's mocks (`others`) may have returned a fake key that cannot sign. Ignore the
            # error, and omit the certificate's outputs then.
            with ignoring(ValueError):
                outputs |= mock_outputs.for_resource(args.typ, args.inputs, is_preview=is_preview)
        if self._others:
            id_, theirs = self._others.new_resource(args)
            outputs |= {**theirs, "id": id_}
        outputs |= {**self._outputs.get(args.typ, {}), **self._outputs.get(args.name, {})}
        return outputs.pop("id", f"{args.name}-id"), outputs

    def call(self, args: MockCallArgs) -> tuple[dict[str, Any], list[tuple[str, str]] | None]:
        """Answer the call of a provider function. Pulumi calls this method.

        Args:
            args: The function's token and arguments.

        Returns:
            The function's result, which is empty unless it is mocked, and its failures.
        """
        if self._others and args.token not in self._outputs:
            return self._others.call(args)
        return dict(self._outputs.get(args.token, {})), []

    def inputs(self, name: str, type_: str | None = None) -> Mapping[str, Any]:
        """Look up the inputs of a registered resource.

        Args:
            name: The logical name of the resource.
            type_: Its type token, needed if several resources have that name.

        Returns:
            The inputs by the provider's names, such as `privateKey`. Secrets are plain values.

        Raises:
            LookupError: No resource matches, or several do.
        """
        found = [each for each in self.resources if each.name == name if type_ in {None, each.type}]
        if len(found) != 1:
            raise LookupError(f"{len(found)} resources are named {name}: {found or self.resources}")
        return found[0].inputs

    def run(self, program: Callable[[], object], *, preview: bool = False) -> dict[str, Any]:
        """Run a Pulumi program under these mocks, and wait for all its resources.

        Args:
            program: A function that registers resources and exports values.
            preview: Whether to run it as a preview.

        Returns:
            The exports as plain values by name. An unknown value is None.

        Raises:
            pulumi.RunError: A component has invalid arguments. Other errors of the program
                propagate too.
        """
        self.resources, self.warnings = [], []
        logger = logging.Logger(__name__, logging.WARNING)  # noqa: LOG001 - of this run alone
        logger.addFilter(self._keep_warning)
        _ensure_event_loop()
        pulumi.runtime.set_mocks(self, preview=preview, logger=logger)
        mock_outputs.install()
        # All tests of a process share the root resource, so clear the exports of earlier tests.
        root: Any = pulumi.runtime.get_root_resource()
        root.outputs.clear()
        exports: dict[str, Any] = {}

        async def resolve() -> None:
            for name, value in [*root.outputs.items()]:
                exports[name] = await pulumi.Output.from_input(value).future()

        def whole() -> Any:
            try:
                program()
            except SystemExit as end:
                # The program that the command `init` generates logs a refusal and exits. A test
                # shows no log, so attach the refusal to the exception.
                if isinstance(end.__context__, pulumi.RunError):
                    end.add_note(str(end.__context__))
                raise
            return resolve()

        with share_mocked_run():
            pulumi.runtime.test(whole)()  # type: ignore[no-untyped-call]
        return exports

    def _keep_warning(self, record: logging.LogRecord) -> bool:
        self.warnings.append(record.getMessage())
        return False


def _ensure_event_loop() -> None:
    """Give this thread an event loop. It has none from Python 3.14 on, or after `asyncio.run`."""
    # Python 3.12 and 3.13 create a missing loop here with a warning, so suppress that warning.
    with ignoring(RuntimeError), warnings.catch_warnings(action="ignore"):
        if not asyncio.get_event_loop().is_closed():
            return
    asyncio.set_event_loop(asyncio.new_event_loop())
