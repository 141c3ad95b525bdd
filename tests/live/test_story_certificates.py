"""Clients log in by certificate, and lose their access and their watches when they are removed."""

from tests.live.cert_logins import client_of, mixed_cluster
from tests.live.steps import cert_logins, lost_access

__all__ = ["client_of"]


def test_only_current_clients_have_access(nodes, project, connect, client_of, etcdctl, tmp_path):
    stack = project.stack(mixed_cluster(nodes))
    cert_logins.only_declared_certificates_log_in(
        stack, nodes, connect, client_of, etcdctl, tmp_path
    )
    lost_access.a_removal_ends_the_open_watches(stack, nodes, connect, client_of, tmp_path)
