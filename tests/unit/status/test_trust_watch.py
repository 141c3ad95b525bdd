"""A change of TLS stops while Patroni still has a member, and only because of that change."""

from dataclasses import replace

import pytest

from etcd_component.plan.patroni.judge import Harm
from etcd_component.shared.diagnosis.rejections import HANDSHAKE, NO_VERSION, REVOKED, Rejection
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.protocol.clients import DIVERT, LOOK, RECONNECT, Handshakes, Renewals
from etcd_component.status.trust_change.outcomes import RejectedError, SilentError, UnprovenError
from etcd_component.status.trust_change.watch import TrustChangeWatch
from tests.unit.helpers.program.recording import cluster

NAMES = ("etcd-1", "etcd-2", "etcd-3")
SERVERS = (Server("a", hosts=("primary",)), Server("b", hosts=("replica",)))
MAIN = Scope("/pg/main/", servers=SERVERS, leader="a", name="main")


class Site:
    """Three members serve two Patronis, and the changed ones reject those in `outdated`."""

    def __init__(self, *outdated, at="etcd-3", detail="unknown CA", **settings):
        self.cluster = cluster(3, **settings)
        self.outdated, self.detail = {*outdated}, detail
        self.at = dict.fromkeys(("primary", "replica"), at)
        self.found = Renewals(ScopesReading((MAIN,)), (MAIN.prefix,))
        self.logs = {name: [] for name in NAMES}
        self.changed, self.disturbed, self.calls, self.fault = [], set(), 0, ""

    def watch_renewals(self, _name, _seconds):
        self.calls += 1
        return self.found

    def handshakes(self, names, hosts, action=LOOK):
        self.calls += 1
        moved = [host for host in hosts if self.at[host] in names and action != LOOK]
        self.disturbed.update(moved)
        for host in moved:
            self.connect(host, skips=action != RECONNECT)
        return {
            name: Handshakes(
                rejected=tuple(self.logs[name]),
                connected=tuple(host for host in hosts if self.at[host] == name),
                returned=tuple(
                    host for host in moved if self.at[host] == name and action == DIVERT
                ),
                fault=self.fault,
            )
            for name in names
        }

    def connect(self, host, *, skips):
        for name in (NAMES * 2)[NAMES.index(self.at[host]) + skips :]:
            if name not in self.changed or host not in self.outdated:
                self.at[host] = name
                return
            if self.cluster.settings.log_level != "error":
                self.log(name, host)
        pytest.fail(f"{host} is cut off")

    def log(self, name, host):
        self.logs[name].append(Rejection(HANDSHAKE, host, self.detail))

    def roll_out(self, meanwhile=lambda: None, **options):
        self.logs = {
            name: [replace(each, age=60) for each in log] for name, log in self.logs.items()
        }
        watch = TrustChangeWatch(self, restarts=True, **options)
        for index in range(len(self.changed), 3):
            watch.check(NAMES[:index], NAMES[index:])
            self.changed.append(NAMES[index])
            for host in [host for host, name in self.at.items() if name == NAMES[index]]:
                self.connect(host, skips=True)
            meanwhile()

    def install(self):
        self.changed = [*NAMES[:2]]
        TrustChangeWatch(self, restarts=False).check(NAMES[:2], NAMES[2:])


@pytest.mark.parametrize("at", NAMES)
@pytest.mark.parametrize("host", ["primary", "replica"])
@pytest.mark.parametrize("more", [{}, {"detail": REVOKED}, {"log_level": "error"}])
def test_it_stops_each_time_until_the_files_are_copied(at, host, more):
    site = Site(host, at=at, **more)
    for _ in range(2):
        with pytest.raises(RejectedError, match=host):
            site.roll_out()
    site.outdated.clear()
    site.roll_out()


@pytest.mark.parametrize("at", NAMES)
def test_a_change_without_restarts_is_tried_on_the_replicas_first(at):
    site = Site("primary", "replica", at=at)
    with pytest.raises(RejectedError):
        site.install()
    assert site.disturbed == {"replica"}
    Site(at=at).install()


class BusySite(Site):
    """Each Patroni reconnects too late for its first diversion, and so stays where it was."""

    def handshakes(self, names, hosts, action=LOOK):
        if action == DIVERT and self.disturbed.isdisjoint(hosts):
            self.disturbed.update(hosts)
            action = LOOK
        return super().handshakes(names, hosts, action)


def test_a_patroni_that_reconnects_slowly_is_tried_again():
    with pytest.raises(RejectedError, match="primary"):
        BusySite("primary").roll_out()
    site = BusySite()
    site.roll_out()
    assert site.changed == [*NAMES]


def test_a_second_update_gets_no_further_than_the_first():
    site = Site("primary", at="etcd-2")
    with pytest.raises(RejectedError):
        site.roll_out(lambda: site.log("etcd-1", "primary"))
    with pytest.raises(RejectedError):
        site.roll_out()
    assert site.changed == ["etcd-1"]


def test_a_program_that_failed_before_neither_stops_it_nor_hides_patroni():
    def roll_out(site):
        site.log("etcd-1", "primary")
        site.roll_out(lambda: site.log("etcd-1", "primary"))

    roll_out(Site())
    with pytest.raises(RejectedError):
        roll_out(Site("primary"))


def test_the_revocation_of_another_program_on_the_host_does_not_stop_it():
    site = Site(detail=REVOKED)
    site.roll_out(lambda: site.log("etcd-1", "primary"))


def test_a_primary_that_may_live_on_its_last_connection_keeps_it():
    site = Site()
    site.connect = lambda host, **_: [site.log(name, host) for name in NAMES]
    with pytest.raises(UnprovenError, match="without this change too"):
        site.install()
    assert site.disturbed == {"replica"}


def test_only_a_scope_that_renewed_at_the_start_must_go_on_renewing():
    site = Site()
    with pytest.raises(SilentError):
        site.roll_out(lambda: setattr(site, "found", Renewals(ScopesReading((MAIN,)))))
    assert site.changed == ["etcd-1"]
    site.roll_out()


@pytest.mark.parametrize(
    ("servers", "accepted"),
    [
        ((), ()),
        (SERVERS, ("main",)),
        (tuple(replace(each, is_paused=True) for each in SERVERS), ()),
    ],
)
def test_paused_accepted_and_dead_scopes_cost_one_reading(servers, accepted):
    site = Site(accept_demotion=accepted)
    site.found = Renewals(ScopesReading((replace(MAIN, servers=servers),)))
    site.roll_out(lambda: site.log("etcd-1", "primary"))
    assert site.calls == 1


def test_a_scope_whose_members_are_late_is_watched():
    site, late = Site(), tuple(replace(each, lease_age=29) for each in SERVERS)
    site.found = Renewals(ScopesReading((replace(MAIN, servers=late),)))
    with pytest.raises(RejectedError):
        site.roll_out(lambda: site.log("etcd-1", "primary"))


@pytest.mark.parametrize(
    "found",
    [
        Renewals(ScopesReading(error="timeout")),
        Renewals(ScopesReading((MAIN,), is_stale=True)),
        Renewals(ScopesReading((MAIN,)), has_alarm=True),
    ],
)
def test_a_cluster_in_trouble_is_neither_stopped_nor_disturbed(found):
    site = Site("primary")
    site.found = found
    with pytest.raises(UnprovenError):
        site.install()
    assert not site.disturbed


def test_it_says_when_it_cannot_see_or_move_the_primary():
    with pytest.raises(UnprovenError, match="unknown which member Patroni on a uses"):
        Site(at="a proxy").roll_out()
    site = Site()
    site.fault = "Operation not supported"
    with pytest.raises(UnprovenError, match="cannot reset"):
        site.roll_out()


@pytest.mark.parametrize(("detail", "fix"), [(REVOKED, "copy them"), (NO_VERSION, "undo the edit")])
def test_the_error_has_two_ways_out(detail, fix):
    text = RejectedError([MAIN], "etcd-1", ["primary"], detail).message(
        "etcd-2", restarts=True, new_files="copy them"
    )
    assert fix in text
    assert text.endswith("add main to etcd_accept_demotion")


def test_after_a_skip_it_still_stops_for_found_scopes_but_claims_no_proof():
    for scopes, outdated, error, words in (
        ((MAIN,), ["primary"], RejectedError, "primary"),
        ((MAIN,), [], UnprovenError, "below /app/"),
        ((), [], UnprovenError, "below /app/"),
    ):
        site = Site(*outdated)
        site.found = Renewals(ScopesReading(scopes, skipped=("/app/",)), (MAIN.prefix,))
        with pytest.raises(error, match=words):
            site.roll_out()
        assert site.changed == [*NAMES[:2]]


class SharedHosts(Site):
    """Other programs on each database server come straight back after a diversion."""

    def handshakes(self, names, hosts, action=LOOK):
        returned = tuple(hosts) if action == DIVERT else ()
        seen = super().handshakes(names, hosts, action)
        return {name: replace(each, returned=returned) for name, each in seen.items()}


def test_a_connection_that_comes_back_is_not_taken_for_that_of_patroni():
    with pytest.raises(UnprovenError, match="it is unknown"):
        SharedHosts().roll_out()
    with pytest.raises(RejectedError, match="may fail"):
        SharedHosts(log_level="error").roll_out()


class SecondProgram(Site):
    """Another program on the primary's host uses a changed member, and Patroni always returns."""

    def connect(self, host, *, skips):
        if host != "primary":
            super().connect(host, skips=skips)

    def handshakes(self, names, hosts, action=LOOK):
        seen = super().handshakes(names, hosts, action)
        if first := seen.get(NAMES[0]):
            seen[NAMES[0]] = replace(first, connected=(*first.connected, "primary"))
        return seen


def test_the_connection_of_another_program_does_not_prove_that_patroni_has_moved():
    site = SecondProgram()
    with pytest.raises(UnprovenError, match="unknown which member Patroni on a uses"):
        site.roll_out()
    assert (site.changed, site.at["primary"]) == ([*NAMES[:2]], NAMES[2])


def test_a_scope_whose_servers_are_verified_is_not_disturbed():
    for proven, disturbed in (([MAIN.prefix], set()), (["/other/"], {"primary", "replica"})):
        site = Site()
        TrustChangeWatch(site, restarts=False, proven=proven).check(NAMES[:2], NAMES[2:])
        assert site.disturbed == disturbed


def test_a_paused_scope_is_watched_if_its_pause_does_not_suffice():
    site, paused = Site("primary"), tuple(replace(each, is_paused=True) for each in SERVERS)
    site.found = Renewals(ScopesReading((replace(MAIN, servers=paused),)))
    with pytest.raises(RejectedError):
        site.roll_out(harm_to=lambda _: Harm.LOSS)
