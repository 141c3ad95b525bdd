"""apt and dnf of the fake machine remember what is installed and held."""

from etcd_component.agent.install import dnf
from etcd_component.agent.member.adopted import former_files
from etcd_component.agent.system import process

DEBIANS = ["etcd-server", "etcd-client"]


class Packages:
    """An answer that a test sets with `system.answer` takes precedence."""

    def __init__(self, system, monkeypatch):
        self.system, self._run = system, process.run
        self.offered = {"etcd-server": ["3.7.3-1", "3.6.16-1"]}
        self.installed, self.held, self.unconfigured, self.transitional = set(), set(), set(), set()
        monkeypatch.setattr(process, "run", self.run)
        # The files belong to the user who runs the tests.
        monkeypatch.setattr(former_files, "is_etc_open", lambda: False)

    def use_dnf(self, configuration="[main]\n"):
        self.system.missing = {"apt-get", "zypper"}
        self.system.write(dnf.CONFIGURATION, configuration)
        self.offered = {"etcd": ["3.6.16", "3.7.3"]}

    def add(self, version, *names):
        self.installed |= {*names}
        self.held -= {*names}
        self.unconfigured -= {*names}
        self.system.install_etcd("usr/bin", version)

    def run(self, *argv, **options):
        done = self._run(*argv, **options)
        if done.out or not done.ok:
            return done
        status = int(argv[0] == "rpm" and argv[-1] not in self.installed)
        self._change(argv)
        return process.Done(status, self._output(argv), "")

    def _change(self, argv):
        name = argv[-1]
        if argv[0] == "apt-mark":
            (self.held.add if "hold" in argv else self.held.remove)(name)
        elif {"purge", "remove"} & {*argv}:
            self.installed -= {*argv}
        elif "install" in argv and argv[0] == "apt-get":
            wanted = dict(word.split("=") for word in argv[argv.index("install") + 1 :])
            self.add(name.split("=")[1].split("-")[0], *wanted)
        elif "install" in argv and name.startswith("etcd-"):
            self.add(name.removeprefix("etcd-"), "etcd")
            self.system.paths.etc.parent.chmod(0o700)

    def _output(self, argv):
        name = argv[-1]
        versions = self.offered.get(name, [])
        depends = "etcd-server (>= 3)" if name in self.transitional else "libc6"
        if argv[0] == "apt-cache":
            return "".join(f"Version: {each}\nDepends: {depends}\n\n" for each in versions)
        if argv[0] == "dpkg-query" and name in self.installed:
            return {
                "${db:Status-Status}": "unpacked" if name in self.unconfigured else "installed",
                "${db:Status-Want}": "hold" if name in self.held else "install",
                "${Depends}": depends,
            }[argv[-2]]
        return "\n\n".join(versions) if "repoquery" in argv else ""
