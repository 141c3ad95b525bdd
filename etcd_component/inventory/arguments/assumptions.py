"""The values that a preview assumes for arguments that Pulumi does not know yet.

The checks before an update (the review) use the values that the last update recorded in the state.
The resources that the preview registers get made-up placeholders instead, which Pulumi sees as
unknown. The review also gets a placeholder where the state has no value.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final

from etcd_component.inventory.arguments.table import LOGIN, TARGET
from etcd_component.inventory.arguments.tree import UNKNOWN
from etcd_component.inventory.checks.trusted_cas import PLACEHOLDER_DOMAIN
from etcd_component.inventory.values import age_keys
from etcd_component.model import AgeKey, Login, Settings, resource_names
from etcd_component.state.records.stack import StackRecord
from etcd_component.text.yaml_nodes import Verbatim

PLACEHOLDER: Final = "not-known-before-the-update"
_IDENTITY: Final = "AGE-SECRET-KEY-1QQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQQ8H00W3"
"""An all-zero age private key, which is the placeholder for an unknown one."""
_TARGET: Final = {
    **{name: argument.declaration.example for name, argument in TARGET.arguments.items()},
    **dict.fromkeys(
        ("bucket", "prefix", "region", "access_key", "secret_key", "user"), PLACEHOLDER
    ),
    "directory": f"/srv/{PLACEHOLDER}",
    "credential_process": f"/{PLACEHOLDER}",
    "metadata_url": f"http://metadata{PLACEHOLDER_DOMAIN}",
    "host": f"backup{PLACEHOLDER_DOMAIN}",
    "url": f"https://backup{PLACEHOLDER_DOMAIN}",
}
"""The placeholder for each field of a backup destination (a target)."""
_IDENTIFYING: Final = re.compile(
    rf"(nodes\[\d+\]\.)?(address|{LOGIN})|ssh\..*|host|listen|ca_cert|ca_key|root_password"
)


def is_left_open(place: str) -> bool:
    """Return whether resources get this input as unknown, even if the state has its last value.

    That holds for all inputs except those that identify a machine or the cluster. Those inputs
    decide which resources exist, and a saved plan (`pulumi preview --save-plan`) must list its
    resources, so their recorded values are used. See `plan.engine.saved_plan`.
    """
    return not _IDENTIFYING.fullmatch(place)


def has_placeholder(value: object) -> bool:
    """Return whether a value is a string that contains a placeholder."""
    return isinstance(value, str) and (PLACEHOLDER_DOMAIN in value or PLACEHOLDER in value)


@dataclass(slots=True)
class Assumptions:
    """Replaces UNKNOWN in the arguments of one component."""

    previous: StackRecord
    for_resources: bool = False
    """Whether the values are for the resources that the preview registers, not for the review.

    If so, each input for which `is_left_open` is true gets a placeholder, even if the state has its
    last value.
    """
    placeholders: set[str] = field(default_factory=set)
    """The paths of the arguments that got a placeholder instead of a recorded value."""
    filled: set[str] = field(default_factory=set)
    """The paths of all unknown arguments that got a recorded value or a placeholder.

    An example of a path is `nodes[0].address`.
    """

    def _may_use_recorded(self, place: str) -> bool:
        return not (self.for_resources and is_left_open(place))

    def _fill(self, entry: dict[str, Any], place: str, recorded: Any, placeholder: Any) -> None:
        key = place.rpartition(".")[2]
        if entry.get(key) is UNKNOWN:
            recorded = recorded if self._may_use_recorded(place) else None
            value = placeholder if recorded is None else recorded
            entry[key] = Verbatim(value) if isinstance(value, str) else value
            self.filled.add(place)
            if recorded is None:
                self.placeholders.add(place)

    def fill_cluster(self, name: str, values: dict[str, Any]) -> None:
        """Replace UNKNOWN in a cluster's arguments, except in those of SSH logins.

        Some secrets get a placeholder here, and their recorded value later from `restore_secrets`.
        """
        for index, node in enumerate(values.get("nodes", ())):
            recorded = self.previous.instances.get(f"{name}-{node.get('seq')}")
            # Build the placeholder's host name from the index, because `seq` may be invalid or used
            # twice.
            label = re.sub(r"[^a-z0-9]+", "-", f"{name[:50]}-node{index}".lower()).strip("-")
            address = recorded.address if recorded and recorded.address else None
            self._fill(node, f"nodes[{index}].address", address, label + PLACEHOLDER_DOMAIN)
        for kind in ("users", "clients"):
            for user, entry in _entries(values.get(kind)):
                if entry.get("password") is UNKNOWN:
                    password = self.previous.cluster(name).access.given_passwords.get(user)
                    self._fill(entry, f"{kind}.{user}.password", password, PLACEHOLDER)
        self._fill(values, "root_password", None, PLACEHOLDER)
        self._fill_zones(name, values)
        self._fill_ca(name, values)
        self._fill_cert_names(name, values)
        # The state has only a digest of this URL, so always use a placeholder.
        self._fill(values, "archive_url", None, f"https://archive{PLACEHOLDER_DOMAIN}/etcd.tar.gz")
        self._fill_backup(name, values)
        self._fill_proxy(name, values)

    def _fill_proxy(self, name: str, values: dict[str, Any]) -> None:
        url = self.previous.cluster(name).proxy.get("url")
        self._fill(values, "proxy", url, f"http://proxy{PLACEHOLDER_DOMAIN}:3128")
        if values.get("proxy_login") is UNKNOWN:
            login = self.previous.cluster(name).proxy_login or None
            self._fill(values, "proxy_login", login, f"{PLACEHOLDER}:")

    def _fill_zones(self, name: str, values: dict[str, Any]) -> None:
        recorded, inherited = self.previous.cluster(name).zones, None
        for index, node in enumerate(values.get("nodes", ())):
            zone = recorded.by_instance.get(f"{name}-{node.get('seq')}")
            self._fill(node, f"nodes[{index}].zone", zone, PLACEHOLDER)
            if "zone" not in node:
                inherited = inherited or zone
        self._fill(values, "zone", inherited, PLACEHOLDER)
        self._fill(values, "leader_zone", recorded.leader, PLACEHOLDER)

    def _fill_ca(self, name: str, values: dict[str, Any]) -> None:
        if UNKNOWN in (values.get("ca_cert"), values.get("ca_key")):
            # Imported here because the import takes a tenth of a second.
            from etcd_component.render import sample_ca

            certificate, key = sample_ca.generate(for_logins=bool(values.get("cert_logins")))
            self._fill(values, "ca_cert", self.previous.cluster(name).pki.external_ca, certificate)
            recorded = self.previous.ca_key(str(values.get("ca_cert")))
            self._fill(values, "ca_key", recorded, key)

    def _fill_cert_names(self, name: str, values: dict[str, Any]) -> None:
        inheriting = []
        for index, node in enumerate(values.get("nodes", ())):
            instance = f"{name}-{node.get('seq')}"
            if "cert_names" in node:
                self._fill_names(name, node, f"nodes[{index}].cert_names", [instance])
            else:
                inheriting.append(instance)
        self._fill_names(name, values, "cert_names", inheriting)

    def _fill_names(
        self, name: str, entry: dict[str, Any], place: str, instances: list[str]
    ) -> None:
        """Replace unknown `cert_names` with the other names in the recorded certificates.

        Add placeholders if the certificates have too few other names.
        """
        names = entry.get("cert_names")
        names = [UNKNOWN] if names is UNKNOWN else names
        if not isinstance(names, list) or UNKNOWN not in names:
            return
        known = [each for each in names if each is not UNKNOWN]
        found = (
            self.previous.cluster(name).cert_names(each)
            for each in instances
            if self._may_use_recorded(place)
        )
        others = next(filter(None, found), set()) - {str(each).lower() for each in known}
        missing = range(names.count(UNKNOWN) - len(others))
        assumed = [*sorted(others), *(f"name{each}{PLACEHOLDER_DOMAIN}" for each in missing)]
        entry["cert_names"] = [*known, *assumed]
        self.filled.add(place)
        if missing:
            self.placeholders.add(place)

    def _fill_backup(self, name: str, values: dict[str, Any]) -> None:
        if isinstance(backup := values.get("backup"), dict):
            self._fill(backup, "backup.passphrase", None, PLACEHOLDER)
            stores = self.previous.cluster(name).installed_backup.get("targets", {})
            for target, entry in _entries(backup.get("targets")):
                for key, placeholder in _TARGET.items():
                    recorded = stores.get(target, {}).get(key)
                    self._fill(entry, f"backup.targets.{target}.{key}", recorded, placeholder)
        if isinstance(restore := values.get("restore"), dict):
            self._fill(restore, "restore.passphrase", None, PLACEHOLDER)
            self._fill(restore, "restore.identity", None, _IDENTITY)

    @property
    def knows_ca(self) -> bool:
        """Whether the key of the external CA can be checked against its certificate."""
        return "ca_cert" not in self.filled and "ca_key" not in self.placeholders

    @property
    def derived_keys(self) -> dict[str, AgeKey]:
        """A fixed age key for the placeholder passphrase, so that no key is derived from it."""
        is_used = self.filled & {"backup.passphrase", "restore.passphrase"}
        return {PLACEHOLDER: age_keys.from_identity(_IDENTITY)} if is_used else {}

    def restore_secrets(self, name: str, settings: Settings) -> Settings:
        """Return the settings with an unknown root password or backup key taken from the state.

        The choice depends on parsed settings, such as the password's generation, so `fill_cluster`
        cannot make it.
        """
        passwords = self.previous.cluster(name).access.root_passwords
        if "root_password" in self.filled and settings.root_password_generation in passwords:
            self.placeholders.remove("root_password")
            password = passwords[settings.root_password_generation]
            settings = replace(settings, root_password=password)
        backup = settings.backup
        if "backup.passphrase" in self.filled and backup and backup.key:
            # The state does not have the passphrase, only the public key derived from it, which is
            # the last recipient. So reuse that public key, with a placeholder as the private key.
            recipients = self.previous.cluster(name).installed_backup.get("recipients", ())
            key = AgeKey(PLACEHOLDER, PLACEHOLDER)
            is_recorded = recipients and recipients[-1] not in backup.recipients
            if is_recorded and self._may_use_recorded("backup.passphrase"):
                # A restore needs the private key, so with a restore the passphrase still counts as
                # a placeholder.
                if settings.restore is None:
                    self.placeholders.remove("backup.passphrase")
                key = replace(key, recipient=recipients[-1])
            settings = replace(settings, backup=replace(backup, key=key))
        return self._mark_placeholders(settings)

    def _mark_placeholders(self, settings: Settings) -> Settings:
        """Mark the made-up CA key and backup targets so that `has_placeholder` finds them.

        To pass validation, these placeholders had to be real keys or numbers, so they do not
        contain the text `PLACEHOLDER` yet.
        """
        if "ca_key" in self.placeholders:
            # PEM allows any text before its first block, so the marked key stays valid.
            settings = replace(settings, ca_key=f"{PLACEHOLDER}\n{settings.ca_key}")
        backup = settings.backup
        if backup and any(place.startswith("backup.targets.") for place in self.placeholders):
            marked = (
                replace(each, options={**each.options, PLACEHOLDER: ""}) for each in backup.targets
            )
            settings = replace(settings, backup=replace(backup, targets=tuple(marked)))
        return settings

    def fill_monitor(self, values: dict[str, Any]) -> None:
        """Replace UNKNOWN in the monitor's arguments, except in those of its SSH login."""
        address = self.previous.monitor.address
        self._fill(values, "host", address, resource_names.MONITOR + PLACEHOLDER_DOMAIN)
        url = self.previous.monitor.url
        listen = re.fullmatch(r"https?://((\[.*\]|[\d.]+):\d+)", url)
        self._fill(values, "listen", listen and listen[1], "0.0.0.0:8428")

    def assume_login(
        self, owner: str, place: str, unknown: list[str], known: Login
    ) -> Login | None:
        """Return the login to assume for the machine at `place`, or None if it is fully known.

        `owner` is the name of the machine's instance or monitor. `unknown` lists the paths of all
        unknown arguments, and `known` has the known parts of the login.
        """
        parts = rf"ssh(\..*)?|{re.escape(place)}\.?(address|host|{LOGIN})"
        places = {each for each in unknown if re.fullmatch(parts, each)}
        if not places:
            return None
        if recorded := self.previous.machine(owner).claimed_with:
            if not known.host_key:
                return recorded
            principal = known.principal and (recorded.principal or known.principal)
            return replace(recorded, host_key=known.host_key, principal=principal)
        self.placeholders |= places - self.filled
        return replace(known, host=owner + PLACEHOLDER_DOMAIN)


def _entries(by_name: Any) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield the entries that are mappings. The validation reports the other entries."""
    if isinstance(by_name, Mapping):
        yield from ((name, entry) for name, entry in by_name.items() if isinstance(entry, dict))
