"""The stored backups that new settings delete, and when they do."""

from collections.abc import Iterator, Mapping
from typing import Any

from etcd_component.model.backup import RETENTION, place_of
from etcd_component.plan.settings.types import Pruning
from etcd_component.shared.backups.stores import is_pruned
from etcd_component.text.words import join_words


def find(
    before: Mapping[str, Any], after: Mapping[str, Any], *, has_new_keys: bool = False
) -> Pruning:
    """Compare two results of `desired_state.backup_document`, which are empty without backups."""
    former, targets = [*before.get("targets", {}).values()], after.get("targets", {})
    unpruned = {place_of(each) for each in former if not is_pruned(each)}
    pruned = {name: each for name, each in targets.items() if is_pruned(each)}
    resumed = tuple(name for name, each in pruned.items() if place_of(each) in unpruned)
    if not any(after.get(name, 0) < before.get(name, 0) for name in RETENTION):
        return Pruning(resumed=resumed)
    # A new URL or host may lead to the same store, but a new directory holds no backups yet.
    places, kinds = {*map(place_of, former)}, {each["kind"] for each in former} - {"directory"}
    shortened = tuple(
        name
        for name, each in pruned.items()
        if name not in resumed and (place_of(each) in places or each["kind"] in kinds)
    )
    # `agent.backup.schedule` prunes at once, unless a target has to pass its test first.
    is_immediate = not has_new_keys and all(each in former for each in targets.values())
    return Pruning(shortened, resumed, is_immediate)


def describe(pruning: Pruning) -> Iterator[str]:
    """Yield a clause for each reason why backups are deleted."""
    if pruning.shortened:
        when = "at once" if pruning.is_immediate else "at the next backup"
        targets = join_words(pruning.shortened)
        yield f"fewer are kept, so OLDER BACKUPS ARE DELETED in {targets} {when}"
    if pruning.resumed:
        targets = join_words(pruning.resumed)
        yield f"pruning is turned on, so OLDER BACKUPS ARE DELETED in {targets} at the next backup"
