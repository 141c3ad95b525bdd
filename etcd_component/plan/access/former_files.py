"""The outdated files that clients without `hosts` may still have, and when the files fail.

The user copies the endpoints and certificates of such clients by hand. So the state remembers the
former ones until the user runs the command `client-replaced`.
"""

import hashlib
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.remedy import Action, Command, Manual, Remedy
from etcd_component.model import Cluster, resource_names
from etcd_component.model.expiry import describe_expiry, expires_soon
from etcd_component.plan.access.client_commands import ClientCommands
from etcd_component.plan.pki.revocations import serials_of
from etcd_component.plan.pki.types import Certificates, FormerFilesPlan, RevocationPlan
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.pki import certificates
from etcd_component.shared.pki.certificates import Certificate
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.former_files import FormerCertificate, FormerFiles
from etcd_component.state.records.pki import PkiRecord, Revocations
from etcd_component.text.words import some_of


@dataclass(frozen=True, slots=True)
class OutdatedFiles:
    """The most outdated files that a client may still have, compared with its cluster."""

    endpoints: tuple[str, ...]
    """The former endpoint list that has the fewest current endpoints.

    Empty if the endpoints have not changed.
    """
    remaining: tuple[str, ...]
    """The entries of `endpoints` that are still voters."""
    end: int
    """The earliest expiry of a former certificate that members still accept, or 0."""
    has_refused_certificate: bool

    @property
    def is_stranded(self) -> bool:
        """Whether a program with these files finds no member when it starts."""
        return bool(self.endpoints) and not self.remaining


def build_plan(previous: ClusterRecord, cluster: Cluster, issued: Certificates) -> FormerFilesPlan:
    """Return each client's recorded former files, plus the files that this update replaces.

    An update without an edit therefore adds nothing.
    """
    pki, by_client = previous.pki, {}
    replaced = [each for each in _endpoints_before(previous) if {*each} != {*cluster.endpoints}]
    for client in cluster.settings.clients:
        certificate = issued.clients[client.name]
        has_files = certificate.exists or client.name in previous.declared.get("clients", ())
        if client.delivery or not has_files:
            continue
        known = pki.former_files.get(client.name, FormerFiles())
        reissued = _current_certificate(previous, client.name) if certificate.reissue else ()
        files = FormerFiles(
            tuple(dict.fromkeys((*known.endpoints, *replaced))),
            tuple(dict.fromkeys((*known.certificates, *reissued))),
        )
        if files != FormerFiles():
            by_client[client.name] = files
    return FormerFilesPlan(by_client, changes=by_client != pki.former_files)


def find_outdated(record: ClusterRecord) -> Mapping[str, OutdatedFiles]:
    """Return, by client, the files that it may still have and that differ from the state."""
    pki, found = record.pki, {}
    for name, files in pki.former_files.items():
        current = pki.issued_to(name).current
        former = tuple(each for each in files.certificates if each.serial != current)
        outdated = _compare(
            FormerFiles(files.endpoints, former),
            _installed_endpoints(record) or record.endpoints,
            pki.bundle,
            _revoked_serials(pki, pki.revocations),
        )
        if outdated.endpoints or former:
            found[name] = outdated
    return found


def warn_of_failing_files(stack: StackPlan) -> Iterator[Message]:
    """Warn of former files that have no endpoint left, or whose certificate ends soon."""
    for plan in stack.clusters:
        alike: dict[tuple[str, bool], list[str]] = {}
        for name, files in plan.pki.former_files.by_client.items():
            for danger in _dangers(plan, files):
                alike.setdefault(danger, []).append(name)
        for (text, is_minor), names in alike.items():
            subject = f"the client{'s' if names[1:] else ''} {some_of(names)}"
            yield Message.warning(
                plan.place,
                Coded(
                    "former-client-files",
                    "{clients} may still have {files}",
                    clients=subject,
                    files=text,
                ),
                _remedy(ClientCommands.from_plan(stack, plan), plan, names),
                rank=Rank.MINOR if is_minor else Rank.URGENT,
            )


def _dangers(plan: ClusterPlan, files: FormerFiles) -> Iterator[tuple[str, bool]]:
    """Yield a description of each danger, and whether an earlier update caused it."""
    pki, trust = plan.previous.pki, plan.pki.trust
    # The new certificate of a renewed CA does not exist yet. Use the recorded one, which has the
    # same subject and key.
    renewed = (pki.ca(each.number).pem for each in trust.generated if each.is_renewed)
    bundle = "\n".join([*trust.pems.values(), *renewed])
    after = _compare(
        files, plan.cluster.endpoints, bundle, _revoked_serials(pki, plan.pki.revocations)
    )
    if after.is_stranded:
        is_now = any({*each} & {*after.endpoints} for each in _endpoints_before(plan.previous))
        fate = "this update removes the last of them" if is_now else "none of them is left"
        words = Coded(
            "former-endpoints-gone",
            "files with the endpoints {endpoints}, and {fate}. A program cannot start with those"
            " files, even if it goes on running",
            endpoints=some_of(after.endpoints),
            fate=fate,
        )
        yield words, not is_now
    if after.end and expires_soon(after.end, plan.now):
        yield (
            Coded(
                "former-certificate-expiring",
                "a former certificate that {ends}",
                ends=describe_expiry(after.end, plan.now),
            ),
            False,
        )


def _remedy(commands: ClientCommands, plan: ClusterPlan, names: list[str]) -> Remedy:
    first = next(each for each in plan.cluster.settings.clients if each.name == names[0])
    return Remedy(
        "after this update, run {write}, {copy}, and then run {confirm}{others}",
        write=Command(commands.write_command(first.name, first.kind)),
        copy=Manual(Action.OTHER, "replace the files on each machine of the client"),
        confirm=Command(commands.confirm_command(first.name)),
        others="; likewise for the others" if names[1:] else "",
    )


def _compare(
    files: FormerFiles, endpoints: Collection[str], bundle: str, revoked: Collection[str]
) -> OutdatedFiles:
    others = [each for each in files.endpoints if {*each} != {*endpoints}]
    # Of the lists with equally few current endpoints, take the newest. Otherwise an old list that
    # has none left would hide the list that this update makes useless.
    worst = min(reversed(others), key=lambda each: len({*each} & {*endpoints}), default=())
    trusted = {"", *map(_digest, certificates.parse(bundle))}
    accepted = [
        each for each in files.certificates if each.issuer in trusted and each.serial not in revoked
    ]
    return OutdatedFiles(
        worst,
        tuple(each for each in worst if each in endpoints),
        min((each.end for each in accepted), default=0),
        has_refused_certificate=len(accepted) < len(files.certificates),
    )


def _endpoints_before(previous: ClusterRecord) -> list[tuple[str, ...]]:
    """Return the endpoint lists of the stack's outputs and of the command `client`.

    The two lists differ while an update is unfinished.
    """
    lists = (previous.endpoints, _installed_endpoints(previous))
    return [tuple(sorted(each)) for each in lists if each]


def _installed_endpoints(record: ClusterRecord) -> tuple[str, ...]:
    """Return the voters' endpoints, or none if a destroy has deleted any voter's record."""
    urls = [each.client_url for each in map(record.instance, record.present) if not each.is_learner]
    return tuple(url.removeprefix("https://") for url in urls) if all(urls) else ()


def _current_certificate(record: ClusterRecord, client: str) -> Iterator[FormerCertificate]:
    issued = record.pki.certificate(resource_names.client(record.name, client))
    if own := certificates.first(issued.pem):
        cas = certificates.parse(issued.chain or record.pki.bundle)
        ca = next((each for each in cas if each.may_have_signed(own)), None)
        end = min(own.end, ca.end) if ca else own.end
        yield FormerCertificate(f"{own.serial:x}", end, _digest(ca) if ca else "")


def _revoked_serials(pki: PkiRecord, revocations: Revocations | RevocationPlan) -> set[str]:
    listed = {serial for entry in revocations.labels for serial in serials_of(pki, entry)}
    return listed.union(*revocations.ended.values())


def _digest(ca: Certificate) -> str:
    return hashlib.sha256(ca.subject + ca.key).hexdigest()[:16]
