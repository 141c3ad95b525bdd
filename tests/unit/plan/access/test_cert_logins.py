"""No member gets the setting for logins by certificate together with a CA that names everybody."""

import itertools
from dataclasses import replace

import pytest

from etcd_component.advice.remedy import UP, Edit, EditKind
from etcd_component.model import Client, Permission, resource_types
from etcd_component.model.adoption import Adoption
from etcd_component.model.resource_names import generated_ca
from etcd_component.plan.access import cert_logins
from etcd_component.plan.checks import CheckStage
from etcd_component.preview.changes import access
from etcd_component.render import sample_ca
from etcd_component.shared.pki.certificates import LOGIN_UNIT
from etcd_component.state.last_update import LastUpdate, parse
from etcd_component.state.records.stack import StackRecord
from tests.unit.helpers.codes import Code
from tests.unit.helpers.pki.cert_logins import (
    ANOTHER,
    CAS,
    FOR_LOGINS,
    ON,
    ORDINARY,
    ROTATION,
    errors,
    exported,
)
from tests.unit.helpers.plan.checking import refused
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.plan.problems import advice_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.half_done import interrupted

KEYS = Permission("readwrite", "prefix", "/app/")
APP, TOOL = Client("app", "generic", KEYS), Client("tool", "generic", KEYS, login="certificate")


def common_names(run):
    names = (name for kind, name in run.resources if kind == resource_types.CERTIFICATE)
    return {name: run.request(name)["common_name"] for name in names}


def test_only_a_client_that_logs_in_by_certificate_gets_a_common_name():
    run = recorded(cluster(1, cert_logins=True, clients=(APP, TOOL)))
    assert common_names(run) == {
        **dict.fromkeys(("etcd-1", "etcd-client", "etcd-monitoring", "etcd:app"), ""),
        "etcd:tool": "tool+cert",
    }
    assert [*run.outputs["etcd"]["user_passwords"]] == ["app"]
    assert run.outputs["etcd"]["clients"]["tool"]["password"] == ""


@pytest.mark.parametrize("setting", [False, "prepare"])
@pytest.mark.parametrize(("signer", "has_names"), [(1, True), (2, False)])
def test_an_existing_ca_keeps_its_kind_whatever_the_setting_is(setting, signer, has_names):
    model = cluster(3, cert_logins=setting, ca_trusted=(1, 2), ca_signing=signer)
    run = recorded(model, before=parse(exported(**ROTATION[1])))
    cas = (run.resources[resource_types.CA_CERTIFICATE, name] for name in [*CAS][:2])
    assert [ca.inputs["subject"].get("organizationalUnit") for ca in cas] == [None, LOGIN_UNIT]
    assert {*map(bool, common_names(run).values())} == {has_names}


@pytest.mark.parametrize("done", [0, 1, 2])
@pytest.mark.parametrize("asked", ROTATION)
def test_the_setting_is_refused_until_the_rotation_has_ended(done, asked):
    (error,) = errors(parse(exported(**ROTATION[done])), **asked, cert_logins=True)
    assert error == Code("cert-logins-before-ca-rotation")
    first, second = error.remedy.steps
    assert first == Edit("etcd_cert_logins", "prepare")
    assert (second == UP) == (done == 2 and asked == ROTATION[3])


def test_the_remedy_leaves_out_the_clients_that_need_the_setting():
    (error,) = errors(parse(exported(**ROTATION[2])), **ON, clients=(APP, TOOL))
    assert error.remedy.steps[1:] == (Edit("etcd_clients.tool", EditKind.DELETE), UP)


def test_the_words_of_the_refusal_in_the_last_step():
    (error,) = errors(parse(exported(**ROTATION[2])), **ON)
    assert str(error) == (
        "cluster etcd: etcd_cert_logins cannot be true while members trust a CA that was made"
        " without it: every certificate with a name would log in without a password, and any"
        " Patroni would be cut off; set etcd_cert_logins: prepare, leave out the clients that log"
        " in by certificate, and run `pulumi up` to remove that CA; then repeat this edit"
    )


def test_each_step_of_the_way_is_accepted():
    for before, after in itertools.pairwise(ROTATION):
        assert errors(parse(exported(**before)), **after, cert_logins="prepare") == []
    assert errors(parse(exported(**ROTATION[3])), **ON) == []


def test_it_is_refused_while_any_member_has_the_former_ca():
    states = dict(interrupted(exported(**ROTATION[2]), exported(**ROTATION[3])))
    assert errors(states["after etcd-1-tls"], **ON)
    assert errors(states["after etcd-2-tls"], **ON)


def test_an_interrupted_start_can_go_on_and_back():
    states = dict(interrupted(exported(**ROTATION[3]), exported(**ON)))
    assert "after etcd-2-rollout" in states
    for state in states.values():
        assert errors(state, **ON) == errors(state, **ROTATION[3]) == []


def test_a_cluster_with_the_setting_rotates_only_to_a_ca_for_logins():
    state, generated = parse(exported(**ON)), {"ca_trusted": (2, 3), "ca_signing": 2}
    own = {"ca_trusted": (2, "external"), "ca_signing": 2, "cert_logins": True}
    assert errors(state, **generated, cert_logins=True) == []
    assert errors(state, **own, ca_cert=ANOTHER) == []
    assert errors(state, **generated)[0] == Code("ca-with-end-of-logins")
    assert errors(state, **own, ca_cert=ORDINARY)[0] == Code("external-ca-not-for-logins")


@pytest.mark.parametrize(
    ("pem", "count"),
    [(FOR_LOGINS, 0), (ORDINARY, 1), (FOR_LOGINS + ORDINARY, 1)],
    ids=["for logins", "ordinary", "below an ordinary one"],
)
def test_each_certificate_of_a_new_clusters_own_ca_needs_the_mark(pem, count):
    found = errors(LastUpdate(), cert_logins=True, ca_cert=pem, ca_key="KEY")
    assert found == [Code("external-ca-not-for-logins")] * count


def test_the_words_for_an_ordinary_external_ca():
    (error,) = errors(LastUpdate(), cert_logins=True, ca_cert=ORDINARY, ca_key="KEY")
    assert error.text == (
        "etcd_cert_logins cannot be true with the CA of etcd_ca_cert: every certificate with a name"
        " would log in without a password, and one that is named root would be root"
    )


def test_the_ca_of_a_failed_creation_is_not_reused():
    outputs = {(resource_types.CA_CERTIFICATE, generated_ca("etcd", 1)): {"certPem": ORDINARY}}
    outputs[resource_types.CLUSTER, "etcd"] = {}
    error = errors(LastUpdate(outputs=outputs), cert_logins=True)[0]
    assert error == Code("generated-ca-not-for-logins", ca=1)
    assert error.remedy == "put 2 in its place in etcd_ca_trusted, which generates another"
    assert error.remedy.steps == (Edit("etcd_ca_trusted", (2,)),)
    assert errors(LastUpdate(outputs=outputs), **ON) == []
    error = errors(LastUpdate(outputs=outputs), cert_logins=True, **ROTATION[1])[0]
    assert error.remedy.steps == (Edit("etcd_ca_trusted", (3, 2)), Edit("etcd_ca_signing", 3))
    assert "in etcd_ca_trusted and etcd_ca_signing," in error.remedy


@pytest.mark.parametrize(
    ("done", "step", "words"),
    [
        (0, Code("next-add-ca"), "add a new CA to etcd_ca_trusted"),
        (1, Code("next-change-signer", ca=2), "set etcd_ca_signing: 2"),
        (2, Code("next-remove-ca", ca=1), "remove 1 from etcd_ca_trusted"),
        (3, Code("next-enable-cert-logins"), "you can set etcd_cert_logins: true"),
    ],
)
def test_prepare_names_the_next_step(done, step, words):
    model = cluster(3, **ROTATION[done], cert_logins="prepare")
    (warning,) = cert_logins.warn_if_only_prepared(
        plan_of(parse(exported(**ROTATION[done])), model)
    )
    assert warning == Code("cert-logins-only-prepared")
    assert advice_of(warning) == [step]
    assert words in warning.remedy


def test_the_preview_speaks_of_the_client_and_not_of_its_user():
    state = parse(exported(**ON, clients=(TOOL,)))

    def said(*clients):
        return [*access.changes(plan_of(state, cluster(3, **ON, clients=clients)))]

    assert said(TOOL) == []
    assert said() == ["client tool is removed"]
    assert said(Client("tool", "generic", KEYS)) == ["client tool logs in by password from now on"]


def test_a_client_that_changes_its_login_gets_a_new_key():
    clients = (replace(TOOL, login=login) for login in ("password", "certificate"))
    runs = (recorded(cluster(1, cert_logins=True, clients=(each,))) for each in clients)
    assert len({run.request("etcd:tool")["key"] for run in runs}) == 2


@pytest.mark.parametrize(("second", "count"), [(FOR_LOGINS, 2), (ANOTHER, 0)], ids=["same", "own"])
def test_two_clusters_cannot_share_a_ca_for_logins(second, count):
    clusters = [
        cluster(1, name, cert_logins=True, ca_cert=pem, ca_key="KEY")
        for name, pem in (("prod", FOR_LOGINS), ("test", second))
    ]
    found = refused(StackRecord(), *clusters, stage=CheckStage.PRECONDITION)
    assert found == [Code("login-ca-shared")] * count


def test_a_cluster_without_the_key_of_its_ca_is_told_to_keep_ca_1():
    adoption = Adoption("abc", "pigsty", ("etcd-1", "etcd-2", "etcd-3"), "3.6.16")
    adopted = {"ca_cert": sample_ca.generate()[0], "adopt": "abc", "adoption": adoption}
    state = parse(exported(**adopted))
    edit = adopted | {"cert_logins": "prepare", "ca_signing": "external"}
    (error,) = errors(state, **edit, ca_trusted=("external", 2))
    assert error == Code("client-issuer-changed", issuer=2)
    assert error.remedy == "keep that CA, by default 1, before any new one in etcd_ca_trusted"
    assert errors(state, **edit, ca_trusted=("external", 1, 2)) == []
