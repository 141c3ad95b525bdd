"""A cluster that an `apply` declares after the end of the program is still reviewed."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import pulumi
import pytest

from etcd_component.inventory import Configuration
from etcd_component.resources import sdk
from etcd_component.resources.review.phases import UpdateReview
from tests.unit.helpers.program.recording import cluster, record, recorded
from tests.unit.helpers.state.exported import state_after


def test_the_warning_of_an_undeclared_cluster_does_not_replace_its_review(monkeypatch):
    monkeypatch.setattr(sdk, "end_of_program", mock.AsyncMock(return_value=True))
    before = state_after(recorded(cluster(3, safeguard=True)))

    def end_without_the_cluster():
        check = UpdateReview(Configuration((), ())).perform()._check_undeclared(None)
        with ThreadPoolExecutor(1) as pool:
            pool.submit(asyncio.run, check).result()

    with pytest.raises(pulumi.RunError, match="etcd_safeguard"):
        record(
            cluster(2, safeguard=True), before=before, review=True, program=end_without_the_cluster
        )
