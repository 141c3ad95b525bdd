"""Small file systems that are full or read-only. Mounting them needs root."""

import contextlib
import subprocess

FAULTS = {
    "full": "size=4k",
    "fills during the run": "size=4k",
    "no inodes": "nr_inodes=2",
    "read-only": "ro",
}
"""The options of tmpfs for each fault."""


@contextlib.contextmanager
def mounted(directory, fault):
    """Mount a faulty file system on a scratch directory."""
    options = f"mode=700,{FAULTS[fault]}"
    subprocess.run(["mount", "-t", "tmpfs", "-o", options, "small", directory], check=True)
    try:
        if fault == "full":
            (directory / "filler").write_bytes(bytes(4096))
        yield
    finally:
        subprocess.run(["umount", "--lazy", directory], check=True)
