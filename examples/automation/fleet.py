"""One stack per cluster, updated in parallel with Pulumi's Automation API.

python fleet.py up clusters.yaml --backend file://~ --passphrase-file ~/passphrase
"""

import argparse
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pulumi
import yaml
from pulumi import automation

from etcd_component import EtcdCluster


def run(action: str, name: str, args: dict[str, Any], env_vars: dict[str, str]) -> str:
    """Preview, update or destroy the stack of one cluster; returns what Pulumi printed."""

    def program() -> None:
        pulumi.export("endpoints", EtcdCluster(name, args).endpoints)

    stack = automation.create_or_select_stack(
        name,
        project_name="etcd-fleet",
        program=program,
        opts=automation.LocalWorkspaceOptions(env_vars=env_vars),
    )
    return str(getattr(stack, action)().stdout)


def main(argv: list[str]) -> int:
    """Act on all clusters of the file. One that fails does not stop the others."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("action", choices=["preview", "up", "destroy"])
    parser.add_argument("clusters", type=Path)
    parser.add_argument("--backend", required=True)
    parser.add_argument("--passphrase-file", required=True, type=Path)
    options = parser.parse_args(argv)
    env_vars = {
        "PULUMI_BACKEND_URL": options.backend,
        "PULUMI_CONFIG_PASSPHRASE_FILE": str(options.passphrase_file.resolve()),
    }

    with ThreadPoolExecutor(4) as threads:
        runs = {
            name: threads.submit(run, options.action, name, args, env_vars)
            for name, args in yaml.safe_load(options.clusters.read_text()).items()
        }
    status = 0
    for name, result in runs.items():
        try:
            print(result.result())
        except automation.CommandError as error:
            print(f"{name} failed: {error}", file=sys.stderr)
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
