"""Reduces a text to the terms that a search compares."""

import functools
import itertools
import re
from typing import Final

WORD: Final = re.compile(r"\d+(?:\.\d+)+|\w+", re.ASCII)
VAGUE: Final = re.compile(
    r"v?\d\d?(?:\.\d+)*|tak|run|up|out|work|servic|current|default|system|result|enough|between"
    r"|giv|bring|step|exampl|say|mor|last|now|manual|support|featur"
)
"""Terms that say little about the subject, however rare they are."""
NAME: Final = re.compile(r"etcd(?!server$)\w{5,}")
"""Matches the name of an alert or a parameter.

The search does not cap the weight of such a term.
"""
FILLERS: Final = re.compile(
    r"a|an|and|any|are|as|at|be|been|but|by|can|could|did|do|does|for|from|get|gets|got|has|have"
    r"|how|i|if|in|into|is|it|its|keeps|me|my|of|on|or|our|please|s|should|that|the|there|this|to"
    r"|use|using|want|was|we|were|what|when|where|which|why|will|with|would|you|your|them|they|their"
    r"|about|also|completely|go|goes|just|properly|really|safely|so|some|too|very|went|than|due"
    r"|after|during|even|instead|issues?|much|problems?|question|sudden|suddenly|though|while"
    r"|best|way|possible|procedure|guide|docs?|document\w*|provide|some(?:one|body|times)|am"
    r"|getting|having|being|happens?|make|made|put|must|may|via|across|among|able|correctly|right|still"
    r"|over|actually|already|always|anyone|extremely|significantly|unexpectedly|like|know"
)
SPELLINGS: Final = {
    r"(?:fail(?:ing|ed|s)?|refuses|unable) to (?:re)?start|start(?:up)? fail\w*": "not start",
    r"can['\u2019]?t|cannot|unable|[a-z]{2,6}n\Wt|wont": "not",
    # Every page is about etcd and a cluster. So drop these words where they only say where
    # something happens, as in "add a node to the cluster".
    r"(?:from|to|in|into|of) (?:(?:an?|the|my|our|existing|running|etcd) )*cluster": "",
    r"etcd-cluster": "",
    r"etcd clusters?": "cluster",
    r"etcd (?:node|member|server|host|instance)s?|cluster (?:node|member)s?": "node",
    r"air[- ]?gap(?:ped)?": "airgapped",
    r"data[- ]?cent(?:er|re)s?|dc": "datacenter",
    r"back(?:ing|ed|s)? up": "backup",
    r"(?:roll|go)(?:ing)? back": "rollback",
    r"set(?:ting)? up": "setup",
    r"shut(?:ting)? down": "shutdown",
    r"tear(?:ing)? down": "destroy",
    r"tak(?:e|es|ing) over": "adopt",
    r"turn on": "enable",
    r"turn off": "disable",
    r"log(?:s|ging)? in": "login",
    r"tim(?:e[ds]|ing) out": "timeout",
    r"scal(?:e|ing)[- ](?:up|out)": "add node",
    r"scal(?:e|ing)[- ](?:down|in)": "remove node",
    r"(?:[13]|one|single|three) (?:etcd )?(?:nodes? |members? )?to (?:[35]|three|five)": "add node",
    r"(?:[57]|five|seven) (?:etcd )?(?:nodes? |members? )?to (?:[35]|three|five)": "remove node",
    r"get(?:ting)? started|quick start": "quickstart",
    r"how many|number of|amount of": "number",
    r"come up": "start",
    r"(?:database|db) (?:server|host|node)s?": "postgresql host",
    r"virtual ip": "vip",
    r"co-?locat\w+": "same host",
    r"power[- ]?(?:off|cut|loss|outage)": "power fail",
    r"fail(?:ing|ed|s)? over": "failover",
    r"read[- ]only": "readonly",
    r"re-(?:add|join)\w*": "rejoin",
    r"for good|forever": "permanently",
    r"by hand|manually": "byhand",
    r"certificate authority": "ca",
    r"operating systems?": "os",
    r"red hat": "rhel",
}
"""Patterns of phrases, each with the words that replace it before a search."""
SPELLING: Final = re.compile(rf"\b(?:{'|'.join(SPELLINGS)})\b", re.ASCII)
FORMS: Final = {
    form: usual
    for usual, forms in {
        "authentication": "auth",
        "automatic": "auto automate automated automatically",
        "certificate": "cert certs",
        "configuration": "conf config",
        "database": "db",
        "defrag": "defragment defragments defragmented defragmenting defragmentation",
        "differ": "different difference",
        "directory": "dir folder",
        "fail": "failure failures",
        "five": "5",
        "forget": "forgot forgotten",
        "grow": "growth",
        "inconsistent": "inconsistency",
        "keep": "kept",
        "kubernetes": "k8s",
        "large": "larger big bigger huge",
        "leader": "leadership",
        "lost": "lose loses losing loss",
        "mail": "email emails",
        "maximum": "max",
        "mistake": "accident accidental accidentally",
        "node": "member members machine machines vm vms instance instances",
        "notice": "note notes",
        "notify": "notification notifications",
        "one": "1",
        "postgresql": "postgres",
        "remove": "removal",
        "renew": "renewal",
        "rollout": "rolling",
        "start": "startup",
        "survive": "survivor",
        "sync": "synchronize synchronized",
        "three": "3",
        "two": "2",
        "verify": "verification",
    }.items()
    for form in forms.split()
}
"""The usual word for each abbreviation, and for each form that `ENDINGS` would get wrong."""
ENDINGS: Final = (
    re.compile(r"(?<=..)(?<![su])s$"),
    re.compile(r"(?<=....)(ment|ly)$|(?<=...t)ion$|(?<=...)(ing|i?ed|ie|e|y)$"),
    re.compile(r"(?<=....)(at|e)$"),
    re.compile(r"(?<=..([a-z]))\1$"),
)
"""What is cut off a word, in this order, to get its stem."""

SYNONYMS: Final = (
    "node host server peer",
    "dead dies died crashed broken failed down",
    "down offline unreachable unavailable away",
    "crash panic fatal",
    "flood spam noisy",
    "lost forget gone wiped",
    "backup snapshot dump",
    "restore recover",
    "certificate tls ssl x509 https mtls",
    "company corporate enterprise own custom external internal",
    "ca pki",
    "offline airgapped internet",
    "slow latency performance sluggish",
    "reach connect unreachable unavailable talk communicate",
    "quorum majority",
    "remove delete decommission drop retire evict leave",
    "destroy uninstall teardown delete wipe purge",
    "add join expand extend grow",
    "add create declare",
    "upgrade update",
    "version release",
    "downgrade rollback",
    "undo revert rollback",
    "previous earlier older former old",
    "another differ new other",
    "add additional extra new scale",
    "renew rotate regenerate reissue extend refresh",
    "replace swap rotate",
    "change modify edit reset tune adjust update rotate switch",
    "raise increase higher",
    "reduce shrink reclaim lower free clean",
    "grow accumulate pile increase large",
    "differ unequal uneven unbalanced diverge vary",
    "limit maximum quota",
    "address ip hostname subnet url",
    "zone datacenter site region rack az",
    "reboot restart",
    "stop shutdown",
    "setting parameter option flag configuration",
    "primary master",
    "adopt import",
    "migrate move switch transfer",
    "install deploy setup create bootstrap",
    "verify check test validate detect",
    "drill rehearse practise practice test",
    "show list view see find",
    "location path",
    "need require prerequisite recommend minimum",
    "support compatible",
    "health ok status",
    "leaked stolen compromised",
    "corrupt damaged inconsistent",
    "denied rejected refused fail",
    "authentication rbac login",
    "role rbac acl",
    "password credentials",
    "user account",
    "root admin",
    "permission privilege access grant",
    "application app program client",
    "memory ram oom oomkilled",
    "disk ssd hdd nvme storage volume partition drive filesystem",
    "dedicated separate own",
    "os distribution",
    "firewall iptables nftables firewalld ufw",
    "bastion jump proxyjump",
    "schedule interval cron cronjob timer periodic automatic regular hourly daily nightly",
    "keep retention store",
    "log journal syslog",
    "verbose debug verbosity",
    "chat slack",
    "alert notify",
    "s3 bucket minio",
    "pipeline ci gitlab",
    "clock ntp chrony",
    "stuck hangs waits",
    "interrupted aborted cancelled killed",
    "frequent often flapping constantly",
    "reinstall reprovision rebuild reimage",
    "several multiple multi many",
    "all whole entire everything",
    "single one",
    "skew drift",
    "not no never",
)
"""Groups of words that a reader may type for one another."""


def words(text: str) -> list[str]:
    """Return the words in lower case, without stemming. A version is one word."""
    return WORD.findall(text.lower())


def terms(text: str) -> list[str]:
    """Return the stems of the words that carry meaning, in order."""
    text = SPELLING.sub(lambda found: _usual_spelling(found[0]), text.lower())
    return list(filter(None, map(_stem, words(text))))


def with_pairs(terms: list[str]) -> list[str]:
    """Return the terms, plus one term for each adjacent pair, regardless of its order."""
    return [*terms, *itertools.starmap(_pair, itertools.pairwise(terms))]


def _pair(a: str, b: str) -> str:
    return f"{a} {b}" if a < b else f"{b} {a}"


def terms_inside_names(text: str) -> list[str]:
    """Return the terms in names such as `etcd_election_timeout` and `EtcdNoLeader`."""
    names = " ".join(re.findall(r"\b(?:[a-z]+_|[A-Z][a-z]+[A-Z])\w+", text))
    return terms(re.sub(r"_|(?<=[a-z])(?=[A-Z])", " ", names))


@functools.cache
def synonyms(term: str) -> frozenset[str]:
    """Return the other terms that may mean the same.

    The synonyms of a pair differ from it in one of its terms.
    """
    if " " in term:
        a, b = term.split()
        return frozenset(_pair(x, y) for x, z in ((a, b), (b, a)) for y in synonyms(z))
    return frozenset(each for group in _groups() if term in group for each in group) - {term}


@functools.cache
def _usual_spelling(phrase: str) -> str:
    return next(word for pattern, word in SPELLINGS.items() if re.fullmatch(pattern, phrase))


@functools.cache
def _groups() -> list[list[str]]:
    return [terms(group) for group in SYNONYMS]


@functools.cache
def _stem(word: str) -> str:
    word = FORMS.get(word, word)
    if FILLERS.fullmatch(word):
        return ""
    if not word.isalpha():
        return word
    for ending in ENDINGS:
        word = ending.sub("", word)
    return word
