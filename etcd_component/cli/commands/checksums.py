"""The command `checksums`: prints the lines that select a release of etcd, from its SHA256SUMS."""

import json
import urllib.request
from pathlib import Path
from urllib.parse import unquote, urlsplit

from etcd_component.cli import terminal
from etcd_component.cli.stack import check_flag
from etcd_component.inventory.stack_config import MAX_CHECKSUMS_BYTES
from etcd_component.inventory.values import archives
from etcd_component.inventory.values import proxy as proxy_values
from etcd_component.model import releases
from etcd_component.model.errors import InvalidValue, ReportedError
from etcd_component.shared.io import mirror
from etcd_component.shared.io.proxy import Proxy
from etcd_component.text.input_text import UndecodableError, decode

_SECONDS = 30
_UNCHANGED_FILE = "use the SHA256SUMS file of the release, as it was published"


def run(*, version: str, origin: str | None, proxy: str | None, typed: bool) -> None:
    """Print the settings for a release, with the checksums that the file lists.

    Raises ReportedError.
    """
    version = check_flag("VERSION", archives.version, version)
    if proxy and "@" in proxy:
        raise ReportedError("--proxy takes no login, which others could read; use https_proxy")
    proxy = proxy and check_flag("--proxy", proxy_values.url, proxy)
    official = releases.checksums_url(version)
    try:
        listed = read(origin or official, proxy).get(version, {})
    except InvalidValue as invalid:
        raise ReportedError(str(invalid.at("SHA256SUMS"))) from None
    sums = {arch: listed[arch] for arch in releases.ARCHITECTURES if arch in listed}
    if not sums:
        raise ReportedError(f"the file has no checksum of etcd {version}; use a copy of {official}")
    known = releases.published_checksums().get(version, {})
    for arch in releases.ARCHITECTURES:
        if arch not in sums:
            terminal.say(f"warning: the file has no checksum for {arch}, so no node can be {arch}.")
        elif known.get(arch, sums[arch]) != sums[arch]:
            terminal.say(
                f"warning: this package has another checksum for the official {arch} archive."
                " Use these lines only if you trust the source of the file."
            )
    for name, value in {"version": version, "archive_sha256": sums}.items():
        text = json.dumps(value)
        terminal.verbatim(f"{name}={text}," if typed else f"etcd_{name}: {text}")


def read(origin: str, proxy: str | None = None) -> releases.Checksums:
    """Return the checksums in the SHA256SUMS file at a path or URL. Raises InvalidValue.

    Without `proxy`, the environment's proxy is used.
    """
    content = _download(origin, proxy) if "://" in origin else _read_file(Path(origin))
    if len(content) > MAX_CHECKSUMS_BYTES:
        raise InvalidValue("it is too large for a list of checksums", _UNCHANGED_FILE)
    faults: list[str] = []
    try:
        checksums = releases.with_sums({}, decode(content), faults.append)
    except UndecodableError as error:
        raise InvalidValue(str(error), _UNCHANGED_FILE) from None
    if faults:
        raise InvalidValue("it has a line that is damaged or contradicts another", _UNCHANGED_FILE)
    return checksums


def _read_file(file: Path) -> bytes:
    try:
        with file.open("rb") as stream:
            return stream.read(MAX_CHECKSUMS_BYTES + 1)
    except OSError as error:
        problem = f"{file} cannot be read ({error.strerror})"
        raise InvalidValue(problem, "correct the path") from None


def _download(url: str, proxy: str | None) -> bytes:
    if not url.startswith(("https://", "http://")):
        raise InvalidValue("its URL is not an https or http URL", "name such a URL, or a path")
    shown = "it"
    try:
        shown = mirror.Address.parse(url).shown
        address = mirror.Address.parse(url, Proxy(proxy) if proxy else _proxy_of_environment(url))
        return mirror.fetch_first_bytes(address, MAX_CHECKSUMS_BYTES + 1, _SECONDS)
    except mirror.DownloadFailed as error:
        raise InvalidValue(
            f"could not fetch {shown}: {error}",
            "if this machine cannot reach it, name a proxy with --proxy or, with its login, in"
            " https_proxy, or name a copy of the file with --from",
        ) from None


def _proxy_of_environment(url: str) -> Proxy | None:
    parts = urlsplit(url)
    given = urllib.request.getproxies().get(parts.scheme)
    if not given or urllib.request.proxy_bypass(parts.hostname or ""):
        return None
    scheme, separator, rest = given.partition("://") if "://" in given else ("", "", given)
    login, _, server = rest.rpartition("@")
    try:
        return Proxy(proxy_values.url(scheme + separator + server), unquote(login))
    except InvalidValue as invalid:
        problem = f"{parts.scheme}_proxy is not usable: " + invalid.problem
        raise InvalidValue(problem, invalid.fix) from None
