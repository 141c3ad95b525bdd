"""The program compares the secrets provider of its stack file with that of the state."""

import pytest

from etcd_component.model import Restore
from etcd_component.plan.checks import OF_MACHINES, CheckStage, run_stages
from etcd_component.state import backend, reading
from etcd_component.state.records.secrets_provider import SecretsProvider
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import having_seen, in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.half_done import exported
from tests.unit.helpers.state.states import after

PASSPHRASE = SecretsProvider(is_passphrase=True)
KEY_SERVICE = SecretsProvider(is_passphrase=False, encrypted_key="bmV3")


def checked(recorded, declared, *, is_preview=True, **settings):
    plan = stack_plan_of(after(3), cluster(3, **settings))
    plan = having_seen(plan, state_provider=recorded, file_provider=declared)
    plan = run_stages(
        in_run(plan, is_preview=is_preview, stack="prod"), CheckStage.STATE, CheckStage.ADVICE
    )
    return [*plan.refusals], [each for each in plan.warnings if "stack file" in each.text]


def test_a_passphrase_does_not_replace_a_key_service():
    assert CheckStage.STATE not in OF_MACHINES  # Else a preview without connections would pass.
    assert checked(KEY_SERVICE, PASSPHRASE) == ([Code("passphrase-returns")], [])


def test_an_update_without_a_preview_says_that_the_state_is_saved_anyway():
    (refusal,), _ = checked(KEY_SERVICE, PASSPHRASE, is_preview=False)
    assert refusal == Code("passphrase-returned")
    assert "saves the state with that passphrase even if this update fails" in refusal.text


def test_a_recovery_is_refused_too():
    found = checked(KEY_SERVICE, PASSPHRASE, restore=Restore(1, "etcd-1", survivor="etcd-1"))
    assert found == ([Code("passphrase-returns")], [])


def test_another_key_only_gets_a_warning():
    assert checked(PASSPHRASE, KEY_SERVICE) == ([], [Code("other-encryption-key")])


@pytest.mark.parametrize("pair", [(PASSPHRASE,) * 2, (KEY_SERVICE,) * 2, (None, PASSPHRASE)])
def test_the_same_or_an_unknown_provider_passes(pair):
    assert checked(*pair) == ([], [])


@pytest.mark.parametrize(("key", "expected"), [("ours", KEY_SERVICE), ("of a namesake", None)])
def test_the_provider_of_another_backends_stack_does_not_count(monkeypatch, key, expected):
    urn = exported(cluster(1))["deployment"]["resources"][0]["urn"]
    deployment = {
        "secrets_providers": {"type": "cloud", "state": {"encryptedkey": "bmV3"}},
        "resources": [{"urn": urn, "type": "key", "outputs": {"publicKeyPem": key}}],
    }
    monkeypatch.setattr(backend, "export_state", lambda *_, **__: {"deployment": deployment})
    answer = {urn: {"type": "key", "outputs": {"publicKeyPem": "ours"}}}
    *_, provider = reading.read("organization/etcd/prod", lambda _: answer, may_export=True)
    assert provider == expected
