"""A `sitecustomize` that removes the names which Python has on Linux, but not on macOS."""

import os
import signal
import socket
import time

LINUX_ONLY = {
    os: (
        *("O_PATH", "O_TMPFILE", "O_DIRECT", "O_NOATIME", "memfd_create", "pidfd_open", "pipe2"),
        *("getxattr", "setxattr", "listxattr", "removexattr"),
        *("fdatasync", "posix_fadvise", "posix_fallocate", "getresuid", "setresuid"),
    ),
    signal: ("pidfd_send_signal", "sigtimedwait", "sigwaitinfo"),
    socket: ("SO_PEERCRED", "TCP_KEEPIDLE", "TCP_USER_TIMEOUT"),
    time: ("CLOCK_BOOTTIME",),
}

for module, names in LINUX_ONLY.items():
    for name in names:
        vars(module).pop(name, None)
