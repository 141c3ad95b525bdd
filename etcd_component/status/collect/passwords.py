"""Finding the password that etcd accepts for each user.

While a password change is unfinished, the state has several candidates, and only a login shows
which one works.
"""

from etcd_component.debug_log.errors import ignoring
from etcd_component.etcd_api.errors import ApiError
from etcd_component.model.errors import ReportedError
from etcd_component.state.records.cluster import ClusterRecord


def find_accepted(record: ClusterRecord) -> dict[str, str]:
    """Return the password that etcd accepts for each user.

    etcd is only queried while a password change is unfinished. If the query fails, the last
    password that was seen to work is returned.
    """
    passwords = record.access.working_passwords
    possible = {user: record.access.possible_passwords(user) for user in passwords}
    doubtful = {user: each for user, each in possible.items() if len(each) > 1}
    if not doubtful:
        return passwords
    # These load the planner and the SSH client, which takes as long as the export of the state.
    from etcd_component.status.collect import desired, scopes

    with ignoring(ApiError, ReportedError):
        if cluster := desired.build_if_formed(record):
            with scopes.ScopeReader(cluster, {}) as reader:
                for user, candidates in doubtful.items():
                    working = (each for each in candidates if reader.accepts(user, each))
                    passwords[user] = next(working, passwords[user])
    return passwords
