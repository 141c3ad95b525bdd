"""Tracks the work that updates leave to later ones. A plan that forgets such work is empty too.

The trackers see only the steps that ran and the outputs that were registered. They keep their own
records, because the product's reading of the state is under test.
"""

from etcd_component.remote_agent import mock_run
from etcd_component.shared.protocol.sections import split_sections
from etcd_component.state.values import reveal
from tests.unit.plan.histories import deletions, program
from tests.unit.plan.histories.inventories import hosts

_RELOADED = {"server.crt", "server.key", "revoked.crl"}
"""etcd reads these files for each connection, so they need no restart."""


class Rollouts:
    """The files that have changed on each member since its last rollout.

    A file that was changed back counts too: a reboot, or a rollout that Pulumi did not record, may
    have loaded the other content.
    """

    def __init__(self):
        self._installed, self._changed = {}, {}

    def observe(self, update, state):
        """Follow the steps that ran until the update left `state`, in their order."""
        saved, lines = program.resources(state), deletions.scripts(update)
        for key, step in update.changed.items():
            if key[1] in lines and saved.get(key) is step and (run := mock_run.read(lines[key[1]])):
                self._observe_step(deletions.instance_of(key[1]), run, reveal(step["inputs"]))

    def _observe_step(self, member, run, inputs):
        if run.word == "rollout":
            self._changed.pop(member, None)
        elif files := _read_at_start(run, inputs):
            previous = self._installed.get((member, run.word), {})
            self._installed[member, run.word] = files
            for name, _ in files.items() ^ previous.items():
                self._changed.setdefault(member, set()).add(name)

    def missing(self, inventory):
        """Return the changed files of each remaining member that still needs a rollout."""
        return {
            name: sorted(self._changed[name])
            for name, line in hosts(inventory).items()
            if name in self._changed and not line.get("etcd_lost")
        }


def _read_at_start(run, inputs):
    """Return the files of a step that take effect only when etcd starts, by name."""
    if run.word == "binary":
        return {"etcd": run.options.version}
    if run.word in {"config", "tls"}:
        files = split_sections(inputs["stdin"])
        return {name: text for name, text in files.items() if name not in _RELOADED}
    return {}


class Holds:
    """The users, roles and certificates that an update has held, and no delivery has released."""

    def __init__(self):
        self._held = set()

    def observe(self, update, state):
        """Add the update's hold, and release it if the delivery ran before `state` was left."""
        self._held |= update.hold
        if update.has_delivered(state):
            self._held -= update.hold

    def dropped_by(self, update):
        """Return what is still held, but the update would neither protect nor release."""
        return sorted(self._held - update.hold)
