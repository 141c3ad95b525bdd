"""A node on which our unit, or that of another tool, runs the member."""

import re
from dataclasses import replace
from functools import partial

from etcd_component.agent.runtime import node_state
from etcd_component.shared.io import files
from etcd_component.shared.values.parsing import value_in
from tests.unit.agent.adopting import FORMER
from tests.unit.agent.fake_cluster import UNIT
from tests.unit.sweep.agent.member.cluster import KEYS
from tests.unit.sweep.agent.node import Node
from tests.unit.sweep.effects import unrecorded
from tests.unit.sweep.trees import Entry

_TIME = re.compile(r"\d{8}[T-]\d{6}")


class MemberNode(Node):
    def __init__(self, system, etcd):
        super().__init__(system, etcd)
        self.stops_left = None
        """How often both runs together may stop the member as a voter; None for no limit."""
        self.keeps_keys = False
        """Whether some file must have the member's data at all times."""
        for unit in (UNIT, FORMER):
            self.systemd.on_start[unit] = partial(self._start, unit)
            self.systemd.on_stop[unit] = partial(self._stop, unit)
        self.systemd.on_start[self.paths.reset_unit] = self._start_privately
        self.systemd.on_stop[self.paths.reset_unit] = self._end_private_start
        etcd.on_removal = partial(self.systemd.stop, UNIT)

    def run(self, *arguments):
        try:
            return super().run(*arguments)
        finally:
            if not self.pids:
                # That unit watches the agent's process.
                with unrecorded():
                    self.systemd.stop(self.paths.reset_unit)

    def reboot(self):
        stops_left, was_down = self.stops_left, not self.etcd.running
        super().reboot()
        # A boot may undo a stop, which must then be repeated.
        self.stops_left = 1 if was_down and stops_left == 0 else stops_left

    def check(self):
        super().check()
        assert not self.etcd.harms, self.etcd.harms
        if self.keeps_keys:
            copies = (*self.etcd.data.glob("*/snap/db"), *self.root.glob("backups/final/*.db"))
            assert any(each.read_bytes().startswith(KEYS) for each in copies), "the data is lost"

    def state(self):
        """Return it without times, and without the random name of the certificates in use."""
        found = super().state() | {"extra stops": max(-(self.stops_left or 0), 0)}
        times = sorted({*_TIME.findall(" ".join(found))})
        names = {time: f"TIME{number}" for number, time in enumerate(times, 1)}
        names[files.link_target(self.paths.pki) or "pki-USED"] = "pki-USED"

        def neutral(text):
            for name, fixed in names.items():
                text = text.replace(name, fixed)
            return text

        def content(value):
            if not (isinstance(value, Entry) and value.content):
                return value
            text = re.sub(
                r"(?m) \d{10}(\.\d+)?$", " TIME", neutral(value.content.decode("latin-1"))
            )
            return replace(value, content=text.encode("latin-1"))

        return {neutral(key): content(value) for key, value in found.items()}

    def _start(self, unit):
        etcd = self.etcd
        if etcd.running - {unit}:
            etcd.harms.append(f"{unit} was started beside {etcd.running}")
        if not self.systemd.text(unit).rpartition("ExecStart=")[2].startswith("/usr/bin/theirs"):
            etcd.machine.command = []
            read = self._start_etcd()
            if not (self.paths.current / "bin/etcd").exists():
                # systemd tries again while a command waits.
                etcd.at(0, unrecorded()(partial(self.systemd.start, unit)))
            # etcd ignores the keys about joining once it has data.
            return read and read | {"etcd.yaml": read["etcd.yaml"].partition("# ")[0]}
        if not node_state.holds_member(etcd.data):
            etcd.harms.append("the former unit has founded a second cluster")
        etcd.machine.command = ["/usr/bin/theirs"]
        etcd.running.add(unit)
        return {"program": "theirs"}

    def _stop(self, unit):
        is_learner = self.etcd.members.get(1, {}).get("isLearner")
        if unit in self.etcd.running and self.stops_left is not None and not is_learner:
            self.stops_left -= 1
        self.etcd.running.discard(unit)

    def _start_privately(self):
        self.systemd.stop(UNIT)
        configuration = (self.root / "run/etcd-reset-etcd/etcd.yaml").read_text()
        self.etcd.urls = {value_in(configuration, "listen-client-urls")}
        self.etcd.running.add(self.paths.reset_unit)
        return {}

    def _end_private_start(self):
        self.etcd.running.clear()
        files.discard(self.root / "run/etcd-reset-etcd")
        self.systemd.start(UNIT)
        files.remove(self.root / "run/systemd/system" / self.paths.reset_unit)
