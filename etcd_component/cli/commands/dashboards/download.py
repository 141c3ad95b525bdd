"""Downloads vmui, the web interface of VictoriaMetrics.

Debian builds VictoriaMetrics without vmui, so the files are taken from the upstream Go module.
"""

import base64
import hashlib
import io
import json
import os
import re
import shutil
import tempfile
import zipfile
from http.client import HTTPException
from pathlib import Path
from urllib.request import urlopen

from etcd_component.cli.terminal import say
from etcd_component.debug_log import children
from etcd_component.debug_log.errors import ignoring
from etcd_component.model.errors import ReportedError
from etcd_component.shared.io import local_faults

_MODULE, _RELEASE = "github.com/VictoriaMetrics/VictoriaMetrics", "v1.112.0"
"""The release that Debian 13 has."""
_SUM = "kZd1x6lA6kpyHsIg4Z+nNC/jcvY+GIl+/WTUqZ0zJQw="
"""The Go module's `h1` hash, as in a go.sum file."""
_FOLDER = f"{_MODULE}@{_RELEASE}/app/vmselect/vmui/"


def vmui_files() -> str:
    """Return the cached directory of vmui's files, downloading them on first use.

    Raises ReportedError.
    """
    base = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
    cache = Path(os.environ.get("PULUMI_ETCD_CACHE") or base / "pulumi-etcd")
    directory = cache / f"vmui-{_RELEASE}"
    if directory.is_dir():
        return str(directory)
    say(f"Fetching vmui of VictoriaMetrics {_RELEASE}, as a Go module, into {cache}.")
    try:
        cache.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=cache) as work:
            module = zipfile.ZipFile(io.BytesIO(_download(work)))
            names = sorted(module.namelist())
            sums = "".join(f"{hashlib.sha256(module.read(n)).hexdigest()}  {n}\n" for n in names)
            if hashlib.sha256(sums.encode()).digest() != base64.b64decode(_SUM):
                raise ValueError("the download has another checksum")
            module.extractall(work, [name for name in names if name.startswith(_FOLDER)])
            # The rename fails if a concurrent run has filled the cache. Use that copy then.
            with ignoring(OSError):
                Path(work, _FOLDER).rename(directory)
    except (OSError, ValueError, HTTPException, zipfile.BadZipFile) as error:
        if fault := _find_local_fault(error, cache):
            raise ReportedError(f"cannot save vmui: {fault}") from None
        fix = f"set GOPROXY to a mirror of Go modules, or copy {directory} from another machine"
        raise ReportedError(f"cannot fetch vmui: {error}; {fix}") from None
    return str(directory)


def _find_local_fault(error: Exception, cache: Path) -> str:
    """Return the fault of this machine that an error shows, with its fix; "" for any other."""
    if not isinstance(error, OSError):
        return local_faults.find_in_output("go", 1, str(error))
    is_local = error.errno is not None and (error.filename or local_faults.is_shortage(error))
    return local_faults.describe(error, cache) if is_local else ""


def _download(work: str) -> bytes:
    """Download the module's archive.

    Go is used if it is installed, because it knows the mirrors and their logins.
    """
    if shutil.which("go"):
        words = ["go", "mod", "download", "-json", f"{_MODULE}@{_RELEASE}"]
        environment = os.environ | {"GONOSUMDB": _MODULE}
        done = children.run(words, cwd=work, env=environment, capture_output=True, check=False)
        result = json.loads(done.stdout or "{}")
        if "Zip" not in result:
            raise ValueError(result.get("Error") or done.stderr.decode().strip())
        return Path(result["Zip"]).read_bytes()
    proxy = re.split("[,|]", os.environ.get("GOPROXY") or "https://proxy.golang.org")[0]
    if "@" in proxy:
        raise ValueError("a GOPROXY with a login needs Go")
    path = re.sub("([A-Z])", r"!\1", _MODULE).lower()
    with urlopen(f"{proxy.rstrip('/')}/{path}/@v/{_RELEASE}.zip", timeout=60) as response:  # noqa: S310
        return bytes(response.read())
