"""What the SQL service reports about each continuous query, and the names under which a query runs. No heavy imports.

The status topic is compacted and has one partition. A record's key is the query's id, and its value is JSON. The
service writes a record when the state changes, and as a heartbeat. It deletes the key when the query is gone.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Final, Literal, NamedTuple, get_args

from logctl import __version__
from logctl.common.advice import Command
from logctl.common.releases import UNKNOWN_OLD_RELEASE

STATUS_TOPIC: Final = "_logctl_sql_status"
ELECTION_GROUP: Final = "logctl-sql"
"""The only member of this group is the instance that runs the queries."""
CHANGELOG_PREFIX: Final = "_logctl_changelog_"
"""Before a query's id. A changelog holds the inputs' data, so an ACL for the prefix `_logctl_sql` must not open it."""
OUTBOX_SUFFIX: Final = "_outbox"
"""Behind the name of a changelog: the topic with the results that the query is about to write."""
CHANGELOG_OPERATIONS: Final = ("create", "read", "write", "describe-configs", "delete")
BROKER_TIME: Final = {"message.timestamp.type": "LogAppendTime"}
"""The setting of the service's own topics: they take records whatever the writer's clock says."""
HEARTBEAT_INTERVAL_MS: Final = 5_000
STALE_AFTER_MS: Final = 30_000
GROUP_PREFIX: Final = "logctl-sql-"
_INHERITS_STATE: Final = "inherits_state"
"""A field of each status record. Release 0.8.0 requires it, and is recognised by it."""
_VERSION: Final = 1

QueryState = Literal["starting", "rebuilding", "running", "waiting", "paused", "failed", "stopped"]
"""`waiting`: an obstacle that may pass, such as a missing right or leader; the service keeps trying. `failed`: the
query cannot go on until an operator acts. `stopped`: the instance has left the query, and another may take it."""


def query_group(query_id: str) -> str:
    """The group that has the query's offsets. The transactional id is the same text."""
    return GROUP_PREFIX + query_id


def query_of_group(group: str) -> str | None:
    """The id of the query that would have this group."""
    query_id = group.removeprefix(GROUP_PREFIX)
    return query_id if query_id.startswith(("CSAS_", "CTAS_", "INSERTQUERY_")) and query_id != group else None


def named(command: Command) -> str:
    """Return the command's words in backticks, without a cluster. A status names commands like this, because the
    service does not know how a reader of the status reaches the cluster."""
    from logctl.common.system.posix_shell import join

    return f"`{join(command.words)}`"


def changelog_grant(principal: str) -> Command:
    """Return the command that gives the service its rights on all changelogs."""
    operations = [word for operation in CHANGELOG_OPERATIONS for word in ("--operation", operation)]
    return Command(t"acl grant --principal {principal} {operations} --topic {CHANGELOG_PREFIX} --pattern prefixed")


def clock_advice(topic: str) -> str:
    """Return the advice for a topic of the service that lacks BROKER_TIME and refuses a timestamp."""
    return (
        "correct the clock of the SQL service's machine, or let the broker set the timestamps: "
        f"`topic alter {topic} --config message.timestamp.type=LogAppendTime`; no query state is lost"
    )


def skip_advice(query_id: str, shown: Callable[[Command], str] = str) -> str:
    """Return how to get past a record with a wrong time. `shown`: `named`, for a status."""
    pause, restart = Command(t"sql query pause {query_id}"), Command(t"sql query restart {query_id} --from latest")
    return f"run {shown(pause)}, then {shown(restart)}, which drops the query's state and skips the unread records"


class QueryStatus(NamedTuple):
    """The counters cover the query's whole life. `first_unreadable`: partition, offset and reason, as text. `problem`
    and `advice` explain the states waiting and failed. `is_state_saved`: the changelog has all committed state, in
    `changelog_bytes`; None if the query has no state or has not run. `changelog_problem` does not stop the query."""

    id: str
    state: QueryState
    instance: str = ""
    updated_ms: int = 0
    records_per_s: float = 0.0
    read: int = 0
    written: int = 0
    late: int = 0
    unreadable: int = 0
    first_unreadable: str | None = None
    failed_rows: int = 0
    state_rows: int = 0
    watermark_ms: int | None = None
    problem: str | None = None
    advice: str | None = None
    is_state_saved: bool | None = None
    changelog_bytes: int | None = None
    changelog_problem: str | None = None
    changelog_advice: str | None = None
    unmatched: int | None = None
    """The records without a partner in a join. None if the query has no join that counts them."""
    ungrouped: int = 0
    """The rows that were skipped because a grouping value was null."""
    mistimed: int = 0
    """The records and results that were left out because the result topic would refuse their time."""
    last_drop_ms: int | None = None
    """When `late`, `unreadable`, `failed_rows` or `mistimed` last rose."""
    caught_up_ms: int | None = None
    """The query has read all records that its tables had at this time (`server/tombstones.py`)."""

    def is_stale(self, now_ms: int) -> bool:
        """Whether no instance looks after the query: its instance has stopped, or the heartbeats have."""
        return self.state == "stopped" or now_ms - self.updated_ms > STALE_AFTER_MS


def status_record(status: QueryStatus) -> tuple[bytes, bytes]:
    """Key and value."""
    fields = {"version": _VERSION, "release": __version__, _INHERITS_STATE: True, **status._asdict()}
    return status.id.encode(), json.dumps(fields).encode()


def release_in_status(value: bytes) -> str:
    """Return the release of the service that wrote a valid status record."""
    fields = json.loads(value)
    return str(fields.get("release") or ("0.8.0" if _INHERITS_STATE in fields else UNKNOWN_OLD_RELEASE))


def parse_status(value: bytes | None) -> QueryStatus | None:
    """None for a tombstone, and for a record that is not a status of this version. Unknown fields are ignored."""
    try:
        fields = json.loads(value or b"")
        if fields["version"] != _VERSION:
            return None
        status = QueryStatus(**{name: fields[name] for name in QueryStatus._fields if name in fields})
    except ValueError, TypeError, KeyError, RecursionError:
        return None
    counts = (status.updated_ms, status.read, status.written, status.late, status.unreadable, status.failed_rows)
    is_valid = (
        status.state in get_args(QueryState)
        and all(isinstance(text, str) for text in (status.id, status.instance))
        and all(isinstance(text, str | None) for text in (status.first_unreadable, status.problem, status.advice))
        and all(isinstance(count, int) for count in (*counts, status.state_rows, status.watermark_ms or 0))
        and all(isinstance(text, str | None) for text in (status.changelog_problem, status.changelog_advice))
        and isinstance(status.is_state_saved, bool | None)
        and isinstance(status.changelog_bytes, int | None)
        and all(isinstance(count, int) for count in (status.ungrouped, status.mistimed))
        and all(isinstance(number, int | None) for number in (status.unmatched, status.last_drop_ms))
        and isinstance(status.records_per_s, int | float)
    )
    return status if is_valid else None
