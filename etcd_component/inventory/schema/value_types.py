"""Types of values: how each is read, and how the reference and the JSON Schema describe it."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final

from etcd_component.etcd_api import minors
from etcd_component.inventory import values
from etcd_component.inventory.values import (
    Reader,
    age_keys,
    archives,
    cluster_id,
    files,
    network,
    pki,
    prefixes,
    proxy,
    quantities,
    rbac,
)
from etcd_component.model import EXTERNAL, releases
from etcd_component.model.settings import PREPARE


@dataclass(frozen=True, slots=True)
class ValueType:
    """What a parameter or setting accepts."""

    read: Reader
    text: str
    """The accepted values, for the reference: Markdown."""
    schema: Mapping[str, Any]
    """The JSON Schema of the accepted values in their usual spelling; see `spellings`."""
    to_yaml: Callable[[Any], Any] = lambda value: value
    """Converts a value of the model to what a user writes."""
    is_secret: bool = False
    """Whether the value is a secret, which should be encrypted in the stack's file."""
    unit: str = ""
    """The unit of time of a number that is written without one, such as `ms`."""
    spellings: Mapping[str, Any] | None = None
    """The JSON Schema of the other spellings that `read` accepts.

    The generated argument classes allow only the usual spelling, which is in `schema`.
    """

    @property
    def accepted(self) -> Mapping[str, Any]:
        """The JSON Schema of all spellings."""
        return {"anyOf": [self.schema, self.spellings]} if self.spellings else self.schema


_SECURE: Final = {
    "type": "object",
    "properties": {"secure": {"type": "string"}},
    "required": ["secure"],
    "additionalProperties": False,
}
"""The JSON Schema of a value that `pulumi config set --secret` has encrypted."""


def encryptable(value_type: ValueType) -> ValueType:
    """Return the same type, whose value may be encrypted in the stack's file."""
    return replace(value_type, schema={"anyOf": [value_type.schema, _SECURE]})


def secret(value_type: ValueType) -> ValueType:
    """Return the same type, whose value should be encrypted in the stack's file."""
    return replace(encryptable(value_type), is_secret=True)


def or_number(value_type: ValueType) -> ValueType:
    """Return the same text type with a schema that also allows digits without quotes."""
    return replace(value_type, spellings={"type": "integer", "minimum": 0})


def pattern_schema(*patterns: str) -> dict[str, Any]:
    """Return the JSON Schema of a string that fully matches one of the patterns."""
    return {"type": "string", "pattern": rf"^\s*({'|'.join(patterns)})\s*$"}


# --- types with limits or choices


def integer(lowest: int, highest: int, unit: str = "") -> ValueType:
    """Return the type of a whole number, limits included.

    With a `unit` of time, the number may be written as a duration.
    """
    return ValueType(
        quantities.amount(lowest, highest, unit) if unit else values.integer(lowest, highest),
        f"{lowest} to {highest} {unit}".strip(),
        _number(
            {"minimum": lowest, "maximum": highest}, r"([0-9a-zA-Z. ]*[a-zA-Z])?" if unit else ""
        ),
        unit=unit,
    )


def duration(lowest: int, highest: int) -> ValueType:
    """Return the type of a duration in seconds, limits included."""
    return ValueType(
        quantities.seconds(lowest, highest),
        f"{quantities.duration_text(lowest)} to {quantities.duration_text(highest)}",
        {"type": ["string", "integer"]},
        quantities.duration_text,
    )


def interval(lowest: int, highest: int) -> ValueType:
    """Return the type of an interval in seconds: a duration, or a word such as `daily`."""
    return replace(duration(lowest, highest), read=quantities.interval(lowest, highest))


def choice(*choices: str) -> ValueType:
    """Return the type of a value that is one of several words."""
    text = ", ".join(f"`{word}`" for word in choices)
    return ValueType(
        values.choice(*choices),
        text,
        {"enum": [*choices]},
        spellings=pattern_schema(*map(values.spellings_of, choices)),
    )


def object_by_name(fields: Mapping[str, Any], text: str) -> ValueType:
    """Return the type of a mapping from names to entries with the JSON Schema `fields`."""
    schema = {"type": "object", "additionalProperties": fields}
    return ValueType(values.by_name, text, schema, dict)


def entry(fields: Mapping[str, Any], text: str, fix: str) -> ValueType:
    """Return the type of a mapping with the JSON Schema `fields`.

    `fix` is the advice for a value that is not a mapping.
    """
    return ValueType(values.any_mapping(fix), text, fields, dict)


def _number(limits: Mapping[str, int], unit: str = "") -> dict[str, Any]:
    """Return the JSON Schema of an integer, also as text, as `pulumi config set` writes it.

    `unit` is the pattern of what may follow the digits.
    """
    digits = {"type": "string", "pattern": rf"^\s*[-+]?(0|[1-9][0-9]*(_[0-9]{{3}})*){unit}\s*$"}
    return {"anyOf": [{"type": "integer", **limits}, digits]}


def string(read: Reader, text: str, **more: Any) -> ValueType:
    """Return a text type. `more` are further keywords of its JSON Schema."""
    return ValueType(read, text, {"type": "string", **more})


def list_of(read: Reader, text: str, **more: Any) -> ValueType:
    """Return a list type. `more` are further keywords of its JSON Schema, such as `items`."""
    schema = {"type": "array", "items": {"type": "string"}, **more}
    spellings: dict[str, Any] = (
        {"anyOf": [{"type": "string"}, more["items"]]} if "items" in more else {"type": "string"}
    )
    return ValueType(read, text, schema, list, spellings=spellings)


# --- plain types

_BOOLEAN_WORDS: Final = sorted(
    {
        case(word)
        for word in values.TRUE_WORDS | values.FALSE_WORDS
        for case in (str.lower, str.capitalize, str.upper)
    }
)
BOOLEAN: Final = ValueType(
    values.boolean,
    "`true`, `false`",
    {
        "anyOf": [
            {"type": "boolean"},
            {"type": "string", "pattern": rf"^\s*({'|'.join(_BOOLEAN_WORDS)})\s*$"},
            {"enum": [0, 1]},
        ]
    },
)
PORT: Final = integer(1, network.MAX_PORT)
PORT_OR_NONE: Final = integer(0, network.MAX_PORT)
DAYS: Final = integer(1, 36500, "days")
COUNTER: Final = integer(0, 999_999)
GENERATION: Final = replace(integer(1, 999_999), read=values.generation)
SIZE: Final = ValueType(
    quantities.size,
    f"{quantities.size_text(quantities.MIN_SIZE)} to {quantities.size_text(quantities.MAX_SIZE)}",
    {"type": ["string", "integer"]},
    quantities.size_text,
)
RETENTION: Final = ValueType(
    quantities.retention, "a duration such as `90m`, or hours", {"type": ["string", "integer"]}
)
MAPPING: Final = ValueType(values.mapping, "a mapping", {"type": "object"}, dict)

# --- names, paths and addresses

CLUSTER_NAME: Final = or_number(
    string(
        network.cluster_name,
        f"a DNS name, at most {network.MAX_NAME} characters",
        maxLength=network.MAX_NAME,
    )
)
CLUSTER_ID: Final = string(
    cluster_id.cluster_id, "up to 16 hexadecimal digits, in quotes", pattern=cluster_id.PATTERN
)
ZONE: Final = replace(
    string(network.zone, "up to 63 letters, digits, `.`, `_` and `-`", minLength=1),
    spellings={"type": "number", "minimum": 0},
)
ADDRESS: Final = string(network.address, "an IP address or a DNS name")
LISTEN_ADDRESS: Final = string(network.listen_address, "an IP address")
CERTIFICATE_NAMES: Final = list_of(
    network.certificate_names, "a list of DNS names and IP addresses"
)
SSH_HOST: Final = string(network.ssh_host, "an address, or a `Host` of `~/.ssh/config`")
USER_NAME: Final = or_number(string(network.user_name, "a login name"))
PATH: Final = string(files.path, "a path")
NODE_PATH: Final = string(files.node_path, "an absolute path", pattern=r"^\s*/")
DATA_DIRECTORY: Final = replace(NODE_PATH, read=files.data_dir)
PROXY: Final = string(proxy.url, "an `http://` URL with a port")
PROXY_LOGIN: Final = secret(string(proxy.login, "text of the form `user:password`"))
NO_PROXY: Final = list_of(proxy.exempt_hosts, "a list of domains, IP addresses and networks")

TEXT: Final = string(values.text, "text", minLength=1)
WORD: Final = string(values.word, "text without spaces", minLength=1)
PASSPHRASE: Final = secret(
    string(
        age_keys.read_passphrase,
        f"text of {age_keys.MIN_PASSPHRASE} characters or more",
        minLength=age_keys.MIN_PASSPHRASE,
    )
)
PASSPHRASE_OR_FALSE: Final = replace(
    PASSPHRASE,
    read=age_keys.read_passphrase_or_false,
    text=f"{PASSPHRASE.text}, or `false`",
    schema={"anyOf": [*PASSPHRASE.schema["anyOf"], {"const": False}]},
    spellings=pattern_schema(*filter(age_keys.is_declined, _BOOLEAN_WORDS)),
)
AGE_IDENTITY: Final = secret(
    string(age_keys.from_identity, "a key that begins with `AGE-SECRET-KEY-1`")
)
AGE_RECIPIENTS: Final = list_of(pki.age_recipients, "a list of keys that begin with `age1`")

# --- releases

VERSION: Final = string(
    archives.version,
    f"{minors.OLDEST.first_supported} or newer of the release series {', '.join(minors.SUPPORTED)}",
)
ARCHIVE_URL: Final = string(archives.archive_url, "a URL")
ARCHIVE_FILE: Final = replace(PATH, read=archives.template)
_SHA256: Final = pattern_schema(r"(sha256:)?[0-9a-fA-F]{64}([ \t]+\S+)?")
SHA256: Final = ValueType(
    archives.sha256,
    f"64 hex digits, or a mapping from {' and '.join(f'`{a}`' for a in releases.ARCHITECTURES)}",
    {
        "anyOf": [
            _SHA256,
            {
                "type": "object",
                "properties": dict.fromkeys(releases.ARCHITECTURES, _SHA256),
                "patternProperties": {
                    f"^({values.spellings_of(arch)})$": _SHA256 for arch in releases.ARCHITECTURES
                },
                "additionalProperties": False,
                "minProperties": 1,
            },
        ]
    },
)

# --- access and certificates

PASSWORD: Final = secret(
    string(
        rbac.password,
        f"text, at most {rbac.MAX_PASSWORD_BYTES} bytes",
        minLength=1,
        maxLength=rbac.MAX_PASSWORD_BYTES,
    )
)
NAMES: Final = replace(
    list_of(rbac.names, "a list of roles and clients"),
    spellings={"type": ["array", "string", "integer"], "items": {"type": ["string", "integer"]}},
)
SCOPES: Final = replace(NAMES, read=rbac.scopes, text="a list of scopes, by name or prefix")
KEY: Final = or_number(string(rbac.key, "text", minLength=1))
PREFIX: Final = or_number(string(rbac.prefix, "text"))
KEY_RANGE: Final = replace(
    list_of(rbac.key_range, "a list of two keys", minItems=2, maxItems=2),
    spellings={"type": "array", "items": KEY.accepted, "minItems": 2, "maxItems": 2},
)
CLIENT_PREFIX: Final = or_number(string(prefixes.client_prefix, "text", pattern="[^/]"))
CERT_LOGINS: Final = ValueType(
    rbac.cert_logins,
    f"{BOOLEAN.text}, `{PREPARE}`",
    {"anyOf": [*BOOLEAN.schema["anyOf"], {"const": PREPARE}]},
    spellings=pattern_schema(values.spellings_of(PREPARE)),
)
GENERATIONS: Final = list_of(
    pki.generations, "a list of earlier generations", items=_number({"minimum": 1})
)
SERIALS: Final = list_of(pki.serials, "a list of hexadecimal serial numbers")
CERTIFICATE: Final = encryptable(string(pki.pem("CERTIFICATE"), "PEM"))
PRIVATE_KEY: Final = secret(string(pki.pem("PRIVATE KEY"), "PEM without passphrase"))
_AUTHORITY: Final = {
    "anyOf": [_number({"minimum": 1, "maximum": pki.MAX_AUTHORITY}), {"const": EXTERNAL}]
}
AUTHORITY: Final = ValueType(
    pki.authority,
    f"a number, or `{EXTERNAL}`",
    _AUTHORITY,
    spellings=pattern_schema(values.spellings_of(EXTERNAL)),
)
AUTHORITIES: Final = list_of(
    pki.authorities, f"a list of numbers and `{EXTERNAL}`", items=_AUTHORITY
)
