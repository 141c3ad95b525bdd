"""What `init` asks, records and refuses. tests/live/test_readme.py has the real programs."""

import base64
import json
import os
import re
import subprocess
from pathlib import Path
from unittest import mock

import pytest
import yaml

from etcd_component.cli import installation, virtualenv
from etcd_component.cli.commands import preflight
from etcd_component.cli.commands.init import environment
from etcd_component.cli.main import main
from etcd_component.cli.prompts import dialog
from etcd_component.cli.stack import Stack
from etcd_component.model import releases
from etcd_component.model.errors import ReportedError
from etcd_component.ssh import Login, LoginSettings
from etcd_component.ssh.connections import probe
from etcd_component.ssh.credentials import key_format
from etcd_component.ssh.errors import InspectionError
from etcd_component.state import backend
from etcd_component.state.records.stack import StackRecord
from tests.unit.helpers.agent_calls import answer_calls
from tests.unit.helpers.program.recording import cluster

KEY, OTHER = (
    "ssh-ed25519 " + base64.b64encode(b"\0\0\0\x0bssh-ed25519\0\0\0 " + byte * 32).decode()
    for byte in (b"a", b"b")
)
UNTIL_KEYS = ("", "secret", "secret", "")
"""The default place, a passphrase twice, and no to saving it."""


class Desk:
    """A person, a backend, and the two machines a.invalid and b.invalid."""

    def __init__(self, home, patch):
        self.home, self.known = home, home / ".ssh/known_hosts"
        self.answers, self.summary, self.passphrases, self.shell = [], None, [], {}
        self.has_person = True
        self.offered, self.preflight = mock.Mock(return_value=KEY), mock.Mock(return_value=0)
        settings = LoginSettings(home=home)
        logins = [settings.declared_login({"host": f"{name}.invalid"}) for name in "ab"]
        (home / "pulumi").touch(0o755)
        patch.chdir(home)
        patch.setenv("HOME", str(home))
        patch.setenv("PATH", str(home), prepend=":")
        patch.setattr("builtins.input", self._answer)
        patch.setattr("getpass.getpass", self._answer)
        patch.setattr(dialog, "has_person", lambda: self.has_person)
        patch.setattr(environment, "install", lambda: None)
        patch.setattr(backend, "list_stacks", self._list)
        patch.setattr(backend, "select_stack", self._select)
        patch.setattr(backend, "check_passphrase", self._check)
        patch.setattr(Stack, "declared_logins", lambda _: (settings, logins, []))
        patch.setattr(probe, "offered_key", self.offered)
        patch.setattr(preflight, "run", self.preflight)
        self.agent = mock.Mock(return_value='{"available": true}')
        patch.setattr(Stack, "clusters", lambda *_: [cluster(2)])
        answer_calls(patch, self.agent)

    def _list(self, stack, _):
        return [{"name": stack, **self.summary}] if self.summary else []

    def _answer(self, _):
        answer = self.answers.pop(0)
        if not isinstance(answer, str):
            raise answer
        return answer

    def _check(self, *_):
        given = Path(os.environ["PULUMI_CONFIG_PASSPHRASE_FILE"]).read_text().strip()
        if given != self.passphrases[0]:
            raise ReportedError("incorrect passphrase")

    def _select(self, stack, *, create):
        assert create == (self.summary is None)
        assert "secret" not in os.environ.values()
        if file := os.environ.get("PULUMI_CONFIG_PASSPHRASE_FILE"):
            self.passphrases.append(Path(file).read_text().strip())
        if create:
            self.summary = {"current": True}
            with Path(f"stacks/Pulumi.{stack.split('/')[-1]}.yaml").open("a") as stream:
                stream.write("encryptionsalt: v1\n")

    def init(self, *answers, flags="", nodes="--node a.invalid --node b.invalid", folder="site"):
        self.answers = list(answers)
        shell = {name: os.environ[name] for name in ("HOME", "PATH")} | self.shell
        with (
            mock.patch("sys.argv", f"etcd-cluster init {nodes} {folder} {flags}".split()),
            mock.patch("signal.signal"),
            mock.patch.dict(os.environ, shell, PULUMI_HOME=str(self.home), clear=True),
        ):
            status = main()
        assert self.answers == []
        return status

    def knows(self, text):
        self.known.parent.mkdir()
        self.known.write_text(text)

    @property
    def files(self):
        return {file: file.read_text() for file in self.home.rglob("*") if file.is_file()}

    @property
    def url(self):
        return yaml.safe_load(Path("site/Pulumi.yaml").read_text()).get("backend", {}).get("url")


@pytest.fixture
def desk(tmp_path, monkeypatch):
    return Desk(tmp_path, monkeypatch)


def test_empty_answers_trust_no_key_and_store_no_passphrase(desk):
    assert desk.init(*UNTIL_KEYS, "", "") == 1
    assert desk.passphrases == ["secret"]
    assert not any("secret" in text or KEY in text for text in desk.files.values())
    assert not desk.preflight.called
    assert desk.url == f"file://{desk.home}/etcd-state"
    assert Path("etcd-state").stat().st_mode & 0o777 == 0o700


def test_a_passphrase_is_asked_until_it_is_usable_and_saved_on_request(desk):
    assert desk.init("", "", " x", "one", "two", "secret", "secret", "what?", "y", "y", "y") == 0
    file = Path(".config/etcd-cluster/site.prod.passphrase")
    assert (file.read_text(), file.stat().st_mode & 0o777) == ("secret\n", 0o600)


def test_a_saved_passphrase_is_never_overwritten(desk):
    file = Path(".config/etcd-cluster/site.prod.passphrase")
    file.parent.mkdir(parents=True)
    file.write_text("older")
    assert desk.init("", "secret", "secret", "y", "y") == 0
    assert file.read_text() == "older"


@pytest.mark.parametrize("end", [KeyboardInterrupt, EOFError])
def test_a_second_run_asks_what_is_left_and_a_third_changes_nothing(desk, capsys, end):
    desk.knows(f"mine {OTHER}")
    assert desk.init(*UNTIL_KEYS, "y", end) == 3
    assert "etcd-cluster init site\n" in capsys.readouterr().err
    assert desk.init("secret", "y", nodes="") == 0
    assert desk.known.read_text() == f"mine {OTHER}\na.invalid {KEY}\nb.invalid {KEY}\n"
    before = desk.files
    assert desk.init("secret") == 0
    assert desk.files == before


@pytest.mark.parametrize("line", [f"a.invalid {OTHER}\n", f"@revoked a.invalid {KEY}\n"])
def test_no_flag_trusts_a_changed_or_revoked_key(desk, line):
    desk.knows(line)
    assert desk.init(*UNTIL_KEYS, flags=f"--host-key {key_format.fingerprint(KEY)}") == 1
    assert desk.known.read_text() == f"{line}b.invalid {KEY}\n"


def test_an_unreachable_machine_does_not_hold_up_the_next(desk, capsys):
    desk.offered.side_effect = [InspectionError("timed out"), KEY]
    assert desk.init(*UNTIL_KEYS, "y") == 1
    assert "a.invalid: timed out" in capsys.readouterr().err
    assert desk.known.read_text() == f"b.invalid {KEY}\n"


def test_a_failed_preflight_does_not_advise_an_update(desk, capsys):
    desk.preflight.return_value = 1
    assert desk.init(*UNTIL_KEYS, "y", "y") == 1
    assert "pulumi up" not in capsys.readouterr().out


def test_flags_silence_every_question_on_a_terminal(desk):
    Path("file").write_text("secret\n")
    flags = f"--backend state --passphrase-file file --host-key {key_format.fingerprint(KEY)}"
    assert desk.init(flags=flags) == 0


def test_flags_answer_every_question_of_a_script(desk, capsys):
    desk.has_person = False
    assert desk.init(flags="--backend state") == 1
    assert "add --passphrase-file" in capsys.readouterr().err
    flags = "--backend state --passphrase-file file --host-key "
    Path("file").write_text("\n")
    assert desk.init(flags=flags + key_format.fingerprint(KEY)) == 1
    Path("file").write_text("secret\n")
    assert desk.init(flags=flags + key_format.fingerprint(OTHER)) == 1
    assert not desk.known.exists()
    assert desk.init(flags=flags + key_format.fingerprint(KEY)) == 0
    assert desk.url == f"file://{desk.home}/state"


@pytest.mark.parametrize("flags", ["", "--files-only"])
def test_a_project_without_nodes_names_the_way_for_a_running_etcd(desk, flags, capsys):
    assert desk.init(*([] if flags else [""]), nodes="", flags=flags) == 0
    assert "`etcd-cluster help new-project/an-empty-project`" in capsys.readouterr().out


def test_the_example_addresses_get_no_stack_and_no_connection(desk):
    assert desk.init("", nodes="") == 0
    assert (desk.summary, desk.offered.called) == (None, False)


@pytest.mark.parametrize(
    "flags", ["--node c.invalid", "--ssh-user ops", "--typed", "--stack dev", "--backend other"]
)
def test_a_second_run_refuses_flags_that_it_would_ignore(desk, flags):
    assert desk.init(*UNTIL_KEYS, "y", "y") == 0
    before = desk.files
    assert desk.init(flags=flags) == 1
    assert desk.files == before


def test_a_second_run_keeps_the_program_of_an_earlier_release(desk):
    assert desk.init(*UNTIL_KEYS, "y", "y") == 0
    (desk.home / "site/__main__.py").write_text("from etcd_component import run_stack\nrun_stack()")
    before = desk.files
    assert desk.init("secret") == 0
    assert desk.init(flags="--typed") == 1
    assert desk.files == before


@pytest.mark.parametrize("summary", [{"current": False}, {"current": True, "resourceCount": 70}])
def test_the_stack_of_a_namesake_is_not_taken_over(desk, summary):
    desk.summary = summary
    assert desk.init("") == 1
    assert desk.url is None


def test_a_missing_state_is_not_replaced_by_an_empty_one(desk):
    assert desk.init(*UNTIL_KEYS, "y", "y") == 0
    desk.summary = None
    assert desk.init() == 1


def test_the_login_is_the_default_and_pulumi_cloud_needs_no_passphrase(desk):
    Path("credentials.json").write_text(json.dumps({"current": "https://api.invalid"}))
    assert desk.init("", "y", "y") == 0
    assert desk.url == "https://api.invalid"


def test_the_password_of_a_backend_is_neither_shown_nor_recorded(desk, capsys):
    url = "postgres://me:hunter2@db.invalid/state"
    assert desk.init(url) == 1
    desk.shell = {"PULUMI_BACKEND_URL": url}
    assert desk.init(*UNTIL_KEYS[1:], "y", "y") == 0
    assert "hunter2" not in f"{capsys.readouterr()}{desk.files}"


@pytest.mark.parametrize(
    ("shell", "flags", "named"),
    [
        ({"PULUMI_STACK": "three"}, "", "PULUMI_STACK"),
        ({"PULUMI_BACKEND_URL": "s3://other"}, "--backend state", "PULUMI_BACKEND_URL"),
        ({"PULUMI_CONFIG_PASSPHRASE": "x"}, "--backend s --passphrase-file f", "would override"),
        ({"PULUMI_STACK": "ada/prod"}, "--stack acme/prod", "PULUMI_STACK"),
        ({}, "--stack acme/prod --backend state", "only Pulumi Cloud"),
        ({"PATH": "/missing"}, "", "not on PATH"),
        ({}, "--host-key yes", "SHA256:"),
        ({}, "--backend a?b", "without ?"),
        ({}, "--files-only --backend state", "--files-only"),
    ],
)
def test_what_could_not_work_is_refused_before_a_stack_exists(desk, capsys, shell, flags, named):
    desk.shell = shell
    assert desk.init(flags=flags) == 1
    assert named in " ".join(capsys.readouterr().err.split())
    assert desk.summary is None


def test_files_only_asks_nothing_and_writes_a_line_for_each_host_and_backups(desk):
    assert desk.init(flags="--files-only") == 0
    lines = Path("site/stacks/Pulumi.prod.yaml").read_text().splitlines()
    assert {"        b.invalid: { etcd_seq: 2 }", "        etcd_backup: true"} <= {*lines}


@pytest.mark.parametrize(
    ("folder", "warns"),
    [("10.0.0.2", True), ("fd00::2", True), ("db2", True), ("my-etcd", False), (".", False)],
)
def test_a_directory_that_looks_like_a_node_gets_a_warning(desk, capsys, folder, warns):
    assert desk.init(flags="--files-only", nodes="--node db1", folder=folder) == 0
    assert ("warning" in capsys.readouterr().err) == warns


def test_a_second_run_refuses_a_wrong_passphrase(desk):
    assert desk.init(*UNTIL_KEYS, "y", "y") == 0
    assert desk.init("wrong") == 1


def test_a_new_known_hosts_is_private(desk):
    assert desk.init(*UNTIL_KEYS, "y", "y") == 0
    assert desk.known.stat().st_mode & 0o777 == 0o600


def test_an_installation_is_repeated_until_it_succeeds_and_after_an_edit(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("venv/bin").mkdir(parents=True)
    for name in ("venv/bin/python", "venv/bin/pip", "requirements.txt"):
        Path(name).touch()
    results = [subprocess.CompletedProcess([], status, "", "no index") for status in (1, 0, 0)]
    monkeypatch.setattr(virtualenv, "has_packages", lambda *_: True)
    monkeypatch.setattr(installation, "installer", lambda: "pip")
    monkeypatch.setattr(subprocess, "run", lambda *_, **__: results.pop(0))
    with pytest.raises(ReportedError, match="no index"):
        environment.install()
    environment.install()
    environment.install()
    assert len(results) == 1
    Path("requirements.txt").write_text("newer")
    environment.install()
    assert results == []


def test_a_project_is_not_ready_while_one_node_cannot_download_etcd(desk, capsys):
    desk.agent.side_effect = [mock.DEFAULT, InspectionError("could not fetch it")]
    assert desk.init(*UNTIL_KEYS, "y", "y") == 1
    printed = capsys.readouterr()
    assert "could not fetch it" in printed.out
    assert "is ready" not in printed.out
    assert "`vars` in stacks/Pulumi.prod.yaml" in printed.err


def test_a_mirror_that_the_project_lacks_is_not_ignored(desk, capsys):
    assert desk.init(*UNTIL_KEYS, "y", "y") == 0
    assert desk.init(flags="--mirror https://mirror.invalid") == 1
    assert "leave out --mirror" in capsys.readouterr().err


def init_typed_with(desk, argument):
    assert desk.init(flags="--typed --files-only --mirror https://mirror.invalid/a.tgz") == 0
    program = Path("site/__main__.py")
    program.write_text(program.read_text().replace("backup=True", argument))
    return desk.init(*UNTIL_KEYS, "y", "y")


def test_the_download_is_tried_as_a_typed_program_declares_it(desk):
    proxy = 'proxy="proxy.invalid:3128", no_proxy=["b.invalid"], proxy_login="me:hidden"'
    assert init_typed_with(desk, proxy) == 0
    _, words, _, stdin = desk.agent.call_args.args
    assert " ".join(words) == (
        f"archive-check --cluster etcd --terms arguments --version {releases.default()}"
        " --url https://mirror.invalid/a.tgz --proxy http://proxy.invalid:3128 --no-proxy b.invalid"
    )
    assert stdin == "me:hidden"


@pytest.mark.parametrize(
    ("argument", "is_ready"),
    [
        ('install="upload"', True),
        ('adopt="1a2b3c4d5e6f7a8b"', True),
        ("proxy=computed", False),
        ("**more", False),
    ],
)
def test_no_download_is_tried_if_none_is_needed_or_known(desk, capsys, argument, is_ready):
    assert init_typed_with(desk, argument) == 0
    assert not desk.agent.called
    assert ("is ready" in capsys.readouterr().out) == is_ready


def test_a_full_name_gives_the_project_its_name_and_no_file_a_slash(desk):
    flags = "--stack organization/shop/prod"
    assert desk.init("", "secret", "secret", "y", "y", "y", flags=flags) == 0
    assert yaml.safe_load(Path("site/Pulumi.yaml").read_text())["name"] == "shop"
    assert Path(".config/etcd-cluster/shop.prod.passphrase").exists()
    assert desk.init(flags="--stack organization/other/prod") == 1


def test_the_organization_of_the_shell_is_kept(desk, capsys):
    desk.shell = {"PULUMI_STACK": "acme/prod"}
    assert desk.init("https://api.invalid", "y", "y") == 0
    assert "Created the stack acme/prod." in capsys.readouterr().out


def test_the_manual_steps_for_an_organization_use_pulumi_cloud(desk, capsys):
    assert desk.init(flags="--files-only --stack acme/prod") == 0
    assert "  pulumi login\n  pulumi stack init acme/prod\n" in capsys.readouterr().out


@pytest.fixture
def own_key(desk):
    desk.knows("")
    file = desk.home / ".ssh/id_ed25519"
    subprocess.run(["ssh-keygen", "-qt", "ed25519", "-N", "", "-f", file], check=True)
    return file


def written_settings():
    return yaml.safe_load(Path("site/stacks/Pulumi.prod.yaml").read_text())["config"]


@pytest.mark.parametrize("holder", ["agent", "node", "bastion"])
def test_a_written_project_keeps_its_transport_and_refuses_an_unnamed_key(
    desk, capsys, monkeypatch, request, holder
):
    assert desk.init(flags="--files-only") == 0
    file = Path("site/stacks/Pulumi.prod.yaml")
    file.write_text(file.read_text().replace("  etcd:sshTransport: openssh\n", ""))
    key = {holder: request.getfixturevalue("own_key").read_text()}
    found = {holder: {"private_key": key[holder], "unnamed_key": "/my/key"}}
    bastion = Login("b.invalid", 22, "me", **found.get("bastion", {}))
    instance = mock.Mock()
    instance.node.login = Login("a.invalid", 22, "me", bastion=bastion, **found.get("node", {}))
    monkeypatch.setattr(Stack, "clusters", lambda *_: [mock.Mock(instances=[instance])])
    monkeypatch.setattr(Stack, "previous", StackRecord())
    desk.preflight.return_value = 1
    desk.init(*UNTIL_KEYS, "y", "y")
    said = " ".join("".join(capsys.readouterr()).split())
    assert ("; run `ssh-add /my/key`" in said) == (holder != "agent")
    assert key[holder].split("\n")[2] not in said
    assert "etcd:sshTransport" not in written_settings()


@pytest.mark.parametrize(
    ("file", "text", "reason"),
    [
        ("config", "Host b.invalid\nProxyCommand false\n", "b.invalid has a ProxyCommand"),
        ("config", "Host a.invalid\nProxyJump one,two\n", "behind several bastions"),
        ("known_hosts", f"@cert-authority *.invalid {KEY}\n", "only a certificate authority"),
    ],
)
def test_a_login_that_needs_openssh_gets_it(desk, capsys, file, text, reason):
    desk.knows("")
    (desk.home / ".ssh" / file).write_text(text)
    assert desk.init(flags="--files-only") == 0
    assert written_settings()["etcd:sshTransport"] == "openssh"
    assert reason in " ".join(capsys.readouterr().out.split())


@pytest.mark.usefixtures("own_key")
def test_a_personal_key_is_kept_out_of_the_state(desk, capsys):
    assert desk.init(flags="--files-only") == 0
    assert written_settings()["etcd:sshTransport"] == "openssh"
    assert (
        "The project has etcd:sshTransport: openssh, because your private SSH key would otherwise"
    ) in " ".join(capsys.readouterr().out.split())


def test_a_key_that_is_made_after_the_files_is_kept_out_of_the_state_too(desk, capsys):
    assert desk.init(flags="--files-only") == 0
    assert written_settings()["etcd:sshTransport"] == "openssh"
    assert "no usable SSH key was found yet" in " ".join(capsys.readouterr().out.split())


def test_the_key_of_a_flag_is_written_in_a_form_that_applies(desk, own_key):
    flags = f"--ssh-key {own_key}"
    assert desk.init(*UNTIL_KEYS, "y", "y", flags=flags) == 0
    assert written_settings()["etcd:sshPrivateKeyFile"] == "~/.ssh/id_ed25519"
    assert desk.init("secret", flags=flags) == 0
    assert desk.init(flags=f"{flags}.other") == 1


@pytest.mark.parametrize(
    ("more", "transport"), [("", "openssh"), ("sshPrivateKeyPassphrase: sesame", None)]
)
def test_a_site_file_gets_openssh_unless_that_refuses_it(desk, own_key, more, transport):
    Path("site.yml").write_text(f"sshPrivateKeyFile: {own_key}\n{more}")
    desk.shell = {"ETCD_SITE": "site.yml"}
    assert desk.init(flags="--files-only") == 0
    assert written_settings().get("etcd:sshTransport") == transport


def test_a_key_outside_the_home_and_the_project_keeps_its_path(desk, own_key, tmp_path_factory):
    key = own_key.rename(tmp_path_factory.mktemp("keys") / "key")
    assert desk.init(flags=f"--files-only --ssh-key {key}") == 0
    written = written_settings()
    assert (written["etcd:sshTransport"], written["etcd:sshPrivateKeyFile"]) == (
        "openssh",
        str(key),
    )


@pytest.mark.usefixtures("own_key")
def test_a_typed_program_is_checked_with_its_transport(desk):
    assert desk.init(*UNTIL_KEYS, "y", "y", flags="--typed") == 0
    assert 'SshArgs(transport="openssh")' in Path("site/__main__.py").read_text()
    assert desk.preflight.call_args.kwargs["ssh_transport"] == "openssh"


def test_a_server_of_a_client_gets_its_key_recorded_but_fails_nothing(desk, monkeypatch, capsys):
    settings = LoginSettings(home=desk.home)
    member, *servers = (settings.declared_login({"host": f"{name}.invalid"}) for name in "abc")
    monkeypatch.setattr(Stack, "declared_logins", lambda _: (settings, [member], servers))
    desk.offered.side_effect = [KEY, InspectionError("no answer"), OTHER]
    assert desk.init(*UNTIL_KEYS, "y", "y") == 0
    assert desk.known.read_text() == f"a.invalid {KEY}\nc.invalid {OTHER}\n"
    assert "not ready: b.invalid: no answer" in capsys.readouterr().err


@pytest.mark.parametrize("form", ["", "--typed"])
@pytest.mark.parametrize(
    "flag", ["--ssh-user admin", "--ssh-key admin/key", "--mirror https://mirror.invalid/a.tgz"]
)
def test_a_flag_that_the_project_lacks_is_refused_with_the_line_to_add(desk, capsys, form, flag):
    (desk.home / "admin").mkdir()
    (desk.home / "admin/key").touch(0o600)
    assert desk.init(flags=f"{form} --files-only") == 0
    assert desk.init(flags=flag) == 1
    error = capsys.readouterr().err
    line = error.splitlines()[-1].strip()
    file = Path("site", "__main__.py" if form else "stacks/Pulumi.prod.yaml")
    place = re.search(r"(?:below|inside) `(.*?)`", error)[1].removesuffix("...)")
    indent = {"config:": "\n  ", "vars:": "\n        "}.get(place, "")
    file.write_text(file.read_text().replace(place, place + indent + line, 1))
    assert desk.init(*UNTIL_KEYS, "y", "y", flags=flag) == 0

    assert desk.init(flags=f"{form} {flag} --files-only", folder="other/site") == 0
    name = re.split("[:=] ?", line.removeprefix("etcd:"))[0]
    assert name in Path("other", file).read_text()


def test_a_user_in_the_path_of_the_key_is_not_taken_for_the_login(desk, capsys):
    (desk.home / "admin").mkdir()
    (desk.home / "admin/key").touch(0o600)
    assert desk.init(flags="--files-only --ssh-key admin/key") == 0
    assert desk.init(flags="--ssh-user admin") == 1
    assert capsys.readouterr().err.endswith("\n    etcd:sshUser: admin\n")
