"""What is installed on a node: etcd, its certificate and configuration, exporter and timers."""

from collections.abc import Sequence

import pulumi

from etcd_component import render
from etcd_component.model import Backup, Defrag
from etcd_component.remote_agent.sections import join_sections
from etcd_component.render import backup as backup_files
from etcd_component.render import defrag as defrag_files
from etcd_component.render import exporter as exporter_files
from etcd_component.resources.instance.steps import Steps
from etcd_component.resources.pki import Identity


def back_up_first(steps: Steps, checked: pulumi.Resource) -> list[pulumi.Resource]:
    """Take a backup before the version, a CA or all data change. The first voter does."""
    cluster, opts = steps.cluster, steps.after([checked])
    if not cluster.settings.backup or steps.model != cluster.voters[0]:
        return []
    create = steps.command("backup-first", ("--change", backup_files.guarded(cluster)))
    return [steps.machine.run(steps.name("backup-first"), create=create, opts=opts)]


def binary(
    steps: Steps, checked: pulumi.Resource, after: Sequence[pulumi.Resource]
) -> pulumi.Resource:
    """Install etcd once all in `after` are done. An upload waits only for `checked`."""
    model, settings = steps.model, steps.cluster.settings
    options = [("--method", settings.install), ("--version", settings.version)]
    if settings.install == "archive":
        options.append(("--url", settings.archive_url))
    if settings.install == "upload" and settings.archive_file is not None:
        source = settings.archive_file_for(model.arch) or ""
        # The provider uploads again only under another name; a new address is a new machine.
        # In the login's own directory: where others can write, a link could be in its place.
        path = f"etcd-{settings.version}-{model.name}-{model.node.address}{steps.generation}.tar.gz"
        options.append(("--archive", path))
        uploaded = steps.machine.upload(steps.name("archive"), source, path, steps.after([checked]))
        after = [*after, uploaded]
    for arch, sha256 in sorted(settings.archive_sha256.items()):
        options.append((f"--sha256-{arch}", sha256))
    return steps.machine.run(
        steps.name("binary"),
        create=steps.command("binary", *options),
        # A snapshot is taken before an upgrade, which needs root.
        stdin=steps.context.root.logins,
        opts=steps.after(after),
    )


def certificate(
    steps: Steps, identity: Identity | None, after: Sequence[pulumi.Resource]
) -> pulumi.Resource:
    """Install certificate and key, the CAs, the CRL and the keys of auth tokens.

    Without an `identity`, the member keeps the certificate and the key that it has.
    """
    pki = steps.context.pki
    files: dict[str, pulumi.Input[str]] = {
        "ca.crt": pki.bundle,
        **({"server.crt": identity.certificate, "server.key": identity.key} if identity else {}),
        "revoked.crl": pki.crl.apply(lambda crl: f"{crl}\n"),
    }
    if pki.token_keys:
        files |= {"token.pub": pki.token_keys.public, "token.key": pki.token_keys.private}
    # The CRL itself is on standard input, which a preview does not show.
    revoked = pki.revoked.apply(lambda entries: [("--revoked", str(each)) for each in entries])
    return steps.machine.run(
        steps.name("tls"),
        create=steps.command("tls", *([] if identity else ["--keep-certificate"]), more=revoked),
        stdin=pulumi.Output.secret(pulumi.Output.all(**files).apply(join_sections)),
        opts=steps.after(after),
    )


def config_texts(steps: Steps) -> dict[str, str]:
    """The configuration of etcd and its unit, by file name."""
    return {
        "etcd.yaml": render.etcd_config(steps.cluster, steps.model),
        steps.cluster.unit: render.unit(steps.cluster, steps.model),
    }


def config(steps: Steps, checked: pulumi.Resource) -> pulumi.Resource:
    """Install configuration and unit; the rollout restarts the member with them."""
    return steps.machine.run(
        steps.name("config"),
        create=steps.command("config", ("--version", steps.cluster.settings.version)),
        # Not secret: a preview shows which lines change.
        stdin=join_sections(config_texts(steps)),
        opts=steps.after([checked]),
    )


def exporter(steps: Steps, opts: pulumi.ResourceOptions) -> None:
    """Install the exporter of node metrics, unless its port is closed."""
    if units := exporter_files.units(steps.cluster, steps.model):
        steps.machine.run(
            steps.name("exporter"),
            create=steps.command("exporter"),
            delete=steps.command("exporter", "--remove"),
            stdin=join_sections(units),
            opts=opts,
        )


def pigsty_paths(steps: Steps, opts: pulumi.ResourceOptions) -> pulumi.Resource:
    """Provide Pigsty's files in /etc/etcd. From then on, `certificate` keeps them up to date."""
    return steps.machine.run(
        steps.name("pigsty-paths"),
        create=steps.command("pigsty-paths"),
        delete=steps.command("pigsty-paths", "--remove"),
        opts=opts,
    )


def backup_timer(
    steps: Steps, backup: Backup, password: pulumi.Output[str], opts: pulumi.ResourceOptions
) -> pulumi.Resource:
    """Install the timer that takes backups; `password` is that of their user."""
    settings = pulumi.Output.all(steps.context.owner, password).apply(
        lambda known: backup_files.settings(steps.cluster, backup, steps.model, *known)
    )
    return steps.machine.run(
        steps.name("backup"),
        create=steps.command("backup-config"),
        delete=steps.command("backup-config", "--remove"),
        stdin=pulumi.Output.secret(settings),
        opts=opts,
    )


def defrag_timer(
    steps: Steps, defrag: Defrag, password: pulumi.Output[str], opts: pulumi.ResourceOptions
) -> pulumi.Resource:
    """Install the timer that defragments by rule; `password` is that of its user."""
    settings = password.apply(lambda known: defrag_files.settings(defrag, known))
    return steps.machine.run(
        steps.name("defrag"),
        create=steps.command("defrag-config"),
        delete=steps.command("defrag-config", "--remove"),
        stdin=pulumi.Output.secret(settings),
        opts=opts,
    )
