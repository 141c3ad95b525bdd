"""An `ssh` that runs its line here, and a sudo with all the traps of sudo-rs 0.2.5."""

import os
import subprocess
import sys
from contextlib import contextmanager

import pytest

from etcd_component.model.login import Login, Transport
from etcd_component.ssh import launcher
from etcd_component.ssh.sudo.sudo_password import ASKPASS, RUN
from tests.support.running.waiting import NEVER

PASSWORD = ' it\'s "sésame" $HOME `id` \\n %s * '
RIGHT, WRONG = 'cat "$SITE/password"', "echo wrong"

_SSH = """#!/bin/sh
case " $* " in
*G\\ *) printf 'hostname node\\nuser admin\\nport 22\\ncontrolpath /none\\n'; exit ;;
esac
shift $(($# - 2))
# A machine outlives a killed launcher.
MACHINE=$1 exec setsid -w sh -c "$2"
"""
# The name of a machine says what its sudo does.
_SUDO = f"""#!{sys.executable} -IS
import os, signal, sys
site, machine, words = os.environ["SITE"], os.environ["MACHINE"], sys.argv[1:]
def note(name, text):
    with open(f"{{site}}/{{name}}", "a") as file:
        print(text, file=file)
note("pids", os.getpid())
os.write(2, b"A lecture.\\n")
for _ in range(3):
    if machine == "open":
        break
    if words[0] == "-n":
        note("attempts", machine)
        sys.exit("sudo-rs: interactive authentication is required")
    owner = "root" if machine == "targetpw" else "admin"
    prompt = words[3].replace("%u", "admin").replace("%p", owner)
    os.write(2, f"[sudo: {{prompt}}] Password: ".encode())
    given = sys.stdin.buffer.readline()
    note("answered", machine)
    if os.path.exists(f"{{site}}/{{machine}}.frozen"):
        signal.pause()
    if given == open(f"{{site}}/password", "rb").read():
        break
    note("attempts", machine)
    if machine == "one-try":
        sys.exit("sudo: the words of authfail_message")
    os.write(2, b"\\nsudo: Authentication failed, try again.\\n")
else:
    sys.exit(1)
if machine == "stranger":
    sys.exit("admin is not in the sudoers file.\\nGoodbye")
if machine == "expired":
    sys.exit("sudo: Account expired or PAM config lacks a section\\nsudo: a password is required")
if machine == "full":
    sys.exit("sudo: error initializing I/O plugin sudoers_io")
os.execvp("sh", [each.replace("~root", "/") for each in words[words.index("sh"):]])
"""


def login(machine="node"):
    return Login(machine, 22, "admin", sudo=True, transport=Transport.OPENSSH)


def step(machine="node", line="cat", stdin="input\n", shell=None, **more):
    return subprocess.run(
        [*launcher.interpreter(login(machine), **more), f"sudo -n {line}"],
        executable=shell,
        input=stdin,
        capture_output=True,
        text=True,
        check=False,
        timeout=NEVER,
    )


class Site:
    def __init__(self, folder, monkeypatch):
        self.folder, self._monkeypatch = folder, monkeypatch
        (folder / "password").write_text(f"{PASSWORD}\n")
        self.program("ssh", _SSH)
        self.program("sudo", _SUDO)
        self.askpass(RIGHT)
        monkeypatch.setenv("PATH", f"{folder}:{os.environ['PATH']}")
        monkeypatch.setenv("SITE", str(folder))
        monkeypatch.setenv("HOME", str(folder))

    def program(self, name, text):
        (file := self.folder / name).touch(0o700)
        file.write_text(text)
        return str(file)

    def askpass(self, script):
        text = f'#!/bin/sh\necho "$@" >>"$SITE/asked"\n{script}\n'
        self._monkeypatch.setenv(ASKPASS, self.program("my askpass", text))

    def lines(self, name):
        file = self.folder / name
        return file.read_text().splitlines() if file.exists() else []

    def edit_launcher(self, old, new):
        assert old in launcher.script()
        edited = launcher.script().replace(old, new)
        self._monkeypatch.setattr(launcher, "script", lambda: edited)

    @contextmanager
    def run(self):
        with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process:
            self._monkeypatch.setenv(RUN, str(process.pid))
            yield


@pytest.fixture
def site(tmp_path, monkeypatch):
    with (made := Site(tmp_path, monkeypatch)).run():
        yield made
