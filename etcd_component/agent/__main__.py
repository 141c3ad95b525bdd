"""Entry point: selects `etcd-node` or `etcd-monitor` by the name of the file."""

import atexit
import gc
import io
import os
import sys


def main() -> int:
    """Run the program and return its exit status."""
    if sys.argv[1:3] == ["serve-metrics", "--cluster"] and len(sys.argv) == 4:  # noqa: PLR2004
        # Each scrape starts a process. Skip `runtime.frame`, which would make it seven times
        # slower.
        from etcd_component.agent.report import serve_metrics

        serve_metrics.serve(sys.argv[3])
        return 0
    # Imports are an eighth faster without the garbage collector. `runtime.frame` enables it again
    # after importing the command's module.
    gc.disable()
    # Collect rarely, since more modules are loaded later, and skip the collection at exit.
    gc.set_threshold(20_000)
    atexit.register(gc.freeze)
    # If a standard stream is closed, the next opened file would take its descriptor.
    for name, mode in (("stdin", "r"), ("stdout", "w"), ("stderr", "w")):
        if getattr(sys, name) is None:
            setattr(sys, name, open(os.devnull, mode, encoding="utf-8"))  # noqa: PTH123, SIM115
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(encoding="utf-8", errors="backslashreplace")
    return _run_program()


def _run_program() -> int:
    from pathlib import Path

    from etcd_component.agent.runtime import frame

    if Path(sys.argv[0]).name.startswith("etcd-monitor"):
        from etcd_component.agent.monitor import commands as monitor

        return frame.main(monitor.MONITOR, sys.argv[1:])
    from etcd_component.agent import commands as node

    return frame.main(node.NODE, sys.argv[1:])
