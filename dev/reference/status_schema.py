"""The JSON Schema of `etcd-cluster status --json`, which is also the reference of its keys."""

from collections.abc import Collection, Iterable
from typing import Any, Final

from dev.reference.schemas import DRAFT
from etcd_component.advice.remedy import Action, EditKind
from etcd_component.manual.pages import without_links
from etcd_component.shared.operations.operations import Trouble
from etcd_component.status import catalogue
from etcd_component.status.results import RemedyKind

Schema = dict[str, Any]

_TEXT: Final = {"type": "string"}
_REMEDIES: Final = {
    RemedyKind.REPAIR: "Raise etcd_repair on the host, and run `pulumi up`.",
    RemedyKind.REJOIN: "Raise etcd_rejoin on the host, and run `pulumi up`.",
    RemedyKind.UP: "Run `pulumi up`.",
    RemedyKind.MANUAL: "Do what the message says.",
}


def _value(types: str, meaning: str) -> Schema:
    """Return a simple value. `types` has one or more JSON types, with blanks between them."""
    return {"description": meaning, "type": types.split() if " " in types else types}


def _time(meaning: str) -> Schema:
    return _value("string null", meaning) | {"format": "date-time"}


def _choice(values: Iterable[str], meaning: str) -> Schema:
    return {"description": meaning, "enum": [*dict.fromkeys(values)]}


def _explained_choice(meanings: dict[str, str], meaning: str) -> Schema:
    choices = [{"const": value, "description": text} for value, text in meanings.items()]
    return {"description": meaning, "oneOf": choices}


def _list(item: Schema, meaning: str) -> Schema:
    return _value("array", meaning) | {"items": item}


def _object(meaning: str, keys: dict[str, Schema], optional: Collection[str] = ()) -> Schema:
    return _value("object", meaning) | {
        "properties": keys,
        "required": [key for key in keys if key not in optional],
        "additionalProperties": False,
    }


def _reference(name: str) -> Schema:
    return {"$ref": f"#/definitions/{name}"}


def _steps(meaning: str) -> Schema:
    return _list(_reference("step"), meaning)


def _findings(subject: str, meaning: str) -> Schema:
    keys = {
        "key": _reference("key"),
        subject: _value("string", meaning),
        "message": _value("string", "The finding in a sentence."),
        "diff": _list(_TEXT, "The lines of a file that differ: - the stack's, + the node's."),
        "remedy": _explained_choice(
            {kind.value: _REMEDIES[kind] for kind in RemedyKind}, "The kind of its fix."
        ),
        "note": _value("boolean", "Whether it is a note and no problem."),
        "steps": _steps(
            "The steps that fix it, in order; of several cures, those of the first. Empty if the"
            " cure needs a decision, or belongs to another finding."
        ),
    }
    return _list(_object("A problem or a note.", keys), "All problems and notes.")


def _step() -> Schema:
    edit = {
        "kind": _choice(["edit"], "Change a parameter of the inventory."),
        "parameter": _value("string", "Its name in an inventory, also for a typed program."),
        "change": _choice(
            (each.value for each in EditKind), "revert sets the value of the last update."
        ),
        "value": {"description": "The new value for set; else null, also if you must choose it."},
        "instance": _value("string", "The instance of the host; empty for the whole cluster."),
    }
    command = {
        "kind": _choice(["command"], "Run a command."),
        "line": _value("string", "The command line."),
        "instance": _value("string", "Run it as root on this instance's node."),
        "server": _value(
            "string",
            "Run it as root on the database server with this address. If `instance` is empty too,"
            " run it beside Pulumi.",
        ),
    }
    manual = {
        "kind": _choice(["manual"], "Do something by hand."),
        "action": _choice(
            (each.value for each in Action),
            "The kind of work. Only a closing fix has decide, and look for an unknown cause.",
        ),
        "words": _value("string", "What to do."),
        "instance": _value("string", "The instance that it concerns, if any."),
        "server": _value("string", "The address of the database server that it concerns, if any."),
    }
    return {
        "description": "A step that a script can follow instead of reading the message.",
        "oneOf": [
            _object("An edit.", edit),
            _object("A command.", command),
            _object("A manual step.", manual),
        ],
    }


def _member() -> Schema:
    keys = {
        "instance": _value("string", "Its name."),
        "address": _value("string", "Its address for clients."),
        "id": _value("string", "etcd's ID of the member, in decimal."),
        "declared": _value("boolean", "Whether the stack declares it."),
        "listed": _value("boolean", "Whether the cluster lists it."),
        "inspected": _value("boolean", "Whether its node was inspected."),
        "role": _choice(["leader", "voter", "learner", "unstarted", "?"], "Its role in Raft."),
        "zone": _value("string null", "Its zone; only in a cluster with zones."),
        "healthy": _value("boolean", "Whether it is healthy."),
        "health": _value("string", "The word healthy, or the reason why it is not."),
        "version": _value("string", "The version that runs."),
        "raft_index": _value("integer null", "The last committed Raft entry that it knows."),
        "raft_applied": _value("integer null", "The last entry that it has applied."),
        "lag": _value("integer null", "How many entries it is behind the leader."),
        "db_size": _value("integer null", "The size of its database on disk, in bytes."),
        "db_in_use": _value("integer null", "The bytes that a defragmentation would leave."),
        "quota": _value("integer null", "The maximum size of its database, in bytes."),
        "certificate_expires": _time("When the certificate that it serves expires."),
        "findings": _list(_reference("key"), "The keys of its findings, without notes."),
    }
    return _object("A member of etcd.", keys, optional={"zone"})


def _zone() -> Schema:
    keys = {
        "zone": _value("string", "Its name."),
        "voters": _value("integer", "The number of its voters."),
        "healthy_voters": _value("integer", "How many of them are healthy."),
        "may_fail": _value("boolean", "Whether the healthy voters outside it are a quorum."),
    }
    return _object("A zone that has voters.", keys)


def _backup() -> Schema:
    keys = {
        "target": _value("string", "The target's name."),
        "taken": _time("When its newest backup was taken."),
        "verified": _time("When its newest verified backup was taken."),
        "error": _value("string", "The last error."),
        "unknown": _list(_TEXT, "The voters whose backups were not seen."),
    }
    return _object("The backups in one target.", keys)


def _defrag() -> Schema:
    keys = {
        "member": _value("string null", "The member that was defragmented."),
        "finished": _time("When that finished."),
        "reclaimed": _value("integer", "The bytes that it reclaimed."),
    }
    meaning = "The last defragmentation by the timer; null without etcd_defrag."
    return _object(meaning, keys) | {"type": ["object", "null"]}


def _side() -> Schema:
    keys = {
        "members": _list(_TEXT, "The names of its members."),
        "has_quorum": _value("boolean", "Whether it has a quorum."),
        "revision": _value("integer null", "The revision of its data."),
        "steps": _steps("The steps that keep this side."),
    }
    return _object("A side of a split brain.", keys)


def _patroni_member() -> Schema:
    keys = {
        "name": _value("string", "Its name in Patroni."),
        "role": _value("string", "The role that it reports."),
        "state": _value("string", "The state that it reports."),
        "timeline": _value("integer null", "PostgreSQL's timeline."),
        "version": _value("string", "Patroni's version."),
        "paused": _value("boolean", "Whether it is paused."),
        "silent": _value(
            "boolean null",
            "Whether it has missed its renewal. Once one member is found to renew, this is null"
            " for the rest.",
        ),
    }
    return _object("A member of Patroni.", keys)


def _database_server() -> Schema:
    keys = {
        "address": _value("string", "Its address in hosts, or else the one that it advertises."),
        "name": _value("string", "Its name in Patroni."),
        "answers": _value("boolean null", "Whether its machine answers; null if it is not listed."),
        "patroni_runs": _value("boolean null", "Whether its Patroni runs."),
        "role": _value("string", "The role in its key, or else that of its data directory."),
        "state": _value("string", "The state in its key, or else whether PostgreSQL runs."),
        "timeline": _value("integer null", "The latest timeline in its key or in its pg_wal."),
        "position": _value("string", "The end of its WAL, such as 0/5000000."),
        "led_last": _value("boolean", "Whether the keys show that it leads, or led last."),
    }
    return _object("A server that hosts lists, or that the keys mention.", keys)


def _scope() -> Schema:
    keys = {
        "scope": _value("string", "Its name."),
        "prefix": _value("string", "The prefix of its keys."),
        "clients": _list(_TEXT, "Its declared clients of the kind patroni."),
        "leader": _value("string", "The member in its leader key."),
        "has_primary": _value("boolean null", "Whether that leader works; null if uncertain."),
        "paused": _value(
            "boolean", "Whether it is paused; while etcd has no configuration, all its members."
        ),
        **{
            name: _value("boolean", f"Whether its configuration has {name} on.")
            for name in ("failsafe_mode", "synchronous_mode", "standby_cluster")
        },
        **{
            name: _value("number", f"Patroni's {name}, in seconds.")
            for name in ("ttl", "loop_wait", "retry_timeout")
        },
        "members": _list(_patroni_member(), "The members that have a key."),
        "servers": _list(_database_server(), "Its servers; empty while the keys may be outdated."),
    }
    return _object("A scope of Patroni, or a Citus group.", keys)


def _postgres() -> Schema:
    keys = {
        "verdict": _value("string", "The first line of the text on PostgreSQL."),
        "healthy": _value("boolean", "Whether all findings are notes."),
        "stale": _value(
            "boolean",
            "Whether these are the last known keys, which no quorum has confirmed. If so, leader"
            " may name a former primary.",
        ),
        "scopes": _list(_scope(), "The scopes, the most urgent first."),
        "findings": _findings("scope", "The scope that it is about, if any."),
        "fix": _steps(
            "The steps of the closing Fix for PostgreSQL. If there is no problem, they end a"
            " pause, which may be deliberate."
        ),
        "alternative": _steps("The commands that are left if fix is impossible; may lose commits."),
    }
    return _object("PostgreSQL; only if Patroni has keys or is declared.", keys)


def _server() -> Schema:
    keys = {
        "client": _value("string", "The client's name."),
        "address": _value("string", "The server's address."),
        "inspected": _value("boolean", "Whether it has answered."),
        "healthy": _value("boolean", "Whether it has no problem."),
        "running": _value("boolean null", "Whether the program runs; null if none was found."),
        "directory": _value("string", "Where the client's files are."),
        "differs": _list(
            _TEXT,
            "Which of user, password, certificate, CA and endpoints the program does not read as"
            " the stack has them.",
        ),
        "outdated_files": _list(_TEXT, "The paths that an update would write."),
        "certificate_expires": _time("When the certificate that the program reads expires."),
        "unreachable": _list(
            _TEXT, "The serving voters or the proxies that it cannot reach, as host:port."
        )
        | {"type": ["array", "null"]},
    }
    return _object("A client on one of its hosts.", keys)


def _clients() -> Schema:
    keys = {
        "verdict": _value("string", "The first line of the text on clients."),
        "healthy": _value("boolean", "False with a problem, copy-stranded or copy-expiring."),
        "servers": _list(_server(), "One for each client and host; none with --no-ssh."),
        "findings": _findings("client", "The client that it is about."),
    }
    return _object("The files of clients; only if one has hosts or former files.", keys)


def _cluster() -> Schema:
    keys = {
        "cluster": _value("string", "Its name."),
        "verdict": _value("string", "The first line of the text output, without the name."),
        "exit": _value("integer", "The exit status for this cluster."),
        "has_quorum": _value("boolean", "Whether a voter can read through a quorum."),
        "voters": _value("integer", "The number of voters in the cluster's member list."),
        "healthy_voters": _value(
            "integer", "How many of them are healthy; in a split brain, on the largest side."
        ),
        "quorum": _value("integer", "How many voters must agree."),
        "fault_tolerance": _value("integer", "How many more voters may fail before writes stop."),
        "cluster_version": _value("string", "The version that all members have agreed on."),
        "leader": _value("string", "The leader's name; empty without one, or with several."),
        "elections": _list(
            {"type": "number"}, "Seconds since each recent unplanned election, the newest first."
        ),
        "zones": _list(_zone(), "Only in a cluster with zones."),
        "leader_zone": _value("string null", "etcd_leader_zone; only in a cluster with zones."),
        "alarms": _list(_TEXT, "The raised alarms, with their members."),
        "under_way": _list(_TEXT, "The half-done operations, such as upgrade or destroy."),
        "troubles": _list(
            {"enum": [each.value for each in Trouble]},
            "The faults that hold up edits. The alarm NOSPACE is nospace-history.",
        ),
        "backups": _list(_backup(), "One for each backup target."),
        "defrag": _defrag(),
        "members": _list(_member(), "The members that the stack declares or the cluster lists."),
        "findings": _findings("member", "The member that it is about; empty for the cluster."),
        "edits": _list(
            _TEXT, "The lines that fix the findings, as in an inventory, also for a typed program."
        ),
        "fix": _steps("Exactly the steps of the closing Fix; empty if there is nothing to do."),
        "sides": _list(_side(), "Empty except in a split brain."),
        "postgres": _postgres(),
        "clients": _clients(),
    }
    return _object("A cluster.", keys, optional={"zones", "leader_zone", "postgres", "clients"})


def schema() -> Schema:
    """Return the schema of the one object that the command prints."""
    keys = {
        "stack": _value("string", "The stack's name."),
        "exit": _value("integer", "The exit status, which is the highest of all clusters."),
        "clusters": _list(_cluster(), "The clusters of the stack."),
    }
    meanings = {
        each.key: f"{without_links(each.meaning)} Severity: {each.severity.value}."
        for each in catalogue.all_types()
    }
    return {
        "$schema": DRAFT,
        "title": "Output of etcd-cluster status --json",
        **_object(
            "The keys are stable, but a later release may add keys and values. An unknown value is"
            " null or an empty string.",
            keys,
        ),
        "definitions": {"step": _step(), "key": _explained_choice(meanings, "A finding's key.")},
    }
