"""Errors of requests to etcd, as exception types.

All of etcd's messages that the code depends on are listed here, with the versions they were seen
in.
"""

from __future__ import annotations


class ApiError(Exception):
    """A request failed. The text is etcd's message or the reason, and fits into a sentence."""


class Unreachable(ApiError):
    """No HTTP response was received."""


class Unresolved(Unreachable):
    """The host's name could not be resolved, so nothing is known about the host."""


class ConnectionRefused(Unreachable):
    """Every address of the host refused the connection."""


class ConnectTimeout(Unreachable):
    """The connection timed out."""


class AnswerTimeout(Unreachable):
    """The connection was established, but the response timed out."""


class HandshakeFailed(Unreachable):
    """The TLS handshake failed: another CA, an expired certificate, or no TLS on the server."""


class CertificateUntrusted(HandshakeFailed):
    """The server's certificate was not signed by this cluster's CA, or is for another name."""


class CertificateExpired(CertificateUntrusted):
    """The server's certificate has expired."""


class CertificateRefused(HandshakeFailed):
    """The server rejected the client certificate. `alert` is the TLS alert."""

    def __init__(self, alert: str) -> None:
        super().__init__(f"it refuses this side's certificate: {alert}")
        self.alert = alert


class ConnectionLost(Unreachable):
    """The connection was closed before the response was complete."""


class UnexpectedAnswer(ApiError):
    """The response is not one of etcd's."""


class EtcdError(ApiError):
    """etcd returned an error."""


class AuthNotEnabled(EtcdError):
    """Authentication is disabled."""


class WrongPassword(EtcdError):
    """The user name or the password is wrong."""


class TokenInvalid(EtcdError):
    """The member does not know the token, or users and roles have changed since: log in again."""


class NoLogin(EtcdError):
    """The request has no token, but authentication is enabled."""


class AlreadyExists(EtcdError):
    """The user, role or peer URL already exists."""


class NotFound(EtcdError):
    """The user, role or member does not exist."""


class NotGranted(EtcdError):
    """The user does not have the role, or the role does not have the permission."""


class UnhealthyCluster(EtcdError):
    """Too few members are connected for a membership change; also for 5 s after each change."""


class LearnerBusy(EtcdError):
    """Another learner is being added, or this one has not caught up yet."""


class NotALearner(EtcdError):
    """The member is already a voter, so it cannot be promoted."""


class NoDowngrade(EtcdError):
    """No downgrade is in progress."""


class PermissionDenied(EtcdError):
    """The user does not have the permission.

    Rarely, 3.5.35 also returns this error to root, right after a user was created.
    """


class Passing(EtcdError):
    """A temporary error, such as an election, a stopping member or overload."""


MESSAGES: tuple[tuple[str, type[EtcdError]], ...] = (
    # These messages are the same in 3.5 to 3.7 (api/v3rpc/rpctypes/error.go).
    ("authentication is not enabled", AuthNotEnabled),
    ("authentication failed, invalid user ID or password", WrongPassword),
    ("password was given for no password user", WrongPassword),
    ("invalid auth token", TokenInvalid),
    ("revision of auth store is old", TokenInvalid),
    ("user name is empty", NoLogin),
    ("user name already exists", AlreadyExists),
    ("role name already exists", AlreadyExists),
    ("Peer URLs already exists", AlreadyExists),
    ("user name not found", NotFound),
    ("role name not found", NotFound),
    ("member not found", NotFound),
    ("role is not granted to the user", NotGranted),
    ("permission is not granted to the role", NotGranted),
    ("unhealthy cluster", UnhealthyCluster),
    ("not enough started members", UnhealthyCluster),
    ("too many learner", LearnerBusy),
    ("in sync with leader", LearnerBusy),
    ("no inflight downgrade", NoDowngrade),
    ("permission denied", PermissionDenied),
    ("timed out", Passing),
    ("leader changed", Passing),
    ("no leader", Passing),
    ("stopped", Passing),
    ("too many requests", Passing),
)

_PROMOTED = "can only promote a learner member"


def etcd_error(message: str) -> EtcdError:
    """Return the exception for an error message of etcd."""
    # The message for a learner that is not ready contains the same words, followed by more.
    if message.rstrip().endswith(_PROMOTED):
        return NotALearner(message)
    for text, kind in MESSAGES:
        if text in message:
            return kind(message)
    return EtcdError(message)


def is_transient(error: ApiError) -> bool:
    """Return whether the request may succeed if retried, perhaps after another login."""
    return isinstance(error, (Unreachable, TokenInvalid, Passing))
