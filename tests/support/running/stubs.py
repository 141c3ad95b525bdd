"""States whose launcher is not installed. Parallel tests share the real file, so it must stay."""

import json
import re
import secrets
from contextlib import contextmanager

from etcd_component.ssh import launcher


@contextmanager
def with_unknown_stubs(state_file, step=""):
    """Give all steps, or one, the stub of another release. Yield its file, and remove it later."""
    file = launcher.own_directory() / f"launcher-{secrets.token_hex(8)}"
    state = json.loads(state_file.read_text())
    for resource in state["checkpoint"]["latest"]["resources"]:
        if not step or resource["urn"].endswith(f"::{step}"):
            renamed = re.sub("launcher-[0-9a-f]{16}", file.name, json.dumps(resource))
            resource.update(json.loads(renamed))
    text = json.dumps(state)
    assert file.name in text
    state_file.write_text(text)
    try:
        yield file
    finally:
        file.unlink(missing_ok=True)
