"""Whether a stream or table has the results of all records that its writers' inputs held when a pull query began.

A running query is nearly always a little behind, so it gets a moment to reach the end offsets of that time. In a chain,
each query's end offsets are taken after its own writers have reached theirs.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.listings.wording import counted
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import TopicPartition, list_offsets
from logctl.common.advice import Command
from logctl.common.errors import Cancelled, LogctlError, OperationFailed
from logctl.services.sql.admin.answer import GapNotice, OutdatedRelation, SqlOptions
from logctl.services.sql.admin.queries.drops import dropped_count, drops_text, with_committed_counts
from logctl.services.sql.admin.queries.positions import QueryPosition, checkpoint_text, query_positions
from logctl.services.sql.admin.queries.reads import QueryCondition, query_conditions
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.definitions import QueryDefinition
from logctl.services.sql.model.status import QueryStatus
from logctl.wire.special_timestamps import LATEST

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

CATCH_UP_S: Final = 3.0
"""For all writers of one statement together."""
_CHECKPOINT_S: Final = 2.0
_ADVANCING: Final = ("running", "starting")


class _WriterProblem(NamedTuple):
    """`words`: the end of a sentence about a query. `is_complete`: the query has written the results of all records."""

    words: str
    is_complete: bool


class WriterChecks:
    """The checks of one statement. Each query is examined once."""

    def __init__(self, session: Session, options: SqlOptions) -> None:
        self._session = session
        self._options = options
        self._patience: Deadline | None = None
        self._derived_topics: set[str] = set()
        self._problems: dict[str, _WriterProblem | None] = {}
        self._statuses: dict[str, QueryStatus] = {}

    def notices(self, relation: SqlRelation, queries: Sequence[QueryDefinition]) -> list[str]:
        """Return a notice for each of the upstream queries that is behind, does not run or has dropped records. Call
        this before the relation's end offsets are fixed. A strict query raises OutdatedRelation if results may be
        outstanding, and OperationFailed for dropped records. Raises Cancelled."""
        self._derived_topics |= {query.sink.topic for query in queries if query.engine == "logctl"}
        unexamined = [query for query in queries if query.id not in self._problems]
        conditions = query_conditions(self._session.renewed(), unexamined)
        self._problems |= {query.id: self._problem(query, conditions[query.id]) for query in unexamined}
        self._statuses |= {query.id: self._status(query, conditions[query.id]) for query in unexamined}
        notices, outdated = [], {}
        for query in queries:
            role = "its query" if query.sink.topic == relation.topic else "the upstream query"
            advice = f"see {Command(t'sql query describe {query.id}')}"
            if problem := self._problems[query.id]:
                effect = "may get no new results" if problem.is_complete else "may be out of date"
                notice = f"{relation.kind.lower()} {relation.name} {effect}: {role} {query.id} {problem.words}"
                if self._options.strict and not problem.is_complete:
                    outdated[notice] = advice
                notices.append((str if problem.is_complete else GapNotice)(f"{notice}; {advice}"))
            if drops := drops_text(self._statuses[query.id]):
                notice = f"{relation.kind.lower()} {relation.name} may be incomplete: {role} {query.id} {drops}"
                count = dropped_count(self._statuses[query.id])
                is_gap = count > self._options.max_dropped and not self._options.is_playbook_check
                advice += f"; --max-dropped {count} accepts that" if is_gap else ""
                if self._options.strict and is_gap:
                    raise OperationFailed(notice, advice)
                notices.append((GapNotice if is_gap else str)(f"{notice}; {advice}"))
        if outdated:
            raise OutdatedRelation("; ".join(outdated), next(iter(outdated.values())))
        return notices

    def _status(self, query: QueryDefinition, condition: QueryCondition) -> QueryStatus:
        """Return the query's last status, with the counts of its checkpoint if that is readable."""
        status = condition.status or QueryStatus(query.id, "starting")
        try:
            deadline = self._session.renewed().deadline.at_most(_CHECKPOINT_S)
            return with_committed_counts(status, checkpoint_text(self._session.cluster, query, deadline))
        except Cancelled:
            raise
        except LogctlError:
            return status

    def _problem(self, query: QueryDefinition, condition: QueryCondition) -> _WriterProblem | None:
        """Return None if the query runs and is up to date. The lag of a failed query proves nothing: one of its topics
        may have been created again."""
        may_advance = condition.state in (*_ADVANCING, "unknown") and not query.is_paused
        try:
            lag = self._lag(query, waits=may_advance)
            figure = "an unknown lag" if lag is None else f"a lag of {counted(lag, 'record')}"
        except Cancelled:
            raise
        except LogctlError as error:
            lag, figure = None, f"an unknown lag ({error.message})"
        if lag == 0 and may_advance:
            return None
        state = "paused" if query.is_paused and condition.state == "unknown" else condition.state
        words = {"failed": "has failed", "unknown": "is in an unknown state"}.get(state, f"is {state}")
        words = "is behind" if state == "running" and lag else words
        reason = f" ({condition.problem})" if condition.problem else ""
        return _WriterProblem(f"{words}{reason}, with {figure}", is_complete=lag == 0 and state != "failed")

    def _lag(self, query: QueryDefinition, *, waits: bool) -> int | None:
        """Return how many of the records that the inputs hold now are still unread after the wait."""
        self._patience = patience = self._patience or Deadline(CATCH_UP_S, whole=self._session.deadline)
        backoff, ends = Backoff(), self._derived_ends(query)
        while (positions := self._positions(query)) is not None:
            lag = 0
            for position in positions:
                end = ends.setdefault((position.topic, position.partition), position.end)
                lag += min(position.lag + max(0, end - position.end), max(0, end - position.offset))
            if not (lag and waits) or patience.expired:
                return lag
            if self._options.cancelled and self._options.cancelled.is_set():
                raise Cancelled("the query was cancelled")
            backoff.pause(patience)
        return None

    def _derived_ends(self, query: QueryDefinition) -> dict[TopicPartition, int]:
        """Return the high watermarks of the inputs that queries write. A writer's offsets can show a commit a moment
        before its results become readable."""
        cluster, deadline = self._session.cluster, self._session.renewed().deadline
        if not (names := [name for name in query.input_topics if name in self._derived_topics]):
            return {}
        topics = cluster.refresh(deadline, names).topics
        partitions = [(topic.name, number) for topic in topics for number in range(len(topic.partitions))]
        return list_offsets(cluster, dict.fromkeys(partitions, LATEST), False, deadline)

    def _positions(self, query: QueryDefinition) -> list[QueryPosition] | None:
        return query_positions(self._session.cluster, [query], self._session.renewed().deadline).get(query.id)
