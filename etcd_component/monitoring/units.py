"""The systemd units of the monitor: VictoriaMetrics and vmalert."""

from collections.abc import Iterator

from etcd_component.model import Monitor
from etcd_component.render.systemd import NO_PROXIES, PORTABLE_SANDBOX
from etcd_component.shared.machine.monitor_paths import ALERTS, CONFIGURATION, HTTP_USER, STORE

DIRECTORY = str(CONFIGURATION)
"""Directory of the monitor's files on its machine."""


_DELAY = "5s"
"""How far in the past queries and rules are evaluated, so that all samples have arrived.

VictoriaMetrics makes samples searchable after two seconds. The default of both VictoriaMetrics and
vmalert is 30 seconds, which would delay every alert.
"""

_TLS_FLAGS = (
    "-tls",
    f"-tlsCertFile={DIRECTORY}/tls/server.crt",
    f"-tlsKeyFile={DIRECTORY}/tls/server.key",
    "-tlsMinVersion=TLS12",
    f"-httpAuth.username={HTTP_USER}",
    # Pass the password in a file, because all users can read command lines.
    f"-httpAuth.password=file://{DIRECTORY}/login/password",
)


def store_unit(monitor: Monitor) -> str:
    """Return the unit of VictoriaMetrics, which scrapes and stores the metrics.

    It also serves queries, dashboards and the pages of vmalert.
    """
    flags = [
        f"-httpListenAddr={monitor.listen}",
        *([] if monitor.is_local else _TLS_FLAGS),
        f"-storageDataPath={monitor.data_dir}",
        f"-retentionPeriod={monitor.retention}",
        "-storage.minFreeDiskSpaceBytes=256MiB",
        "-memory.allowedBytes=512MiB",
        "-enableTCP6",
        f"-promscrape.config={DIRECTORY}/scrape.yml",
        "-promscrape.fileSDCheckInterval=5s",
        f"-search.latencyOffset={_DELAY}",
        f"-vmalert.proxyURL=http://127.0.0.1:{monitor.alerts_port}",
        f"-vmui.customDashboardsPath={DIRECTORY}/dashboards/vmui",
    ]
    return _unit(
        STORE,
        "VictoriaMetrics for etcd",
        ["/usr/bin/victoria-metrics", *flags],
        memory="2G",
        after=f"\nRequiresMountsFor={monitor.data_dir}",
        writable=f"ReadWritePaths={monitor.data_dir}\n",
    )


def alerts_unit(monitor: Monitor) -> str:
    """Return the unit of vmalert, which evaluates the rules.

    vmalert writes the results to VictoriaMetrics. After a restart it reads back from there how long
    each alert has been pending.
    """
    flags = [
        f"-httpListenAddr=127.0.0.1:{monitor.alerts_port}",
        "-memory.allowedBytes=128MiB",
        f"-rule={DIRECTORY}/rules/*.yml",
        "-evaluationInterval=15s",
        f"-rule.evalDelay={_DELAY}",
        *_client_flags(monitor),
        "-enableTCP6",
        # Alerts link to vmalert's own pages. VictoriaMetrics proxies those pages, so use its URL
        # for the links.
        f"-external.url={monitor.url}",
        *(f"-notifier.url={alertmanager}" for alertmanager in monitor.alertmanagers),
        *([] if monitor.alertmanagers else ["-notifier.blackhole"]),
    ]
    # vmalert has nothing to evaluate without VictoriaMetrics, so start that unit first.
    after = f" {STORE}\nWants={STORE}"
    return _unit(ALERTS, "vmalert for etcd", ["/usr/bin/vmalert", *flags], "512M", after)


def _client_flags(monitor: Monitor) -> Iterator[str]:
    for role in ("datasource", "remoteWrite", "remoteRead"):
        yield f"-{role}.url={monitor.own_url}"
        if not monitor.is_local:
            yield f"-{role}.tlsCAFile={DIRECTORY}/tls/ca.crt"
            yield f"-{role}.basicAuth.username={HTTP_USER}"
            yield f"-{role}.basicAuth.passwordFile={DIRECTORY}/login/password"


def _unit(
    name: str, description: str, words: list[str], memory: str, after: str, writable: str = ""
) -> str:
    command = " \\\n  ".join(map(_quote, words))
    return f"""\
# Written by etcd-monitor. Changes will be overwritten: use `systemctl edit {name}`.
[Unit]
Description={description}
Documentation=https://docs.victoriametrics.com/
Wants=network-online.target
After=network-online.target{after}
StartLimitIntervalSec=0

[Service]
User=etcd-monitor
Group=etcd-monitor
ExecStart={command}
ExecReload=/bin/kill -HUP $MAINPID
Restart=always
RestartSec=2s
TimeoutStopSec=60s
LimitNOFILE=65536
MemoryMax={memory}
OOMScoreAdjust=500
{NO_PROXIES}
{writable}{PORTABLE_SANDBOX}
[Install]
WantedBy=multi-user.target
"""


def _quote(flag: str) -> str:
    """Quote one word for systemd, where `%` begins a specifier and `$` a variable."""
    for special, escaped in (("\\", "\\\\"), ('"', '\\"'), ("%", "%%"), ("$", "$$")):
        flag = flag.replace(special, escaped)
    return f'"{flag}"' if set(flag) & set("{};#'|*?& \\") else flag
