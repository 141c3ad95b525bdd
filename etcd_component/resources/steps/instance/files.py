"""The steps that install etcd, its certificate and its configuration."""

from collections.abc import Sequence

import pulumi

from etcd_component.render import backup as backup_files
from etcd_component.resources.engine import ordering
from etcd_component.resources.guards import hold
from etcd_component.resources.steps.instance.steps import Steps
from etcd_component.resources.steps.pki import Identity
from etcd_component.resources.steps.root_password import login_line
from etcd_component.shared.io.proxy import LOGIN_NAME
from etcd_component.shared.protocol.sections import join_sections


def back_up_first(
    steps: Steps, checked: pulumi.Resource, earlier: Sequence[pulumi.Resource]
) -> list[pulumi.Resource]:
    """Take a backup before the version or a CA changes.

    The first voter stores its backup in all configured destinations, and each further voter keeps a
    backup on its own disk. `earlier` are the backup steps of the other voters.
    """
    cluster, opts = steps.cluster, steps.depending_on([checked])
    if not cluster.settings.backup:
        return []
    change = ("--change", backup_files.risky_settings(cluster))
    if steps.model == cluster.voters[0]:
        return [steps.run("backup-first", change, opts=opts)]
    if steps.model.name not in steps.plan.backup_first.further_voters:
        return []
    if steps.plan.backup_first.is_due:
        # Take the snapshots one at a time, so that they never load the disks of a majority at once.
        turn = ordering.find_unfinished(earlier).apply(lambda _: [checked])
        opts = opts.merge(pulumi.ResourceOptions(depends_on=turn))
    # Build the line without `steps.command`, which adds the rejoin counter. A rejoin would then run
    # this step again, and back up suspect data.
    restored = [("--restored", str(number))] if (number := steps.plan.restore_number) else []
    create = steps.subject.apply(
        lambda subject: steps.machine.agent_line(
            "backup-first", subject, *restored, change, "--local"
        )
    )
    return [steps.machine.run(steps.name("backup-first"), create=create, opts=opts)]


def install_binary(
    steps: Steps,
    checked: pulumi.Resource,
    after: Sequence[pulumi.Resource],
    awaited: Sequence[pulumi.Resource],
) -> pulumi.Resource:
    """Install etcd once all in `after` are done.

    The step also waits for `awaited`, without depending on those resources. The upload of an
    archive waits only for `checked`.
    """
    model, settings = steps.model, steps.cluster.settings
    options = [("--method", settings.install), ("--version", settings.version)]
    if settings.install == "archive":
        options.append(("--url", settings.archive_url))
    stdin = steps.context.root.logins
    if settings.install == "archive" and settings.proxy:
        options += [
            ("--proxy", settings.proxy),
            *(("--no-proxy", each) for each in settings.no_proxy),
        ]
        if settings.proxy_login:
            stdin = pulumi.Output.concat(stdin, login_line(LOGIN_NAME, settings.proxy_login))
    if settings.install == "upload" and settings.archive_file is not None:
        source = settings.archive_file_for(model.arch) or ""
        # The provider uploads again only to a new path, so the path includes the address. The file
        # goes into the login's home, because in a shared directory another user could put a symlink
        # at that path.
        path = f"etcd-{settings.version}-{model.name}-{model.node.address}{steps.generation}.tar.gz"
        options.append(("--archive", path))
        uploaded = steps.machine.upload(
            steps.name("archive"), source, path, steps.depending_on([checked])
        )
        after = [*after, uploaded]
    for arch, sha256 in sorted(settings.archive_sha256.items()):
        options.append((f"--sha256-{arch}", sha256))
    # The step takes a snapshot before an upgrade, so `stdin` has the login of etcd's user root.
    opts = ordering.after(awaited, steps.depending_on(after))
    return steps.run("binary", *options, stdin=stdin, opts=opts)


def install_certificate(
    steps: Steps, identity: Identity | None, checked: pulumi.Resource, opts: pulumi.ResourceOptions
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
    if key := pki.token_key:
        files |= {"token.pub": key.public_key_pem, "token.key": key.private_key_pem}
    # List the revocations in the command line, because a preview does not show the CRL on standard
    # input.
    revoked = pki.revoked.apply(lambda entries: [("--revoked", str(each)) for each in entries])
    keep = [] if identity else ["--keep-certificate"]
    stdin: pulumi.Output[str] = pulumi.Output.secret(
        pulumi.Output.all(**files).apply(join_sections)
    )
    name, create = steps.name("tls"), steps.command("tls", *keep, more=revoked)
    # A hold tells the node to keep a client's former credentials valid during their rotation. Place
    # the hold even if no certificate is revoked: a restore runs this step too, and the node must
    # then know which former users to keep.
    revokes = bool(steps.plan.delivery.hold.serials)
    held = hold.place_before(steps, name, create, stdin, after=checked, takes_away=revokes)
    return steps.machine.run(name, create=create, stdin=stdin, opts=opts.merge(held))


def install_config(
    steps: Steps, checked: pulumi.Resource, awaited: Sequence[pulumi.Resource]
) -> pulumi.Resource:
    """Install etcd's configuration file and systemd unit.

    Both texts are inputs of the Command, so a changed setting runs it again. It does not restart a
    running member: `member.roll_out` does.
    """
    version, texts = ("--version", steps.cluster.settings.version), steps.member.files
    # Do not mark the files as secret, so that a preview shows which lines change.
    stdin = join_sections({"etcd.yaml": texts.config, steps.cluster.unit: texts.unit})
    opts = ordering.after(awaited, steps.depending_on([checked]))
    return steps.run("config", version, stdin=stdin, opts=opts)
