"""Each edit that can demote a primary is refused or warned of, and the advice keeps the primary."""

import re

import pytest
import yaml

from dev.clients.patroni import LINK, SHORT_TIMES
from dev.clients.rows import writing_rows
from dev.nodes import foreign
from dev.nodes.inspection import shell
from tests.live.adoptions import described
from tests.live.hosts import NAMES, NODES
from tests.live.patroni_operator import DEMOTES, UNTOUCHED, Operator, advice_in
from tests.live.patroni_pair import (
    CLIENTS,
    KEY,
    install_client_files,
    leader_and_replica,
    pair,
    same_primary,
    start_cluster_and_pair,
    switch_over,
)
from tests.support.instructions import documented

__all__ = ["pair"]

pytestmark = pytest.mark.slow

in_both_modes = pytest.mark.parametrize("is_synchronous", [False, True], ids=["plain", "sync"])


@pytest.fixture
def is_synchronous():
    return True


@pytest.fixture
def operator(pair, project, connect, tmp_path, is_synchronous):
    """The failsafe mode is off, because it would hide a gap."""
    config = SHORT_TIMES | {"synchronous_mode": is_synchronous}
    stack = start_cluster_and_pair(project, pair, tmp_path, **config)
    return Operator(stack, pair, connect, tmp_path)


def log_in_as(pair, user, password):
    """Change the login in Patroni's file, which the files of a client overwrite again."""
    for name in leader_and_replica(pair):
        config = yaml.safe_load(pair.run_on(name, f"cat {LINK}"))
        config["etcd3"] |= {"username": user, "password": password}
        script = f"cat >{LINK} && systemctl reload patroni"
        shell(pair.lab, pair.lab.naming.number(name), script, stdin=yaml.safe_dump(config))


@in_both_modes
def test_edits_of_the_only_client(operator, pair, is_synchronous):
    """The two modes take the two remedies in turn, so each edit meets both."""
    edits = (
        ("the password of {} changes", lambda: operator.changed(password_generation=2)),
        ("user {} is removed", operator.renamed),
        ("user {} loses the right", lambda: operator.changed(prefix="/pg/other/")),
        ("user {} is removed", lambda: operator.removed(operator.client)),
        ("user {} loses the right", lambda: operator.changed(kind="vip-manager")),
    )
    for number, (cause, edit) in enumerate(edits):
        with same_primary(pair):
            first = operator.client
            second_client, pause, _ = operator.refused(cause.format(first), **edit())
            if number % 2 == is_synchronous:
                operator.follow(pause, is_late=number < 2)
            else:
                operator.follow(second_client)
                assert UNTOUCHED in operator.up(**operator.removed(first))


def test_logins_that_the_keys_do_not_show(operator, pair, connect):
    stack = operator.stack
    with same_primary(pair):
        operator.up(etcd_clients=CLIENTS | {"pg-next": CLIENTS["pg-main"]})
        operator.client = "pg-next"
        heed(operator, "it logs in as pg-main", **operator.removed("pg-main"))

    with same_primary(pair):
        log_in_as(pair, "root", stack.output("root_password"))
        edit = {"etcd_root_password_generation": 2}
        assert not operator.passes(operator.warned("it logs in as root", **edit))
        operator.undo()
        operator.up(**operator.changed(prefix="/pg/other/"), etcd_accept_demotion=["main"])
        operator.up(etcd_accept_demotion=[])
        operator.follow(operator.refused("root's password changes", **edit)[0])
        assert operator.passes(operator.warned("it logs in as root", **edit))
        assert UNTOUCHED in operator.up()

    with same_primary(pair):
        connect(stack)("user", "add", "unmanaged:of-the-lab")
        connect(stack)("user", "grant-role", "unmanaged", "root")
        log_in_as(pair, "unmanaged", "of-the-lab")
        operator.up(**operator.changed(prefix="/pg/other/"))
        edit = {"etcd_unmanaged_access": "remove"}
        operator.follow(operator.refused("user unmanaged is removed", **edit)[0])
        assert UNTOUCHED in operator.up(**edit)


@in_both_modes
def test_edits_of_certificates(operator, pair):
    """Patroni notices a revocation only on a new connection, so a restart follows each."""
    revoked = "the certificate of pg-main is revoked"
    with same_primary(pair):
        ways = operator.refused(revoked, **operator.changed(cert_generation=2, revoked=[1]))
        operator.follow(ways[0])
        advice = operator.warned("it still has a certificate", **operator.changed(revoked=[1]))
        assert operator.passes(advice)
        assert UNTOUCHED in operator.up(etcd_snapshot_count=20000)

        ways = operator.refused(revoked, **operator.changed(cert_generation=3, revoked=[1, 2]))
        operator.follow(ways[1])
        operator.up(**operator.changed(cert_generation=4))
        heed(operator, "it still has a certificate", **operator.changed(revoked=[1, 2, 3]))

        operator.up(etcd_ca_trusted=[1, 2], etcd_ca_signing=1)
        heed(operator, "it does not trust the CA", etcd_ca_signing=2)
        heed(operator, "it still has a certificate of the CA", etcd_ca_trusted=[2])
    switch_over(pair, *leader_and_replica(pair))


def heed(operator, condition, **edit):
    """The check must fail before the advised steps, and pass after them."""
    advice = operator.warned(condition, **edit)
    assert not operator.passes(advice), advice
    operator.follow(advice)
    assert operator.passes(advice), advice
    assert f"{DEMOTES} if {condition}" in operator.up()
    assert UNTOUCHED in operator.output


def test_edits_of_listeners_and_limits(operator, pair):
    options = operator.stack.config["inventory"]["etcd"]["vars"]["etcd_options"]
    with same_primary(pair):
        operator.refused("`max-txn-ops: 1`", etcd_options=options | {"max-txn-ops": 1})
        narrower = options | {"tls-min-version": "TLS1.3"}
        advice = operator.warned("it supports none of the TLS versions", etcd_options=narrower)
        assert all("TLSv1.3" in each for each in operator.shown_by(advice))
        assert UNTOUCHED in operator.up(etcd_cert_names=["etcd.example"])

        advice = operator.warned("it connects by a name", etcd_cert_names=[])
        assert all(pair.lab.address(0) in each for each in operator.shown_by(advice))
        assert UNTOUCHED in operator.up()

        operator.follow(operator.refused("none of the endpoints stays", etcd_port=2389)[0])
        assert "vip-manager: restart it with its new files" in operator.output
        operator.renew_vip_manager()

    with same_primary(pair):
        config = operator.stack.config
        config["inventory"]["etcd"]["hosts"].popitem()
        operator.stack.write(config)
        # Patroni has restarted with the new ports. The update cannot see that, and would wait.
        operator.up(etcd_accept_demotion=["main"])
        operator.stack.edit(etcd_accept_demotion=[])
        operator.stack.edit(etcd_snapshot_count=20000)
        refusal = operator.stack.preview(check=False).text
        operator.follow(re.search("etcd has no quorum while.*?; (.*)", refusal)[1])
        assert UNTOUCHED in operator.output


def test_the_advised_times_outlast_a_long_election(operator, pair, connect):
    with same_primary(pair):
        way, _ = operator.refused("its `retry_timeout` is", etcd_election_timeout=15000)
        operator.follow(way.rpartition("; ")[2])
        assert DEMOTES not in operator.up()
        etcdctl = connect(operator.stack)
        pair.lab.kill(NODES[NAMES.index(etcdctl.leader())])
        pair.eventually("election", lambda: not etcdctl.run("put", "/a", "1").returncode)


def test_an_accepted_lockout_in_failsafe_mode_loses_no_row(operator, pair, connect):
    operator.follow(f"`{documented.failsafe_command()}`")
    pair.wait_for_contact()
    with same_primary(pair):
        for number in NODES:
            shell(pair.lab, number, "systemctl stop etcd")
        pair.eventually("failsafe mode", lambda: "failsafe mode is enabled" in pair.journals(300))
        for number in NODES:
            shell(pair.lab, number, "systemctl start --no-block etcd")

    cause = "the password of pg-main changes"
    with writing_rows(pair):
        operator.follow(operator.refused(cause, **operator.changed(password_generation=2))[-1])
        assert UNTOUCHED not in operator.up()
        # Patroni demotes its primary if its next cycle comes before the update closes its watch.
        # Without the watch, it takes etcd for unreachable, and the failsafe mode keeps the primary.
        etcdctl = connect(operator.stack)
        pair.eventually("expiry of the leader key", lambda: not etcdctl("get", KEY).strip())
        print("the primary after the lockout:", pair.leader)
        advice = advice_in(operator.output, f", because {cause}")
        operator.follow(re.search("After the update.*?patroni` there", advice)[0])
        pair.eventually("a leader and a replica", lambda: pair.is_replicating)
    pair.wait_for_vip_on(pair.leader)
    assert "etcd_accept_demotion" in operator.stack.preview().text


@pytest.mark.parametrize("has_user", [False, True], ids=["refused", "warned"])
def test_authentication_is_turned_on(pair, nodes, project, connect, tmp_path, has_user):
    former = foreign.autobase(nodes)
    stack = project.stack(described(former, etcd_adopt=former.cluster_id, etcd_clients=CLIENTS))
    stack.set_secret("etcd_ca_key", former.ca_key)
    stack.up()
    install_client_files(stack, pair, "pg-main", tmp_path)
    pair.run_on_both(f"sed -i --follow-symlinks '/username:/d; /password:/d' {LINK}")
    pair.start(**SHORT_TIMES, synchronous_mode=True)
    operator = Operator(stack, pair, connect, tmp_path)

    with same_primary(pair):
        if has_user:
            advice = operator.warned("it has no login", etcd_auth=True)
            assert not operator.passes(advice)
        else:
            operator.up(**operator.changed(prefix="/pg/other/"))
            advice, _ = operator.refused("etcd_auth turns authentication on", etcd_auth=True)
        operator.follow(advice)
    connect(stack).assert_password_required()
