"""The systems on which the program and `etcd-cluster` run."""

import sys


def refusal() -> str:
    """Return an error message on Windows, which lacks modules and signals we use; else empty."""
    text = "Windows is not supported; run this on Linux, macOS or WSL"
    return text if sys.platform == "win32" else ""
