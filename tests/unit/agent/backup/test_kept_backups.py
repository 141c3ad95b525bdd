"""Backups that are already inside a data directory outlive it."""

import pytest

from etcd_component.agent.member.data import data_directory
from etcd_component.shared.io import files

NAME = "etcd-20261221T074109Z-r2-5c8a01fe"


@pytest.mark.parametrize("folder", [".", "backups", "member/old/backups"])
def test_removing_a_data_directory_keeps_backups(tmp_path, folder):
    data = tmp_path / "data"
    backups = {data / folder / f"{NAME}{end}" for end in (".db", ".db.age", ".json")}
    for file in (*backups, data / "member/snap/db", data / folder / "other.db"):
        file.parent.mkdir(parents=True, exist_ok=True)
        file.touch()
    said = data_directory.remove(data, tmp_path / "found-parent")
    assert f"The backups in {data / folder} were kept" in said
    assert set(files.walk(data)) == backups
    assert not (data / "member/snap").exists()
