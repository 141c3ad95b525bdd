"""States whose launcher is not installed. Parallel tests share the real file, so it must stay."""

import re
import secrets
from contextlib import contextmanager

from etcd_component.ssh import launcher


@contextmanager
def with_unknown_stubs(state_file):
    """Give a state the stubs of another release. Yield their file, and remove it afterwards."""
    file = launcher.own_directory() / f"launcher-{secrets.token_hex(8)}"
    text, count = re.subn(r"launcher-[0-9a-f]{16}", file.name, state_file.read_text())
    assert count
    state_file.write_text(text)
    try:
        yield file
    finally:
        file.unlink(missing_ok=True)
