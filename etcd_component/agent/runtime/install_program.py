"""Installing the running program, with its launcher and compiled byte code."""

from __future__ import annotations

import importlib.util
import io
import marshal
import struct
import sys
import zipfile
from pathlib import Path

from etcd_component.agent.runtime import launcher, program_file
from etcd_component.agent.system import importer
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine.paths import PROGRAM


def install(path: Path) -> None:
    """Install this program at a path, unless it is already there. Raises Refusal, OSError.

    Python would compile a plain archive again at each start. So the byte code for this interpreter
    is stored beside the source, which other interpreters use instead.
    """
    running = Path(sys.argv[0])
    if program_file.compiled_copy(running, path).startswith(launcher.script(sys.executable)):
        return
    try:
        content = installed(files.read_bytes(running), sys.executable)
    except zipfile.BadZipFile:
        refuse(f"{running} is not the program as it was packed; run `pulumi up` to upload it")
    files.make_directory(path.parent)
    files.atomic_write(path, content, program_file.MODE)


def installed(sent: bytes, interpreter: str) -> bytes:
    """The content to install, from an uploaded or an installed program.

    Raises BadZipFile.
    """
    with zipfile.ZipFile(io.BytesIO(sent)) as archive:
        names = [name for name in archive.namelist() if name.endswith(".py")]
        sources = {name: archive.read(name) for name in names}
    return program_file.with_checksums(_compiled(launcher.script(interpreter), sources), sent)


def installed_sha256(path: Path = PROGRAM) -> str:
    """The program's checksum as uploaded; a different one if it was changed, empty if missing."""
    content = files.read_bytes(path)
    return program_file.checksum(content) if content else ""


def _compiled(start: bytes, sources: dict[str, bytes]) -> bytes:
    packed = io.BytesIO(start)
    packed.seek(0, io.SEEK_END)
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_STORED) as archive:
        for name, source in sources.items():
            code = importer.compiled(name, source)
            # The flag says that Python does not check the hash of the source. That hash stays zero,
            # because some Pythons of RHEL cannot compute it in FIPS mode.
            head = importlib.util.MAGIC_NUMBER + struct.pack("<IQ", 1, 0)
            byte_code = head + marshal.dumps(code)
            for entry, content in ((name, source), (f"{name}c", byte_code)):
                archive.writestr(zipfile.ZipInfo(entry), content)
    return packed.getvalue()
