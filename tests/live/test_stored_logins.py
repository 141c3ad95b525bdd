"""A restart of the members costs no primary whose Patroni has loaded a wrong login."""

import pytest

from dev.clients.patroni_layouts import DEBIAN
from dev.nodes.inspection import processes
from etcd_component.advice.database_servers import show
from tests.live.delivery_story import Story
from tests.live.patroni_pair import client_with_hosts, pair, same_primary, start_as_installed
from tests.live.runs import assert_refused, up, words

__all__ = ["pair"]

pytestmark = [pytest.mark.feature("patroni"), pytest.mark.slow]

REFUSED = "this update makes Patroni in main log in again"
OTHER_ETCD = (
    """mkdir /run/other && echo '{"etcdserver": "3.5.0"}' >/run/other/version"""
    " && systemd-run -q python3 -m http.server -b 127.0.0.1 -d /run/other 2379"
)


@pytest.fixture
def story(pair, project, connect, tmp_path):
    stack = start_as_installed(project, pair, (DEBIAN, DEBIAN), tmp_path)
    made = Story(stack, pair, connect, tmp_path)
    made.up(**made.changed(**client_with_hosts(pair, DEBIAN)))
    return made


def said(outcome):
    print(outcome.text.rpartition("Diagnostics:")[2].partition("Outputs:")[0])
    return outcome


def test_an_outdated_password_is_mended_or_the_restart_is_refused(story):
    stack, pair, login = story.stack, story.pair, story.login
    primary = pair.leader
    with same_primary(pair):
        story.load_outdated_password(primary)
        before = processes(pair.lab, 3)
        stack.edit(etcd_snapshot_count=20000)
        assert_refused(said(up(stack, "--target", "**etcd-1-**")), "without --target")
        assert "Before any member changes" in words(said(stack.save_plan()))
        assert processes(pair.lab, 3) == before
        assert "first delivered the files of the last update" in words(said(stack.up()))
        assert story.login == login
        assert not any(each in before for each in processes(pair.lab, 3))

        # In a half-done rollout, the primary gets a file that leads to another etcd.
        stack.edit(etcd_snapshot_count=30000)
        first = ("--target", "**etcd-1-config", "--target", "**etcd-1-rollout")
        assert said(up(stack, *first)).status == 0
        restarted = processes(pair.lab, 3)
        pair.run_on(primary, f"cp {DEBIAN.file} /root/right.yml && {OTHER_ETCD}")
        pair.run_on(primary, rf"sed -Ei 's/[0-9.]+:2379/127.0.0.1:2379/g' {DEBIAN.file}")
        pair.run_on(primary, f"sed -i '/protocol:/s/https/http/' {DEBIAN.file}")
        story.load_outdated_password(primary)
        text = pair.run_on(primary, f"cat {DEBIAN.file}")
        assert "Success" in pair.run_on(primary, "patronictl -c /root/right.yml pause --wait")
        assert_refused(said(up(stack)), REFUSED)
        assert pair.run_on(primary, f"cat {DEBIAN.file}") == text
        assert processes(pair.lab, 3) == restarted

        # The operator corrects the file, and forgets the reload.
        pair.run_on(primary, f"cat /root/right.yml >{DEBIAN.file}")
        assert "Success" in pair.patronictl("resume", "--wait")
        assert "first reloaded Patroni" in words(said(stack.up()))


def test_a_revoked_certificate_and_an_unreadable_key_are_mended(story):
    stack, pair = story.stack, story.pair
    primary, certificate, key = pair.leader, story.read(show("cert")), story.read(show("key"))
    with same_primary(pair):
        pair.run_on(primary, f"cp {certificate} /root/old.crt; cp {key} /root/old.key")
        story.up(**story.changed(cert_generation=2, revoked=[1]))
        pair.run_on(primary, f"cat /root/old.crt >{certificate}; cat /root/old.key >{key}")
        story.up(etcd_snapshot_count=20000, **story.changed(password_generation=2))
        assert "first delivered the files of the last update" in story.output

        pair.run_on(primary, f"chown root {key}")
        config = stack.config
        del config["inventory"]["etcd"]["hosts"][pair.lab.address(2)]
        stack.write(config)
        assert "first delivered the files of the last update" in words(said(stack.up()))
