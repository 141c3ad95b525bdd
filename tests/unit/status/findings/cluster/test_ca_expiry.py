"""The status notes the first expiry in the chain of the members' certificates."""

import time
from dataclasses import replace

import pytest
from cryptography.hazmat.primitives import hashes

from dev.authority import Authority, dated, named, pem_of
from etcd_component.status.analysis import analyze
from tests.support.certificates.expiry import redated

ROOT, MIDDLE, OTHER = (Authority(name=name) for name in ("root", "middle", "other"))


def ca(subject, days):
    builder = dated(named(subject.name), named(ROOT.name), subject.key)
    return redated(pem_of(builder.sign(ROOT.key, hashes.SHA256())), ROOT.key, days=days)


@pytest.mark.parametrize(
    ("bundle", "words"),
    [
        ([(MIDDLE, 30.1), (ROOT, 30.1)], []),
        ([(MIDDLE, 29.9), (ROOT, 99)], ["expires on"]),
        ([(MIDDLE, 29.9)], ["expires on"]),
        ([(MIDDLE, 99), (ROOT, 29.9)], ["expires on"]),
        ([(MIDDLE, 99), (ROOT, -1)], ["expired on"]),
        pytest.param([(MIDDLE, -1), (ROOT, 99)], [], id="left to ca-expired"),
        pytest.param([(MIDDLE, 99), (ROOT, -1), (ROOT, 99)], [], id="renewed"),
        pytest.param([(MIDDLE, 99), (OTHER, 1)], [], id="outside the chain"),
    ],
)
def test_a_ca_of_the_chain_gets_one_note_in_its_last_thirty_days(well, bundle, words):
    files = {"ca": "".join(ca(*each) for each in bundle), "certificate": MIDDLE.issue_client()[0]}
    members = [replace(each, files=replace(each.files, **files)) for each in well.cluster.members]
    seen = replace(well, cluster=replace(well.cluster, members=members), time=time.time())
    notes = [each for each in analyze(seen).findings if each.key == "ca-expiring"]
    for note, expected in zip(notes, words, strict=True):
        assert note.note
        assert expected in note.problem
