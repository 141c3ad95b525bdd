"""No secret appears anywhere, from a refused first update to a destroy and a new cluster."""

from tests.live.conftest import inventory
from tests.live.steps import secrets, trouble


def test_cluster_keeps_its_secrets_from_the_preflight_on(nodes, project):
    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 2))
    stack.set_secret("etcd_root_password", secrets.PASSWORD)
    stack.set_secret("sshPrivateKey", nodes.private_key.read_text())
    trouble.preflight_reports_all_problems_of_a_node_and_changes_nothing(stack, nodes)
    secrets.no_process_output_state_or_journal_contains_a_secret(stack, nodes, project)
