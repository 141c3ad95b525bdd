"""How pytest-xdist distributes the tests to its processes."""

from xdist.scheduler import LoadScopeScheduling
from xdist.workermanage import WorkerController

from tests.conftest import TESTS, live_unit, part_of


class FileByFile(LoadScopeScheduling):
    """Distributes the files to all processes, in the order in which tests are collected.

    A part whose tests share servers or programs runs in one process, and so do the tests of the
    shared live cluster.
    """

    def _split_scope(self, nodeid: str) -> str:
        file = nodeid.split("::", maxsplit=1)[0]
        match part_of(nodeid):
            case "live":
                return live_unit(TESTS.parent / file)
            case "monitoring" | "scripts" | "provider" | "backup" | "lab" if file not in _APART:
                return part_of(nodeid)
        return file

    def _assign_work_unit(self, node: WorkerController) -> None:
        """One process prefers the part `node`, which mostly waits, while live tests compute."""
        if node is self.nodes[-1]:
            file = next((scope for scope in self.workqueue if part_of(scope) == "node"), None)
            if file:
                self.workqueue.move_to_end(file, last=False)
        super()._assign_work_unit(node)

    def _reschedule(self, node: WorkerController) -> None:
        """Give a process more tests only when it needs them.

        Otherwise, tests could wait behind a long one while other processes are idle.
        """
        if self._pending_of(self.assigned_work[node]) < _NEEDED:
            super()._reschedule(node)


_APART = {"tests/scripts/test_quick_suite.py", "tests/scripts/test_try.py"}
"""The files that take minutes and share nothing with their part, which would end last."""
_NEEDED = 2
"""A process starts a test only when it knows the next one."""
