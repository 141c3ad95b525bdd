"""Stand-ins for the agent at the other end of a call."""

from etcd_component.remote_agent import calls, command_line
from etcd_component.remote_agent.call_table import CALLS
from etcd_component.status.collect import facts


class RefusedError(Exception):
    """Makes a stand-in end with status 1."""


def answer_calls(monkeypatch, agent):
    """Have `agent(node, words, seconds, stdin)` return what each call prints before its proof."""

    def send(called, words, seconds, stdin):
        try:
            printed = agent(called.node, words, seconds, stdin)
        except RefusedError as refusal:
            return 1, "", str(refusal)
        proof = "" if command_line.has_proof(printed) else f"\nok [etcd-node {words[0]} done]"
        return 0, printed + proof, ""

    monkeypatch.setattr(calls, "_send", send)


def facts_in(printed):
    """Return the facts that `etcd-node facts` has printed last, read as a real call does."""
    return facts.decode(calls._split(printed, CALLS["facts"].key)[0])
