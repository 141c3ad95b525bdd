"""A command reads the `NodeState` and passes it down. No decision reads it for itself."""

import ast

from etcd_component.agent.commands import COMMANDS
from tests.unit.helpers.source_code import PACKAGE, parsed

AGENT = PACKAGE / "agent"
READ = "node_state.read"

ENTRIES = {
    reference if ":" in reference else f"{reference}:run"
    for command in COMMANDS.values()
    for reference in (command.module, command.authorize)
}
FIRST_READS = {
    "pki.pigsty_paths:install",
    "preflight.subject:Subject.from_options",
    "report.facts:collect",
    "report.metrics:collect",
    "report.status:_describe",
}
"""The observations with which a command begins."""
READS_AFTER = {
    "backup.run:BackupJob.execute": "a failed backup, during which an update may have begun",
    "backup.run:BackupJob._may_prune": "an upload, during which a restore may have begun",
    "defrag.at_start:clean_up": "a restart",
    "defrag.at_start:restart": "the wait for its turn",
    "defrag.job:DefragJob.defragment": "the waits for the voters and at the gate",
    "fence.check:find_missed_restore": "each pause of the fence, and the answers of the peers",
    "install.binary:_link_if_down": "taking the lock",
    "install.hand_back:hand_back": "taking the lock",
    "lifecycle.bootstrap:_founder_watch": "each pause",
    "lifecycle.join:_start": "the steps that lead to its decision",
    "lifecycle.join:_decide": "each step",
    "lifecycle.join:_observe": "a step that has changed the data",
    "lifecycle.join:_prepare": "a switch and a takeover",
    "lifecycle.leave:_observe_peers": "recording the peers",
    "lifecycle.rollout:Rollout._prepare": "the gate",
    "lifecycle.rollout:Rollout._restart_safely": "the gate",
    "lifecycle.rollout:Rollout.do": "a restart",
    "lifecycle.switch:_switch": "a restart",
    "member.installation.client_url:end_hiding": "a start, or a promotion",
    "member.installation.client_url:reveal_until_boot": "the wait until it has caught up",
    "member.installation.client_url:update_configuration": "the write of a marker",
    "member.installation.config_file:compose": "the write of a marker that goes into the file",
    "runtime.own_data:_infer_directories": "any step of a restore",
    "member.data.data_directory:prepare": "the write of the membership",
    "member.adopted.former_unit:install_ours": "the gate",
    "member.adopted.former_unit:put_back": "the gate, or a failed start",
    "member.process.readiness:record_joined": "the wait until etcd is ready",
    "member.process.readiness:start_member": "a start",
    "member.process.relay:_destination": "the wait for a connection",
    "member.checks.split_brain:_compare_once": "the gate, and the pause before a second look",
    "member.process.start:_withdraw_bootstrap": "the configuration, which a join writes last",
    "restore.survivor:_start": "each pause",
    "restore.survivor:copy": "a start",
}
"""The other functions that read, and what makes the state of their caller outdated."""


def readers(body, prefix=""):
    """The names of the functions and methods that read the whole state."""
    for node in body:
        if isinstance(node, ast.ClassDef):
            yield from readers(node.body, f"{node.name}.")
        elif isinstance(node, ast.ImportFrom):
            if any(f"{node.module}.{alias.name}".endswith(READ) for alias in node.names):
                yield "import"
        elif READ in ast.unparse(node):
            yield prefix + getattr(node, "name", "module")


def test_the_state_is_read_only_at_the_start_or_after_an_action_or_a_wait():
    found = {
        f"{'.'.join(file.relative_to(AGENT).with_suffix('').parts)}:{name}"
        for file in AGENT.rglob("*.py")
        if "node_state" in (source := file.read_text())
        for name in readers(parsed(source).body)
    }
    assert found - ENTRIES == {*FIRST_READS, *READS_AFTER}, "take `state: NodeState` as an argument"
