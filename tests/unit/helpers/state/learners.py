"""Stacks of earlier releases, whose declared learner advertised another form of its URL."""

from unittest import mock

from etcd_component.etcd_api.hidden_urls import UrlForm
from etcd_component.model import Cluster


def learners_advertising(form):
    """Render each learner's client URL in this form meanwhile. Use `record`, which is uncached."""

    def url_form_of(_, instance):
        return form if instance.learner else UrlForm.REAL

    return mock.patch.object(Cluster, "url_form_of", url_form_of)
