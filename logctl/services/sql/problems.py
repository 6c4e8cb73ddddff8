"""Why a query does not run, whether waiting can help, and what the operator should do. Pure."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final, NamedTuple

import duckdb

from logctl.client.chunk_reader import OffsetsGone, TopicCreatedAgain
from logctl.client.transaction_errors import ProducerFenced, TransactionAbortable
from logctl.errors import AccessDenied, LogctlError, OperationFailed
from logctl.sql.definitions import QueryDefinition
from logctl.sql.status import skip_advice

GRANT_ADVICE: Final = "grant the SQL service's Kafka user the missing ACL with `logctl acl grant`"
_RETRIED: Final = "the SQL service retries the query automatically"
"""The producer's numbers for the records of a step, which mean nothing to the operator."""
_REFUSED_TOPIC: Final = re.compile(r"([\w.-]+): TOPIC_AUTHORIZATION_FAILED")


class QueryFailed(OperationFailed):
    """The query cannot go on with exact results. Without a hint, the advice is to start it anew."""


class QueryProblem(NamedTuple):
    """`is_final`: trying again cannot help."""

    text: str
    advice: str
    is_final: bool = False


def problem_of(error: Exception, query: QueryDefinition, folder: Path) -> QueryProblem:
    if isinstance(error, TransactionAbortable):
        error = error.cause
    if isinstance(error, QueryFailed):
        return QueryProblem(error.message, error.hint or restart_advice(query), is_final=True)
    if isinstance(error, OffsetsGone | TopicCreatedAgain):
        return QueryProblem(error.message, restart_advice(query), is_final=True)
    if isinstance(error, LogctlError):
        return _cluster_problem(error, query)
    first_line = str(error).partition("\n")[0]
    if is_out_of_memory(error):
        advice = "start the SQL service with a larger --memory; the query then continues where it stopped"
        return QueryProblem(f"the query needs more memory than its limit: {first_line}", advice, is_final=True)
    if isinstance(error, OSError | duckdb.IOException | duckdb.FatalException | duckdb.TransactionException):
        advice = (
            f"check the disk and its free space; {_RETRIED}. If the state folder {folder} is damaged, delete the "
            "folder to rebuild the state"
        )
        return QueryProblem(f"the query's local state cannot be used: {first_line}", advice)
    advice = f"read the SQL service's log with `logctl service logs`; to try again, pause and resume query {query.id}"
    problem = f"an unexpected error occurred in the query: {type(error).__name__}: {first_line}"
    return QueryProblem(problem, advice, is_final=True)


def is_out_of_memory(error: Exception) -> bool:
    """A commit that runs out of memory is a TransactionException."""
    is_in_commit = isinstance(error, duckdb.TransactionException) and "failed to pin block" in str(error)
    return is_in_commit or isinstance(error, duckdb.OutOfMemoryException | MemoryError)


def restart_advice(query: QueryDefinition) -> str:
    return (
        f"restart the query with empty state: `logctl query restart {query.id} --from earliest` "
        "(or --from committed or latest)"
    )


def _cluster_problem(error: LogctlError, query: QueryDefinition) -> QueryProblem:
    sink, message = query.sink.topic, error.message
    rights = {
        "TOPIC_AUTHORIZATION_FAILED": _topic_right(message, query),
        "GROUP_AUTHORIZATION_FAILED": f"Read on group {query.group_id}",
        "TRANSACTIONAL_ID_AUTHORIZATION_FAILED": f"Write on transactional id {query.group_id}",
    }
    if isinstance(error, AccessDenied) and error.kafka_name in rights:
        return QueryProblem(f"the SQL service's Kafka login needs {rights[error.kafka_name]}: {message}", GRANT_ADVICE)
    if error.kafka_name in ("MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE"):
        return QueryProblem(
            f"a result record of the query is larger than topic {sink} accepts",
            f"raise the topic's record size limit with `logctl topic alter {sink} --config max.message.bytes=BYTES`; "
            "no query result is lost",
        )
    if error.kafka_name == "INVALID_TIMESTAMP":
        return QueryProblem(
            f"topic {sink} refuses a query result whose ROWTIME differs from the broker's clock by more than "
            f"message.timestamp.after.max.ms or message.timestamp.before.max.ms allows: {message}",
            f"if the query result that topic {sink} refused has a wrong ROWTIME, {skip_advice(query.id)}. "
            "If the ROWTIME is right, raise the topic's timestamp limit: "
            f"`logctl topic alter {sink} --config message.timestamp.after.max.ms=MS` (for a ROWTIME in the past: "
            "message.timestamp.before.max.ms); the query then continues, "
            "but a ROWTIME in the future closes the query's current windows",
        )
    if error.kafka_name == "INVALID_RECORD":
        return QueryProblem(
            f"topic {sink} refuses a result of the query: {message}",
            f"if the query's results have no key, run `logctl topic alter {sink} --config cleanup.policy=delete`",
        )
    if isinstance(error, ProducerFenced):
        return QueryProblem(
            error.message, "the SQL service instance that now runs the query continues from the query's last commit"
        )
    return QueryProblem(message, error.hint or f"check the brokers with `logctl cluster health`; {_RETRIED}")


def _topic_right(message: str, query: QueryDefinition) -> str:
    """The right on the topic that the refusal names; all rights on topics if it names none."""
    rights = {topic: f"Read on topic {topic}" for topic in query.input_topics}
    rights[query.sink.topic] = f"Write on topic {query.sink.topic}"
    named = _REFUSED_TOPIC.search(message)
    return rights[named[1]] if named and named[1] in rights else " and ".join(rights.values())
