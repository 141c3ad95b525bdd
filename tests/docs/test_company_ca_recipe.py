"""The recipe for a company's CA gives settings that load, within the limits that it states."""

import pytest

from etcd_component.plan.pki.ca_renewal import is_renewal
from tests.support.certificates.company_ca import Company
from tests.support.instructions import documented


def issued(home, **options):
    company = Company(home, **options)
    company.request()
    company.sign(days=365)
    return company


@pytest.fixture
def company(tmp_path):
    return issued(tmp_path)


def inventory(company, address="10.10.10.12", seq=6):
    hosts = {"10.10.10.10": 1, "10.10.10.11": 2, address: seq}
    lines = {host: {"etcd_seq": number} for host, number in hosts.items()}
    return {"etcd": {"hosts": lines, "vars": {"etcd_backup": True, **company.settings()}}}


def test_the_result_loads_without_a_warning(company, read):
    (cluster,), warnings = read(inventory(company))
    assert (cluster.settings.signer, warnings) == ("external", ())
    assert cluster.settings.ca_cert == (company.files / "chain.crt").read_text()
    assert (company.files / "ca.key").stat().st_mode & 0o077 == 0


@pytest.mark.parametrize(
    ("member", "name"), [({"seq": 7}, "etcd-7"), ({"address": "10.10.11.1"}, "10.10.11.1")]
)
def test_a_member_outside_the_name_constraints_is_refused(company, errors, member, name):
    (error,) = errors(inventory(company, **member))
    assert f"do not allow {name}," in error.problem


def test_an_issuer_with_a_path_length_of_zero_is_refused(tmp_path, errors):
    (error,) = errors(inventory(issued(tmp_path, path_length=0)))
    assert "'CN=Issuing' allows 0 CAs below it" in error.problem


def test_the_same_request_signed_again_is_a_renewal_even_with_other_constraints(company):
    former = company.settings()["etcd_ca_cert"]
    company.sign(days=730, subnet="10.10.11")
    assert is_renewal(former, company.settings()["etcd_ca_cert"])
    assert "etcd:etcd_ca_cert < ~/etcd-ca/chain.crt" in documented.company_ca("Renew your own CA")
