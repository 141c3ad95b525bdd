"""Run the installed agent if it is the wanted one and intact, else the one on standard input."""

# Python 3.6 must be able to run this file, so that `main` can say what to install.
import hashlib
import os
import runpy
import sys


def main(paths: "list[str]", sha256: str, size: int, install: str, *variables: str) -> None:
    """Answer the `ProgramOffer` of `ssh/exchange.py`, read a line per variable, and run."""
    major, minor = sys.version_info[:2]
    if (major, minor) < (3, 9):
        found = f"this machine has Python {major}.{minor}"
        sys.exit(f"etcd-node: {found}, and 3.9 is needed; {install}")
    agent = next(filter(None, (_installed(path, sha256) for path in paths)), b"")
    os.write(1, b"etcd-offer-declined\n" if agent else b"etcd-offer-accepted\n")
    # Nothing may run before the first byte, because the caller starts a stuck command again.
    first = sys.stdin.buffer.read(1)
    if first != b"\n" or not agent:
        agent = first + sys.stdin.buffer.read(size - 1)
        if first == b"\n" or len(agent) != size:
            sys.exit("etcd-node: the transfer was incomplete; run the command again")
    for name in variables:
        os.environ[name] = sys.stdin.buffer.readline().decode()
    _run(agent)


def _installed(path: str, sha256: str) -> bytes:
    """Return the file's content if it is the wanted agent, intact, and writable only by root."""
    try:
        with os.fdopen(os.open(path, os.O_RDONLY | os.O_NONBLOCK), "rb") as file:
            status = os.fstat(file.fileno())
            content = file.read(status.st_size)
    except OSError:
        return b""
    if status.st_uid not in {0, os.geteuid()} or status.st_mode & 0o022:
        return b""
    # `install_program.build_content` writes this comment. Its last checksum covers the byte code
    # too.
    body, _, comment = content.rpartition(sha256.encode())
    checksum = hashlib.sha256(body[:-2] + bytes(2)).hexdigest()
    return content if body and comment.endswith(checksum.encode()) else b""


def _run(agent: bytes) -> None:
    """Run a copy of the checked bytes, because an update may replace the file at any time."""
    # A Python that was built for old systems, such as conda's, has no `memfd_create`.
    if hasattr(os, "memfd_create"):
        file = os.fdopen(os.memfd_create("etcd-node"), "wb")
    else:
        file = __import__("tempfile").TemporaryFile()
    file.write(agent)
    file.flush()
    runpy.run_path(f"/proc/self/fd/{file.fileno()}", run_name="__main__")
