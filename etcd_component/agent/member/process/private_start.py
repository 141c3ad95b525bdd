"""Running a member briefly so that the machine's root can act as etcd's user root.

This allows resetting root's password without knowing it. The member stays in its cluster with
authentication on. But it serves clients only on a port of the loopback interface, and accepts only
tokens that are signed with a key which this run generates. However the run ends, systemd then stops
this process and starts the member's own unit again.
"""

from __future__ import annotations

import base64
import contextlib
import hmac
import json
import os
import re
import secrets
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.member.process import shutdown
from etcd_component.agent.member.process.scratch_etcd import LOOPBACK, free_ports
from etcd_component.agent.system import dependents, systemd
from etcd_component.etcd_api.connection import Connection, client_context
from etcd_component.shared.io import files
from etcd_component.shared.machine.dependent_units import BINDS_TO
from etcd_component.shared.machine.service import ALONE, SERVICE_USER

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.runtime.instance import Instance

_RUN = Path("/run")
_ANY_REVISION = 1 << 52
"""An auth revision higher than any real one, so that etcd accepts the token.

etcd refuses a token whose revision is older than the last change of a user.
"""
_UNIT = """\
# Written by etcd-node. It deletes itself.
[Unit]
Description=etcd {name}, without clients while root's password is reset
Conflicts={unit}
After={unit}
CollectMode=inactive-or-failed

[Service]
User={user}
Group={user}
UMask=0077
NoNewPrivileges=yes
LimitNOFILE=65536
UnsetEnvironment=HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy
RuntimeDirectory={directory.name}
RuntimeDirectoryMode=0700
# A stop by Conflicts= would include the units that depend on the member's.
ExecStartPre=+systemctl stop {alone} {unit}
ExecStart={current}/bin/etcd --config-file={directory}/etcd.yaml
# The unit fails as soon as etcd-node has ended.
ExecStartPost=tail --pid={pid} --sleep-interval=0.1 --follow /dev/null
ExecStartPost=false
TimeoutStartSec={seconds}
ExecStopPost=-+systemctl start --no-block {unit}
ExecStopPost=-+rm -f {file}
"""


@dataclass(frozen=True)
class PrivateMember:
    """The member while it serves only this run. It may not be ready yet."""

    unit: str
    connection: Connection
    token: str = field(repr=False)
    """A token of etcd's user root."""


@contextlib.contextmanager
def serve(instance: Instance, seconds: float) -> Iterator[PrivateMember]:
    """Run the member privately for the block, and then start its own unit again.

    The private run lasts at most `seconds`. A leader transfers its leadership by itself when it
    stops. Raises Refusal.
    """
    paths, key, (port,) = instance.paths, secrets.token_hex(32), free_ports(1)
    directory, url = _RUN / f"etcd-reset-{paths.cluster}", f"https://{LOOPBACK}:{port}"
    unit = paths.reset_unit
    file = _RUN / "systemd" / "system" / unit
    context = client_context(*(paths.pki / name for name in ("ca.crt", "server.crt", "server.key")))
    # An adopted member may still have its former certificate, which may lack the loopback address.
    # So do not check the host name.
    context.check_hostname = False
    text = _UNIT.format(
        name=instance.name,
        unit=paths.unit,
        alone=ALONE,
        user=SERVICE_USER,
        directory=directory,
        current=paths.current,
        pid=os.getpid(),
        seconds=int(seconds),
        file=file,
    )
    # No chown is needed: systemd gives the unit's RuntimeDirectory to etcd's user.
    with files.scratch_directory(directory):
        settings = adapt_configuration(files.read_text(paths.configuration), url, directory / "key")
        files.atomic_write(directory / "etcd.yaml", settings, 0o600)
        files.atomic_write(directory / "key", key, 0o600)
        try:
            files.atomic_write(file, text)
            systemd.require("daemon-reload")
            dependents.announce(paths.unit, BINDS_TO)
            systemd.require("start", "--no-block", ALONE, unit)
            yield PrivateMember(unit, Connection(url, context), root_token(key, seconds))
        finally:
            if systemd.show(unit).main_pid:
                shutdown.begin("stop", unit, instance.data)
            systemd.systemctl("stop", ALONE, unit)
            systemd.require("start", "--no-block", paths.unit)
            files.remove(file)


def adapt_configuration(text: str, url: str, key: Path) -> str:
    """Return the configuration `text` with `url` as its client listener, and `key` for tokens."""
    others = re.sub(r"(?m)^(listen-client-urls|auth-token):.*\n", "", text)
    return f"listen-client-urls: {url}\nauth-token: jwt,priv-key={key},sign-method=HS256\n{others}"


def root_token(key: str, seconds: float) -> str:
    """Return a JSON Web Token for root, with the claims that etcd reads (`server/auth/jwt.go`)."""

    def encoded(content: bytes) -> str:
        return base64.urlsafe_b64encode(content).decode().rstrip("=")

    claims = {"username": "root", "revision": _ANY_REVISION, "exp": int(time.time() + seconds)}
    parts = ({"alg": "HS256", "typ": "JWT"}, claims)
    signed = ".".join(encoded(json.dumps(part).encode()) for part in parts)
    return f"{signed}.{encoded(hmac.digest(key.encode(), signed.encode(), 'sha256'))}"
