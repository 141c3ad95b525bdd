"""A new certificate on a machine whose clock is behind."""

import time
from pathlib import Path

import pytest
from cryptography import x509

from dev.authority import Authority
from etcd_component.agent.pki import certificate_trial
from etcd_component.shared.io.output import Refusal


@pytest.fixture
def waits(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """The sleeps for a certificate in the file `name` that is valid in so many seconds."""

    def run(name: str, seconds: int) -> list[float]:
        pem, slept = Authority().issue_client()[0], []
        begin = x509.load_pem_x509_certificate(pem.encode()).not_valid_before_utc.timestamp()
        (tmp_path / name).write_text(pem)
        with monkeypatch.context() as patch:
            patch.setattr(time, "time", lambda: begin - seconds)
            patch.setattr(time, "sleep", slept.append)
            certificate_trial.await_validity(tmp_path)
        return slept

    return run


@pytest.mark.parametrize("name", ["server.crt", "ca.crt"])
@pytest.mark.parametrize(("seconds", "expected"), [(-9, []), (0, []), (4, [4]), (30, [30])])
def test_certificate_is_waited_for(waits, name: str, seconds: int, expected: list[int]) -> None:
    assert waits(name, seconds) == expected


def test_clock_that_is_far_behind_is_named(waits) -> None:
    with pytest.raises(Refusal, match="another 31 s: this machine's clock is behind"):
        waits("server.crt", 31)


def test_ca_for_a_later_date_is_not_waited_for(waits) -> None:
    assert waits("ca.crt", 86400) == []
