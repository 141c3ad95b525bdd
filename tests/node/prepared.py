"""What `claim`, `binary` and `config` install on a clean node, saved for the tests that follow."""

import contextlib
import subprocess

from dev.driver.saved import ADD_ACCOUNT, READ_ACCOUNT

_IS_CLEAN = "[ ! -e /etc/etcd -a ! -e /data -a ! -L /data ] && ! grep ^etcd: /etc/passwd /etc/group"
_SAVE = """tar --create --exclude='etc/etcd/*/pki*' --exclude=as-put.tls $(ls -d data etc/etcd \
opt/etcd/clusters usr/local/*bin/etcd* etc/systemd/system/etcd* etc/systemd/system/*/etcd*)"""
# systemd finds new units without a reload, and has forgotten those of the last test.
_PUT_BACK = "tar --extract; systemctl start etcd_fence"

_saved = {}


def install(lab, number, version, inputs, run_commands):
    """Call `run_commands`, or put back what it installed with these inputs, except certificates.

    Returns whether it was called. The caller provides the release.
    """
    is_clean = _run(lab, number, _IS_CLEAN, check=False).returncode == 0
    key = number, version, inputs
    if is_clean and key in _saved and _release_file(lab, version).exists():
        account, archive = _saved[key]
        _run(lab, number, ADD_ACCOUNT, input=account)
        _run(lab, number, _PUT_BACK, input=archive)
        return False
    run_commands()
    if is_clean:
        _saved[key] = _run(lab, number, READ_ACCOUNT).stdout, _run(lab, number, _SAVE).stdout
    return True


@contextlib.contextmanager
def release(lab, number, version):
    """For a block that installs a release: spare it the download, unless it is the first to."""
    directory, file = f"opt/etcd/versions/{version}", _release_file(lab, version)
    is_missing = _run(lab, number, f"[ -e {directory} ]", check=False).returncode != 0
    if is_missing and file.exists():
        with file.open("rb") as archive:
            _run(lab, number, "umask 022; tar --extract", stdin=archive)
    yield
    if is_missing and not file.exists():
        unfinished = file.with_suffix(f".{number}")
        unfinished.write_bytes(_run(lab, number, f"tar --create {directory}").stdout)
        unfinished.replace(file)


def _release_file(lab, version):
    return lab.home / f"installed-{version}.tar"


def _run(lab, number, script, check=True, **options):
    command = lab.exec_command(number, ["sh", "-ec", f"cd /; {script}"])
    return subprocess.run(command, capture_output=True, check=check, **options)
