"""Reduces a text to the terms that a search compares."""

import functools
import re
from typing import Final

WORD: Final = re.compile(r"\d+(?:\.\d+)+|\w+", re.ASCII)
FILLERS: Final = re.compile(
    r"a|an|and|any|are|as|at|be|been|but|by|can|could|did|do|does|for|from|get|gets|got|has|have"
    r"|how|i|if|in|into|is|it|its|keeps|me|my|of|on|or|our|please|s|should|that|the|there|this|to"
    r"|use|using|want|was|we|were|what|when|where|which|why|will|with|would|you|your"
    r"|about|also|completely|go|goes|just|properly|really|safely|so|some|too|very|went"
    r"|after|during|even|instead|issue|much|problem|question|sudden|suddenly|though|while"
)
SPELLINGS: Final = {
    r"can['\u2019]?t|cannot|unable|\w+n['\u2019]t|wont": "not",
    r"(?:fail(?:ing|ed|s)?|refuses) to start|start(?:up)? fail\w*": "not start",
    r"e-?mails?": "mail",
    r"air[- ]?gap(?:ped)?": "airgapped",
    r"data[- ]?cent(?:er|re)s?|dc": "datacenter",
    r"back(?:ing|ed|s)? up": "backup",
    r"roll(?:ing)? back": "rollback",
    r"set(?:ting)? up": "setup",
    r"shut(?:ting)? down": "shutdown",
    r"time[ds]? out": "timeout",
    r"scal(?:e|ing) (?:up|out)": "add member",
    r"scal(?:e|ing) (?:down|in)": "remove member",
    r"from \d (?:\w+ )?to \d (?:nodes?|members?)": "add remove member",
    r"co-?locat\w+": "same host",
    r"power[- ](?:off|cut|loss|outage)": "power fail",
    r"for good|forever": "permanently",
    r"certificate authority": "ca",
    r"operating systems?": "os",
    r"red hat": "rhel",
    r"certs?": "certificate",
    r"db": "database",
    r"dir": "directory",
    r"k8s": "kubernetes",
    r"postgres": "postgresql",
    r"auth": "authentication",
    r"config": "configuration",
    r"defragment\w*": "defrag",
    r"los[es]s?|losing": "lost",
    r"failures?": "fail",
    r"accidental(?:ly)?": "mistake",
    r"fail(?:ing|ed|s)? over": "failover",
    r"verification": "verify",
    r"renewal": "renew",
    r"removal": "remove",
}
"""Other ways to write the same word."""
SPELLING: Final = re.compile(rf"\b(?:{'|'.join(f'({each})' for each in SPELLINGS)})\b", re.ASCII)
ENDINGS: Final = (
    re.compile(r"(?<=..)(?<![su])s$"),
    re.compile(r"(?<=....)(ment|ly)$|(?<=...t)ion$|(?<=...)(ing|i?ed|ie|e|y)$"),
    re.compile(r"(?<=....)(at|e)$"),
    re.compile(r"(?<=..([a-z]))\1$"),
)
"""What is cut off a word, in this order, to get its stem."""

SYNONYMS: Final = (
    "machine node host server vm member instance",
    "dead died crashed broken failed down",
    "crash panic fatal",
    "flood spam",
    "lost forgot forgotten gone deleted wiped",
    "backup snapshot dump",
    "restore recover",
    "certificate tls ssl x509 https",
    "company corporate enterprise own custom external internal",
    "ca pki",
    "offline airgapped internet disconnected",
    "slow latency performance sluggish",
    "reach connect unreachable talk communicate",
    "quorum majority",
    "remove delete decommission drop",
    "destroy uninstall teardown",
    "add join expand",
    "upgrade update",
    "downgrade rollback",
    "undo revert rollback",
    "previous earlier older former",
    "renew rotate regenerate reissue extend",
    "change modify edit reset tune",
    "raise increase higher",
    "reduce shrink reclaim lower free",
    "large big huge",
    "grow accumulate pile",
    "address ip hostname",
    "zone datacenter site region rack",
    "reboot restart",
    "stop shutdown",
    "setting parameter option flag configuration",
    "primary master",
    "adopt import",
    "migrate move switch transfer",
    "install deploy setup create bootstrap",
    "verify check test validate",
    "leaked stolen compromised",
    "corrupt damaged inconsistent",
    "authentication rbac login",
    "password credentials",
    "memory ram oom oomkilled",
    "disk ssd storage volume partition",
    "os distribution",
    "bastion jump proxyjump",
    "schedule cron timer periodic automatic",
    "chat slack",
    "s3 bucket minio",
    "pipeline ci gitlab",
    "clock ntp",
    "stuck hangs waits",
    "interrupted aborted cancelled killed",
    "frequent often flapping",
    "reinstall reprovision rebuild reimage",
    "several multiple many",
    "single one 1",
    "two 2",
    "three 3",
    "five 5",
    "difference skew drift",
    "not no never",
)
"""Groups of words that a reader may type for one another."""


def words(text: str) -> list[str]:
    """The words as they are written, in lower case. A version is one word."""
    return WORD.findall(text.lower())


def terms(text: str) -> list[str]:
    """The stems of the words that carry meaning, in their order."""
    usual = ["", *SPELLINGS.values()]
    text = SPELLING.sub(lambda found: usual[found.lastindex or 0], text.lower())
    return list(filter(None, map(_stem, words(text))))


def terms_inside_names(text: str) -> list[str]:
    """The terms in names such as `etcd_election_timeout` and `EtcdNoLeader`."""
    names = " ".join(re.findall(r"\b(?:[a-z]+_|[A-Z][a-z]+[A-Z])\w+", text))
    return terms(re.sub(r"_|(?<=[a-z])(?=[A-Z])", " ", names))


@functools.cache
def synonyms(term: str) -> frozenset[str]:
    """The other terms that may mean the same."""
    return frozenset(each for group in _groups() if term in group for each in group) - {term}


@functools.cache
def _groups() -> list[list[str]]:
    return [terms(group) for group in SYNONYMS]


@functools.cache
def _stem(word: str) -> str:
    if FILLERS.fullmatch(word):
        return ""
    if not word.isalpha():
        return word
    for ending in ENDINGS:
        word = ending.sub("", word)
    return word
