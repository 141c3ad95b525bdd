"""A server with one program of a client, which takes signals, restarts and reboots."""

import re
import shutil
import signal
from dataclasses import replace

from etcd_component.guest import main
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.protocol.delivery import LOOK, RELOAD, WRITE
from tests.unit.sweep.effects import effect, unrecorded
from tests.unit.sweep.guest.members import tls_of
from tests.unit.sweep.guest.programs import READERS
from tests.unit.sweep.harness import Command, Failed, World

_SET = re.compile(r"\.etcd-set-[0-9a-f]{12}(?![\w.-])")


class Host(World):
    def __init__(self, root, server, members):
        super().__init__(root)
        self.server, self.members = server, members
        self.bundle = self.loaded = None
        self.is_mounted, self.loads = False, 0

    def install(self, kind, path, **fields):
        """Install a program that reads this path. `fields` are those of each request."""
        self.server.install(path, f"{kind}.service")
        self.config, self._read, self.fields = self.server.etc / path, READERS[kind], fields

    def add_neighbours(self, directory):
        names = ("notes.txt", "client.key.old", ".etcd-set-0123456789ab.bak/client.key")
        self.add_foreign(*(f"etc/{directory}/{name}" for name in names))

    def visit(self, mode):
        request = self.server.request(self.bundle, mode, **self.fields)
        (report,) = main.serve([replace(request, tries_login=mode == RELOAD)])
        assert not re.search("secret-|PRIVATE|unexpected", repr(report)), report
        if report.error:
            raise Failed(report.error)
        self._is_due = any(each.reload_is_due for each in report.programs)
        return report

    def command(self, mode, bundle, *, is_written=False):
        """Return the visit that brings this bundle. A program that has settings runs before it."""
        self.bundle, self._before = bundle, self._read(self.config)

        def run():
            # The files of each case are new, and the guest compares their age with the process's.
            with unrecorded():
                self._start()
                if is_written:
                    self.visit(WRITE)
            self.visit(mode)

        return Command(f"guest {mode}", run)

    def reload_if_due(self):
        """Do what an update does after it has written the files."""
        if self._is_due:
            self.visit(RELOAD)

    def _start(self):
        if self._before.urls:
            self.server.start()
            self.loaded = self._read(self.config)

    def process(self, pid):
        return next((each for each in self.server.processes if each.pid == pid), None)

    def kill(self, pid, number):
        assert (pid, number) == (self.server.processes[0].pid, signal.SIGHUP)
        with effect("SIGHUP"):
            self.loads += 1
            self.take_login()

    def take_login(self):
        """A reload gives Patroni no other paths or endpoints."""
        self.loaded = self.loaded._replace(login=self._read(self.config).login)

    def restart(self, unit):
        assert "patroni" not in unit
        error = Refusal("systemctl has failed")
        with effect(f"systemctl try-restart {unit}", failure=error, lost_answer=error):
            self.loads += 1
            self._start()

    def reboot(self):
        shutil.rmtree(self.root / "run", ignore_errors=True)
        self._start()

    def check(self):
        """The running program could connect again, and so could one that starts now."""
        now, before = self._read(self.config), self._before
        assert now.rest == before.rest
        assert now.urls or not before.urls
        for each in (now, self.loaded):
            if each and each.urls:
                assert each.urls in (before.urls, [f"https://{e}" for e in self.bundle.endpoints])
                connection = self.members.connect(self.members.endpoints[0], tls_of(*each.paths))
                connection.log_in(dict(zip(("name", "password"), each.login, strict=True)))

    def state(self):
        """The notes in /run have times and process IDs, so what a look makes of them stands in."""
        report = self.visit(LOOK)
        (program,) = report.programs
        if program.has_loaded_login:
            assert self.loaded.login == self._read(self.config).login, "the proof is false"
        return {
            **self._files(),
            **{f"loaded {key}": getattr(self.loaded, key, None) for key in self._before._fields},
            "reloads and restarts": self.loads,
            "to do": (
                *report.outdated,
                *program.settings.differs,
                *filter(None, [program.problem]),
            ),
            **{
                key: getattr(program, key)
                for key in ("has_loaded_login", "reload_is_due", "needs_restart")
            },
        }

    def _files(self):
        """A set has a random name."""
        files = {key: each for key, each in super().state().items() if not key.startswith("run")}
        links = {key: each for key, each in files.items() if key.endswith("/.current")}
        active = {each.content.decode() for each in links.values()}
        files |= {key: replace(each, content=b"") for key, each in links.items()}
        return {
            _SET.sub(lambda name: "ACTIVE" if name[0] in active else "UNUSED", key): each
            for key, each in files.items()
        }
