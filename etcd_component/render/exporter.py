"""The systemd units that export node metrics: certificate expiry, drift, disk, clock.

A timer collects them every 30 seconds as root, because only root can read everything. A socket
serves them, with one unprivileged process for each connection.
"""

from etcd_component.model import Cluster, Instance
from etcd_component.render import NODE_PROGRAM
from etcd_component.render.service_input import ServiceInput
from etcd_component.shared.machine.node_services import EXPORTER
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.protocol.sections import join_sections

_HEADER = "# Written by etcd-node. Changes will be overwritten: use `systemctl edit {}`.\n"
_SANDBOX = """\
UMask=0077
NoNewPrivileges=yes
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
LockPersonality=yes
MemoryDenyWriteExecute=yes
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM
"""


def is_due(_cluster: Cluster, instance: Instance) -> bool:
    """Return whether the instance exports node metrics, on a port or in a text file."""
    return bool(instance.exporter_port or instance.textfile_dir)


def step_input(cluster: Cluster, instance: Instance) -> ServiceInput:
    """Return the input of the step that installs the exporter: the texts of its units."""
    return ServiceInput(lambda: join_sections(units(cluster, instance)))


def units(cluster: Cluster, instance: Instance) -> dict[str, str]:
    """Return an instance's units by name; none if nothing collects its node metrics."""
    if not is_due(cluster, instance):
        return {}
    texts = [_collector(instance), _timer(instance)]
    if instance.exporter_port:
        texts += [_socket(instance), _server(instance)]
    return {
        name: _HEADER.format(name) + text
        for name, text in zip(EXPORTER.unit_names(Paths(cluster.name)), texts, strict=False)
    }


def _timer(instance: Instance) -> str:
    return f"""\
[Unit]
Description=Collect node metrics of etcd {instance.name} every 30 seconds

[Timer]
OnBootSec=5s
OnUnitActiveSec=30s
AccuracySec=1s

[Install]
WantedBy=timers.target
"""


def _collector(instance: Instance) -> str:
    textfile = f" --textfile {instance.textfile_dir}" if instance.textfile_dir else ""
    writable = f"ReadWritePaths={instance.textfile_dir}\n" if instance.textfile_dir else ""
    return f"""\
[Unit]
Description=Collect node metrics of etcd {instance.name}
CollectMode=inactive-or-failed

[Service]
Type=oneshot
ExecStart={NODE_PROGRAM} metrics --save --cluster {instance.cluster}{textfile}
TimeoutStartSec=20s
LogLevelMax=notice
Nice=10

RuntimeDirectory=etcd-node
RuntimeDirectoryPreserve=yes
{writable}CapabilityBoundingSet=CAP_DAC_OVERRIDE CAP_DAC_READ_SEARCH CAP_SYS_PTRACE
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX
ProtectSystem=strict
ProtectHome=yes
PrivateTmp=yes
PrivateDevices=yes
# ProtectClock would also forbid to read the clock's state. Setting it needs CAP_SYS_TIME.
SystemCallFilter=adjtimex clock_adjtime
ProtectControlGroups=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
{_SANDBOX}"""


def _socket(instance: Instance) -> str:
    return f"""\
[Unit]
Description=Listen for scrapes of node metrics of etcd {instance.name}

[Socket]
ListenStream={instance.node.listen_host}:{instance.exporter_port}
# The address may not exist yet at boot.
FreeBind=yes
Accept=yes
MaxConnections=8
# Each connection starts a process, so a flood closes the socket. The timer reopens it.
TriggerLimitIntervalSec=30s
TriggerLimitBurst=300

[Install]
WantedBy=sockets.target
"""


def _server(instance: Instance) -> str:
    return f"""\
[Unit]
Description=Serve node metrics of etcd {instance.name}
CollectMode=inactive-or-failed

[Service]
ExecStart=-{NODE_PROGRAM} serve-metrics --cluster {instance.cluster}
StandardInput=socket
StandardOutput=socket
StandardError=null
RuntimeMaxSec=5s
TimeoutStopSec=1s
LogLevelMax=notice
Nice=10

# DynamicUser also makes the file system read-only. Further sandboxing would be set up for each
# connection, which takes longer than the response.
DynamicUser=yes
User=etcd-exporter
PrivateNetwork=yes
CapabilityBoundingSet=
RestrictAddressFamilies=AF_UNIX
MemoryMax=32M
TasksMax=8
LimitNOFILE=64
LimitFSIZE=0
LimitCORE=0
{_SANDBOX}SystemCallFilter=~@privileged @resources
"""
