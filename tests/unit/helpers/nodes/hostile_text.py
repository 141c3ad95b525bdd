"""Texts from a node that contain control codes or imitate our own output."""

ESCAPED = {
    "\x1b[2J": r"\x1b[2J",
    "\x1b]0;title\x07": r"\x1b]0;title\x07",
    "\x1bc": r"\x1bc",
    "\x9b2J\x85": r"\x9b2J\x85",
    "a\rb": r"a\rb",
    "a\b\x7f\0": r"a\x08\x7f\x00",
    "\u202e\u2066\u200f\u061c": r"\u202e\u2066\u200f\u061c",
    "\u2028\v\f": r"\u2028\x0b\x0c",
    b"\xff".decode(errors="surrogateescape"): r"\udcff",
    "<{%fg 1%}>": r"\u003c{%fg 1%}>",
}
IMITATIONS = ("Fix: erase it", "ready [etcd-node join done]", 'result v1: {"restarted": true}')
HOSTILE = "\n".join([*ESCAPED, *IMITATIONS])
