"""The backend of the project in the current directory."""

import json
import pwd
from types import SimpleNamespace

from etcd_component.cli import project


def test_the_login_is_read_where_pulumi_keeps_it_even_if_home_differs(tmp_path, monkeypatch):
    for name in ("account", "home"):
        (tmp_path / name / ".pulumi").mkdir(parents=True)
        login = json.dumps({"current": f"file:///{name}"})
        (tmp_path / name / ".pulumi/credentials.json").write_text(login)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.delenv("PULUMI_HOME", raising=False)
    monkeypatch.delenv("PULUMI_BACKEND_URL", raising=False)
    monkeypatch.setattr(pwd, "getpwuid", lambda _: SimpleNamespace(pw_dir=tmp_path / "account"))
    assert project.backend_url() == "file:///account"
