"""The sweep finds each kind of fault in a small command."""

import contextlib
import os
import shutil

import pytest

from tests.unit.sweep.effects import Fault, effect
from tests.unit.sweep.harness import Command, Failed, Permitted, Sweep, World


class Machine(World):
    def __init__(self, root):
        super().__init__(root)
        self.file, self.marker, self.theirs = (root / each for each in ("file", "marker", "theirs"))
        self.members = 0
        self.add_foreign("theirs")

    def state(self):
        return super().state() | {"members": self.members}

    def reboot(self):
        self.marker.unlink(missing_ok=True)

    def sweep(self, action):
        def run():
            try:
                action()
            except OSError as error:
                raise Failed from error

        return Sweep(self, Command("example", run))

    def failing_cases(self, action, *permitted):
        swept = self.sweep(action)
        return {
            case.id for each in swept.problems(swept.cases, permitted).values() for case in each
        }

    def write_once(self):
        if not self.file.exists():
            self.file.write_text("text")


@pytest.fixture
def machine(tmp_path):
    return Machine(tmp_path)


def test_all_ways_to_change_a_file_are_recorded_and_undone(machine):
    def action():
        (folder := machine.root / "d").mkdir()
        with (folder / "a").open("a") as stream:
            stream.write("text")
        (folder / "a").chmod(0o700)
        os.link(folder / "a", machine.file)
        (folder / "a").rename(folder / "b")
        shutil.rmtree(folder)

    swept = machine.sweep(action)
    assert ", ".join(each.text for each in swept.effects) == (
        "mkdir d, create d/a, write d/a, chmod d/a, link file, rename to d/b, delete d/b, rmdir d,"
        " exit"
    )
    assert machine.state() == swept.start != swept.end


def test_no_handler_acts_after_a_stop(machine):
    def action():
        try:
            machine.write_once()
        except BaseException:
            machine.file.unlink(missing_ok=True)
            raise

    assert machine.failing_cases(action) == {"stop:1", "reboot:1"}


def test_an_ignored_failure_is_found(machine):
    def action():
        if not machine.marker.exists():
            with contextlib.suppress(OSError):
                machine.file.mkdir()
            machine.marker.symlink_to("theirs")

    assert machine.failing_cases(action) == {"failure:0"}


def test_a_change_that_is_repeated_after_a_lost_answer_is_found(machine):
    def action():
        is_done = machine.members > 0
        while not is_done:
            with contextlib.suppress(TimeoutError):
                with effect("add", lost_answer=TimeoutError()):
                    machine.members += 1
                is_done = True

    assert machine.failing_cases(action) == {"lost-answer:0"}


def test_a_record_that_a_reboot_loses_is_found(machine):
    def action():
        if machine.marker.exists():
            machine.file.mkdir(exist_ok=True)

    machine.marker.touch()
    assert machine.failing_cases(action) == {"reboot:0"}


def test_a_file_of_others_must_not_be_away_for_a_moment(machine):
    def action():
        if machine.theirs.exists():
            machine.theirs.rename(machine.file)
        machine.file.rename(machine.theirs)

    everything = Permitted(".*", "Even this does not excuse it.")
    assert machine.failing_cases(action, everything) == {"stop:1", "failure:1", "reboot:1"}


def test_a_second_run_that_fails_is_found(machine):
    assert machine.failing_cases(machine.file.mkdir) == {"stop:1", "reboot:1"}


def test_a_permission_covers_only_what_it_names(machine):
    permitted = (
        Permitted("file", "It fits.", (Fault.STOP,)),
        Permitted("fil", "It has another key."),
        Permitted("file", "It has another effect.", at="create"),
        Permitted("file", "It has another value.", when=lambda _, found: found.content),
    )
    assert machine.failing_cases(machine.write_once, *permitted) == {"failure:1", "reboot:1"}


def test_a_needless_permission_fails_a_whole_sweep(machine):
    swept, needless = (
        machine.sweep(lambda: machine.file.write_text("")),
        [Permitted("file", "None.")],
    )
    assert swept.problems(swept.cases, needless) == {"no case needs to permit file": []}
    assert not swept.problems(swept.cases[:1], needless)


def test_a_change_outside_the_machine_is_prevented(machine, tmp_path_factory):
    outside = tmp_path_factory.mktemp("outside")
    with pytest.raises(AssertionError, match="not on the fake machine"):
        machine.sweep(outside.rmdir)
    assert outside.exists()
