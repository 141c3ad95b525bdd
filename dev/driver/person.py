"""A person whose own SSH configuration reaches the lab."""

import shutil
from pathlib import Path

import yaml

from dev.lab import Lab


def environment_of_person(lab: Lab, home: Path, site: str) -> dict[str, str]:
    """Put the lab's key into ~/.ssh/config, and write the text `site` without its login."""
    folder = home / ".ssh"
    folder.mkdir(mode=0o700)
    shutil.copy(lab.private_key, folder / "lab")
    (folder / "config").write_text(f"IdentityFile {folder}/lab\n")
    settings = yaml.safe_load(site)
    del settings["sshPrivateKeyFile"], settings["sshUser"]
    (home / "site.yaml").write_text(yaml.safe_dump(settings))
    return {"HOME": str(home), "ETCD_SITE": str(home / "site.yaml")}
