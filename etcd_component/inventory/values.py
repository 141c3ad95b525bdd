"""Readers: functions that convert a value from YAML to one of the model, or raise InvalidValue."""

import dataclasses
import ipaddress
import json
import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import PurePosixPath
from types import MappingProxyType
from typing import Any, Final
from urllib.parse import SplitResult, urlsplit

from etcd_component.model import EXTERNAL, ROOT, Authority, releases
from etcd_component.model.errors import InvalidValue
from etcd_component.model.suggestions import hint

Reader = Callable[[Any], Any]
"""Converts a value from YAML to one of the model. Raises InvalidValue."""

MAX_PORT: Final = 65535
MAX_ELECTION_MS: Final = 50000
"""The limit of etcd (`embed/config.go`)."""
TICKS_PER_ELECTION: Final = 5
"""The least number of heartbeats in an election timeout (`embed/config.go` of etcd)."""
MAX_PASSWORD_BYTES: Final = 72
"""The limit of bcrypt, which etcd hashes passwords with."""
MAX_NAME: Final = 50
"""Leaves room for `-{seq}` in a certificate's common name of 64 characters."""

MAX_AUTHORITY: Final = 999_999
MAX_ENTRY_NAME: Final = 64
"""The limit of a certificate's common name, which is the client's name."""

_DURATION_NS: Final = MappingProxyType(
    {"ns": 1, "us": 10**3, "ms": 10**6, "s": 10**9, "m": 60 * 10**9, "h": 3600 * 10**9}
)
_SIZES: Final = MappingProxyType({"": 1, "KiB": 1024, "MiB": 1024**2, "GiB": 1024**3})
MIN_SIZE: Final = 16 * 1024**2
MAX_SIZE: Final = 100 * 1024**3
"""Limits of the database's quota, in bytes."""
TRUE_WORDS: Final = frozenset({"yes", "true", "on", "1"})
FALSE_WORDS: Final = frozenset({"no", "false", "off", "0"})
_LABEL: Final = re.compile(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?")


@dataclasses.dataclass(frozen=True, slots=True)
class Foreign:
    """A YAML value with the tag of another program, such as `!vault`."""

    tag: str


class Verbatim(str):
    """Text from a program, in which `{{ }}` is no Jinja expression: a generated password."""


def shown(value: Any) -> str:
    """A value for a message, at most 60 characters."""
    text = json.dumps(value, ensure_ascii=False, default=str)
    return text if len(text) <= 60 else f"{text[:57]}..."  # noqa: PLR2004 - a line


def kind(value: Any) -> str:
    """The type of a value, for messages that must not contain it since it may be a secret."""
    names = {bool: "true or false", int: "a number", float: "a number", str: "text", list: "a list"}
    return "a mapping" if isinstance(value, Mapping) else names.get(type(value), "something else")


@dataclasses.dataclass(frozen=True, slots=True)
class Located:
    """A value with its location in the configuration."""

    value: Any = dataclasses.field(repr=False)
    location: str


def plain(value: Any) -> Any:
    """The value itself. Raises InvalidValue if it is missing, or if only Ansible can read it."""
    if value is None:
        raise InvalidValue("it has no value", "set one, or delete the line")
    if isinstance(value, Verbatim):
        return str(value)
    if isinstance(value, Foreign):
        fix = "write the value itself, or set it with `pulumi config set --secret`"
        raise InvalidValue(f"only Ansible can read {value.tag}", fix)
    if isinstance(value, str) and re.search(r"\{\{.*\}\}", value, re.DOTALL):
        problem = "only Ansible can evaluate a Jinja expression"
        raise InvalidValue(problem, "write the value itself")
    return value


# --- readers: plain values


def text(value: Any) -> str:
    """Text, not empty."""
    if not isinstance(value, str):
        raise InvalidValue(f"{shown(value)} is not text", f'write it in quotes: "{value}"')
    if not value.strip():
        raise InvalidValue("it is empty", "set a value, or delete the line")
    return value.strip()


def boolean(value: Any) -> bool:
    """True or false; also yes, no, on, off, 1 and 0, as for Ansible."""
    text_ = str(value).strip().lower()
    if isinstance(value, bool | str | int) and text_ in TRUE_WORDS | FALSE_WORDS:
        return text_ in TRUE_WORDS
    raise InvalidValue(f"{shown(value)} is neither true nor false", "write true or false")


def integer(lowest: int, highest: int, unit: str = "") -> Reader:
    """A whole number from `lowest` to `highest`, also as text without leading zeros."""
    unit = f" {unit}" if unit else ""
    fix = f"write a whole number from {lowest} to {highest}{unit}"

    def read(value: Any) -> int:
        number = whole(value)
        if number is None:
            raise InvalidValue(f"{shown(value)} is not a whole number", fix)
        if not lowest <= number <= highest:
            raise InvalidValue(f"{number}{unit} is not between {lowest} and {highest}", fix)
        return number

    return read


generation = integer(1, 999_999)
"""A counter: a higher value creates a new password, key or certificate."""


def whole(value: Any) -> int | None:
    """The value as an integer if it is a whole number, also as text without leading zeros."""
    if isinstance(value, bool):
        return None
    if isinstance(value, float) and value.is_integer():
        return int(value)
    if isinstance(value, str) and re.fullmatch(r"[-+]?(0|[1-9][0-9]{0,18})", value.strip()):
        return int(value)
    return value if isinstance(value, int) else None


def choice(*choices: str) -> Reader:
    """One of several words."""

    def read(value: Any) -> str:
        if value in choices:
            return str(value)
        fix = hint(value, choices, f"write one of {', '.join(choices)}")
        raise InvalidValue(f"{shown(value)} is not one of {', '.join(choices)}", fix)

    return read


def size(value: Any) -> int:
    """A size in bytes, from a number of bytes or from text with KiB, MiB or GiB."""
    text_ = str(value).strip()
    unit = next((unit for unit in _SIZES if unit and text_.endswith(unit)), "")
    number = whole(text_.removesuffix(unit).strip() if unit else value)
    if number is None or number < 0:
        raise InvalidValue(f"{shown(value)} is not a size", 'write bytes, or a size such as "8GiB"')
    size_bytes = number * _SIZES[unit]
    if not MIN_SIZE <= size_bytes <= MAX_SIZE:
        limits = f"{size_text(MIN_SIZE)} and {size_text(MAX_SIZE)}"
        raise InvalidValue(f"{shown(value)} is not between {limits}", "use a size such as 8GiB")
    return size_bytes


def size_text(size_bytes: int) -> str:
    """A size as text with the largest unit that divides it: `8GiB`."""
    unit = max((unit for unit in _SIZES if size_bytes % _SIZES[unit] == 0), key=_SIZES.__getitem__)
    return f"{size_bytes // _SIZES[unit]}{unit}"


def nanoseconds(value: str) -> int | None:
    """A duration in Go's syntax, such as `1h30m`, in nanoseconds; None if it is invalid."""
    parts = re.findall(r"([0-9]{1,18})(ns|us|ms|s|m|h)", value)
    if not parts or "".join(number + unit for number, unit in parts) != value:
        return None
    return sum(int(number) * _DURATION_NS[unit] for number, unit in parts)


def retention(value: Any) -> str:
    """A duration in Go's syntax. As in etcd, a number without a unit is in hours."""
    hours = whole(value)
    if hours is not None and hours >= 0:
        return f"{hours}h"
    if isinstance(value, str) and nanoseconds(value.strip()) is not None:
        return value.strip()
    raise InvalidValue(f"{shown(value)} is not a duration", 'write one such as "24h" or "90m"')


def seconds(lowest: int, highest: int) -> Reader:
    """A duration in Go's syntax, in seconds; limits included."""

    def read(value: Any) -> int:
        length = 0 if whole(value) == 0 else nanoseconds(str(value).strip())
        if length is None:
            fix = 'write one such as "15m" or "24h"'
            raise InvalidValue(f"{shown(value)} is not a duration", fix)
        if not lowest * 10**9 <= length <= highest * 10**9:
            raise InvalidValue(
                f"{shown(value)} is out of range",
                f"use {duration_text(lowest)} to {duration_text(highest)}",
            )
        return length // 10**9

    return read


def duration_text(seconds_: int) -> str:
    """A duration with the largest unit that divides it: `90m`."""
    for unit, length in (("h", 3600), ("m", 60)):
        if seconds_ and seconds_ % length == 0:
            return f"{seconds_ // length}{unit}"
    return f"{seconds_}s" if seconds_ else "0"


def word(value: Any) -> str:
    """Text without spaces, such as a name or a key."""
    # It may be a secret, so no message repeats it.
    if not isinstance(value, str):
        raise InvalidValue(f"it is {kind(value)}, not text", "write it in quotes")
    text_ = value.strip()
    if not text_ or not text_.isprintable() or " " in text_:
        raise InvalidValue("it is empty or has spaces", "write it as one word")
    return text_


def url(value: Any) -> str:
    """The URL of an HTTP server, without a path."""
    if may_hold_login(value):
        raise InvalidValue("it has an @", "use a URL without a login")
    url_ = text(value).rstrip("/")
    parts = url_parts(url_)
    if parts.scheme not in {"http", "https"} or not parts.hostname or parts.path:
        fix = "write one such as https://s3.example.com"
        raise InvalidValue(f"{shown(url_)} is not the URL of a server", fix)
    return url_


def host_key(value: Any) -> str:
    """A public host key of SSH: type and key."""
    parts = text(value).split()
    if len(parts) < 2 or not re.fullmatch(r"[a-z0-9@.-]+", parts[0]):  # noqa: PLR2004
        fix = "write type and key, such as ssh-ed25519 AAAA...; `ssh-keyscan HOST` prints them"
        raise InvalidValue(f"{shown(value)} is not a host key", fix)
    return " ".join(parts[:2])


def age_recipients(value: Any) -> tuple[str, ...]:
    """A list of age's public keys."""
    if not isinstance(value, Sequence) or isinstance(value, str) or not value:
        raise InvalidValue(f"{shown(value)} is not a list of keys", "write [age1...]")
    if not all(re.fullmatch(r"age1[0-9a-z]{58}", str(recipient)) for recipient in value):
        # It may be the private key, so the message does not repeat it.
        problem = "an entry is not a public key of age"
        raise InvalidValue(problem, "`age-keygen -y KEYFILE` prints it; it begins with age1")
    return tuple(map(str, value))


def path(value: Any) -> str:
    """A path on the machine that runs Pulumi."""
    path_ = text(value)
    if not path_.isprintable():
        raise InvalidValue(f"{shown(path_)} has non-printable characters", "correct the path")
    return path_


def may_hold_login(value: Any) -> bool:
    """Whether a URL may contain a password. Messages must not repeat such a value.

    True for an @ anywhere in the value, since it need not be a valid URL.
    """
    return "@" in str(value)


def url_parts(url: str) -> SplitResult:
    """The parts of a URL. Raises InvalidValue for brackets without an IPv6 address."""
    try:
        return urlsplit(url)
    except ValueError:
        raise InvalidValue("it is not a URL", "use brackets for an IPv6 address only") from None


# --- readers: names and addresses


def cluster_name(value: Any) -> str:
    """A DNS name in lower case, short enough for a certificate."""
    name = text(value)
    if name == "localhost":
        raise InvalidValue("localhost is the name of every machine", "use another, such as etcd")
    if len(name) > MAX_NAME:
        raise InvalidValue(
            f"{shown(name)} has {len(name)} characters",
            f"use at most {MAX_NAME}; the limit of certificates is 64, with the instance's number",
        )
    if all(_LABEL.fullmatch(label) for label in name.split(".")):
        return name
    suggestion = re.sub(r"[^a-z0-9.]+", "-", name.lower()).strip("-.")
    example = f', such as "{suggestion}"' if suggestion and _LABEL.fullmatch(suggestion) else ""
    raise InvalidValue(
        f"{shown(name)} is not a DNS name",
        f"use lower-case letters and digits, with hyphens between them{example}",
    )


def address(value: Any) -> str:
    """An IP address or a DNS name (RFC 1123) in canonical form."""
    if not isinstance(value, str):
        raise InvalidValue(f"{shown(value)} is not an address", "write the whole address in quotes")
    name = value.strip().lower()
    if "%" in name:
        raise InvalidValue(f"{shown(value)} has a zone", "use an address without a zone")
    if name.startswith("[") and name.endswith("]"):
        raise InvalidValue(f"{shown(value)} has brackets", f'write it without: "{name[1:-1]}"')
    if re.search(r"\[\w+:\w+\]", name):
        raise InvalidValue(
            f"{shown(value)} is a range of hosts", "write each machine on its own line"
        )
    try:
        ip = ipaddress.ip_address(name)
    except ValueError:
        return _host_name(name)
    if isinstance(ip, ipaddress.IPv6Address) and ip.ipv4_mapped:
        raise InvalidValue(f"{shown(value)} is an IPv4-mapped address", f'write "{ip.ipv4_mapped}"')
    for is_refused, reason in (
        (ip.is_unspecified, "is the unspecified address"),
        (ip.is_multicast, "is a multicast address"),
        (ip.is_link_local, "is a link-local address"),
        (ip.is_reserved and not ip.is_loopback, "is reserved"),
    ):
        if is_refused:
            raise InvalidValue(f"{ip} {reason}", "write the address that other members connect to")
    return str(ip)


def _host_name(name: str) -> str:
    if re.fullmatch(r"[\d.]+", name):
        raise InvalidValue(
            f"{shown(name)} is not an IPv4 address", "write four numbers from 0 to 255"
        )
    if re.fullmatch(r"[^:]+:\d+", name):
        fix = "write the address alone; ansible_port is for SSH, etcd_port for clients"
        raise InvalidValue(f"{shown(name)} has a port", fix)
    if ":" in name:
        raise InvalidValue(f"{shown(name)} is not an IPv6 address", "correct it, without brackets")
    if len(name) <= 253 and all(_LABEL.fullmatch(label) for label in name.split(".")):  # noqa: PLR2004
        return name
    raise InvalidValue(
        f"{shown(name)} is neither an IP address nor a DNS name",
        "use letters, digits and hyphens, with dots between",
    )


def user_name(value: Any) -> str:
    """The name of a user on a machine."""
    name = text(value)
    if not re.fullmatch(r"[A-Za-z0-9_][A-Za-z0-9_.@-]*", name):
        raise InvalidValue(
            f"{shown(name)} is not a user name", "write only the name, such as admin"
        )
    return name


# --- readers: etcd


def node_path(value: Any, fix: str = "write the path from / on") -> str:
    """An absolute path on a node, without characters that need quoting."""
    path_ = text(value)
    if not path_.startswith("/"):
        raise InvalidValue(f"{shown(path_)} is not an absolute path", fix)
    if not re.fullmatch(r"[A-Za-z0-9._/-]+", path_) or ".." in path_.split("/"):
        raise InvalidValue(
            f"{shown(path_)} contains .. or characters other than letters, digits and . _ -", fix
        )
    return "/" + "/".join(PurePosixPath(path_).parts[1:])


def data_dir(value: Any) -> str:
    """An absolute path on a node that only one instance uses: it may be deleted with that."""
    fix = "use a separate directory, such as /data/etcd or /var/lib/etcd"
    path_ = node_path(value, fix)
    parts = PurePosixPath(path_).parts[1:]
    if len(parts) < 2 or parts in _SHARED:  # noqa: PLR2004
        problem = f"{shown(path_)} is used by other programs, but would be deleted with etcd"
        raise InvalidValue(problem, fix)
    if parts[0] in _SYSTEM or parts[:2] in _TEMPORARY:
        problem = f"{shown(path_)} is a system directory, or is emptied at a reboot"
        raise InvalidValue(problem, fix)
    return path_


_SYSTEM: Final = frozenset(
    [
        "bin",
        "boot",
        "dev",
        "etc",
        "lib",
        "lib32",
        "lib64",
        "libx32",
        "lost+found",
        "proc",
        "root",
        "run",
        "sbin",
        "sys",
        "tmp",
        "usr",
    ]
)
_TEMPORARY: Final = frozenset({("var", "tmp"), ("var", "run"), ("var", "lock")})
_SHARED: Final = frozenset(
    ("var", name) for name in ["lib", "log", "cache", "spool", "opt", "local", "mail"]
)


def password(value: Any) -> str:
    """A printable password within bcrypt's limit. Messages never contain it."""
    if not isinstance(value, str):
        raise InvalidValue("it is not text", "write the password in quotes")
    if not value:
        raise InvalidValue(
            "it is empty", "set a password, or delete the line to have one generated"
        )
    if not value.isprintable():
        raise InvalidValue(
            "it has a line break or another non-printable character", "use printable characters"
        )
    length = len(value.encode())
    if length > MAX_PASSWORD_BYTES:
        fix = f"use at most {MAX_PASSWORD_BYTES} bytes, the limit of bcrypt"
        raise InvalidValue(f"it has {length} bytes", fix)
    return value


# --- readers: roles, users and clients


def by_name(value: Any) -> Mapping[Any, Any]:
    """A mapping from names to entries, which are read later."""
    if isinstance(value, Mapping):
        return value
    raise InvalidValue(
        f"it is {kind(value)}, not a mapping", "write one `name: ...` a line below it"
    )


def entry_name(value: Any) -> str:
    """The name of a role, user or client, valid in etcd, a shell and a certificate."""
    name = text(value)
    if name == ROOT:
        fix = "delete it; root's password is etcd_root_password"
        raise InvalidValue("root always exists and cannot be configured here", fix)
    if not re.fullmatch(r"[A-Za-z0-9_][A-Za-z0-9_.@-]*", name):
        raise InvalidValue(
            f"{shown(name)} is not a valid name",
            "use ASCII letters and digits, with _ . @ - between them",
        )
    if len(name) > MAX_ENTRY_NAME:
        fix = f"use at most {MAX_ENTRY_NAME}, the limit of certificates"
        raise InvalidValue(f"{shown(name)} has {len(name)} characters", fix)
    return name


def names(value: Any) -> tuple[str, ...]:
    """A list of unique names, sorted."""
    fix = "write a list, such as [app]"
    if not isinstance(value, Sequence) or isinstance(value, str):
        raise InvalidValue(f"{shown(value)} is not a list", fix)
    if not all(isinstance(name, str) for name in value):
        raise InvalidValue(f"{shown(value)} is not a list of text", fix)
    if len(set(value)) < len(value):
        raise InvalidValue(f"{shown(value)} has a duplicate name", "write each name once")
    return tuple(sorted(value))


def key(value: Any) -> str:
    """A key in etcd, of printable characters."""
    key_ = prefix(value)
    if not key_:
        raise InvalidValue("it is empty", "write the key, such as /app/settings")
    return key_


def prefix(value: Any) -> str:
    """A prefix of keys in etcd; empty for all keys."""
    if not isinstance(value, str):
        raise InvalidValue(f"{shown(value)} is not text", f'write it in quotes: "{value}"')
    if not value.isprintable():
        raise InvalidValue(f"{shown(value)} has non-printable characters", "use printable ones")
    return value


def key_range(value: Any) -> tuple[str, str]:
    """The first key of a range, and the first key after it."""
    fix = "write the first key of the range and the first one after it, such as [/a, /b]"
    if not isinstance(value, Sequence) or isinstance(value, str) or len(value) != 2:  # noqa: PLR2004
        raise InvalidValue(f"{shown(value)} is not a list of two keys", fix)
    first, end = key(value[0]), key(value[1])
    if first.encode() >= end.encode():
        raise InvalidValue(f"{shown(first)} does not come before {shown(end)}", fix)
    return first, end


def directory(value: Any) -> str:
    """A prefix that begins and ends with a slash."""
    prefix_ = prefix(value)
    if not prefix_.strip("/"):
        fix = "write one such as /app/; a role in etcd_roles may have permission for all keys"
        raise InvalidValue(f"{shown(prefix_)} matches the keys of all clients", fix)
    if not prefix_.startswith("/"):
        raise InvalidValue(
            f"{shown(prefix_)} does not begin with a slash", f"write /{prefix_.strip('/')}/"
        )
    if not prefix_.endswith("/"):
        problem = f"{shown(prefix_)} matches {prefix_}2 and {prefix_}-old too"
        raise InvalidValue(problem, f"end it with a slash: {prefix_}/")
    if "//" in prefix_:
        raise InvalidValue(f"{shown(prefix_)} has two slashes in a row", "delete one of them")
    return prefix_


def generations(value: Any) -> tuple[int, ...]:
    """A list of generations, sorted and without duplicates."""
    if not isinstance(value, Sequence) or isinstance(value, str):
        raise InvalidValue(
            f"{shown(value)} is not a list", "write a list of generations, such as [1]"
        )
    return tuple(sorted({generation(number) for number in value}))


def serials(value: Any) -> tuple[str, ...]:
    """Serial numbers of certificates in lower-case hex, sorted and without duplicates."""
    fix = 'write serial numbers in quotes, as printed by `openssl x509 -serial`: ["0A1B2C"]'
    if not isinstance(value, Sequence) or isinstance(value, str):
        raise InvalidValue(f"{shown(value)} is not a list", fix)
    numbers = set()
    for serial in value:
        digits = serial.replace(":", "").lower().lstrip("0") if isinstance(serial, str) else ""
        if not re.fullmatch(r"[0-9a-f]{1,40}", digits):
            raise InvalidValue(f"{shown(serial)} is not a serial number in hex", fix)
        numbers.add(digits)
    return tuple(sorted(numbers))


def pem(kind: str) -> Reader:
    """PEM blocks of one kind: `CERTIFICATE` or `PRIVATE KEY`. Messages never contain them.

    Other parts of a file are dropped, such as `EC PARAMETERS` and text before a certificate.
    """
    fix = f"use PEM text that begins with -----BEGIN {kind}-----"

    def read(value: Any) -> str:
        if not isinstance(value, str) or not value.strip():
            raise InvalidValue("it is not PEM text", fix)
        if "ENCRYPTED" in value:
            raise InvalidValue("the key is encrypted", "decrypt it, and set it as a secret")
        lines = "\n".join(line.strip() for line in value.splitlines())
        block = rf"-----BEGIN ([A-Z ]*{kind})-----\n[^-]+\n-----END \1-----"
        blocks = [match[0] for match in re.finditer(block, lines)]
        if not blocks:
            raise InvalidValue(f"it is not a {kind.lower()} in PEM form", fix)
        return "".join(f"{block}\n" for block in blocks)

    return read


def authority(value: Any) -> Authority:
    """A CA: its number from 1, or `external` for the one of `etcd_ca_cert`."""
    if value == EXTERNAL:
        return EXTERNAL
    number = whole(value)
    if number is None or not 1 <= number <= MAX_AUTHORITY:
        raise InvalidValue(
            f"{shown(value)} is neither a number from 1 to {MAX_AUTHORITY} nor {EXTERNAL}",
            "use 1, 2 and so on for CAs that this program creates, and external for the one in"
            " etcd_ca_cert",
        )
    return number


def authorities(value: Any) -> tuple[Authority, ...]:
    """A list of unique CAs: the external one first, then sorted by number."""
    fix = "write a list, such as [1], or [1, 2] while 2 replaces 1"
    if not isinstance(value, Sequence) or isinstance(value, str):
        raise InvalidValue(f"{shown(value)} is not a list", fix)
    authorities_ = [authority(item) for item in value]
    if not authorities_:
        raise InvalidValue("it is empty, so no certificate would be trusted", fix)
    if len(set(authorities_)) < len(authorities_):
        raise InvalidValue(f"{shown(value)} has a duplicate CA", "write each CA once")
    return tuple(sorted(authorities_, key=lambda item: (item != EXTERNAL, item)))


def version(value: Any) -> str:
    """A supported release of etcd."""
    return releases.supported(value.strip() if isinstance(value, str) else str(value))


def template(value: Any) -> str:
    """Text with the placeholders `{version}` and `{arch}` only."""
    template_ = text(value)
    rest = template_.replace("{version}", "").replace("{arch}", "")
    if "{" in rest or "}" in rest:
        fix = "use only {version} (without v) and {arch} (amd64 or arm64)"
        raise InvalidValue(f"{shown(template_)} has an unknown placeholder", fix)
    return template_


def archive_url(value: Any) -> str:
    """The URL that nodes download the release from, as a template."""
    if may_hold_login(value):
        problem = "it has an @; a login in the URL would be printed"
        raise InvalidValue(problem, "use a URL without a login and without @")
    url = template(value)
    parts = url_parts(url)
    if parts.scheme not in {"http", "https"} or not parts.hostname or re.search(r"\s", url):
        fix = "write an https:// or http:// URL; for a local file set etcd_install: upload"
        raise InvalidValue(f"{shown(url)} is not an http or https URL", fix)
    return url


def sha256(value: Any) -> Mapping[str, str]:
    """Checksums by architecture, from one for all or from a mapping."""
    sums = value if isinstance(value, Mapping) else dict.fromkeys(releases.ARCHITECTURES, value)
    fix = "write 64 hex digits in quotes, or {amd64: ..., arm64: ...}"
    if not sums or not set(sums) <= set(releases.ARCHITECTURES):
        architectures = " and ".join(releases.ARCHITECTURES)
        raise InvalidValue(f"{shown(value)} has no keys, or others than {architectures}", fix)
    for digest in sums.values():
        if not isinstance(digest, str) or not re.fullmatch(r"[0-9a-fA-F]{64}", digest):
            raise InvalidValue(f"{shown(digest)} is not a SHA-256", fix)
    return MappingProxyType({arch: sums[arch].lower() for arch in sorted(sums)})


def any_mapping(fix: str) -> Reader:
    """A reader of mappings with any keys; `fix` says what to write instead of anything else."""

    def read(value: Any) -> Mapping[Any, Any]:
        if isinstance(value, Mapping):
            return value
        raise InvalidValue(f"it is {kind(value)}, not a mapping", fix)

    return read


def mapping(value: Any) -> Mapping[str, Any]:
    """A mapping with text as keys; its values are read later."""
    if isinstance(value, Mapping) and all(isinstance(key, str) for key in value):
        return value
    fix = "write it as a mapping, such as {max-request-bytes: 3145728}"
    raise InvalidValue(f"it is {kind(value)}, not a mapping with text as keys", fix)


def switch_or_mapping(value: Any) -> bool | Mapping[Any, Any]:
    """`true`, `false` or a mapping."""
    if isinstance(value, Mapping):
        return value
    try:
        return boolean(value)
    except InvalidValue:
        raise InvalidValue(
            f"{shown(value)} is not a mapping, nor true or false", "write true for the defaults"
        ) from None
