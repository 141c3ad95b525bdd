"""Valid, expired and renewed CAs of a user, and the review of a change between them."""

from unittest import mock

from dev.authority import Authority, unlocked
from etcd_component import InvalidInventory
from etcd_component.inventory import Configuration
from etcd_component.resources.engine import run
from etcd_component.resources.review.phases import UpdateReview
from tests.support.certificates.expiry import redated
from tests.unit.helpers.program.recording import cluster, recorded, run_after
from tests.unit.helpers.state.exported import state_after

OWN = Authority()


def external(authority=OWN, days=30, key_id=None):
    pem = redated(authority.pem, authority.key, key_id, days=days)
    return {"ca_cert": pem, "ca_key": unlocked(authority.key)}


VALID, EXPIRED, RENEWED = external(key_id=b"1"), external(days=-1), external(days=400)
OTHER = external(Authority())


def after(**settings):
    return state_after(recorded(cluster(3, **settings)))


def refusal(previous, size=3, **settings):
    with (
        mock.patch.object(run, "current", return_value=run_after(previous)),
        mock.patch("pulumi.runtime.is_dry_run", return_value=False),
    ):
        try:
            UpdateReview(Configuration((cluster(size, **settings),), (), drift=False)).perform()
        except InvalidInventory as error:
            return str(error)
    return ""
