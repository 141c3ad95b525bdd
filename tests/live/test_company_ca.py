"""The recipe for a company's CA works as it is written, under a Patroni that writes."""

import shutil

import pytest

from dev.clients.etcdctl import served_certificate
from dev.driver.run import Run
from tests.live import checks
from tests.live.conftest import inventory
from tests.live.patroni_pair import CLIENTS, install_client_files, pair, same_primary
from tests.support.certificates.company_ca import Company
from tests.support.instructions import documented

__all__ = ["pair"]

pytestmark = pytest.mark.slow


def follow(stack, company, heading):
    """Run a section's commands in the project's directory, and return their output."""
    own = {"PULUMI_STACK": stack.name, "PULUMI_SKIP_CONFIRMATIONS": "true"}
    argv = ["bash", "-ec", documented.company_ca(heading).replace("~/", f"{company.home}/")]
    with Run(argv, stack.project.program, stack.project.environment | own, "") as run:
        outcome = run.wait(300)
    stack.project.new_file("recipe").write_text(outcome.text)
    print(outcome.text)
    assert outcome.status == 0
    return outcome.text


def test_patroni_runs_under_an_intermediate_ca_and_outlasts_its_renewal(
    pair, nodes, project, connect, tmp_path
):
    company = Company(tmp_path)
    company.request()
    company.sign(days=20, subnet=nodes.naming.subnet)
    project.secrets.add(company.settings()["etcd_ca_key"])
    stack = project.stack(inventory(nodes, 3, etcd_clients=CLIENTS))
    with checks.proves("company-issuer", checks.in_project(stack)):
        assert "formed a new cluster" in follow(stack, company, "4. Create the cluster")
    assert served_certificate(nodes.address(0)).issuer.rfc4514_string() == "CN=etcd CA,O=Example"
    assert "chain expires on" in stack.status().text

    install_client_files(stack, pair, "pg-main", tmp_path)
    pair.start()
    pair.wait_for_vip_on(pair.leader)

    etcdctl = connect(stack)
    root_alone = etcdctl.run("get", "key", ETCDCTL_CACERT=f"{company.files}/company.crt")
    assert "unknown authority" in root_alone.stderr
    colleague = company.colleague("root")
    assert etcdctl.run("get", "key", **colleague).returncode == 0
    no_password = etcdctl.run("get", "key", **colleague, ETCDCTL_USER=None, ETCDCTL_PASSWORD=None)
    assert "user name is empty" in no_password.stderr

    with same_primary(pair):
        company.sign(days=1825, subnet=nodes.naming.subnet)
        assert "restarted" in follow(stack, company, "Renew your own CA")
        status = stack.status().text
        assert "3 of 3 voters healthy" in status
        assert "chain expires on" not in status

        # With the intermediate alone, the members shut out the company's other certificates.
        shutil.copy(company.files / "ca.crt", company.files / "chain.crt")
        assert "need the root" in follow(stack, company, "Renew your own CA")
        assert etcdctl.run("get", "key", **colleague).returncode != 0
        etcdctl("put", "key", "value")

        files = tmp_path / "pg-main"
        stack.client("pg-main", files, "--at", "/etc/patroni/etcd")
        company.run(f"cat etcd-ca/company.crt >> {files}/ca.crt")
        pair.install_patroni_files(files)
        assert "Leader" in pair.members_in_etcd()
