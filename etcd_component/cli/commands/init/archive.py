"""The check that the nodes of a new project can download etcd's archive."""

import ast
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import Text, either, render
from etcd_component.cli import terminal
from etcd_component.cli.stack import check_flag
from etcd_component.debug_log.errors import log_ignored
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.model import Cluster, Instance
from etcd_component.model.errors import ReportedError
from etcd_component.remote_agent.calls import Agent, CallError
from etcd_component.shared.io.parallel import for_each

_ARGUMENTS = ("version", "install", "adopt", "archive_url", "proxy", "proxy_login", "no_proxy")
"""The arguments of `EtcdClusterArgs` that decide whether and from where nodes download etcd."""


def with_program_settings(cluster: Cluster, program: Path) -> Cluster | None:
    """Return the cluster with the download settings of a program written by `init --typed`.

    The program is parsed, not run. Return None if its settings are not literals and therefore
    unknown. Raises ReportedError.
    """
    try:
        (call,) = (
            node
            for node in ast.walk(ast.parse(program.read_bytes()))
            if isinstance(node, ast.Call) and ast.unparse(node.func).endswith("EtcdClusterArgs")
        )
        if not all(each.arg for each in call.keywords):
            return None
        relevant = (each for each in call.keywords if each.arg in _ARGUMENTS)
        given = {str(each.arg): ast.literal_eval(each.value) for each in relevant}
    except (OSError, SyntaxError, ValueError):
        log_ignored()
        return None
    values = {
        name: check_flag(f"{program}: {name}", PARAMETERS[f"etcd_{name}"].type.read, value)
        for name, value in given.items()
        if value is not None
    }
    return replace(cluster, settings=replace(cluster.settings, **values), terms=Terms.ARGUMENTS)


def require_reachable(clusters: Sequence[Cluster], file: str) -> None:
    """Check that each node can begin the download. Raises ReportedError.

    `file` is the file with the settings, which the error message names.
    """
    # Skip a cluster that is to be adopted. An adoption downloads nothing, because it copies the
    # etcd binaries that already run on the nodes.
    checks = [
        (cluster, instance)
        for cluster in clusters
        if cluster.settings.install == "archive" and not cluster.settings.adopt
        for instance in cluster.present
    ]
    if failures := [
        each for each in for_each(lambda check: _download_problem(*check), checks) if each
    ]:
        terminal.paragraphs(*failures)
        message = Text(
            "not all machines can download etcd. Let them reach the archive, or edit {place} in"
            " {file} as the lines above say; `etcd-cluster help closed-networks` has examples",
            place=either("`vars`", "`EtcdClusterArgs`"),
            file=file,
        )
        raise ReportedError(render(message, clusters[0].terms))


def _download_problem(cluster: Cluster, instance: Instance) -> str:
    """Return why a node cannot download the archive; empty if it can."""
    settings = cluster.settings
    options = ["--terms", cluster.terms.value]
    options += ["--version", settings.version, "--url", settings.archive_url]
    if settings.proxy:
        options += ["--proxy", settings.proxy]
        options += (word for each in settings.no_proxy for word in ("--no-proxy", each))
    try:
        Agent.from_instance(instance).call(
            "archive-check", *options, stdin=settings.proxy_login or ""
        )
    except CallError as error:
        return f"{instance.name} ({instance.node.address}): " + str(error)
    return ""
