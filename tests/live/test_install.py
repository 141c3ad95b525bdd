"""Sources of the etcd programs, and an external CA and root password."""

from __future__ import annotations

import re

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec

from dev.authority import dated, named, pem_of, unlocked
from dev.clients.etcdctl import served_certificate
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.lab.releases import PREVIOUS, VERSIONS
from dev.nodes.inspection import FIRST, process, shell, traces
from tests.live.conftest import Connect, inventory
from tests.live.hosts import NAMES
from tests.live.runs import words
from tests.live.status import assert_status_is_healthy, read_status

pytestmark = pytest.mark.slow

VERSION = VERSIONS[0]
ODD_PASSWORD = 'it\'s a "$(secret)" `\\` pässwörd #{}&;% !'


def archive(lab: Lab) -> str:
    """The lab's archive of the release, on this machine."""
    (file,) = (lab.home / "archive" / f"v{VERSION}").glob("*.tar.gz")
    return str(file)


def create_by_upload(nodes: Lab, stack: Stack) -> None:
    """The upload ignores links that other users have planted."""
    stack.edit(etcd_install="upload", etcd_archive_file=archive(nodes))
    # In a world-writable directory, another user could plant a link at the path of the archive.
    shell(nodes, FIRST, "echo untouched >/srv/victim; chmod 644 /srv/victim")
    name = f"etcd-{VERSION}-etcd-1-{nodes.address(0)}.tar.gz"
    plant = f"ln -sfn /srv/victim /var/tmp/{name}; ln -sfn /srv/victim /tmp/{name}"
    shell(nodes, FIRST, f"setpriv --reuid=nobody --clear-groups sh -c '{plant}'")
    stack.up()
    assert shell(nodes, FIRST, "cat /srv/victim").strip() == "untouched"
    assert shell(nodes, FIRST, "ls /root/etcd-* /home/admin/etcd-* 2>/dev/null; :") == ""
    shell(nodes, FIRST, f"rm /srv/victim /var/tmp/{name} /tmp/{name}")


def test_install_by_upload_works_through_sudo(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 1))
    create_by_upload(nodes, stack)
    connect(stack).assert_one_healthy_cluster("etcd-1")
    before = process(nodes, FIRST)
    assert stack.up().changed == {}
    assert process(nodes, FIRST) == before


def preinstall(lab: Lab, number: int, version: str) -> None:
    url = lab.archive_url.format(version=version, arch="amd64")
    shell(
        lab,
        number,
        f"curl -fsS {url} | tar -xzf - -C /usr/local/bin --no-same-owner --strip-components=1"
        " --wildcards '*/etcd' '*/etcdctl' '*/etcdutl'",
    )


def follow_fix(lab: Lab, stack: Stack) -> list[str]:
    """Take the steps of the status's Fix, and return their kinds."""
    report = read_status(stack.patient)
    # A recorded refusal is quoted too, to be corrected "unless you have already".
    steps = [each for each in report.cluster["fix"] if "have already" not in each.get("words", "")]
    for step in steps:
        if step["kind"] == "manual":
            version = re.findall(r"^install etcd ([\d.]+),", step["words"])[0]
            preinstall(lab, FIRST + NAMES.index(step["instance"]), version)
        elif step["kind"] == "edit":
            assert not step["instance"], report.document
            stack.edit(**{step["parameter"]: step["value"]})
        else:
            assert " up" in step["line"], report.document
            stack.up()
    return [step["kind"] for step in steps]


@pytest.mark.parametrize("has_tried_repair", [False, True], ids=["restarted", "repair refused"])
def test_the_fix_after_a_package_upgrade_of_a_preinstalled_etcd_works(
    nodes: Lab, project: Project, connect: Connect, has_tried_repair: bool
) -> None:
    for number in range(FIRST, FIRST + 3):
        preinstall(nodes, number, PREVIOUS)
    stack = project.stack(inventory(nodes, 3, etcd_install="preinstalled", etcd_version=PREVIOUS))
    stack.up()
    connect(stack)("put", "kept", "yes")
    preinstall(nodes, FIRST, VERSION)
    if has_tried_repair:
        config = stack.config
        config["inventory"]["etcd"]["hosts"][nodes.address(0)]["etcd_repair"] = 1
        stack.write(config)
        assert f"this machine has etcd {VERSION}" in words(stack.up(check=False))
    else:
        shell(nodes, FIRST, "systemctl restart etcd")

    assert follow_fix(nodes, stack) == ["manual", "manual", "edit", "command"]

    assert_status_is_healthy(stack)
    assert {each["version"] for each in read_status(stack).cluster["members"]} == {VERSION}
    assert connect(stack)("get", "kept", "--print-value-only") == "yes"

    # The stack cannot follow a package of an older minor version.
    preinstall(nodes, FIRST + 1, PREVIOUS)
    assert follow_fix(nodes, stack) == ["manual"]
    assert_status_is_healthy(stack)


def test_preinstalled_etcd_is_used_and_never_removed(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    preinstall(nodes, FIRST, VERSION)
    stack = project.stack(inventory(nodes, 1, etcd_install="preinstalled", etcd_version=VERSION))
    stack.up()
    connect(stack).assert_one_healthy_cluster("etcd-1")
    # The fence is enabled without a reload, so systemd must have learnt of that by now.
    wanted = shell(nodes, FIRST, "systemctl show --value -p Wants multi-user.target").split()
    assert {"etcd.service", "etcd_fence.service"} <= {*wanted}
    # The programs of the node must not be replaced.
    assert shell(nodes, FIRST, "/usr/local/bin/etcd --version").startswith("etcd Version")
    stack.destroy()
    assert shell(nodes, FIRST, "/usr/local/bin/etcd --version").startswith("etcd Version")
    assert shell(nodes, FIRST, "/usr/local/bin/etcdctl version").startswith("etcdctl version")


def test_archive_with_a_wrong_checksum_is_not_installed(nodes: Lab, project: Project) -> None:
    sums = {"amd64": "0" * 64, "arm64": "0" * 64}
    stack = project.stack(inventory(nodes, 1, etcd_archive_sha256=sums))
    refused = stack.up(check=False)
    assert refused.status != 0
    assert re.search(rf"SHA-256 is [0-9a-f]{{64}}, expected {'0' * 64}", refused.text)
    assert not [trace for trace in traces(nodes, FIRST) if "versions" in trace]
    assert shell(nodes, FIRST, "ls /opt/etcd/versions 2>/dev/null || :") == ""


def external_ca() -> tuple[str, str]:
    """Certificate and key of an external CA."""
    key, name = ec.generate_private_key(ec.SECP384R1()), named("pigsty-ca")
    certificate = (
        dated(name, name, key, days=7000)
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
        .sign(key, hashes.SHA256())
    )
    return pem_of(certificate), unlocked(key)


def test_upload_external_ca_and_root_password_with_special_characters_are_used(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    certificate, key = external_ca()
    stack = project.stack({"sshUser": "root"} | inventory(nodes, 1))
    stack.set_secret("etcd_root_password", ODD_PASSWORD)
    stack.set_secret("etcd_ca_key", key)
    stack.write(stack.config | {"etcd_ca_cert": certificate})
    create_by_upload(nodes, stack)

    client = connect(stack)
    client.assert_one_healthy_cluster("etcd-1")
    assert client.environment["ETCDCTL_PASSWORD"] == ODD_PASSWORD
    assert stack.client_environment() == client.environment
    assert stack.output("ca_cert").strip() == certificate.strip()
    served = served_certificate(nodes.address(0))
    served.verify_directly_issued_by(x509.load_pem_x509_certificate(certificate.encode()))
    before = process(nodes, FIRST)
    assert stack.up().changed == {}
    assert process(nodes, FIRST) == before
