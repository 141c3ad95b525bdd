"""The cloud examples under mocks, with the providers' SDKs in the cache and not in .venv."""

import functools
import hashlib
import json
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import yaml

from dev.lab import cache, shell

ROOT = Path(__file__).parents[2]
SECRETS = {
    "backupPassphrase": "dG8gZW5jcnlwdCB0aGUgYmFja3Vwcw",
    "s3AccessKey": "ACCESSKEYOFTHETEST",
    "s3SecretKey": "c2VjcmV0IGtleSBvZiB0aGUgdGVzdA",
}


@functools.cache
def sdks():
    """A directory with the pinned SDKs. What they depend on is in .venv."""
    locked = Path(__file__).with_name("requirements.txt").read_text()

    def install(target):
        options = ["--require-hashes", "--no-deps", f"--python={sys.executable}"]
        shell.run(
            ["uv", "pip", "install", *options, f"--target={target}", "--requirement=-"],
            stdin=locked,
            extra_environment={"UV_SYSTEM_CERTS": "true"},
        )

    return cache.cached(f"cloud-sdks-{hashlib.sha256(locked.encode()).hexdigest()[:12]}", install)


@functools.cache
def boot_checkers():
    return Path(shell.run([str(ROOT / "dev/get-boot-checkers")]).strip())


def python(*argv, cwd, stdin=""):
    return subprocess.run(
        [sys.executable, *argv],
        cwd=cwd,
        env={"PYTHONPATH": f"{ROOT}:{sdks()}"},
        input=stdin,
        capture_output=True,
        text=True,
        check=False,
    )


class Run:
    """One run of an example with its own stack file, the secrets, and other `settings`."""

    def __init__(self, cloud, *, preview=False, **settings):
        directory = ROOT / "examples" / cloud
        project = yaml.safe_load((directory / "Pulumi.yaml").read_text())["name"]
        config = yaml.safe_load((directory / "Pulumi.prod.yaml").read_text())["config"]
        config |= {f"{project}:{name}": value for name, value in (SECRETS | settings).items()}
        texts = {
            key: each if isinstance(each, str) else json.dumps(each) for key, each in config.items()
        }
        request = json.dumps({"project": project, "config": texts, "preview": preview})
        done = python("-m", "tests.clouds.mocked", cwd=directory, stdin=request)
        assert (done.returncode, done.stderr) == (0, ""), done.stderr
        answer = json.loads(done.stdout)
        self.members = config[f"{project}:members"]
        self.exports, self.warnings = answer["exports"], answer["warnings"]
        self.resources = {each["urn"]: SimpleNamespace(**each) for each in answer["resources"]}
        kind = {"aws": "Instance", "hetzner": "Server"}[cloud]
        self.machines = {
            each["seq"]: self.one(kind, f"machine-{each['seq']}") for each in self.members
        }

    def one(self, kind, name=None):
        (found,) = (
            each
            for each in self.resources.values()
            if each.type.endswith(f":{kind}") and name in {None, each.name}
        )
        return found

    def step(self, seq, name):
        return self.one("Command", f"etcd-{seq}-{name}")

    def user_data(self, seq):
        return yaml.safe_load(self.machines[seq].inputs["userData"])

    def file(self, seq, path):
        (found,) = (each for each in self.user_data(seq)["write_files"] if each["path"] == path)
        return found["content"]

    def needed_by(self, resource):
        """The URNs that Pulumi creates before this resource, and deletes after it."""
        found, waiting = set(), set(resource.dependencies)
        while waiting:
            found |= waiting
            waiting = {urn for each in waiting for urn in self.resources[each].dependencies} - found
        return found


created = functools.cache(Run)
