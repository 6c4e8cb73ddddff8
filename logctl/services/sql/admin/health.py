"""The health check `sql`: continuous queries that do not run or that leave out records, and their causes."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from enum import Enum, auto
from typing import TYPE_CHECKING, Final

from logctl.admin.contexts.session import Session
from logctl.admin.health.causes.evidence import Unexplained
from logctl.admin.health.causes.hooks import GroupAdvice, HealthReader
from logctl.admin.health.causes.model import Cause, cause, read_remedy
from logctl.admin.health.findings import FindingSeverity, HealthFinding, not_permitted
from logctl.admin.listings.units import duration_text
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Cancelled, LogctlError
from logctl.services.sql.admin.queries.drops import drops_text, has_recent_drop, lacks_groups
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, QueryDefinition
from logctl.services.sql.model.status import STALE_AFTER_MS, QueryStatus, query_of_group

if TYPE_CHECKING:
    from logctl.services.sql.admin.queries.reads import QueryCondition

SQL_CHECK: Final = "sql"
_SERVICE: Final = "SQL service"
_DEFINITIONS: Final = "SQL definitions"
_QUERIES_SHOWN: Final = 10


class QueryCode(Enum):
    STOPPED = auto()
    WATERMARK_AHEAD = auto()
    CHANGELOG = auto()
    DROPPING = auto()
    MERGED_UPDATES = auto()
    EXPIRED_RESULTS = auto()


_INCOMPLETE: Final[dict[object, str]] = {
    QueryCode.DROPPING: "drops records",
    QueryCode.MERGED_UPDATES: "merges updates that another query needs",
    QueryCode.EXPIRED_RESULTS: "writes results that expire on arrival",
}


def query_findings(session: Session, view: ClusterView, *, is_named: bool) -> list[HealthFinding] | None:
    """Return the findings. None: the cluster has no definitions that the user may read, and the check is not named."""
    if not (is_named or DEFINITIONS_TOPIC in view.topics):
        return None
    from logctl.services.sql.admin.definitions.rules import unreadable_hint
    from logctl.services.sql.admin.definitions.store import read_definitions
    from logctl.services.sql.admin.queries.reads import expiry_conditions, query_conditions

    try:
        definitions = read_definitions(session.cluster, session.deadline)
        queries = sorted(definitions.queries.values(), key=lambda query: query.id)
        conditions = query_conditions(session, queries)
        conditions |= expiry_conditions(session, queries, conditions)
    except AccessDenied as error:
        right = f"Read on topic {DEFINITIONS_TOPIC}"
        return (
            [not_permitted(SQL_CHECK, _DEFINITIONS, "the SQL query health check", error, right)] if is_named else None
        )
    except Cancelled:
        raise
    except LogctlError as error:
        return [_warning(_DEFINITIONS, f"the SQL query health check could not run: {error.message}", error.hint)]
    now_ms = int(time.time() * 1000)
    return [
        *(
            _warning(
                _DEFINITIONS,
                f"the record with key {key} in topic {DEFINITIONS_TOPIC} cannot be read: {reason}",
                unreadable_hint(key),
            )
            for key, reason in definitions.unreadable.items()
        ),
        *findings_of_queries([(query, conditions[query.id]) for query in queries], now_ms),
    ]


def _warning(subject: str, sentence: str, hint: str | None) -> HealthFinding:
    return HealthFinding(SQL_CHECK, FindingSeverity.WARNING, subject, sentence, hint or "")


def findings_of_queries(queries: Sequence[tuple[QueryDefinition, QueryCondition]], now_ms: int) -> list[HealthFinding]:
    """Pure. A service gets some time to take a new query."""
    findings, unassigned = list(_failover_notes(queries)), []
    for query, condition in queries:
        if condition.awaited_mirror:
            continue
        subject, is_unassigned = f"query {query.id}", condition.state == "unassigned"
        drops_records = condition.state == "running" and condition.is_watermark_ahead
        if is_unassigned and condition.status is None and now_ms - query.created_ms < STALE_AFTER_MS:
            continue
        if is_unassigned and query.engine == "logctl":
            unassigned.append((query, condition))
        elif is_unassigned or condition.state in ("failed", "waiting") or drops_records:
            sentence = condition.problem or f"query {query.id} is in the state '{condition.state}' and gives no reason"
            code = QueryCode.WATERMARK_AHEAD if condition.is_watermark_ahead else QueryCode.STOPPED
            findings.append(_warning(subject, sentence, condition.advice)._replace(code=code))
        elif condition.has_expired_results:
            finding = _warning(subject, condition.problem or "", condition.advice)
            findings.append(finding._replace(code=QueryCode.EXPIRED_RESULTS))
        elif condition.state == "unknown" and query.engine == "flink":
            sentence = f"the state of the SQL query is unknown: {condition.problem}"
            findings.append(HealthFinding(SQL_CHECK, FindingSeverity.INFO, subject, sentence, condition.advice or ""))
        if status := condition.status:
            if status.changelog_problem:
                finding = _warning(subject, status.changelog_problem, status.changelog_advice)
                findings.append(finding._replace(code=QueryCode.CHANGELOG))
            findings += _drop_findings(
                subject, status, now_ms, may_warn=condition.state == "running" and not drops_records
            )
    findings += _merge_findings([query for query, _ in queries])
    if unassigned:
        several = f"{len(unassigned):,} continuous queries are"
        which = f"query {unassigned[0][0].id} is" if len(unassigned) == 1 else several
        findings.append(_warning(_SERVICE, f"{which} not run by any SQL service", unassigned[0][1].advice))
    return findings


def _failover_notes(queries: Sequence[tuple[QueryDefinition, QueryCondition]]) -> Iterator[HealthFinding]:
    """Yield a note for each mirror whose failover some queries wait for."""
    for mirror in sorted({condition.awaited_mirror for _, condition in queries if condition.awaited_mirror}):
        ids = [query.id for query, condition in queries if condition.awaited_mirror == mirror]
        which = f"query {ids[0]} waits" if len(ids) == 1 else f"{len(ids):,} continuous queries wait"
        yield HealthFinding(
            SQL_CHECK, FindingSeverity.INFO, _SERVICE, f"{which} for the failover of mirror {mirror}", ""
        )


def _drop_findings(subject: str, status: QueryStatus, now_ms: int, *, may_warn: bool) -> Iterator[HealthFinding]:
    """Yield a warning while the query drops records, and an info line afterwards."""
    if not (drops := drops_text(status)):
        return
    sentence, hint = f"the query {drops}", f"see {Command(t'sql query describe {status.id}')}"
    if status.last_drop_ms is not None:
        sentence += f", the last {duration_text(max(0, now_ms - status.last_drop_ms))} ago"
    if may_warn and (has_recent_drop(status, now_ms) or lacks_groups(status)):
        yield _warning(subject, sentence, hint)._replace(code=QueryCode.DROPPING)
    else:
        yield HealthFinding(SQL_CHECK, FindingSeverity.INFO, subject, sentence, hint)


def _merge_findings(queries: Sequence[QueryDefinition]) -> Iterator[HealthFinding]:
    """Yield a warning for each query whose merged updates are read as a stream or joined to a stream, also by way of
    other tables. Queries of tables alone reach the same rows with merged updates."""
    from logctl.services.sql.admin.definitions.merged_inputs import MergingWriter, merging_writers

    readers: dict[MergingWriter, list[str]] = {}
    for reader in queries:
        if any(relation.kind == "STREAM" for relation in reader.inputs):
            for writer in merging_writers(queries, reader.input_topics, with_former=False):
                readers.setdefault(writer, []).append(reader.id)
    for writer, ids in readers.items():
        sentence = f"the query {writer.reason}, so the results of {', '.join(ids)} depend on how the records arrive"
        yield _warning(f"query {writer.query_id}", sentence, writer.remedy)._replace(code=QueryCode.MERGED_UPDATES)


def query_causes(unexplained: Unexplained) -> Iterator[Cause]:
    """Pure."""
    listing = read_remedy("list the queries", ["sql", "query", "list"])
    if unsaved := unexplained.take(lambda finding: finding.code is QueryCode.CHANGELOG):
        first, *effects = (f"{finding.subject}: {finding.sentence}" for finding in unsaved)
        which = unsaved[0].subject if len(unsaved) == 1 else f"{len(unsaved):,} continuous queries"
        title = f"The SQL service cannot keep the changelog of {which}"
        hint = unsaved[0].hint
        yield cause(
            "service-problem", "warning", _SERVICE, title, first, hint=hint, effects=effects, remedies=[listing]
        )
    for finding in unexplained.take(lambda finding: finding.code in _INCOMPLETE):
        remedies = [read_remedy("describe the query", ["sql", "query", "describe", finding.name])]
        title, detail = f"Query {finding.name} {_INCOMPLETE[finding.code]}", finding.sentence
        yield cause("query-incomplete", "warning", finding.subject, title, detail, hint=finding.hint, remedies=remedies)
    stopped = unexplained.take(lambda finding: isinstance(finding.code, QueryCode))
    if len(stopped) > _QUERIES_SHOWN:
        first, *effects = (f"{finding.subject}: {finding.sentence}" for finding in stopped)
        title = f"{len(stopped):,} continuous queries have stopped"
        yield cause("query-stopped", "warning", _SERVICE, title, first, effects=effects, remedies=[listing])
        stopped = []
    for finding in stopped:
        query_id = finding.name
        remedies = [read_remedy("describe the query", ["sql", "query", "describe", query_id])]
        event = "drops new records as late" if finding.code is QueryCode.WATERMARK_AHEAD else "has stopped"
        title, detail = f"Query {query_id} {event}", finding.sentence
        yield cause("query-stopped", "warning", finding.subject, title, detail, hint=finding.hint, remedies=remedies)
    for subject, title in (
        (_SERVICE, "No SQL service runs"),
        (_DEFINITIONS, "The cluster's SQL definitions cannot be read"),
    ):
        yield from _joined_cause(unexplained, subject, title)


def _joined_cause(unexplained: Unexplained, subject: str, title: str) -> Iterator[Cause]:
    found = unexplained.take(lambda f: f.check == SQL_CHECK and f.serious and f.subject == subject)
    if found:
        yield cause(
            "service-down" if subject == _SERVICE else "service-problem",
            "warning",
            subject,
            title,
            found[0].sentence,
            hint=found[0].hint,
            effects=[finding.sentence for finding in found[1:]],
            remedies=[read_remedy("list the queries", ["sql", "query", "list"])],
        )


def amend_group_cause(group_cause: Cause, group: str) -> None:
    """Remove the remedy that resets the group of a continuous query: the offsets must match the query's state."""
    if (query_id := query_of_group(group)) is not None:
        kept = [remedy for remedy in group_cause["remedies"] if remedy["change"] not in ("group reset", "record copy")]
        group_cause["remedies"] = [read_remedy("describe the query", ["sql", "query", "describe", query_id]), *kept]
        group_cause["hint"] = (
            f"group {group} holds the offsets of continuous query {query_id}; changing them breaks the query"
        )


HEALTH_READER: Final = HealthReader(query_findings, query_causes)
GROUP_ADVICE: Final = GroupAdvice(amend_group_cause)
