"""A fork server that saves the imports of the program, `etcd-cluster` and the stand-in plugins.

The process that the engine starts is a client: it sends its command line, environment and standard
streams, and ends with the status of the fork. The fork ends with its client. It is not in the
engine's session, so runs that are killed or watched do not use it.
"""

import marshal
import os
import signal
import socket
import sys

_LIBRARIES = (
    *("pulumi", "pulumi_command.local", "pulumi_command.remote", "pulumi_tls"),
    *("asyncssh", "grpc.aio", "grpc._channel", "encodings.idna", "argparse", "runpy"),
)


def _serve(address: str) -> None:
    """Import all, then fork for each client, until standard input ends."""
    import gc
    import importlib
    import pkgutil
    import select
    from pathlib import Path

    sys.path[0] = str(Path.cwd())
    for name in _LIBRARIES:
        importlib.import_module(name)
    # Loaded at the first use.
    assert importlib.import_module("etcd_component").run_stack
    assert sys.modules["etcd_component"].Monitor
    assert sys.modules["pulumi_command.remote"].Command
    assert importlib.import_module("etcd_component.remote_agent.agent_file").sha256()
    importlib.import_module("etcd_component.cli.main")
    commands = importlib.import_module("etcd_component.cli.commands")
    for command in pkgutil.iter_modules(commands.__path__, f"{commands.__name__}."):
        importlib.import_module(command.name)
    del sys.path[0]
    gc.freeze()
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    with socket.create_server(address, family=socket.AF_UNIX) as server:
        os.close(1)
        os.open(os.devnull, os.O_WRONLY)
        while server in select.select([server, 0], [], [])[0]:
            client, _ = server.accept()
            if not os.fork():
                server.close()
                signal.signal(signal.SIGCHLD, signal.SIG_DFL)
                _run(client)
            client.close()
    Path(address).unlink()
    Path(address).parent.rmdir()


def _interpret(argv: list[str]) -> None:
    import importlib
    import runpy

    sys.orig_argv[1:] = argv
    importlib.import_module("patience").apply()  # As `sitecustomize` does for a new interpreter.
    if argv[:2] == ["-I", "-c"]:
        sys.argv = ["-c", *argv[3:]]
        exec(argv[2], {})  # noqa: S102 - as `python -c` does
    elif argv[0] == "-m":
        sys.argv = argv[1:]
        runpy.run_module(argv[1], run_name="__main__", alter_sys=True)
    else:
        sys.argv = argv[argv[0] == "-u" :]
        runpy.run_path(sys.argv[0], run_name="__main__")


def _run(client: socket.socket) -> None:
    """Become the client's Python."""
    import atexit
    import threading
    import traceback

    def end_with_client() -> None:
        try:
            client.recv(1)
        finally:
            os.killpg(0, signal.SIGKILL)

    os.setsid()
    atexit._clear()  # noqa: SLF001 - those are the server's
    for number, stream in enumerate(socket.recv_fds(client, 1, 3)[1]):
        os.dup2(stream, number)
        os.close(stream)
    argv, environment, directory, parent = marshal.load(client.makefile("rb"))  # noqa: S302 - a private socket
    threading.Thread(target=end_with_client, daemon=True).start()
    os.environ.clear()
    os.environb.update(environment)
    os.chdir(directory)
    os.getppid = lambda: parent
    status: int | str = 1
    try:
        _interpret(argv)
        status = 0
    except SystemExit as end:
        status = end.code or 0
    except BaseException:  # noqa: BLE001
        traceback.print_exc()
    finally:
        # As at the end of an interpreter, a thread that hangs must show.
        threading._shutdown()  # type: ignore[attr-defined]  # noqa: SLF001
        atexit._run_exitfuncs()  # noqa: SLF001
        sys.stdout.flush()
        sys.stderr.flush()
        client.send(bytes([status if isinstance(status, int) else 1]))
        os._exit(0)


if __name__ == "__main__":
    _serve(sys.argv[1])
