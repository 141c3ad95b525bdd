"""Resolve a component's Inputs, and register its children once they are resolved."""

import asyncio
import inspect
import json
import re
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, Final, TypeVar

import pulumi
from pulumi.output import Unknown

from etcd_component.advice.text import Text, change_in_both, render_for_arguments
from etcd_component.inventory.arguments.table import LOGIN
from etcd_component.inventory.arguments.tree import UNKNOWN
from etcd_component.inventory.exposed_secrets import is_exposed
from etcd_component.inventory.values.age_keys import is_declined
from etcd_component.model.errors import ReportedError
from etcd_component.plan.engine.replace_option import RefusedReplacement
from etcd_component.resources import sdk
from etcd_component.resources.components.args_mapping import as_mapping
from etcd_component.resources.engine.run import EngineRun
from etcd_component.resources.messages import display
from etcd_component.shared.io.printable import printable_message

_T = TypeVar("_T")
_LOGIN: Final = re.compile(rf"((nodes|clients\..+\.hosts)\[\d+\]\.)?({LOGIN})\b")
_CLIENT: Final = re.compile(r"clients\.[^[]+")
_NO_CHANGES: Final = Text(
    "this component was not changed. Fix: correct the other errors and run {pulumi:up} for the"
    " whole stack"
)


class Inputs:
    """The arguments of one component."""

    def __init__(self, args: Any, run: EngineRun) -> None:
        """Copy the arguments, because the program may go on to change its lists and dicts."""
        self._args = as_mapping(args)
        self._previous, self.capabilities = run.previous, run.capabilities
        self._secrets: set[str] = set()
        self.exposed: list[str] = []
        """The places of the secret Outputs that the state would newly show in plain text."""
        self._hosts: dict[str, Any] = {}
        """The `hosts` of each client, as the program has passed them."""
        self.sources: dict[str, set[pulumi.Resource]] = {}
        """The resources that Outputs come from, by place, such as `nodes[0].address`."""

    async def resolve(self) -> Any:
        """Return the resolved arguments as dicts and lists. Raises RunError.

        Values that a preview does not know yet are UNKNOWN. So are the Outputs in a client's
        `hosts`, which are not awaited here because they may depend on the cluster itself.
        """
        return await self._resolve(self._args, "")

    async def resolve_hosts(self) -> dict[str, Any]:
        """Return the `hosts` of each client, with UNKNOWN for an entry that is unusable.

        Call this only after the cluster's steps are registered. The method adds the resources
        behind these Outputs to `sources`, and the steps must not depend on those resources.
        """
        return {
            name: await self._resolve_servers(hosts, f"clients.{name}.hosts")
            for name, hosts in [*self._hosts.items()]
        }

    async def _resolve_servers(self, value: Any, place: str) -> Any:
        if isinstance(value, list):
            return [await self._resolve_servers(e, f"{place}[{at}]") for at, e in enumerate(value)]
        exposed_before = len(self.exposed)
        try:
            found = await self._resolve(value, place)
        except Exception as error:
            if not (sdk.is_failed_dependency(error) or isinstance(error, pulumi.RunError)):
                raise
            display.warn(
                Text(
                    "{place} has no value, so no files go there. Fix: correct the resource or the"
                    " output that it comes from, and run {pulumi:up} for the whole stack",
                    place=place,
                )
            )
            return UNKNOWN
        # The update is under way, so it is too late for a refusal.
        for secret in (exposed := self.exposed[exposed_before:]):
            display.warn(
                f"{secret} is a secret that messages would show, so no files go there. Fix: pass it"
                " through `Output.unsecret`"
            )
        return UNKNOWN if exposed else found

    async def _resolve(self, value: Any, place: str) -> Any:
        if isinstance(value, pulumi.Output):
            self.sources.setdefault(place, set()).update(await value.resources())
            found = await value.future(with_unknowns=True)
            # A list or dict may be partly known.
            has_value = await value.is_known() or pulumi.contains_unknowns(found)
            found = as_mapping(found, place) if has_value else pulumi.UNKNOWN
            found = await self._resolve(found, place)
            if found is None and self.capabilities.has_engine and not _LOGIN.match(place):
                # An Output resolves to None if, for example, it names a misspelt output of another
                # stack. Refuse it, because using the argument's default instead could turn off the
                # encryption of backups. Mocks give None for every output that a test has not set.
                raise display.run_error(
                    f"{place or 'args'} is an output without a value; no changes were made. Fix:"
                    " pass an output that has one, or omit the argument to get its default"
                )
            if await value.is_secret():
                self._note_secret(found)
                name = place.rpartition(".")[2].partition("[")[0]
                if is_exposed(name, found, self._previous):
                    self.exposed.append(place or "args")
            return found
        if inspect.isawaitable(value):
            return await self._resolve(as_mapping(await value, place), place)
        if isinstance(value, dict):
            if "hosts" in value and _CLIENT.fullmatch(place):
                self._hosts[place.removeprefix("clients.")] = value["hosts"]
                value = {**value, "hosts": _without_outputs(value["hosts"])}
            places = {key: f"{place}.{key}".lstrip(".") for key in value}
            return {key: await self._resolve(value[key], places[key]) for key in places}
        if isinstance(value, list):
            return [await self._resolve(item, f"{place}[{at}]") for at, item in enumerate(value)]
        if isinstance(value, Unknown) and not pulumi.runtime.is_dry_run():
            # Fail the program: Pulumi then deletes nothing, even with --continue-on-error.
            raise sdk.FailedDependency(
                Text(
                    "{place} is not known, since its resource failed or was skipped; {no_changes}",
                    place=place or "args",
                    no_changes=_NO_CHANGES,
                )
            )
        return UNKNOWN if isinstance(value, Unknown) else value

    def _note_secret(self, value: Any) -> None:
        if isinstance(value, dict | list):
            for item in value.values() if isinstance(value, dict) else value:
                self._note_secret(item)
        elif is_declined(value):
            return  # Masking the passphrase `false` would hide that word in all advice.
        elif isinstance(value, str) and (text := value.strip())[2:]:
            quoted = json.dumps(text, ensure_ascii=False)[1:-1]
            # Messages truncate long values, so mask the truncated forms too.
            cut = (f"{quoted[:end]}..." for end in range(3, 60))
            forms = {text, repr(text)[1:-1], quoted, *cut}
            self._secrets |= {*forms, *map(printable_message, forms)}

    def without_secrets(self, text: str) -> str:
        """Return a message without the values of the secret Outputs among the arguments."""

        def masked(words: str) -> str:
            for secret in sorted(self._secrets, key=len, reverse=True):
                words = re.sub(re.escape(secret), "[secret]", words, flags=re.IGNORECASE)
            return words

        return change_in_both(masked, text)

    def word_message(self, text: str) -> str:
        """Word a message of the review. It must not show a secret that is about to be refused."""
        return render_for_arguments(self.without_secrets(text) if self.exposed else text)

    def start(self, subject: str, registration: Coroutine[Any, Any, _T]) -> asyncio.Future[_T]:
        """Run `registration` in the background, and return its future.

        The program waits for the future, and fails if the registration fails.
        """

        async def register() -> _T:
            cause: Exception
            try:
                return await registration
            except (ReportedError, pulumi.RunError) as error:
                text, cause = render_for_arguments(str(error)), error
            except Exception as error:
                if not sdk.is_failed_dependency(error):
                    raise
                # The SDK ignores its own error for a failed dependency. The program would then
                # succeed, and Pulumi would delete all our children, so raise another error.
                text, cause = str(error) + "; " + _NO_CHANGES, error
            text = self.without_secrets(text)
            kind = sdk.FailedDependency if sdk.is_failed_dependency(cause) else pulumi.RunError
            concerned = cause.subject if isinstance(cause, RefusedReplacement) else subject
            raise display.run_error(f"{concerned}: " + text, kind)

        sdk.show_errors_once()
        task = asyncio.ensure_future(register())
        awaited: Awaitable[Any] = task
        pulumi.Output.from_input(awaited)
        return task

    async def run_in_thread(self, work: Callable[[], _T]) -> _T:
        """Run work that waits for machines in a thread, so that other resources can proceed.

        Without machines it runs at once, so a test gets its warnings in a fixed order.
        """
        return await asyncio.to_thread(work) if self.capabilities.has_machines else work()

    def is_output(self, place: str) -> bool:
        """Return whether the value at the path `place` is an Output, or part of one."""
        return place.startswith(tuple(self.sources))

    def sources_of(self, node: str = "") -> list[pulumi.Resource]:
        """Return the resources behind the Inputs of `node` and behind the shared Inputs.

        `node` is a path such as `nodes[0]`. The shared Inputs are the arguments outside `nodes`.
        """
        return [
            resource
            for place, resources in self.sources.items()
            if place.startswith(node) or not place.startswith("nodes[")
            for resource in resources
        ]


def _without_outputs(value: Any) -> Any:
    if isinstance(value, pulumi.Output | Unknown) or inspect.isawaitable(value):
        return UNKNOWN
    if isinstance(value, dict):
        return {key: _without_outputs(item) for key, item in value.items()}
    return [*map(_without_outputs, value)] if isinstance(value, list) else value


def output(value: Awaitable[Any], source: pulumi.Resource) -> pulumi.Output[Any]:
    """Return an Output of `value` that depends only on `source`, even if it holds Outputs."""
    inner = pulumi.Output.from_input(value)
    # Wrap both coroutines in tasks. If the update is refused, nothing awaits them, and Python warns
    # about a coroutine that was never awaited.
    known, secret = map(asyncio.ensure_future, (inner.is_known(), inner.is_secret()))
    return pulumi.Output({source}, inner.future(), known, secret)
