"""A generation that is lower than in the state may come from an outdated stack file."""

import pytest

from etcd_component.plan.checks import CheckStage, run_stages
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.state.states import after_update_to


def client(**fields):
    own = {"kind": "patroni", "prefix": "/pg/main/"}
    return {"etcd_clients": {"pg": own | fields, "pg-g2": own | {"prefix": "/pg/other/"}}}


EDITS = {
    "etcd_root_password_generation": lambda n: {"etcd_root_password_generation": n},
    "etcd_cert_generation": lambda n: {"etcd_cert_generation": n} | client(cert_generation=2),
    "etcd_auth_token_generation": lambda n: {
        "etcd_auth_token": "jwt",
        "etcd_auth_token_generation": n,
    },
    "cert_generation of pg": lambda n: {"etcd_cert_generation": 5} | client(cert_generation=n),
    "password_generation of pg": lambda n: client(password_generation=n),
    "password_generation of app": lambda n: {
        "etcd_users": {"app": {"roles": ["root"], "password_generation": n}}
    },
    "password_generation of etcd_backup": lambda n: {"etcd_backup": {"password_generation": n}},
    "password_generation of etcd_defrag": lambda n: {"etcd_defrag": {"password_generation": n}},
}


@pytest.fixture
def warnings(read):
    def model(variables):
        hosts = {"10.10.10.10": {"etcd_seq": 1}}
        (found,), _ = read({"etcd": {"hosts": hosts, "vars": {"etcd_cluster": "etcd"} | variables}})
        return found

    def of_edit(before, now):
        plan = stack_plan_of(after_update_to(model(before)), model(now))
        found = run_stages(plan, CheckStage.ADVICE).warnings
        return [each for each in found if each == Code("generation-lowered")]

    return of_edit


@pytest.mark.parametrize("counter", EDITS)
def test_only_a_lower_generation_gets_a_warning(warnings, counter):
    edit = EDITS[counter]
    for number in 1, 2:
        expected = Code("generation-lowered", counter=counter, number=number, recorded=3)
        assert warnings(edit(3), edit(number)) == [expected]
    assert warnings(edit(3), edit(3)) == warnings(edit(3), edit(4)) == []


def test_a_certificate_login_has_a_generation_too(warnings):
    before, now = (
        client(kind="generic", login="certificate", cert_generation=n) | {"etcd_cert_logins": True}
        for n in (2, 1)
    )
    (warning,) = warnings(before, now)
    assert str(warning) == (
        "cluster etcd: cert_generation of pg falls from 2 to 1, so your copy of the project may be"
        " outdated; pull the current one, or set the generation to 2 again"
    )


def test_a_generation_that_is_no_longer_used_does_not_fall(warnings):
    assert warnings(client(password_generation=3), client(password="given by the user")) == []
    assert warnings(EDITS["etcd_auth_token_generation"](3), {"etcd_auth_token": "simple"}) == []
