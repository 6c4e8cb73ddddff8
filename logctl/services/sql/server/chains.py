"""Passes progress from the queries that write a topic to the queries that read it. One instance runs them all.

A topic that queries write says little about time: it is silent while its writer lags, and a partition mixes records of
several partitions and writers. So a reader sets a barrier at some moment, and the barrier has passed when

1. each writer has committed the results of all that its inputs held at that moment, for which it sets a barrier of
   its own, and
2. the reader has read up to the end offsets that the topics had after that.

Nothing here is stored. A progress describes committed results, so it stays true when its query fails or moves.

After a barrier, the reader's watermark may rise to the lowest watermark of the writers; an idle writer allows the
settled time. A writer with an outer join or EMIT FINAL subtracts the time for which it holds results, and is not idle
once it has read a record.
"""

from __future__ import annotations

import math
import time
from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from logctl.client.positions import TopicPartition
from logctl.services.sql.model.continuous.event_time import NO_TIME
from logctl.services.sql.model.definitions import QueryDefinition
from logctl.services.sql.model.status import QueryState
from logctl.services.sql.server.problems import QueryProblem

_OBSTACLES: Final = {
    "paused": ("is paused", "run `sql query resume {id}`, or terminate query {id}"),
    "failed": ("has failed", "`sql query describe {id}` shows why query {id} has failed"),
    "waiting": ("is waiting", "`sql query describe {id}` shows why query {id} is waiting"),
}


class WriterProgress(NamedTuple):
    """The query has committed the results of all records that the chain's first topics held at `as_of_s` (monotonic).
    Later results of ordered input are not older than `watermark_ms`. `is_idle`: none is expected."""

    as_of_s: float = -math.inf
    watermark_ms: int = NO_TIME
    is_idle: bool = False


class QueryChains:
    """Shared by all threads. Each entry has one writing thread and is replaced whole, so no lock is needed."""

    def __init__(self) -> None:
        self._queries: Mapping[str, QueryDefinition] = {}
        self._writers: Mapping[str, list[QueryDefinition]] = {}
        """By the id of the reader."""
        self._written_topics: Collection[str] = ()
        self._progress: dict[str, WriterProgress] = {}
        self._states: dict[str, QueryState] = {}
        self._requested_s: dict[str, float] = {}
        """By the id of the reader."""

    def define(self, queries: Mapping[str, QueryDefinition]) -> None:
        """Call this before a new query starts."""
        if queries == self._queries:
            return
        by_sink: dict[str, list[QueryDefinition]] = {}
        for query in queries.values():
            if query.engine == "logctl":
                by_sink.setdefault(query.sink.topic, []).append(query)
        direct = {
            query.id: [writer for topic in query.input_topics for writer in by_sink.get(topic, ())]
            for query in queries.values()
        }
        upstream = {query_id: _upstream_ids(query_id, direct) for query_id in direct}
        # The queries of a cycle would wait for each other forever.
        self._writers = {
            reader: [writer for writer in writers if reader not in upstream[writer.id]]
            for reader, writers in direct.items()
        }
        self._written_topics = {query.sink.topic for query in queries.values()}
        self._queries = dict(queries)
        for entries in (self._progress, self._states, self._requested_s):
            for query_id in entries.copy().keys() - queries.keys():
                del entries[query_id]

    def is_derived(self, topic: str) -> bool:
        """Whether a query of any engine writes the topic."""
        return topic in self._written_topics

    def is_read(self, topic: str) -> bool:
        """Whether a query of any engine reads the topic."""
        return any(topic in query.input_topics for query in self._queries.values())

    def writers(self, reader_id: str, topics: Collection[str]) -> list[QueryDefinition]:
        return [writer for writer in self._writers.get(reader_id, ()) if writer.sink.topic in topics]

    def reader_ids(self, writer_id: str) -> list[str]:
        return [reader for reader, writers in self._writers.items() if any(one.id == writer_id for one in writers)]

    def request(self, reader_id: str, as_of_s: float) -> None:
        self._requested_s[reader_id] = max(as_of_s, self._requested_s.get(reader_id, as_of_s))

    def requested_s(self, writer_id: str) -> float:
        """The latest moment for which a reader needs the query's progress."""
        return max((self._requested_s.get(one, -math.inf) for one in self.reader_ids(writer_id)), default=-math.inf)

    def progress(self, query_id: str) -> WriterProgress:
        return self._progress.get(query_id, WriterProgress())

    def publish(self, query_id: str, progress: WriterProgress) -> None:
        self._progress[query_id] = progress

    def note_state(self, query_id: str, state: QueryState) -> None:
        self._states[query_id] = state

    def obstacle(self, writer: QueryDefinition) -> QueryProblem | None:
        """Why a reader cannot expect the writer's progress."""
        if (found := _OBSTACLES.get(self._states.get(writer.id, "starting"))) is None:
            return None
        text = f"results are delayed: query {writer.id}, which writes the input topic {writer.sink.topic}, {found[0]}"
        return QueryProblem(text, found[1].format(id=writer.id))


def _upstream_ids(query_id: str, writers: Mapping[str, list[QueryDefinition]]) -> set[str]:
    found: set[str] = set()
    pending = [query_id]
    while pending:
        new = {writer.id for writer in writers[pending.pop()]} - found
        found |= new
        pending += new
    return found


class InputBarrier:
    """`ends`: set by the reader, once no writer is pending."""

    def __init__(self, chains: QueryChains, reader_id: str, topics: Collection[str]) -> None:
        self.as_of_s = time.monotonic()
        self.topics = topics
        self.ends: dict[TopicPartition, int] | None = None
        self.writers: list[tuple[QueryDefinition, WriterProgress]] = []
        """As `pending_writers` has last seen them."""
        self._chains = chains
        self._reader_id = reader_id

    def pending_writers(self) -> list[QueryDefinition]:
        """Also asks these writers for their progress."""
        if self.ends is not None:
            return []
        chains = self._chains
        self.writers = [(writer, chains.progress(writer.id)) for writer in chains.writers(self._reader_id, self.topics)]
        pending = [writer for writer, progress in self.writers if progress.as_of_s < self.as_of_s]
        if pending:
            chains.request(self._reader_id, self.as_of_s)
        return pending
