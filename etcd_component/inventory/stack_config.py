"""The configuration of a stack: SSH access to the machines, archives, and the inventory itself.

The environment variable `ETCD_SITE` may name a site file with the same keys. It holds what all
stacks of a person or a site share; the stack's own values override it.
"""

import json
import os
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from types import MappingProxyType
from typing import Any, Final

from etcd_component import ssh
from etcd_component.advice.text import Text, parameter
from etcd_component.debug_log.errors import log_ignored
from etcd_component.inventory import init_project, values
from etcd_component.inventory.reading import yaml_files
from etcd_component.inventory.schema import value_types as types
from etcd_component.inventory.schema.declarations import Declaration, Parameter, readers
from etcd_component.inventory.schema.login_fields import LOGIN
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.values import Located, Reader, age_keys, network
from etcd_component.inventory.values.network import MAX_PORT
from etcd_component.model import AgeKey, Instance, releases
from etcd_component.model.errors import Diagnostics, InvalidInventory, InvalidValue, redact_key
from etcd_component.model.login import Transport
from etcd_component.model.monitor import RUNBOOK_URL
from etcd_component.ssh.credentials.keys import SET_KEY_FROM_FILE
from etcd_component.ssh.settings import openssh_logins
from etcd_component.ssh.workstation import loaded_files, paths
from etcd_component.state.records.stack import UNAVAILABLE, StackRecord
from etcd_component.text.input_text import UndecodableError, decode
from etcd_component.text.suggestions import hint
from etcd_component.text.yaml_nodes import Foreign, Verbatim

NAMESPACE: Final = "etcd"
"""The project's name, and the namespace of its configuration keys."""

SITE_FILE: Final = "ETCD_SITE"
"""The environment variable with the path of the site file."""

_CONFIGURATION: Final = "PULUMI_CONFIG"
_IN_INVENTORY: Final = "it is a parameter, so move it below the vars of a group, or to a host"

MAX_CHECKSUMS_BYTES: Final = 4 * 1024**2
"""The size limit of `checksumsFile`. The file of one release has about 1 KiB."""
_MAX_FAULTS: Final = 10

GetSetting = Callable[[str], Any | None]
"""The stack's value of a key without its namespace, parsed and decrypted; None if unset."""


@dataclass(frozen=True, slots=True)
class BuildContext:
    """The settings that are needed to build clusters from an inventory."""

    login_settings: ssh.LoginSettings = field(default_factory=ssh.LoginSettings)
    checksums: releases.Checksums = field(default_factory=releases.published_checksums)
    defaults: Mapping[str, Located] = field(default_factory=dict, repr=False)
    """The stack's settings that apply to each cluster without a value of its own."""
    base: Path = field(default_factory=Path)
    """The directory that relative paths of the inventory start from."""
    is_valid: bool = True
    """False if a stack setting is invalid.

    No SSH login is looked up then, because the lookup might use the wrong settings.
    """
    runbook_url: str = RUNBOOK_URL
    """The page that alerts link to."""
    has_monitor: bool = False
    """Whether the stack has a monitor. If so, nodes open their exporter port by default."""
    previous: StackRecord = field(default_factory=lambda: UNAVAILABLE, repr=False)
    """The record of the last update, from which clusters keep their version and their CA."""
    needs_ca: bool = True
    """Whether an expired external CA can be an error. If False, it is only a warning."""
    knows_ca: bool = True
    """False if a preview does not know the external CA's real certificate or key.

    The key is then not checked against the certificate.
    """
    offline: bool = False
    """True under Pulumi's test mocks: files need not exist, and no login is looked up."""
    derived_keys: dict[str, AgeKey] = field(default_factory=dict, repr=False)
    """A cache of the key pairs that encrypt backups (with the tool age), by passphrase.

    Deriving a pair from its passphrase is slow, and clusters often share a passphrase.
    """

    def age_key(self, passphrase: str | None) -> AgeKey | None:
        """Return the key pair derived from a passphrase; None if there is no passphrase."""
        if passphrase and passphrase not in self.derived_keys:
            self.derived_keys[passphrase] = age_keys.derive(passphrase)
        return self.derived_keys[passphrase] if passphrase else None

    def login(self, address: str, instance: Instance | None, **options: Any) -> ssh.Login:
        """Look up the SSH login for an instance's machine. Raises LoginError.

        `instance` is None for the monitor.
        """
        settings, known = self.login_settings, self.previous.known_machines
        if self.offline:
            return replace(settings.declared_login(options), known_machines=known)
        has_moved = instance and self.previous.cluster(instance.cluster).has_moved(instance)
        if (
            settings.uses_openssh
            or settings.trust_on_first_use
            or settings.boot_seconds
            or has_moved
        ):
            options["history"] = self.previous.history(address, instance)
        return replace(settings.login(**options), known_machines=known)

    def pop_login_options(self, address: str, fields: dict[str, Any]) -> dict[str, Any]:
        """Remove the login's parameters from a machine's fields, as options for `login`."""
        options = {row.field: fields.pop(row.field) for row in LOGIN if row.field in fields}
        if "private_key_file" in options:
            options["private_key_file"] = self.key_file(options["private_key_file"])
        return {"host": address, **options}

    def resolve(self, path: str) -> Path:
        """Return a path from the inventory, with `~` expanded and relative to `base`."""
        return _resolve(path, self.base, self.login_settings.home)

    def key_file(self, path: str) -> Path:
        """Return the path of a private key in the inventory, as its transport needs it."""
        if self.login_settings.uses_openssh:
            return _key_path_for_openssh(path, self.base, self.login_settings.home)
        return self.resolve(path)


class FlagPath(str):
    """A path from a command-line flag. A relative one starts from the current directory."""

    __slots__ = ()


def _key_path_for_openssh(path: str, base: Path, home: Path) -> Path:
    """Return a key's path for OpenSSH's transport, where relative paths start at the project."""
    if path.startswith(("/", "~/")):
        return Path(path)
    project = paths.program_directory()
    file = paths.make_portable((base / path).absolute(), project, home)
    return Path(os.path.relpath(file, project)) if file.is_absolute() else file


def _resolve(path: str, base: Path, home: Path) -> Path:
    if path == "~" or path.startswith("~/"):
        return home / path[2:]
    return base / path


# --- the keys


def _bastion(value: Any) -> ssh.Bastion:
    fix = 'write "user@host:port"'
    value = value.removeprefix("ssh://") if isinstance(value, str) else value
    if ":" in str(value).rpartition("@")[0]:
        raise InvalidValue("it has a : before the @; passwords are not supported", fix)
    match = re.fullmatch(
        r"(?:([^@]+(?:@[^@]+)?)@)?(\[[^]]+\]|[^:@]+)(?::(\d+))?", values.text(value)
    )
    if not match:
        raise InvalidValue(f"{values.format_value(value)} is not a bastion", fix)
    user, host, port = match.groups()
    return ssh.Bastion(
        user=network.user_name(user) if user else None,
        host=network.ssh_host(host.strip("[]")),
        port=values.integer(1, MAX_PORT)(port) if port else None,
    )


def _key_text(value: Any) -> str:
    if isinstance(value, str) and value.strip():
        return value
    raise InvalidValue("it is not the text of a private key", SET_KEY_FROM_FILE)


def _passphrase(value: Any) -> str:
    if isinstance(value, str) and value:
        return values.require_not_from_date(value.removeprefix("\ufeff"))
    raise InvalidValue(
        "it is not text", values.fix_for_text(value, "write the passphrase in quotes")
    )


def _runbook_url(value: Any) -> str:
    url = values.text(value)
    parts = network.url_parts(url)
    if (
        parts.scheme in {"http", "https"}
        and parts.netloc
        and not re.search(r"""[\s#"'{}\\]""", url)
    ):
        return url
    raise InvalidValue(
        f"{values.format_value(url)} is not the URL of a page",
        "write the address of your copy of docs/alerts.md without a #, such as"
        " https://git.example.com/infra/etcd/blob/main/docs/alerts.md",
    )


def _declare_shared_secret(row: Parameter) -> Declaration:
    kind = "" if row.type is types.CERTIFICATE else "Secret: "
    return Declaration(
        row.name,
        row.type,
        f"{kind}`{row.name}` of all clusters that do not set it.",
        unset=row.unset,
        example=row.example,
    )


SECRETS: Final = ("etcd_root_password", "etcd_ca_cert", "etcd_ca_key")
"""Parameters of the inventory that may be set for all clusters, as secrets."""

SETTINGS: Final = (
    Declaration(
        "inventory",
        types.entry(
            {"$ref": "inventory.json"},
            "a mapping",
            "write groups with hosts and vars, indented below the key",
        ),
        "The inventory. Each group whose hosts have an `etcd_seq` is a cluster.",
        example={"etcd": {"hosts": {"10.10.10.10": {"etcd_seq": 1}}}},
    ),
    Declaration(
        "inventoryFile",
        types.PATH,
        "Path of an inventory in YAML, instead of `inventory`. Required for large inventories, from"
        " about 1,000 hosts: Linux passes at most 128 KiB of settings to the program.",
        example="../pigsty/pigsty.yml",
    ),
    Declaration(
        "varsFolders",
        types.BOOLEAN,
        "Read [`group_vars` and `host_vars`](inventory.md#group_vars-and-host_vars) beside the"
        " `inventoryFile`. Set it to `false` if they are only for other programs.",
        default=True,
        example=False,
    ),
    Declaration(
        "secrets",
        types.entry(
            {"type": "object"},
            "a mapping",
            Text(
                "set each with {pulumi:config set --secret --path etcd:secrets.CLUSTER.PARAMETER}"
            ),
        ),
        "[Secrets of an `inventoryFile`](inventory.md#secrets), by the name of their cluster.",
        example={"etcd": {"etcd_backup": {"passphrase": {"secure": "AAABAPz"}}}},
    ),
    Declaration(
        "etcd_monitor",
        types.entry(
            {"$ref": "#/definitions/monitor"},
            "a mapping",
            "write a mapping with the machine's address, such as {host: 10.10.10.20}",
        ),
        "[The monitor](#the-monitor) of all clusters of the stack.",
        unset="no monitor",
        example={"host": "10.10.10.20"},
    ),
    Declaration(
        "etcd_runbook_url",
        types.string(_runbook_url, "a URL"),
        "Address of your copy of [docs/alerts.md](../alerts.md), to which all alerts link, [with"
        " the version that you run](../monitoring/set-up-monitoring.md#links-in-alerts).",
        unset="`docs/alerts.md`",
        example="https://git.example.com/infra/etcd/blob/main/docs/alerts.md",
    ),
    Declaration(
        "sshTransport",
        types.choice(*(each.value for each in Transport)),
        "The SSH client. `builtin` is that of Pulumi's plugin. `openssh` is each person's own"
        " `ssh`, with its proxies, certificates and `ssh-agent`, and keeps private keys out of"
        " the state.",
        default=Transport.BUILTIN.value,
        example=Transport.OPENSSH.value,
    ),
    Declaration(
        "sshUser",
        types.USER_NAME,
        "Login name on the nodes. `ansible_user` overrides it. Without it, each person may have"
        " [their own](../plan/openssh.md#ssh-logins).",
        unset="`User` of `~/.ssh/config`, else `root`",
        example="admin",
    ),
    Declaration(
        "sshPort",
        types.PORT,
        "Port of SSH. `ansible_port` overrides it.",
        unset="`Port` of `~/.ssh/config`, else `22`",
        example=2222,
    ),
    Declaration(
        "sshPrivateKeyFile",
        types.PATH,
        "Path of the private key. `ansible_ssh_private_key_file` overrides it.",
        unset="[as `ssh`](#ssh-settings): the keys of `ssh-agent`, else a file",
        example="~/.ssh/id_ed25519",
    ),
    Declaration(
        "sshPrivateKey",
        replace(types.string(_key_text, "the text of a private key"), is_secret=True),
        "Secret: the private key itself, instead of `sshPrivateKeyFile`.",
        example="-----BEGIN OPENSSH PRIVATE KEY-----",
    ),
    Declaration(
        "sshPrivateKeyPassphrase",
        replace(types.string(_passphrase, "text"), is_secret=True),
        "Secret: passphrase of the private key.",
        example="correct horse battery staple",
    ),
    Declaration(
        "sshSudo",
        types.BOOLEAN,
        "Run commands with sudo. `ansible_become` overrides it.",
        unset="`true`, unless the login is root",
        example=True,
    ),
    Declaration(
        "sshBastion",
        types.string(_bastion, "`user@host:port`"),
        "Bastion for all connections.",
        unset="`ProxyJump` of `~/.ssh/config`",
        example="ops@gate.example.com:22",
    ),
    Declaration(
        "sshBastionPrivateKeyFile",
        types.PATH,
        "Path of the private key for the bastion.",
        unset="the nodes' key",
        example="~/.ssh/gate",
    ),
    Declaration(
        "sshKnownHostsFile",
        types.PATH,
        "File with the host keys of nodes and bastion.",
        unset="`UserKnownHostsFile` of `~/.ssh/config`, else `~/.ssh/known_hosts`;"
        " and the system's",
        example="~/.ssh/known_hosts",
    ),
    Declaration(
        "sshHostKeyChecking",
        types.BOOLEAN,
        "Check host keys. `false` trusts any machine that answers, and every run warns about it.",
        default=True,
        example=False,
    ),
    Declaration(
        "sshTrustOnFirstUse",
        types.BOOLEAN,
        "Accept the host key of a machine that is not known yet, and [pin it in the"
        " state](../programs/clouds.md#host-keys). Like OpenSSH's `accept-new`.",
        default=False,
        example=True,
    ),
    Declaration(
        "sshBootTimeout",
        types.duration(0, 3600),
        "How long an update [waits for new machines](../programs/clouds.md#booting).",
        unset="`0` for an inventory, `5m` for arguments",
        example="5m",
    ),
    Declaration(
        "drift",
        types.BOOLEAN,
        "Report [drift](../operations/change-a-setting.md#drift-in-a-preview) in previews."
        " With `false`, a preview still checks that the SSH servers answer.",
        default=True,
        example=False,
    ),
    Declaration(
        "archiveUrl",
        types.ARCHIVE_URL,
        "`etcd_archive_url` of all clusters that do not set it.",
        unset="etcd's releases on GitHub",
        example="https://mirror.example.com/etcd-v{version}-linux-{arch}.tar.gz",
    ),
    Declaration(
        "checksumsFile",
        types.PATH,
        "Path of a file like a release's `SHA256SUMS`, added to the checksums in the project.",
        example="SHA256SUMS",
    ),
    *(_declare_shared_secret(PARAMETERS[name]) for name in SECRETS),
)
"""Every setting of a stack. After a change run `make docs`."""

KEYS: Final[Mapping[str, Reader]] = MappingProxyType(readers(SETTINGS))
"""Every configuration key and how its value is read."""

OBJECTS: Final = frozenset({"inventory", "secrets", "etcd_monitor"})


def parse_value(key: str, text: str | None) -> Any | None:
    """Parse a value as Pulumi returns it: text, or JSON for an object; None if it is unset."""
    if not text:
        return None
    try:
        return json.loads(text) if key in OBJECTS else text
    except (ValueError, RecursionError):
        log_ignored()
        return text  # Return the text, which `KEYS[key]` later refuses as not a mapping.


_EXCLUSIVE: Final = (("inventory", "inventoryFile"), ("sshPrivateKey", "sshPrivateKeyFile"))
"""Pairs of keys of which only one may be set."""
_KEY_SECRETS: Final = ("sshPrivateKey", "sshPrivateKeyPassphrase")

SECRET_SETTINGS: Final = frozenset(each.name for each in SETTINGS if each.type.is_secret)


# --- parsing


@dataclass(frozen=True, slots=True)
class StackSettings:
    """All valid settings of a stack."""

    context: BuildContext
    inventory: Mapping[Any, Any] | None = None
    inventory_file: Path | None = None
    monitor: Located | None = None
    """The setting `etcd:etcd_monitor`, whose fields are not validated yet; None if unset."""
    drift: bool = True
    """Whether a preview reports drift: differences between the nodes and Pulumi's state."""
    secrets: Located | None = field(default=None, repr=False)
    """The setting `etcd:secrets`: the secrets of an inventory file, by cluster name."""
    site_secrets: Located | None = field(default=None, repr=False)
    """The site file's `secrets`, even if the stack's own mapping replaces it."""
    vars_folders: bool = True
    own: Mapping[str, Any] = field(default_factory=dict, repr=False)
    """The values that the stack itself sets, without those of the site file."""


def parse_settings(
    get: GetSetting,
    environ: Mapping[str, str],
    diagnostics: Diagnostics,
    boot_seconds: int = 0,
    stack: str = "",
    **context: Any,
) -> StackSettings:
    """Return the stack's settings, with defaults from the site file that `ETCD_SITE` names.

    Invalid settings are reported to `diagnostics` and left out. `boot_seconds` is the default of
    `sshBootTimeout`. `stack` is the stack's name, which is needed only to suggest the command that
    asks for unknown host keys. `context` has further fields for the returned `BuildContext`.
    """
    _check_stack_keys(get, environ, diagnostics)
    site = _read_site_file(environ, diagnostics)
    located = _merge_layers(get, site, diagnostics)
    home = Path(environ.get("HOME") or Path.home())
    settings: dict[str, Any] = {"sshBootTimeout": boot_seconds}
    for key, (setting, base) in located.items():
        with diagnostics.at(setting.location):
            if isinstance(setting.value, Foreign | Mapping):
                values.require_plain(setting.value)
            value = KEYS[key](setting.value)
            settings[key] = _resolve(value, base, home) if key.endswith("File") else value
    valid = {key: setting for key, (setting, _) in located.items() if key in settings}
    uses_openssh = settings.get("sshTransport") == Transport.OPENSSH
    # For OpenSSH, paths start at the project's directory, because `etcd-cluster` may be started in
    # a subdirectory.
    directory = paths.program_directory() if uses_openssh else Path.cwd()
    if uses_openssh:
        bases = {key: site[key][1] if located[key] is site.get(key) else directory for key in valid}
        # Pass an empty environment to skip the check of the SSH agent. An agent that does not
        # answer breaks only the built-in SSH client, not OpenSSH.
        for_logins = settings | _key_files(valid, bases, home, diagnostics)
        login_settings = _login_settings(for_logins, {}, home, diagnostics)
    else:
        login_settings = _login_settings(
            settings, {} if context.get("offline") else environ, home, diagnostics
        )
    checksums = releases.published_checksums()
    if "checksumsFile" in settings:
        with diagnostics.at(valid["checksumsFile"].location):
            checksums = _add_checksums_from_file(checksums, settings["checksumsFile"], diagnostics)
    defaults = {
        # Ansible never reads a setting, so braces in it are not Jinja.
        key: Located(Verbatim(value) if values.looks_like_jinja(value) else value, f"etcd:{key}")
        for key in SECRETS
        if (value := settings.get(key)) is not None
    }
    if "archiveUrl" in valid:
        defaults["etcd_archive_url"] = valid["archiveUrl"]
    file = settings.get("inventoryFile")
    base = file.parent if file else directory
    login_settings = replace(
        login_settings,
        init_command=init_project.command(Path.cwd(), stack),
        stored_keys=context.get("previous", UNAVAILABLE).private_keys,
    )
    return StackSettings(
        context=BuildContext(
            login_settings,
            checksums,
            defaults,
            base,
            is_valid=not diagnostics.errors,
            runbook_url=settings.get("etcd_runbook_url", RUNBOOK_URL),
            has_monitor="etcd_monitor" in settings,
            **context,
        ),
        inventory=settings.get("inventory"),
        inventory_file=file,
        monitor=valid.get("etcd_monitor"),
        drift=settings.get("drift", True),
        secrets=valid.get("secrets"),
        site_secrets=site["secrets"][0] if "secrets" in site else None,
        vars_folders=settings.get("varsFolders", True),
        own={key: settings[key] for key in valid if located[key] is not site.get(key)},
    )


def _merge_layers(
    get: GetSetting, site: Mapping[str, tuple[Located, Path]], diagnostics: Diagnostics
) -> dict[str, tuple[Located, Path]]:
    """Return each key's value from the stack or site file, with the base of relative paths."""
    directory = Path.cwd()
    stack = {
        key: (Located(value, f"{NAMESPACE}:{key}"), directory)
        for key in KEYS
        if (value := get(key)) not in _UNSET
    }
    if "etcd_monitor" in stack.keys() & site.keys():
        _warn_of_lost_fields(site["etcd_monitor"][0], stack["etcd_monitor"][0], diagnostics)
    for pair in _EXCLUSIVE:
        for layer in (stack, site):
            if all(key in layer for key in pair):
                location = layer[pair[0]][0].location
                other = parameter(pair[1]) if layer is stack else pair[1]
                diagnostics.error(location, other + " is set too", "keep only one of them")
        if any(key in stack for key in pair):
            site = {key: setting for key, setting in site.items() if key not in pair}
    return {**site, **stack}


def _warn_of_lost_fields(replaced: Located, own: Located, diagnostics: Diagnostics) -> None:
    if isinstance(replaced.value, Mapping) and isinstance(own.value, Mapping):
        for key in replaced.value.keys() - own.value.keys():
            diagnostics.warn(
                f"{replaced.location}.{redact_key(key, replaced.value[key])} has no effect:"
                f" {own.location} replaces the whole mapping. Set it there too"
            )


_UNSET: Final[tuple[Any, ...]] = (None, "", {})
"""The values that count as unset. Pulumi.yaml gives each key one of them as its default."""


def _read_site_file(
    environ: Mapping[str, str], diagnostics: Diagnostics
) -> dict[str, tuple[Located, Path]]:
    if not environ.get(SITE_FILE):
        return {}
    file = Path(environ[SITE_FILE]).absolute()
    try:
        text = yaml_files.read_text(file)
        content = yaml_files.parse_mapping(file, text, "settings, such as sshUser: admin")
    except InvalidInventory as invalid:
        diagnostics.errors.extend(invalid.errors)
        return {}
    settings: dict[str, tuple[Located, Path]] = {}
    for key, value in content.items():
        name = str(key).removeprefix(f"{NAMESPACE}:")
        if name not in KEYS:
            diagnostics.error(f"{file}: {redact_key(key, value)}", *_unknown_key(name))
        elif value is None and name in SECRET_SETTINGS:
            diagnostics.warn(
                f"{file}: {key} has no value, so it is unset. If the value begins with # or &,"
                " write it in quotes"
            )
        elif value not in _UNSET:
            if name in settings:
                diagnostics.warn(f"{settings[name][0].location} is ignored: {key} follows it")
            settings[name] = (Located(value, f"{file}: {key}"), file.parent)
    return settings


def with_configuration(environ: Mapping[str, str], values: Mapping[str, str]) -> dict[str, str]:
    """Return the environment with a stack's values, as Pulumi passes them to a program.

    `values` are keyed by full key, with the namespace.
    """
    return {**environ, _CONFIGURATION: json.dumps({**_configuration(environ), **values})}


def _configuration(environ: Mapping[str, str]) -> dict[str, str]:
    try:
        return dict(json.loads(environ.get(_CONFIGURATION) or "{}"))
    except (ValueError, TypeError):
        log_ignored()
        return {}


def _check_stack_keys(
    get: GetSetting, environ: Mapping[str, str], diagnostics: Diagnostics
) -> None:
    """Report unknown keys of the stack, and this program's keys in another namespace.

    Pulumi reports neither.
    """
    for key, text in _configuration(environ).items():
        namespace, _, name = key.partition(":")
        if namespace == NAMESPACE:
            if name not in KEYS:
                diagnostics.error(key, *_unknown_key(name))
        elif name in PARAMETERS and name not in KEYS:
            diagnostics.warn(f"{key} is ignored: {_IN_INVENTORY}")
        # Do not warn if `get` returns this value: a program's own `get` may read another namespace.
        elif name in KEYS and parse_value(name, text) not in (*_UNSET, get(name)):
            diagnostics.warn(
                Text(
                    "{key} is ignored: the settings of etcd begin with `{namespace}:`. Set"
                    " {namespace}:{name}, and run {pulumi:config rm {key}}",
                    key=key,
                    namespace=NAMESPACE,
                    name=name,
                )
            )


def _unknown_key(name: str) -> tuple[str, str]:
    if name in PARAMETERS:
        return "unknown setting", _IN_INVENTORY
    return "unknown setting", hint(name, KEYS, f"the settings are {', '.join(KEYS)}")


def _add_checksums_from_file(
    known: releases.Checksums, file: Path, diagnostics: Diagnostics
) -> releases.Checksums:
    loaded_files.note(file)
    try:
        with file.open("rb") as stream:
            content = stream.read(MAX_CHECKSUMS_BYTES + 1)
    except OSError as error:
        raise InvalidValue(
            f"{file} cannot be read ({error.strerror})", "correct the path"
        ) from None
    if len(content) > MAX_CHECKSUMS_BYTES:
        problem = f"{file} is larger than {MAX_CHECKSUMS_BYTES // 1024**2} MiB"
        raise InvalidValue(problem, "use the SHA256SUMS file of a release, not its archive")
    faults: list[str] = []
    try:
        checksums = releases.with_sums(known, decode(content), faults.append)
    except UndecodableError as error:
        raise InvalidValue(f"{file}, line {error.line}: {error}", error.fix) from None
    for fault in faults[:_MAX_FAULTS]:
        diagnostics.warn(f"{file}, {fault}")
    return checksums


def _key_files(
    valid: Mapping[str, Located], bases: Mapping[str, Path], home: Path, diagnostics: Diagnostics
) -> dict[str, Path]:
    """Return the key files for the OpenSSH transport, and report key settings that it refuses."""
    files = {}
    for key, setting in valid.items():
        refusals = [openssh_logins.secret_refusal("it")] if key in _KEY_SECRETS else []
        if key.endswith("PrivateKeyFile"):
            written, is_flag = KEYS[key](setting.value), isinstance(setting.value, FlagPath)
            files[key] = (
                _resolve(written, Path.cwd(), home)
                if is_flag
                else _key_path_for_openssh(written, bases[key], home)
            )
            refusals += openssh_logins.key_file_refusals("it", files[key])
        for refusal in refusals:
            diagnostics.error(setting.location, *refusal)
    return files


def _login_settings(
    settings: Mapping[str, Any], environ: Mapping[str, str], home: Path, diagnostics: Diagnostics
) -> ssh.LoginSettings:
    bastion = settings.get("sshBastion")
    if bastion:
        bastion = replace(bastion, private_key_file=settings.get("sshBastionPrivateKeyFile"))
    elif "sshBastionPrivateKeyFile" in settings:
        diagnostics.warn(
            Text(
                "{sshBastionPrivateKeyFile} is ignored without {sshBastion}; for a ProxyJump, set"
                " IdentityFile in ~/.ssh/config"
            )
        )
    check_host_keys = settings.get("sshHostKeyChecking", True)
    trust_on_first_use = settings.get("sshTrustOnFirstUse", False)
    if trust_on_first_use and not check_host_keys:
        diagnostics.error(
            "etcd:sshTrustOnFirstUse",
            Text("no host key is pinned while {etcd:sshHostKeyChecking} is false"),
            "keep only one of them",
        )
    if not check_host_keys:
        diagnostics.warn(
            Text(
                "{sshHostKeyChecking} is false: a machine that takes over a node's address"
                " receives the cluster's keys"
            )
        )
    return ssh.LoginSettings(
        user=settings.get("sshUser"),
        port=settings.get("sshPort"),
        sudo=settings.get("sshSudo"),
        private_key=settings.get("sshPrivateKey"),
        private_key_file=settings.get("sshPrivateKeyFile"),
        passphrase=settings.get("sshPrivateKeyPassphrase"),
        agent_socket=_agent_socket(environ, diagnostics),
        home=home,
        known_hosts=settings.get("sshKnownHostsFile"),
        check_host_keys=check_host_keys,
        bastion=bastion,
        trust_on_first_use=trust_on_first_use,
        boot_seconds=settings["sshBootTimeout"],
        transport=Transport(settings.get("sshTransport", Transport.BUILTIN)),
    )


def _agent_socket(environ: Mapping[str, str], diagnostics: Diagnostics) -> str | None:
    path = environ.get("SSH_AUTH_SOCK") or None
    if path is None or ssh.agent_answers(path):
        return path
    diagnostics.error(
        "SSH_AUTH_SOCK",
        f"no SSH agent listens on {path}; the command provider then fails every login",
        "`unset SSH_AUTH_SOCK`, or start an agent",
    )
    return None
