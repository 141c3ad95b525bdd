"""etcd's unit on a machine without user namespaces."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from etcd_component.agent.member.units import user_namespaces
from etcd_component.agent.system import systemd
from etcd_component.shared.machine.paths import Paths


@pytest.mark.parametrize(("limit", "reloads"), [("0\n", 1), ("10\n", 0), (None, 0)])
@pytest.mark.usefixtures("machine")
def test_private_users_are_turned_off_once_and_only_where_they_are_forbidden(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, limit: str | None, reloads: int
) -> None:
    paths, loaded = Paths("etcd"), []
    if limit:
        (tmp_path / "limit").write_text(limit)
    monkeypatch.setattr(user_namespaces, "_LIMIT", tmp_path / "limit")
    monkeypatch.setattr(user_namespaces, "_UNITS", tmp_path / "units")
    file = user_namespaces.drop_in(paths)
    monkeypatch.setattr(systemd, "require", lambda _: loaded.append(str(file)))
    monkeypatch.setattr(systemd, "show", lambda _: SimpleNamespace(drop_ins=loaded))
    user_namespaces.adapt_unit(paths)
    user_namespaces.adapt_unit(paths)
    assert len(loaded) == reloads
    assert (file.exists() and "\nPrivateUsers=no\n" in file.read_text()) == bool(reloads)
    user_namespaces.remove(paths)
    assert not file.parent.exists()
