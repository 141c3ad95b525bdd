"""Root's session with a cluster: login, endpoint and retries."""

from __future__ import annotations

import contextlib
import json
import time
from typing import TYPE_CHECKING, Any, TypeVar

from etcd_component.advice.text import Text
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.system.waits import Waits, attempts
from etcd_component.etcd_api.errors import (
    ApiError,
    EtcdError,
    NoLogin,
    PermissionDenied,
    TokenInvalid,
    WrongPassword,
    is_transient,
)
from etcd_component.etcd_api.members import (
    Alarm,
    Member,
    MemberStatus,
    parse_alarms,
    parse_members,
    parse_status,
    voter_urls,
)
from etcd_component.shared.diagnosis.symptom import SymptomRefusal
from etcd_component.shared.io.output import Refusal, doing, refuse, refusing

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance

_T = TypeVar("_T")
_WRONG = Text(
    "etcd rejects root's password, both the one in the stack's configuration and the previous one."
    " If {etcd_root_password_generation} was lowered, restore it. If the password was changed in"
    " etcd, set {etcd_root_password} to the one in use and raise {etcd_root_password_generation}"
    " by one"
)


class Credentials:
    """Root's current and previous password, and the logins of other users, if any."""

    def __init__(self, text: str) -> None:
        """Parse standard input, which is lines of JSON. Raises Refusal without root's login."""
        lines = [line for line in text.splitlines() if line.strip()]
        try:
            logins = [json.loads(line) for line in lines]
            self.root: list[dict[str, str]] = [each for each in logins if each["name"] == "root"]
        except (ValueError, TypeError, KeyError):
            raise Refusal("the credentials on standard input are not lines of JSON") from None
        self.others: list[dict[str, str]] = [each for each in logins if each["name"] != "root"]
        if not self.root:
            refuse("root's credentials are missing on standard input")

    @property
    def desired(self) -> dict[str, str]:
        """Root's login with the declared password."""
        return self.root[0]

    def __repr__(self) -> str:
        return "Credentials(...)"


class Session:
    """Requests as etcd's user root.

    A token is kept for each member if needed, because during a rolling change of the token settings
    one member may reject another's token.
    """

    def __init__(self, client: EtcdClient, credentials: Credentials, waits: Waits) -> None:
        """Create a session without sending a request. Call `choose` before using it."""
        self.client = client
        self.credentials = credentials
        self.waits = waits
        self.endpoint = ""
        """The client URL that requests are sent to."""
        self.token = ""
        """The token; empty if authentication is disabled."""
        self.login: dict[str, str] = credentials.desired
        """The login that etcd accepted."""
        self._choice: list[str] = []
        self._tokens: dict[str, str] = {}
        """Tokens of members that rejected the endpoint's token, by URL."""

    @classmethod
    def from_run(cls, run: Run) -> Session:
        """Create a session with this machine's certificate and the logins on standard input.

        Raises Refusal.
        """
        return cls(EtcdClient(run.paths.pki), Credentials(run.stdin), run.waits)

    def log_in(self, url: str) -> None:
        """Use only this member. Raises ApiError, or Refusal if it rejects both passwords."""
        self.token, self._tokens = "", {}
        self.token = self._authenticate(url)
        self.endpoint, self._choice = url, [url]

    def _authenticate(self, url: str) -> str:
        for login in self.credentials.root:
            with contextlib.suppress(WrongPassword):
                token = self.client.connection(url).log_in(login)
                self.login = login
                return token
        raise Refusal(_WRONG)

    def choose(self, urls: Sequence[str]) -> None:
        """Use the first of these client URLs where root can log in. Raises Refusal.

        Learners do not accept logins, and for a moment after an election no member does.
        """
        last = "nothing"
        for _ in attempts(self.waits.login if urls else 0):
            for url in urls:
                doing(f"logging in at {url}")
                try:
                    self.log_in(url)
                except ApiError as error:
                    last = str(error)
                else:
                    self._choice = list(urls)
                    return
        raise SymptomRefusal(
            f"login as root failed on all members (tried: {' '.join(urls) or 'none'}; last error:"
            f" {last})",
            "Check the quorum with `etcd-node status` on the nodes",
        )

    def choose_again(self) -> None:
        """Choose an endpoint again: the current one may have left the cluster."""
        self.choose(self._choice)

    def choose_near(self, instance: Instance) -> None:
        """Use this member if it accepts logins, otherwise another voter. Raises Refusal."""
        members = self.client.members_or_none(instance.peer_url, 10) or ()
        own = instance.find_own_entry(members)
        near = voter_urls(members, instance.peer_urls)
        if own is None or own.is_voter:
            # Try both the listed and the configured client URL: after a change of the port, etcd
            # listens on the old one until it restarts.
            present = [own.client_url] if own and own.started else []
            near = [*present, instance.client_url, *near]
        self.choose([*dict.fromkeys(near)])

    def call(
        self, method: str, body: Mapping[str, Any], url: str = "", seconds: float = 10
    ) -> dict[str, Any]:
        """Send a request to the endpoint or to `url`, and log in there if necessary.

        Threads may call different members. Raises ApiError, or Refusal if both passwords are
        rejected.
        """
        url = url or self.endpoint
        connection = self.client.connection(url)
        try:
            return connection.call(method, body, self.token_at(url), seconds)
        except (TokenInvalid, NoLogin) as error:
            # The token is outdated, or (NoLogin) authentication was enabled in the meantime. Log in
            # at this member, and repeat the request.
            try:
                token = self._authenticate(url)
            except ApiError:
                raise error from None
            self._tokens[url] = token
            if url == self.endpoint:
                self.token = token
            return connection.call(method, body, token, seconds)

    def token_at(self, url: str) -> str:
        """Return the token for a member, if it has its own; otherwise the endpoint's."""
        return self._tokens.get(url, self.token)

    def retry(
        self,
        request: Callable[[], _T],
        seconds: float,
        passes: Callable[[ApiError], bool] = is_transient,
    ) -> _T:
        """Return the result of `request`, retrying for `seconds` at a newly chosen endpoint.

        `passes` says whether an error is worth a retry. Raises the last ApiError, or Refusal if no
        member accepts the login.
        """
        end = time.monotonic() + seconds
        while True:
            try:
                return request()
            except ApiError as error:
                if not passes(error) or time.monotonic() >= end:
                    raise
                # An outdated token needs a new login, but no pause.
                if not isinstance(error, TokenInvalid):
                    time.sleep(0.3)
            self.choose_again()

    def call_with_retries(
        self, method: str, body: Mapping[str, Any], done_before: type[EtcdError] | None = None
    ) -> dict[str, Any] | None:
        """Send a request, and retry temporary errors such as an election or a restart.

        Returns None if etcd answers with the error `done_before`. Raises Refusal.
        """
        try:
            return self.retry(
                lambda: self.call(method, body), self.waits.access, _is_transient_for_root
            )
        except ApiError as error:
            if done_before is not None and isinstance(error, done_before):
                return None
            refuse(f"etcd refuses {method}: {error}. It is safe to run this again")

    def status(self, url: str = "") -> MemberStatus:
        """Return the status of the endpoint or of another member. Raises ApiError."""
        return parse_status(self.call("maintenance/status", {}, url))

    def require_status(self, advice: str = "") -> MemberStatus:
        """Return the status of the endpoint. Raises Refusal, whose text ends with `advice`."""
        with refusing(ApiError, f"{self.endpoint} does not return its status", advice):
            return self.status()

    def alarms(self) -> tuple[Alarm, ...]:
        """Return all raised alarms. Raises ApiError."""
        return parse_alarms(self.call("maintenance/alarm", {"action": "GET"}))

    def list_members(self) -> tuple[Member, ...]:
        """Return the member list, confirmed by a quorum. Raises ApiError."""
        return parse_members(self.call("cluster/member/list", {}))

    def members(self) -> tuple[Member, ...]:
        """Return the member list, with retries. Raises Refusal."""
        try:
            return self.retry(self.list_members, self.waits.members, lambda _: True)
        except ApiError as error:
            refuse(f"{self.endpoint} does not return the member list: {error}")

    def switch_to_leader(self, members: Sequence[Member]) -> None:
        """Use the leader as the endpoint. Raises Refusal if there is none."""
        leader = self.require_status().leader
        url = next((member.client_url for member in members if member.id == leader), "")
        if not url:
            raise SymptomRefusal(
                "the cluster has no leader now",
                "Check `etcd-node status` on its nodes and run `pulumi up` again",
            )
        self.endpoint = url


def _is_transient_for_root(error: ApiError) -> bool:
    """Return whether an error is temporary. For root, a `PermissionDenied` is too."""
    return is_transient(error) or isinstance(error, PermissionDenied)
