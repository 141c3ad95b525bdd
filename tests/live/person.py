"""A person whose own SSH configuration reaches the lab."""

import shutil

import pytest
import yaml


@pytest.fixture
def person(lab, tmp_path):
    """The environment of a person who has the lab's key in ~/.ssh/config, and in no site file."""
    folder = tmp_path / ".ssh"
    folder.mkdir(mode=0o700)
    shutil.copy(lab.private_key, folder / "lab")
    (folder / "config").write_text(f"IdentityFile {folder}/lab\n")
    site = yaml.safe_load(lab.site_file.read_text())
    del site["sshPrivateKeyFile"], site["sshUser"]
    (tmp_path / "site.yaml").write_text(yaml.safe_dump(site))
    return {"HOME": str(tmp_path), "ETCD_SITE": str(tmp_path / "site.yaml")}
