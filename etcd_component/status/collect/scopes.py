"""The reading of Patroni's scopes from this machine, with the credentials in the state."""

import contextlib
import queue
import socket
import ssl
import tempfile
import threading
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import product
from pathlib import Path

from etcd_component.advice.text import Text
from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.etcd_api.caller import Caller
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.errors import ApiError, ConnectionRefused, Unreachable, WrongPassword
from etcd_component.etcd_api.members import Member, parse_alarms, parse_members
from etcd_component.etcd_api.quorum import quorum
from etcd_component.model.errors import ReportedError
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.patroni import reader, search
from etcd_component.shared.patroni.learners import is_visible_learner
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.ssh import Login, client
from etcd_component.ssh.errors import InspectionError, WorkstationError
from etcd_component.ssh.workstation import local_failures
from etcd_component.status.collect import access, members, relay
from etcd_component.status.collect.desired import DesiredCluster, DesiredMember

_HEAD_START = 0.3
"""The seconds that a connection attempt gets before the next attempt starts in parallel."""


def role_prefixes(cluster: DesiredCluster) -> set[str]:
    """Return the key prefixes that the cluster's declared roles may use."""
    roles = cluster.access.roles.values() if cluster.access else ()
    return {each.key for role in roles for each in role}


def without_kubernetes(reading: ScopesReading, cluster: DesiredCluster) -> ScopesReading:
    """Return the reading without Kubernetes' prefix in `skipped`, if that client is declared.

    `skipped` lists the prefixes that have too many keys to search for scopes. Kubernetes' prefix
    stays listed if a Patroni client is declared or a scope was found, because the skipped keys may
    then hide a scope.
    """
    if "kubernetes" not in cluster.client_kinds or cluster.patroni_clients or reading.scopes:
        return reading
    others = tuple(each for each in reading.skipped if each != search.KUBERNETES)
    return replace(reading, skipped=others)


class ScopeReader(contextlib.AbstractContextManager["ScopeReader"]):
    """A reader that logs in at any voter, and keeps the connection until a reading fails."""

    def __init__(self, cluster: DesiredCluster, logins: Mapping[str, Login]) -> None:
        """Set up the reader without connecting.

        A closed client port is reached over SSH. `logins` override the members' SSH logins, by
        name.
        """
        self._cluster, self._logins = cluster, logins
        self._session: Caller | None = None

    def __exit__(self, *_: object) -> None:
        self._close()

    def read(self, prefixes: Collection[str], *, leases: bool = True) -> ScopesReading:
        """Read all scopes. A failure is returned as the reading's `error`.

        `prefixes` tell the search where scopes are expected.
        """
        session = self._session or _log_in(self._cluster, self._logins)
        if isinstance(session, str):
            return ScopesReading(error=session)
        self._session = session
        reading = reader.read(session, prefixes, leases=leases)
        if not reading.is_current:
            self._close()
        return without_kubernetes(reading, self._cluster)

    def fetch_users_and_roles(self) -> access.UsersAndRoles:
        """Fetch etcd's users and roles after a reading that has succeeded. Raises ApiError."""
        assert self._session is not None
        return access.fetch(self._session)

    def accepts(self, user: str, password: str) -> bool:
        """Return whether etcd accepts a user's password. Raises ApiError and ReportedError."""
        session = self._session or _log_in(self._cluster, self._logins)
        if isinstance(session, str):
            raise ReportedError(session)
        self._session = session
        try:
            session.connection.log_in({"name": user, "password": password}, members.SECONDS)
        except WrongPassword:
            log_ignored()
            return False
        return True

    def can_log_in(self) -> bool:
        """Return whether a voter accepts root's login, which requires a quorum."""
        session = self._session or _log_in(self._cluster, self._logins)
        self._session = None if isinstance(session, str) else session
        return self._session is not None

    def alarms(self) -> set[str] | None:
        """Return the kinds of raised alarms after a reading; None if they cannot be read."""
        with ignoring(ApiError):
            if self._session:
                answer = self._session("maintenance/alarm", {"action": "GET"})
                return {each.kind for each in parse_alarms(answer)}
        return None

    def query_visible_learners(self) -> tuple[ObservedMember, ...]:
        """Return the status of each learner that clients can discover in the member list.

        The result is empty unless an earlier `read` has succeeded.
        """
        with ignoring(ApiError):
            if self._session:
                listed = parse_members(self._session("cluster/member/list", {}))
                query = partial(self._query_learner, self._session.connection)
                return tuple(for_each(query, [*filter(is_visible_learner, listed)]))
        return ()

    def _query_learner(self, voter: Connection, entry: Member) -> ObservedMember:
        """Query a learner directly, or else through the node of the voter that has answered."""
        seen = members.query_member(entry.client_url, voter.tls)
        (own, *_) = (e for e in self._cluster.members if voter.url in (e.client_url, e.former_url))
        if not seen.reached and (login := self._logins.get(own.name, own.login)):
            with ignoring(ReportedError, OSError), _key_directory() as keys:
                dial = partial(relay.dial, client.prepare(login, Path(keys) / own.name))
                seen = members.query_member(entry.client_url, voter.tls, dial)
        return replace(ObservedMember.from_entry(entry), error=seen.error, version=seen.version)

    def query_voters(self) -> tuple[dict[str, ObservedMember], set[str]]:
        """Return each voter's status by name, and the kinds of raised alarms, without a login.

        A voter counts as not queried if neither its port nor its node gave any answer. Raises
        ReportedError if the state's certificate is unusable.
        """
        voters = [each for each in self._cluster.members if not each.learner]
        with (
            local_failures.translate_errors(local_failures.temporary_directory()),
            _key_directory() as keys,
        ):
            tls = members.client_context(self._cluster, Path(keys))
            answers = for_each(partial(self._query_voter, tls, Path(keys)), voters)
        found = {each.name: seen for each, (seen, _) in zip(voters, answers, strict=True)}
        return found, {alarm for _, alarm in answers if alarm}

    def _query_voter(
        self, tls: ssl.SSLContext, keys: Path, voter: DesiredMember
    ) -> tuple[ObservedMember, str]:
        """Return a voter's status and its alarm, asked directly or else through its node."""
        routes: list[members.Dial] = [members.dial_directly]
        if login := self._logins.get(voter.name, voter.login):
            with ignoring(InspectionError):
                routes.append(partial(relay.dial, client.prepare(login, keys / voter.name)))
        is_down = False

        def dial(route: members.Dial, host: str, port: int, seconds: float) -> socket.socket:
            nonlocal is_down
            try:
                return route(host, port, seconds)
            except Unreachable as error:
                is_down |= isinstance(error, ConnectionRefused | relay.RelayedError)
                raise

        for route, url in product(routes, filter(None, (voter.client_url, voter.former_url))):
            if (seen := members.query_member(url, tls, partial(dial, route))).reached:
                return seen, "" if seen.error else members.query_alarm(url, tls, route)
            is_down |= seen.stalls_handshake
        return ObservedMember(error="its port does not serve") if is_down else ObservedMember(), ""

    def _close(self) -> None:
        if self._session:
            self._session.connection.close()
            self._session = None


def lack_quorum(voters: Mapping[str, ObservedMember], lost: int = 0) -> bool:
    """Return whether the voters' answers rule a quorum out. `lost` counts those not asked."""
    if any(each.healthy for each in voters.values() if not each.error):
        return False
    return sum(map(may_serve_unseen, voters.values())) < quorum(len(voters) + lost)


def may_serve_unseen(voter: ObservedMember) -> bool:
    """Return whether a voter could not be asked, or rejects this machine's handshake."""
    return not voter.was_queried or bool(voter.reached and voter.error and not voter.is_silent)


def _key_directory() -> tempfile.TemporaryDirectory[str]:
    """Return a directory for private keys, which only its owner can read."""
    return tempfile.TemporaryDirectory(prefix="etcd-scopes-", ignore_cleanup_errors=True)


def _log_in(cluster: DesiredCluster, logins: Mapping[str, Login]) -> Caller | str:
    if not cluster.root_passwords:
        return "the state no longer has root's password"
    try:
        with (
            local_failures.translate_errors(local_failures.temporary_directory()),
            _key_directory() as keys,
        ):
            return _race_attempts(_list_attempts(cluster, logins, Path(keys)))
    except WorkstationError:
        raise  # The fault is on this machine, so callers must not conclude that etcd is down.
    except (ReportedError, OSError) as error:
        return str(error)


def _list_attempts(
    cluster: DesiredCluster, logins: Mapping[str, Login], keys: Path
) -> list[Callable[[], Caller]]:
    tls = members.client_context(cluster, keys)
    voters = [each for each in cluster.members if not each.learner]
    attempt = partial(_open_session, tls, cluster.root_passwords)
    urls = [(each, url) for each in voters for url in (each.client_url, each.former_url) if url]
    direct = [partial(attempt, url, None, keys) for _, url in urls]
    relayed = [
        partial(attempt, url, login, keys / str(number))
        for number, (each, url) in enumerate(urls)
        if (login := logins.get(each.name, each.login))
    ]
    return [*direct, *relayed]


def _open_session(
    tls: ssl.SSLContext, passwords: Sequence[str], url: str, node: Login | None, keys: Path
) -> Caller:
    dial = partial(relay.dial, client.prepare(node, keys)) if node else members.dial_directly
    line = Connection(url, tls, dial)
    try:
        return Caller(line, members.log_in(line, passwords), members.SECONDS)
    except ApiError:
        line.close()
        raise


def _race_attempts(attempts: Sequence[Callable[[], Caller]]) -> Caller | str:
    """Return the first session that is established, or else the most informative error."""
    results: queue.SimpleQueue[Caller | Exception] = queue.SimpleQueue()
    winner = threading.Lock()

    def run(attempt: Callable[[], Caller]) -> None:
        try:
            session = attempt()
        except Exception as error:  # noqa: BLE001 - the caller waits for a result of each thread
            results.put(error)
            return
        if winner.acquire(blocking=False):
            results.put(session)
        else:
            session.connection.close()

    waiting, errors = [*attempts], list[Exception]()
    while len(errors) < len(attempts):
        if waiting:
            threading.Thread(target=run, args=[waiting.pop(0)], daemon=True).start()
        with contextlib.suppress(queue.Empty):
            result = results.get(timeout=_HEAD_START if waiting else None)
            if not isinstance(result, Exception):
                return result
            errors.append(result)
    for error in errors:
        if isinstance(error, WorkstationError):
            raise error
    errors.sort(key=lambda error: isinstance(error, Unreachable | InspectionError))
    reason = errors[0] if errors else "there is no voter"
    return Text("no member accepts root's login ({reason})", reason=reason)
