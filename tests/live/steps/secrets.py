"""No secret appears in command output, the state, processes or journals."""

from __future__ import annotations

from dev.driver.secrets import Sampler, exposed_secrets, secret_patterns
from dev.nodes.inspection import FIRST, shell

PASSWORD = "an0ther$ecret pássword"


def no_process_output_state_or_journal_contains_a_secret(stack, nodes, project):
    """An earlier update has created the keys, so the sampler knows them."""
    stack.write(stack.config | {"sshUser": "admin"})
    stack.set_secret("etcd_root_password", PASSWORD)
    stack.edit(etcd_heartbeat_interval=110, etcd_root_password_generation=2)
    with Sampler(secret_patterns(project.secrets)) as sampler:
        stack.up()
        stack.preview()
        assert stack.status().status == 0
        stack.destroy()
        stack.pulumi("up", "--yes", "--skip-preview")
    assert sampler.rounds > 20
    assert sampler.matches == set()
    stack.collect_secrets()

    known = "\n".join(stack.state().secrets())
    for kind in ("OPENSSH PRIVATE KEY", "EC PRIVATE KEY", PASSWORD):
        assert kind in known
    assert any(project.output_directory.iterdir())
    assert shell(nodes, FIRST, "systemctl is-active etcd") == "active"
    assert exposed_secrets(project) == []
