"""The systemd unit of a member, and settings that other units share."""

import hashlib

from etcd_component.model import Cluster, Instance
from etcd_component.shared.machine import monitor_paths, paths

NODE_PROGRAM = str(paths.PROGRAM)
"""Path of the agent on a node."""

MONITOR_PROGRAM = str(monitor_paths.PROGRAM)
"""Path of the agent on the monitor's machine."""

NO_PROXIES = (
    "UnsetEnvironment=HTTP_PROXY HTTPS_PROXY ALL_PROXY NO_PROXY"
    " http_proxy https_proxy all_proxy no_proxy\n"
)
"""The line that unsets a proxy which a machine sets for all services.

etcd would use that proxy for its peers, and the monitor for its targets.
"""

SANDBOX = """\
UMask=0077
NoNewPrivileges=yes
CapabilityBoundingSet=
AmbientCapabilities=
ProtectSystem=strict
ProtectHome=yes
PrivateTmp=yes
PrivateDevices=yes
PrivateUsers=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectProc=invisible
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
LockPersonality=yes
MemoryDenyWriteExecute=yes
RemoveIPC=yes
KeyringMode=private
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallFilter=~@privileged @resources
SystemCallErrorNumber=EPERM
"""
"""Restrictions of a unit's process. It can only write to the unit's `ReadWritePaths`."""

PORTABLE_SANDBOX = SANDBOX.replace("PrivateUsers=yes\n", "")
"""`SANDBOX` without a user namespace, which some machines forbid.

etcd's own unit does not need this variant: on such a machine the agent turns `PrivateUsers` off
with a drop-in.
"""


def unit(cluster: Cluster, instance: Instance) -> str:
    """Return the systemd unit of an instance.

    The unit restarts without a limit, because a member may have to wait long for its peers. It does
    not restart after a clean exit, which means that the member was removed from its cluster. There
    is no start timeout, because etcd is only ready once there is a quorum. Journal entries have the
    labels of the metrics.
    """
    name = cluster.unit.removesuffix(".service")
    node = paths.Paths(cluster.name)
    return f"""\
# Written by etcd-node. Changes will be overwritten: use `systemctl edit {name}`.
[Unit]
Description=etcd {instance.name}, member of cluster {cluster.name}
Documentation=https://etcd.io/docs/
Wants=network-online.target
After=network-online.target time-sync.target
RequiresMountsFor={instance.data_dir}
StartLimitIntervalSec=0

[Service]
Type=notify
User=etcd
Group=etcd
ExecStartPre=-+{NODE_PROGRAM} stamp --cluster {cluster.name}
ExecStart={node.current}/bin/etcd --config-file={node.configuration}
Restart=on-failure
RestartSec=2s
TimeoutStartSec=infinity
TimeoutStopSec=60s
LogExtraFields=CLS={cluster.name} INS={instance.name} IP={instance.node.address} JOB=etcd
LimitNOFILE=65536
OOMScoreAdjust=-1000
IOSchedulingClass=best-effort
IOSchedulingPriority=0
{NO_PROXIES}
ReadWritePaths={instance.data_dir}
{SANDBOX}
[Install]
WantedBy=multi-user.target
"""


def fingerprint(*texts: str) -> str:
    """Return a short hash of everything that needs a restart to take effect; previews show it.

    For a member that is its configuration, its unit, the CAs, and the public key of signed tokens
    if any.
    """
    return hashlib.sha256("".join(texts).encode()).hexdigest()[:12]
