"""Run the Pulumi command line on a copy of the project, with a state of its own.

The output of all commands is kept in files, which are searched for secrets at the end.
"""

from __future__ import annotations

import contextlib
import copy
import itertools
import math
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any
from unittest import mock

import yaml

from dev import elections
from dev.demo.stack_file import without_client
from dev.driver import quick, vault
from dev.driver.patience import PATIENT
from dev.driver.run import SECONDS, CommandError, Outcome, Run
from dev.driver.saved import SavedCluster
from dev.driver.state import State
from dev.lab import Lab
from dev.waiting import eventually
from etcd_component.cli.commands.etcdctl import prepare_variables

CHECKOUT = Path(__file__).parents[2]
COMMITTED_SUBNET = "10.10.10."

PASSPHRASE = "correct horse battery staple"  # noqa: S105 - of stacks on lab nodes

NO_CHECKPOINTS = {"PULUMI_SKIP_CHECKPOINTS": "true"}
"""For runs that are not killed: Pulumi then writes the state only at the end, and not after each
resource, which is a third of the engine's work."""

_FAST_BCRYPT_COST = 4
"""With the default cost, each of the many logins takes 70 ms of processor time."""

Config = dict[str, Any]


def engine_environment() -> dict[str, str]:
    """The environment that `make env` sets, without the user's own lab, state and SSH agent."""
    script = subprocess.run(
        [CHECKOUT / "scripts" / "env", "none"], capture_output=True, text=True, check=True
    ).stdout
    output = subprocess.run(
        ["sh", "-c", f"{script}\nenv -0"], capture_output=True, text=True, check=True
    ).stdout
    variables = dict(line.split("=", 1) for line in output.split("\0") if "=" in line)
    excluded = (
        *("ETCD_", "ETCDCTL_", "PULUMI_BACKEND", "PULUMI_CONFIG", "PULUMI_STACK"),
        *("SSH_AUTH", "VAULT_"),
    )
    return {name: value for name, value in variables.items() if not name.startswith(excluded)}


def lab_stack_text(name: str, subnet: str) -> str:
    """Return a stack file of the lab for a subnet, without the client of `make up PATRONI=1`."""
    text = (CHECKOUT / "stacks" / f"Pulumi.{name}.yaml").read_text()
    return without_client(text).replace(COMMITTED_SUBNET, f"{subnet}.")


@dataclass
class Project:
    """A copy of the program, and the state of all its stacks.

    `secrets` collects the secrets of every stack, which must not appear anywhere.
    """

    home: Path
    lab: Lab
    environment: dict[str, str] = field(repr=False)
    is_quick: bool = False
    """Whether its stacks save processor time in ways that those of users do not."""
    forked: dict[Path, dict[str, str]] = field(default_factory=dict, repr=False)
    """The variables for the fork server of a program, by its directory."""
    secrets: set[str] = field(default_factory=set, repr=False)
    _empty: tuple[str, str, Config] | None = field(default=None, repr=False)
    """State, name and encryption settings of the first stack, which others start from."""
    _count: Iterator[int] = field(default_factory=itertools.count)
    _saved: dict[str, SavedCluster] = field(default_factory=dict, repr=False)

    @classmethod
    def plain(cls, home: Path, lab: Lab) -> Project:
        """Copy the program, and make an empty state. All commands run as a user's do."""
        program = home / "program"
        (program / "stacks").mkdir(parents=True)
        # An official language host reads the last two, and runs `uv sync` beside them.
        for name in ("Pulumi.yaml", "__main__.py", "pyproject.toml", "uv.lock"):
            shutil.copy(CHECKOUT / name, program)
        shutil.copytree(
            CHECKOUT / "etcd_component",
            program / "etcd_component",
            ignore=shutil.ignore_patterns("__pycache__"),
        )
        (program / ".venv").symlink_to(CHECKOUT / ".venv")
        for name in ("state", "printed", "runtime"):
            (home / name).mkdir(mode=0o700)
        (home / "passphrase").write_text(PASSPHRASE)
        environment = engine_environment() | {
            "ETCD_SITE": str(lab.site_file),
            "PULUMI_BACKEND_URL": f"file://{home / 'state'}",
            "PULUMI_CONFIG_PASSPHRASE_FILE": str(home / "passphrase"),
            "XDG_RUNTIME_DIR": str(home / "runtime"),
        }
        return cls(home, lab, environment)

    @classmethod
    def make(cls, home: Path, lab: Lab) -> Project:
        """A quick project: forks and cheap logins, and neither passphrase nor checkpoints."""
        project, directory = cls.plain(home, lab), home / "quick"
        project.is_quick = True
        project.environment |= vault.environment()
        project.environment["PYTHONPATH"] = str(quick.python_path(directory))
        forked = quick.fork_server(directory, project.program, project.environment)
        project.forked[project.program] = forked
        return project

    @property
    def program(self) -> Path:
        """Directory of the copied program."""
        return self.home / "program"

    @property
    def output_directory(self) -> Path:
        """Directory with the output of all commands."""
        return self.home / "printed"

    def new_file(self, label: str) -> Path:
        """A file for the output of one command."""
        return self.output_directory / f"{next(self._count):04d}-{label}"

    def stack(
        self,
        config: Config,
        *,
        name: str = "",
        passphrase: bool = False,
        declines_backups: bool = True,
    ) -> Stack:
        """A new stack with this configuration (keys without namespace).

        With `passphrase` its key is derived from PASSPHRASE, which slows down each command.
        """
        stack = Stack(self, name or f"live{next(self._count)}", declines_backups=declines_backups)
        stack.write(config)
        if passphrase or not self.is_quick:
            stack.pulumi("stack", "init", stack.name, "--secrets-provider", "passphrase")
        else:
            self._init(stack)
        return stack

    def running(self, config: Config) -> Stack:
        """A new stack whose cluster runs, on nodes that were clean.

        Only the first call with a configuration runs `pulumi up`. All get a copy of its result,
        with the same IDs and secrets.
        """
        stack = self.stack(config)
        key = yaml.safe_dump(stack.config)
        if key not in self._saved:
            stack.up()
            (group,) = config["inventory"].values()
            self._saved[key] = SavedCluster(self.lab, group["hosts"], stack.state_file)
        self._saved[key].put_back(stack.state_file)
        return stack

    def committed(self, name: str) -> Stack:
        """A new stack with a copy of a committed stack file, on the addresses of this lab."""
        stack = Stack(self, name)
        text = lab_stack_text(name, self.lab.naming.subnet)
        # The salt belongs to another passphrase.
        text = re.sub("^encryptionsalt: .*\n", "", text, flags=re.MULTILINE)
        stack.file.write_text(text)
        stack.pulumi("stack", "init", stack.name, "--secrets-provider", "passphrase")
        return stack

    def _init(self, stack: Stack) -> None:
        """Run `pulumi stack init` once; later stacks copy its result, which saves a second each."""
        if self._empty is None:
            stack.pulumi("stack", "init", stack.name)
            written = yaml.safe_load(stack.file.read_text())
            encryption = {key: written[key] for key in ("secretsprovider", "encryptedkey")}
            self._empty = stack.state_file.read_text(), stack.name, encryption
            return
        state, name, encryption = self._empty
        stack.state_file.write_text(state.replace(f'/{name}"', f'/{stack.name}"'))
        config = yaml.safe_load(stack.file.read_text())
        stack.file.write_text(yaml.safe_dump(encryption | config, sort_keys=False))


@dataclass
class Stack:
    """One stack: its file, its state, and the command line that drives it."""

    project: Project
    name: str
    environment: dict[str, str] = field(default_factory=dict)
    declines_backups: bool = field(default=True, kw_only=True)
    """Whether `write` sets `etcd_backup: false` where it is unset, which saves time."""
    _plan: tuple[str, ...] = field(default=(), init=False)

    @property
    def file(self) -> Path:
        """Its configuration file."""
        return self.project.program / "stacks" / f"Pulumi.{self.name}.yaml"

    @property
    def state_file(self) -> Path:
        """Its state, as Pulumi keeps it."""
        return self.project.home / "state" / ".pulumi" / "stacks" / "etcd" / f"{self.name}.json"

    @property
    def patient(self) -> Stack:
        """The same stack, with previews and status reports that wait for slow answers."""
        return replace(self, environment=self.environment | PATIENT)

    # --- configuration

    def write(self, config: Config) -> None:
        """Write the configuration; keys are without namespace. Secrets set before are kept."""
        config = copy.deepcopy(config)
        for group in config.get("inventory", {}).values():
            variables = group.setdefault("vars", {})
            if self.declines_backups:
                variables.setdefault("etcd_backup", False)
            if self.project.is_quick:
                variables.setdefault("etcd_options", {"bcrypt-cost": _FAST_BCRYPT_COST})
                variables |= elections.setting("etcd_election_timeout") | variables
        document: dict[str, Any] = (
            yaml.safe_load(self.file.read_text()) if self.file.exists() else {}
        )
        old = document.get("config") or {}
        secrets = {
            key: value
            for key, value in old.items()
            if isinstance(value, dict) and set(value) == {"secure"}
        }
        document["config"] = secrets | {f"etcd:{key}": value for key, value in config.items()}
        self.file.write_text(yaml.safe_dump(document, sort_keys=False))

    @property
    def config(self) -> Config:
        """The current configuration, keys without namespace."""
        config = yaml.safe_load(self.file.read_text())["config"]
        return {key.removeprefix("etcd:"): value for key, value in config.items()}

    def edit(self, **variables: Any) -> None:
        """Set variables of the only cluster in the inventory, as a person edits the file."""
        config = self.config
        (group,) = config["inventory"].values()
        group.setdefault("vars", {}).update(variables)
        self.write(config)

    def set_secret(self, key: str, value: str, *, nested: bool = False) -> None:
        """`pulumi config set --secret`, the value on standard input; `nested`: `key` is a path."""
        self.project.secrets.add(value)
        path = ["--path"] if nested else []
        self.pulumi("config", "set", "--secret", *path, f"etcd:{key}", stdin=value)

    # --- commands

    def pulumi(
        self,
        *argv: str,
        stdin: str = "",
        check: bool = True,
        keep: bool = True,
        seconds: float = SECONDS,
    ) -> Outcome:
        """Run pulumi on this stack. With `check`, a failure raises CommandError with the output."""
        forked = self.project.forked.get(self.project.program, {})
        environment = NO_CHECKPOINTS | forked if self.project.is_quick else {}
        with self.started(*argv, stdin=stdin, environment=environment) as run:
            outcome = run.wait(seconds)
        if keep:
            self.project.new_file(argv[0]).write_text(outcome.text)
        if check and outcome.status != 0:
            raise CommandError(f"pulumi {shlex.join(argv)}:\n{outcome.text}")
        return outcome

    def started(
        self, *argv: str, stdin: str = "", environment: Mapping[str, str] | None = None
    ) -> Run:
        """Start pulumi on this stack, for a `with` block."""
        if argv[:2] != ("stack", "init"):
            argv = (*argv, "--stack", self.name)
        elif "--secrets-provider" not in argv:
            argv = (*argv, "--secrets-provider", vault.PROVIDER)
        return Run(
            ["pulumi", "--non-interactive", "--color", "never", *argv],
            self.project.program,
            self.project.environment | self.environment | dict(environment or {}),
            stdin,
        )

    def started_action(self, name: str, *argv: str, last: Sequence[str] = ()) -> Run:
        """Start `etcd-cluster NAME`, for a `with` block. `last` follows the stack's name."""
        command = [sys.executable, "-m", "etcd_component", name, *argv, self.name, *last]
        return Run(command, self.project.program, self.project.environment | self.environment, "")

    def preview(self, *argv: str, check: bool = True) -> Outcome:
        """`pulumi preview --diff`."""
        return self.pulumi("preview", "--diff", *argv, check=check)

    def save_plan(self) -> Outcome:
        """A preview whose plan the next `up` must keep. The plan is searched for secrets too."""
        file = str(self.project.new_file("plan"))
        self._plan = ("--plan", file)
        return self.preview("--save-plan", file)

    def take_plan(self) -> tuple[str, ...]:
        """The options that apply the saved plan, once."""
        plan, self._plan = self._plan, ()
        return plan

    def up(self, *, check: bool = True, seconds: float = SECONDS) -> Outcome:
        """`pulumi up`, as `make up` runs it."""
        plan = self.take_plan()
        outcome = self.pulumi("up", "--yes", "--skip-preview", *plan, check=check, seconds=seconds)
        self.collect_secrets()
        return outcome

    def destroy(self, *, check: bool = True, seconds: float = SECONDS) -> Outcome:
        """`pulumi destroy`, as `etcd-cluster destroy` runs it."""
        return self.pulumi("destroy", "--yes", "--skip-preview", check=check, seconds=seconds)

    def preflight(self) -> Outcome:
        """`etcd-cluster preflight`."""
        result = self._python("preflight", "-m", "etcd_component", "preflight", self.name)
        return Outcome(result.returncode, result.stdout + result.stderr)

    def output(self, name: str, cluster: str | None = None) -> Any:
        """One output of a cluster or the monitor, secret ones in the clear.

        Every output of clusters is a map by their names; without a name, it has one entry.
        """
        output = self.state().outputs[name]
        if name.startswith("monitor_"):
            return output
        if cluster is None:
            (cluster,) = output
        return output[cluster]

    def status(self, *argv: str) -> Outcome:
        """`etcd-cluster status`."""
        result = self._python("status", "-m", "etcd_component", "status", *argv, self.name)
        assert "Traceback" not in result.stderr, result.stderr
        return Outcome(result.returncode, result.stdout or result.stderr)

    def action(self, name: str, *argv: str, check: bool = True, secret: bool = False) -> str:
        """`etcd-cluster NAME`; its output.

        `secret` is for an action that prints secrets on purpose.
        """
        outcome = self.attempt(name, *argv, secret=secret)
        assert (outcome.status == 0) is check, outcome.text
        return outcome.text

    def attempt(self, name: str, *argv: str, secret: bool = False) -> Outcome:
        """The same for an action that may succeed or fail."""
        label = "" if secret else name
        result = self._python(label, "-m", "etcd_component", name, *argv, self.name)
        assert "Traceback" not in result.stderr, result.stderr
        return Outcome(result.returncode, result.stdout + result.stderr)

    @contextlib.contextmanager
    def dashboards(self) -> Iterator[str]:
        """`etcd-cluster dashboards`; the URL for a browser."""
        file = self.project.new_file("dashboards")
        with (
            file.open("w") as printed,
            subprocess.Popen(
                [sys.executable, "-m", "etcd_component", "dashboards", "--port", "0", self.name],
                cwd=self.project.program,
                env=self.project.environment | self.environment | {"PYTHONPATH": str(CHECKOUT)},
                stdout=printed,
                stderr=printed,
            ) as process,
        ):

            def printed_url() -> str:
                match = re.search(r"Dashboards: (http\S+)/ ", file.read_text())
                assert match or process.poll() is None, file.read_text()
                return match[1] if match else ""

            try:
                yield eventually("the URL of the dashboards", printed_url, math.inf)
            finally:
                process.send_signal(signal.SIGINT)
        assert process.returncode == 0

    def recover(self) -> str:
        """Clean up after a killed run, as `etcd-cluster up` does first; return the output.

        A plain `pulumi` that was killed without a running program, such as a destroy, leaves no
        proof of its end. The caller knows that it has ended, so follow the advice to unlock.
        """
        command = "-m", "etcd_component", "recover", self.name
        result = self._python("recover", *command)
        if result.returncode != 0 and "pulumi cancel" in result.stderr:
            self.pulumi("cancel", "--yes")
            result = self._python("recover", *command)
        assert result.returncode == 0, result.stderr
        return result.stdout + result.stderr

    def _python(self, label: str, *argv: str) -> subprocess.CompletedProcess[str]:
        """Run Python in the project; with a label, keep the output in a file."""
        path = {"PYTHONPATH": f"{CHECKOUT}:{self.project.environment.get('PYTHONPATH', '')}"}
        forked = self.project.forked.get(self.project.program, {}) | quick.REAL_EXPORT
        result = subprocess.run(
            [forked.get("PULUMI_PYTHON_CMD", sys.executable), *argv],
            cwd=self.project.program,
            env=self.project.environment | self.environment | forked | path,
            capture_output=True,
            text=True,
            check=False,
            timeout=SECONDS,
        )
        if label:
            self.project.new_file(label).write_text(result.stdout + result.stderr)
        return result

    def kill_up_when(self, output: str) -> None:
        """Kill `pulumi up` as soon as it has printed this text, and clean up."""
        with self.started("up", "--yes", "--skip-preview") as run:
            assert run.read_until(lambda text: output in text), run.text
            run.kill()
        self.project.new_file("killed").write_text(run.text)
        self.recover()

    def state(self) -> State:
        """The state after the last update."""
        return State(self.state_file, PASSPHRASE)

    def collect_secrets(self) -> None:
        """Add the secrets in this stack's state to those that are searched for at the end."""
        self.project.secrets.update(self.state().secrets())

    # --- clients

    def client(self, name: str, directory: Path, *argv: str) -> str:
        """`etcd-cluster client`; its output."""
        result = self._python(
            "client", "-m", "etcd_component", "client", *argv, self.name, name, str(directory)
        )
        assert result.returncode == 0, result.stderr
        return result.stdout

    def login(self) -> dict[str, str]:
        """The variables of `etcd-cluster etcdctl` for the only cluster, without running that."""
        runtime = {"XDG_RUNTIME_DIR": self.project.environment["XDG_RUNTIME_DIR"]}
        with mock.patch.dict(os.environ, runtime):
            return prepare_variables(self.state().outputs, self.name, None)

    def client_environment(self, cluster: str | None = None) -> dict[str, str]:
        """The variables that the output of `etcd-cluster etcdctl` sets in a shell."""
        argv = ["--cluster", cluster] if cluster else []
        command = [sys.executable, "-m", "etcd_component", "etcdctl", *argv, self.name]
        return self.shell_variables(f'eval "$({shlex.join(command)})"')

    def shell_variables(self, script: str) -> dict[str, str]:
        """The variables for etcdctl that a shell script sets."""
        output = subprocess.run(
            ["sh", "-eu"],
            input=f"{script}\nenv -0\n",
            cwd=self.project.program,
            env=self.project.environment | self.environment,
            capture_output=True,
            text=True,
            check=True,
            timeout=SECONDS,
        ).stdout
        variables = dict(line.split("=", 1) for line in output.split("\0") if "=" in line)
        return {name: value for name, value in variables.items() if name.startswith("ETCDCTL_")}
