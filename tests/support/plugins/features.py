"""The features that tests on nodes declare, and a plugin that selects tests by them.

tests/README.md explains the markers `feature`, `core` and `slow`.
"""

import sys
from argparse import ArgumentTypeError
from dataclasses import dataclass


@dataclass(frozen=True)
class Feature:
    description: str
    in_readme: tuple[str, ...] = ()
    """The README's benefits that it stands for, and the topics of the pages with its tasks."""


FEATURES = {
    "addresses": Feature("new addresses, NAT, IPv6 and host names", ("members",)),
    "adoption": Feature("taking over a running etcd"),
    "backup": Feature(
        "backups, their targets and their verification", ("backup", "backup-targets")
    ),
    "cert-logins": Feature("logins by certificate", ("certificate-logins",)),
    "certificates": Feature("renewals, and rotations of the CA", ("certificates", "company-ca")),
    "clients": Feature("the files for clients", ("connect-clients", "copy-files")),
    "clouds": Feature("instance roles, proxies, and the examples for clouds"),
    "create": Feature("a new cluster"),
    "defrag": Feature("defragmentation and NOSPACE", ("defrag",)),
    "destroy": Feature("the removal of a cluster", ("destroy",)),
    "disaster-recovery": Feature("a restore on new machines", ("drill",)),
    "disks": Feature("full and missing disks, and links to them", ("full-disk",)),
    "fence": Feature("members that missed a restore", ("split-brain",)),
    "format-0.1": Feature("a stack of release 0.1 is continued"),
    "format-0.2": Feature("a stack of release 0.2 is continued"),
    "format-0.3": Feature("a stack of releases 0.3 to 0.6 is continued"),
    "format-0.7": Feature("a stack of releases 0.7 and 0.8 is continued"),
    "format-0.9": Feature("a stack of release 0.9 or later is continued"),
    "guards": Feature("what protects the data from partial, foreign or simultaneous runs"),
    "half-done": Feature("interrupted operations, pairs of them, and random walks"),
    "hand-back": Feature("returning an adopted cluster to its former tool"),
    "install": Feature("the sources of etcd, and the programs of a node"),
    "kubernetes": Feature("a real API server as client"),
    "lab": Feature("the lab itself"),
    "lost-members": Feature("dead machines and damaged data", ("dead-machine",)),
    "lost-state": Feature("continuing a cluster without Pulumi's state", ("lost-state",)),
    "members": Feature("joins, removals and learners", ("members",)),
    "monitoring": Feature(
        "the monitor, with labels, alerts and dashboards", ("set-up-monitoring", "alerts")
    ),
    "on-call": Feature("the commands for the person on call", ("on-call",)),
    "openssh": Feature("the system's `ssh` as transport, through proxies and with certificates"),
    "other-units": Feature("systemd units that depend on ours, or have their names"),
    "package": Feature("the installed package, without a checkout"),
    "patroni": Feature(
        "real Patroni with vip-manager",
        (
            "It protects the primary",
            "It delivers Patroni's certificates and login",
            "A restore brings back no old leader key",
            "patroni",
            "under-patroni",
        ),
    ),
    "patroni-move": Feature("moving Patroni to a new cluster"),
    "preflight": Feature("the checks of a machine before any change"),
    "previews": Feature("what a preview says and refuses"),
    "programs": Feature("the component in programs of users"),
    "quickstart": Feature("the commands of the README and of its tasks, as they are written"),
    "restore": Feature("restores from a backup, a file or a survivor", ("restore",)),
    "revocation": Feature("taking access away", ("access",)),
    "root-password": Feature("root's password", ("access",)),
    "secrets": Feature("no secret in output, state, processes or journals"),
    "settings": Feature("rolling restarts", ("change-a-setting", "reboot")),
    "several-clusters": Feature("several clusters in one stack, or on the same machines"),
    "ssh": Feature("logins to the machines"),
    "status": Feature(
        "health, drift and their remedies", ("change-a-setting", "split-brain", "troubleshooting")
    ),
    "tls": Feature("who can connect, and with which rights"),
    "users": Feature("users, roles and tokens", ("access",)),
    "versions": Feature("the versions of etcd", ("versions",)),
    "zones": Feature("the leader's zone, and slow links"),
}


def features_of(item):
    """A marker on the test replaces that of its file."""
    marker = item.get_closest_marker("feature")
    return marker.args if marker else ()


def parse(text):
    """The features that a text names, with commas or spaces between them."""
    names = set(text.replace(",", " ").split())
    unknown = ", ".join(sorted(names - FEATURES.keys()))
    if names and not unknown:
        return names
    problem = f"There is no feature {unknown}." if unknown else "No feature is named."
    rows = (f"  {name:18} {feature.description}" for name, feature in sorted(FEATURES.items()))
    raise ArgumentTypeError(
        "\n".join([f"{problem} Run `make test-feature FEATURE=NAME` with one of these:", *rows])
    )


def pytest_addoption(parser):
    parser.addoption("--feature", type=parse, help="run only the tests of these features")


def pytest_collection_modifyitems(config, items):
    if wanted := config.getoption("feature"):
        others = [item for item in items if wanted.isdisjoint(features_of(item))]
        config.hook.pytest_deselected(items=others)
        items[:] = [item for item in items if wanted.intersection(features_of(item))]


if __name__ == "__main__":
    try:
        parse(sys.argv[1])
    except ArgumentTypeError as error:
        sys.exit(str(error))
