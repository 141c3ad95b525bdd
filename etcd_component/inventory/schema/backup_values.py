"""Readers of backup settings. They accept or explain values pasted from other tools."""

import re
import shlex
from dataclasses import replace
from typing import Any, Final
from urllib.parse import SplitResult

from etcd_component.inventory import values
from etcd_component.inventory.schema import value_types as types
from etcd_component.inventory.values import files, format_value, network, quantities
from etcd_component.inventory.values.characters import require_printable
from etcd_component.model.backup import METADATA_URL
from etcd_component.model.errors import InvalidValue
from etcd_component.shared.backups import s3_endpoint

_ARCHIVES: Final = frozenset({"GLACIER", "DEEP_ARCHIVE"})
_BUCKET_SCHEME: Final = re.compile(r"(s3a?://|arn:aws[a-z-]*:s3:::)", re.IGNORECASE)
_HOST_KEY: Final = re.compile(
    r"(?<!\S)((?:ssh|ecdsa|sk)-[a-z0-9@.-]+)[ \t]+(AAAA[A-Za-z0-9+/]*=*)(?!\S)"
)
_SFTP_PLACE: Final = re.compile(
    r"(?:(?:sftp|ssh|scp)://)?(?:(?P<user>[\w.-]+)@)?(?P<host>[\w.-]+|\[[0-9a-fA-F:]+\])"
    r"(?::(?P<port>\d+))?(?::?(?P<directory>/\S*))?"
)


def switch_or_fields(value: Any) -> Any:
    """Read `etcd_backup`: a boolean, a mapping, or an interval, which is short for `every`.

    If the value looks like a path or URL, the error explains `targets`.
    """
    if isinstance(value, str) and quantities.is_interval(value):
        return {"every": value}
    try:
        return values.switch_or_mapping(value)
    except InvalidValue as invalid:
        problem, fix = invalid.problem, "{ every: daily } for another interval"
    if not isinstance(value, str) or re.search(r"[/:@]", value.lstrip("@")):
        # The value may hold a password, so the message does not repeat it.
        problem = f"it is {values.kind(value)}, not a mapping, nor true or false"
        fix = "{ targets: { NAME: { kind: ... } } } for other places"
    raise InvalidValue(problem, f"write true for the defaults, or {fix}")


# --- S3


def command(value: Any) -> str:
    """Read a command line that needs no shell. Errors omit it, since it may hold a secret."""
    if not isinstance(value, str) or not value.strip():
        raise InvalidValue("it is not one line of text", "write the program and its arguments")
    require_printable(value.strip())
    try:
        words = shlex.split(value)
    except ValueError:
        raise InvalidValue("it has an open quote, or ends in a backslash", "correct it") from None
    if any(re.fullmatch(r"\|\|?|&&|;|\d?(<|>>?)([/&]\S+)?", word) for word in words):
        raise InvalidValue("it needs a shell, but runs without one", "put it into a script")
    if re.match(r"\w+=", words[0]):
        raise InvalidValue(
            "it sets a variable, but runs without a shell", "begin with `env NAME=value`"
        )
    return value.strip()


def _node_command(value: Any) -> str:
    line = values.require_short(command(value), values.MAX_LIST_BYTES)
    program = shlex.split(line)[0]
    if re.match(r"~|/(home|root|tmp|var/tmp|run/user)/", program):
        raise InvalidValue(
            "its program is in a home or temporary directory, which the backup service cannot see",
            "install it in /usr/local/bin",
        )
    if not re.fullmatch(r"/.+|[\w.+-]+", program):
        raise InvalidValue(
            "it does not begin with the name or the absolute path of a program",
            "write the absolute path",
        )
    return line


def _metadata_service(value: Any) -> str:
    return network.http_server(value, f"write one such as {METADATA_URL}")


def _endpoint(value: Any) -> str:
    """Read the URL of an S3 server, without bucket and prefix."""
    if network.may_hold_login(value):
        fix = "use a URL without a login; that belongs in access_key and secret_key"
        raise InvalidValue("it has an @", fix)
    # Drop the `s3:` that a URL copied from restic has in front.
    url = re.sub(r"^s3:(?!//)", "", values.text(value)).rstrip("/")
    if "?" in url:
        # The query of a presigned URL is a secret, so the message omits the URL.
        fix = "write the server's URL alone, such as https://s3.eu-central-1.amazonaws.com"
        raise InvalidValue("it has a query, like a link to a console or to one file", fix)
    if _BUCKET_SCHEME.match(url):
        fields = _bucket_and_prefix(_BUCKET_SCHEME.sub("", url))
        fix = f"write {fields}, and a url such as https://s3.eu-central-1.amazonaws.com"
        raise InvalidValue(f"{format_value(url)} names a bucket, not its server", fix)
    if "://" not in url and re.fullmatch(r".+[.:]\w+", server := url.partition("/")[0]):
        fix = f"write https://{server}, or http:// if the server has no TLS"
        if path := url.removeprefix(server).strip("/"):
            fix += f", and the rest as {_bucket_and_prefix(path)}"
        raise InvalidValue(f"{format_value(url)} is not the URL of a server", fix)
    parts = network.url_parts(url)
    if parts.scheme not in {"http", "https"} or not _is_server(parts):
        fix = "write one such as https://s3.example.com or http://10.0.0.9:9000"
        raise InvalidValue(f"{format_value(url)} is not the URL of a server", fix)
    if parts.path:
        origin = f"{parts.scheme}://{parts.netloc}"
        fix = f"write url: {origin}"
        if ".console." in f".{parts.hostname}":
            fix = "write the endpoint, not the console: https://s3.eu-central-1.amazonaws.com"
        elif (amazon := s3_endpoint.parse(origin)) and amazon.bucket and not amazon.private:
            fields = _bucket_and_prefix(amazon.bucket + parts.path)
            fix = f"write url: https://{amazon.server}, and the rest as {fields}"
        else:
            fix += f", and the rest as {_bucket_and_prefix(parts.path)}"
        raise InvalidValue(f"{format_value(url)} is not the URL of a server: it has a path", fix)
    return url


def _is_server(parts: SplitResult) -> bool:
    try:
        host = (parts.hostname or "").encode("idna")
        return bool(re.fullmatch(rb"[\w.:%-]+", host)) and parts.port != 0
    except ValueError:
        return False


def _bucket_and_prefix(path: str) -> str:
    bucket, _, prefix = path.strip("/*").partition("/")
    return f"bucket: {bucket} and prefix: {prefix}/" if prefix else f"bucket: {bucket}"


def _bucket(value: Any) -> str:
    """Read the name of a bucket, also from `s3://NAME` or from an ARN."""
    name = _BUCKET_SCHEME.sub("", values.word(values.digits_as_text(value))).strip("/")
    if not name or "://" in name:
        fix = "write the server in url, and only the bucket's name here"
        raise InvalidValue("it is not the name of a bucket", fix)
    if "/" in name:
        raise InvalidValue(f"{format_value(name)} has a path", f"write {_bucket_and_prefix(name)}")
    return name


def _storage_class(value: Any) -> str:
    """Read a storage class, refusing those whose objects cannot be read immediately."""
    name = values.word(value)
    if name.upper() in _ARCHIVES:
        raise InvalidValue(
            f"objects in {name} cannot be read at once, but each backup is read back",
            "use STANDARD_IA or GLACIER_IR, or archive old backups with a lifecycle rule",
        )
    return name


# --- SFTP and directories


def _sftp_host(value: Any) -> str:
    """Read a bare address. The error for `user@host:/path` or a URL names the fields to use."""
    if re.search(r":[^/].*@", str(value)):
        raise InvalidValue("it has a password", "write the address alone; logins use private_key")
    match = _SFTP_PLACE.fullmatch(value.strip()) if isinstance(value, str) else None
    if match is None or match[0] == match["host"]:
        return network.address(value)
    fields = ", ".join(
        f"{name}: {part.strip('[]')}" for name, part in match.groupdict().items() if part
    )
    raise InvalidValue(f"{format_value(value)} is more than an address", f"write {fields}")


def _host_keys(value: Any) -> str:
    """Extract lines of `TYPE BASE64` from a `.pub` file, `known_hosts` or `ssh-keyscan` output."""
    value = "\n".join(map(str, value)) if values.is_list(value) else value
    lines = values.text(value).splitlines() if isinstance(value, str) else []
    # Skip comments, and lines that begin with @, which hold a CA or a revoked key.
    usable = "\n".join(line for line in lines if not line.lstrip().startswith(("#", "@")))
    if keys := dict.fromkeys(" ".join(key) for key in _HOST_KEY.findall(usable)):
        return "\n".join(keys)
    # The value may be a private key, so the message does not repeat it.
    is_fingerprint = re.search(r"\b(SHA256|MD5):", usable)
    raise InvalidValue(
        f"it is not a host key{', only its fingerprint' if is_fingerprint else ''}",
        "write type and key as text, such as ssh-ed25519 AAAA...; `ssh-keyscan HOST` prints them",
    )


def _directory(value: Any) -> str:
    """Read an absolute path. The error for a URL or `host:/path` names the kinds of targets."""
    if isinstance(value, str) and re.match(r"\s*[^/\s]+:", value):
        raise InvalidValue(
            "it is a URL or a path on another machine",
            "write an absolute path: a mount point on the nodes or, with kind: sftp, a directory"
            " of `host`. A bucket needs kind: s3",
        )
    return files.node_path(value)


ENDPOINT: Final = types.string(_endpoint, "the URL of a server", pattern="^(s3:)?https?://")
COMMAND: Final = types.string(_node_command, "a program and its arguments")
METADATA_SERVICE: Final = types.string(_metadata_service, "an `http://` URL without a path")
BUCKET: Final = types.or_number(replace(types.WORD, read=_bucket))
STORAGE_CLASS: Final = replace(types.WORD, read=_storage_class)
SFTP_HOST: Final = replace(types.ADDRESS, read=_sftp_host)
HOST_KEYS: Final = replace(
    types.string(_host_keys, "type and key, or the output of `ssh-keyscan`"),
    spellings={"type": "array", "items": {"type": "string"}},
)
DIRECTORY: Final = replace(types.NODE_PATH, read=_directory)
