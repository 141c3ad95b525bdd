"""The options of the commands of `etcd-monitor`; see `runtime.options`."""

from __future__ import annotations

from typing import Annotated

from etcd_component.agent.runtime.options import Options


class PlaceOptions(Options):
    """The options of `preflight`."""

    listen: Annotated[str, "the IP address to listen on"] = ""
    port: Annotated[int, "the port of VictoriaMetrics"] = 8428
    alerts_port: Annotated[int, "the port of vmalert"] = 8880
    data: Annotated[str, "the data directory"] = ""


class MonitorClaimOptions(PlaceOptions):
    """The options of `claim`."""

    uninstall_removes: Annotated[tuple[str, ...], "data; only for the result"] = ()


class FilesOptions(Options):
    """The options of `files`."""

    kind: Annotated[str, "config, dashboards or secrets"] = ""
    data: Annotated[str, "the data directory"] = ""


class ServeOptions(Options):
    """The options of `serve`.

    The command ignores them. They exist so that a changed digest makes Pulumi run the command
    again.
    """

    of: Annotated[str, "a digest of the configuration"] = ""
    after: Annotated[str, "a digest of the certificates"] = ""


class RemovalOptions(Options):
    """The options of `uninstall`."""

    remove_data: Annotated[bool, "DELETE the collected metrics"] = False
    yes: Annotated[bool, "confirm"] = False
