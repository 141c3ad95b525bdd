"""A new cluster gets no password that everybody knows."""

import pytest

from etcd_component.model import Restore, User
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import refused
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.adopted_states import RECORD
from tests.unit.helpers.state.states import NEW, after_update_to

ROOT, USER = {"root_password": "Etcd.Root"}, {"users": (User("app", (), password="Etcd.Root"),)}
PUBLISHED = Code("password-published")


@pytest.mark.parametrize(
    ("settings", "name"), [(ROOT, "etcd_root_password"), (USER, "etcd_users.app.password")]
)
def test_a_new_cluster_is_refused(settings, name):
    (refusal,) = refused(NEW, cluster(**settings))
    assert refusal == PUBLISHED
    assert (name in str(refusal), "Etcd.Root" in str(refusal)) == (True, False)


@pytest.mark.parametrize(
    "origin", [{"restore": Restore(1, "./final.db")}, {"adopt": "1f", "adoption": RECORD}]
)
def test_existing_data_may_bring_it(origin):
    assert PUBLISHED not in refused(NEW, cluster(**ROOT, **origin))


def test_a_running_cluster_may_keep_it():
    assert not refused(after_update_to(cluster(**ROOT)), cluster(3, **ROOT))
