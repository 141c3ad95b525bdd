"""systemd behind `systemctl`. It runs what it has loaded, which may differ from the files."""

import fnmatch
import os
import re
from pathlib import Path

from etcd_component.agent.system.process import Done
from etcd_component.shared.machine import paths
from tests.unit.agent.fake_cluster import PID

QUERIES = {"show", "cat", "list-unit-files"}


class Systemd:
    """Every job is finished when `systemctl` returns."""

    def __init__(self, root):
        self._directories = paths.UNITS, root / "run/systemd/system", root / "lib/systemd/system"
        self.enabled = set()
        self.running = {}
        """What each unit has read at its start, by name."""
        self.on_start = {}
        """By unit, a function that returns what its process reads, or None if that fails."""
        self.on_stop, self.on_reload = {}, {}
        self.starting = set()
        """The units that run, but are not ready."""
        self._loaded = {}

    def state(self):
        found = {f"{unit} enabled": True for unit in self.enabled}
        for unit, read in self.running.items():
            found |= {f"{unit} runs with {name}": value for name, value in read.items()}
        return found | {f"{unit} needs a reload": True for unit in self._stale()}

    def boot(self):
        self._loaded.clear()
        for unit in sorted(self.enabled):
            self.start(unit)

    def shut_down(self):
        for unit in [*self.running]:
            self.stop(unit)

    def text(self, unit):
        return "\n".join(self._definition(unit).values())

    def start(self, unit):
        unit = self._name(unit)
        if unit in self.running:
            return True
        if not (text := self.text(unit)):
            return False
        conditions = re.findall(r"(?m)^ConditionPathExists=(!?)(.+)", text)
        if any(Path(path).exists() == bool(negated) for negated, path in conditions):
            return True
        self._loaded[unit] = self._definition(unit)
        self.running[unit] = {"unit": text}
        read = self.on_start.get(unit, dict)()
        if read is None or ("Type=oneshot" in text and "RemainAfterExit=yes" not in text):
            self.running.pop(unit, None)
        else:
            self.running[unit] |= read
        return read is not None

    def stop(self, unit):
        for each in fnmatch.filter([*self.running], self._name(unit)):
            del self.running[each]
            self.starting.discard(each)
            self.on_stop.get(each, dict)()

    def __call__(self, _program, verb, *words, **_):
        names = [word for word in words if not word.startswith("-") and word != "KILL"]
        units = [name if "." in name else f"{name}.service" for name in names]
        if verb in QUERIES:
            answer = {"show": self._show, "cat": self.text}.get(verb, lambda _: "")
            return Done(0, answer(self._name(units[0])), "")
        results = [self._act(verb, self._name(unit), words) for unit in units]
        reloads = verb in {"daemon-reload", "enable", "disable"} and "--no-reload" not in words
        if reloads and all(results):
            self._loaded = {unit: self._files(unit) for unit in {*self.running, *self.enabled}}
        return Done(int(not all(results)), "", "")

    def _act(self, verb, unit, flags):
        runs = unit in self.running
        match verb:
            case "enable" if self._files(unit):
                self._loaded[unit] = self._definition(unit)
                self.enabled.add(unit)
                return "--now" not in flags or self.start(unit)
            case "disable" if self._file(unit):
                self.enabled.discard(unit)
                if "--now" in flags:
                    self.stop(unit)
            case "stop" | "kill" if runs or "*" in unit or self._file(unit) or self.text(unit):
                self.stop(unit)
            case "start" | "restart" | "try-restart" if self.text(unit):
                if verb != "start":
                    self.stop(unit)
                if runs or verb != "try-restart":
                    return self.start(unit) or "--no-block" in flags
            case "reload" if runs:
                self.running[unit] |= self.on_reload[unit]()
            case _:
                return verb == "reset-failed"
        return True

    def _file(self, unit):
        return next(filter(os.path.lexists, (each / unit for each in self._directories)), None)

    def _name(self, unit):
        """Resolve an alias."""
        file = self._file(unit)
        return file.readlink().name if file and file.is_symlink() and file.is_file() else unit

    def _files(self, unit):
        """Return the texts of a unit and its drop-ins; none if it is missing or masked."""
        file = self._file(unit)
        if not (file and file.is_file()):
            return {}
        found = (path for each in self._directories for path in (each / f"{unit}.d").glob("*.conf"))
        return {
            str(path): path.read_text() for path in (file, *sorted(found, key=os.path.basename))
        }

    def _definition(self, unit):
        # systemd forgets a unit that nothing refers to.
        if unit not in self._loaded or unit not in {*self.running, *self.enabled}:
            self._loaded[unit] = self._files(unit)
        return self._loaded[unit]

    def _is_stale(self, unit):
        return self._definition(unit) != self._files(unit)

    def _stale(self):
        return filter(self._is_stale, {*self.running, *self.enabled})

    def _show(self, unit):
        file, *drop_ins = self._definition(unit) or [""]
        runs, on_disk = unit in self.running, self._file(unit)
        active, sub = ("activating", "start") if unit in self.starting else ("active", "running")
        enablement = "enabled" if unit in self.enabled else "disabled"
        shown = {
            "Id": unit,
            "ActiveState": active if runs else "inactive",
            "SubState": sub if runs else "dead",
            "MainPID": PID if runs else 0,
            "NeedDaemonReload": "yes" if self._is_stale(unit) else "no",
            "FragmentPath": file,
            "DropInPaths": " ".join(drop_ins),
            "UnitFileState": (enablement if on_disk.is_file() else "masked") if on_disk else "",
        }
        return "".join(f"{name}={value}\n" for name, value in shown.items())
