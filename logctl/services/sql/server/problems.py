"""Why a query does not run, whether waiting can help, and what the operator should do. Pure."""

from __future__ import annotations

from pathlib import Path
from shlex import quote
from typing import Final, NamedTuple

import duckdb

from logctl.client.consuming.read_errors import LogTruncated, OffsetsGone, TopicCreatedAgain
from logctl.client.producing.transaction_errors import ProducerFenced, TransactionAbortable
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed
from logctl.services.sql.model.definitions import QueryDefinition
from logctl.services.sql.model.duckdb_faults import DuckDbFault
from logctl.services.sql.model.input_history import result_changes
from logctl.services.sql.model.mirrored import restart_command, restart_start
from logctl.services.sql.model.saved_state import needs_state
from logctl.services.sql.model.status import clock_advice, named, skip_advice

GRANT_ADVICE: Final = "grant the SQL service's Kafka user the missing ACL with `acl grant`"
_RETRIED: Final = "the SQL service retries the query automatically"


class QueryFailed(OperationFailed):
    """The query cannot go on with exact results. Without a hint, the advice is to start it anew."""


class StateLost(OperationFailed):
    """The instance has no current state, and cannot recover it. `is_final`: waiting cannot help."""

    def __init__(self, reason: str, *, is_final: bool = True) -> None:
        super().__init__(f"the query's local state is missing or outdated, and {reason}")
        self.is_final = is_final


class QueryProblem(NamedTuple):
    """`is_final`: trying again cannot help."""

    text: str
    advice: str
    is_final: bool = False


def problem_of(error: Exception, query: QueryDefinition, folder: Path, principal: str | None = None) -> QueryProblem:
    """`principal`: of the service, where it is known."""
    if isinstance(error, TransactionAbortable):
        error = error.cause
    if isinstance(error, QueryFailed):
        return QueryProblem(error.message, error.hint or restart_advice(query), is_final=True)
    if isinstance(error, StateLost):
        advice = "if another instance still has the query's state folder, run only that instance, and the query goes on"
        return QueryProblem(
            error.message, f"{advice}; otherwise {restart_advice(query, has_state=False)}", error.is_final
        )
    if isinstance(error, OffsetsGone | LogTruncated | TopicCreatedAgain):
        return QueryProblem(error.message, restart_advice(query), is_final=True)
    if isinstance(error, LogctlError) and error.resource_name == query.changelog_topic:
        hint = clock_advice(query.changelog_topic) if error.kafka_name == "INVALID_TIMESTAMP" else error.hint
        return QueryProblem(f"the query's changelog cannot be written: {error.message}", hint or _RETRIED)
    if isinstance(error, LogctlError):
        return _missing_right(error, query, principal or "PRINCIPAL") or _cluster_problem(error, query)
    first_line = str(error).partition("\n")[0]
    if is_out_of_memory(error):
        advice = "start the SQL service with a larger --memory; the query then continues where it stopped"
        return QueryProblem(f"the query needs more memory than its limit: {first_line}", advice, is_final=True)
    if isinstance(error, OSError | duckdb.IOException | duckdb.FatalException | duckdb.TransactionException):
        advice = (
            f"check the disk and its free space; {_RETRIED}. If the state folder {folder} is damaged, delete the "
            "folder to restore the state from the changelog"
        )
        return QueryProblem(f"the query's local state cannot be used: {first_line}", advice)
    advice = f"read the SQL service's log with `logctl service logs`; to try again, pause and resume query {query.id}"
    problem = f"an unexpected error occurred in the query: {type(error).__name__}: {first_line}"
    return QueryProblem(problem, advice, is_final=True)


def is_out_of_memory(error: Exception) -> bool:
    """Return whether the query ran out of memory, also in a commit, where the error has another class."""
    is_in_commit = DuckDbFault.OUT_OF_MEMORY_IN_COMMIT.found_in(error) is not None
    return is_in_commit or isinstance(error, duckdb.OutOfMemoryException | MemoryError)


def restart_advice(query: QueryDefinition, *, has_state: bool = True) -> str:
    """Return the ways to restart a failed query. The way that keeps the results is first if the other way can change
    them. `has_state`: the query's saved state is not known to be lost."""
    start = restart_start(query, has_moved_offsets=True, has_state=has_state and needs_state(query))
    changes = "".join(f"; {sentence}" for sentence in result_changes(query, {}, query))
    replacing = (
        f"{restart_command(query, 'earliest', named)} "
        f"writes all results again, so first empty topic {query.sink.topic} with "
        f"`topic trim`, and treat the queries that read it alike{changes}"
    )
    if start == "earliest":
        return f"restart the query: {replacing}; --from committed or --from latest would begin its totals at zero"
    keeping = (
        f"{restart_command(query, start, named)} "
        f"keeps the existing results and repeats no record, unless an input topic was "
        "created again without the query's latest offsets"
    )
    ways = (keeping, replacing) if changes or start == "state" else (replacing, keeping)
    return f"restart the query: {'; '.join(ways)}"


def _cluster_problem(error: LogctlError, query: QueryDefinition) -> QueryProblem:
    sink, message = query.sink.topic, error.message
    if error.kafka_name in ("MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE"):
        return QueryProblem(
            f"a result record of the query is larger than topic {sink} accepts",
            f"raise the topic's record size limit with `topic alter {sink} --config max.message.bytes=BYTES`; "
            "no query result is lost",
        )
    if error.kafka_name == "INVALID_TIMESTAMP":
        return QueryProblem(
            f"topic {sink} refuses a query result whose ROWTIME differs from the broker's clock by more than "
            f"message.timestamp.after.max.ms or message.timestamp.before.max.ms allows: {message}",
            f"if the query result that topic {sink} refused has a wrong ROWTIME, {skip_advice(query.id, named)}. "
            "If the ROWTIME is right, raise the topic's timestamp limit: "
            f"`topic alter {sink} --config message.timestamp.after.max.ms=MS` (for a ROWTIME in the past: "
            "message.timestamp.before.max.ms); the query then continues, "
            "but a ROWTIME in the future closes the query's current windows",
        )
    if error.kafka_name == "INVALID_RECORD":
        return QueryProblem(
            f"topic {sink} refuses a result of the query: {message}",
            f"if the query's results have no key, run `topic alter {sink} --config cleanup.policy=delete`",
        )
    if isinstance(error, ProducerFenced):
        return QueryProblem(
            error.message, "the SQL service instance that now runs the query continues from the query's last commit"
        )
    return QueryProblem(message, error.hint or f"check the brokers with `cluster health`; {_RETRIED}")


def _missing_right(error: LogctlError, query: QueryDefinition, principal: str) -> QueryProblem | None:
    """Names the right on the topic that the refusal names; all rights on topics if it names none."""
    on_topics = [(operation, "topic", topic) for operation, topic in query.topic_rights]
    rights = {
        "TOPIC_AUTHORIZATION_FAILED": [right for right in on_topics if right[2] == error.resource_name] or on_topics,
        "GROUP_AUTHORIZATION_FAILED": [("read", "group", query.group_id)],
        "TRANSACTIONAL_ID_AUTHORIZATION_FAILED": [("write", "transactional-id", query.group_id)],
    }.get(error.kafka_name or "")
    if not isinstance(error, AccessDenied) or rights is None:
        return None
    needed = " and ".join(f"{operation.title()} on {kind.replace('-', ' ')} {name}" for operation, kind, name in rights)
    commands = " and ".join(
        f"`acl grant --principal {quote(principal)} --operation {operation} --{kind} {quote(name)}`"
        for operation, kind, name in rights
    )
    advice = f"if the query is meant to have this access, an administrator runs {commands}; {_RETRIED}"
    return QueryProblem(f"the SQL service's Kafka login needs {needed}: {error.message}", advice)
