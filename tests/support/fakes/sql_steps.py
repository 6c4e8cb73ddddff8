"""Runs a continuous query in steps, without a cluster."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from pathlib import Path

import numpy as np
from support.generators.sql_oracle import OracleEvent, declarations

from logctl.services.sql.model.continuous.pipeline import QueryPipeline, StepResult
from logctl.services.sql.model.continuous.plan import QueryPlan
from logctl.services.sql.model.database import open_database
from logctl.services.sql.model.formats.decoding import LATEST_TIME_MS
from logctl.services.sql.model.ksql.parsing import parse_statement
from logctl.services.sql.model.ksql.planning import plan_query
from logctl.services.sql.model.ksql.relations import declared_relation
from logctl.services.sql.model.ksql.rules import QueryRules
from logctl.wire.record_chunk import BinaryColumn, RecordChunk


def plan_of_text(statement: str, declared: Sequence[str] = (), rules: QueryRules | None = None) -> QueryPlan:
    """Over the oracle's streams and table, and the relations that `declared` adds."""
    relations = [declared_relation(parse_statement(text), None) for text in (*declarations(), *declared)]
    return plan_query(parse_statement(statement), {relation.name: relation for relation in relations}, rules)


class SteppedQuery:
    """Gives events their offsets, and runs each step in a transaction. `file`: None keeps the state in memory."""

    def __init__(
        self,
        plan: QueryPlan,
        folder: Path,
        *,
        partitions: int = 1,
        file: Path | None = None,
        created_ms: int = LATEST_TIME_MS,
    ) -> None:
        self._created_ms = created_ms
        self.partitions = [(relation.topic, number) for relation in plan.inputs for number in range(partitions)]
        self.offsets: Counter[tuple[str, int]] = Counter()
        self._plan, self._folder, self._file = plan, folder, file
        self._open()

    def _open(self) -> None:
        self.database = open_database(self._folder, self._file, threads=1)
        self.pipeline = QueryPipeline(self.database, self._plan, None, created_ms=self._created_ms)

    def reopen(self) -> None:
        self.database.close()
        self._open()

    def chunks(self, events: Sequence[OracleEvent]) -> dict[str, list[RecordChunk]]:
        chunks = {}
        for topic in {event.topic for event in events}:
            chosen = [event for event in events if event.topic == topic]
            offsets = []
            for event in chosen:
                offsets.append(self.offsets[topic, event.partition])
                self.offsets[topic, event.partition] += 1
            chunk = RecordChunk(
                np.array([event.partition for event in chosen], np.int32),
                np.array(offsets, np.int64),
                np.array([event.time_ms for event in chosen], np.int64),
                BinaryColumn.from_list([None if event.key is None else event.key_bytes for event in chosen]),
                BinaryColumn.from_list([event.value_bytes for event in chosen]),
            )
            chunks[topic] = [chunk]
        return chunks

    def step(self, events: Sequence[OracleEvent] = (), idle=(), **options) -> StepResult:
        return self.run_step(self.chunks(events), idle, **options)

    def run_step(self, chunks: dict[str, list[RecordChunk]], idle=(), **options) -> StepResult:
        self.database.begin()
        result = self.pipeline.step(chunks, self.partitions, idle, **options)
        self.database.commit()
        return result

    def rows(self, *events: OracleEvent) -> list[tuple]:
        """Run a step and return its output. `last` keeps the step's counts."""
        self.last = self.step(events)
        return self.pipeline.rows()

    def catch_up(self, *events: OracleEvent) -> None:
        """Run a step after which the streams are at their ends, as in a live query."""
        chunks = self.chunks(events)
        self.last = self.run_step(chunks, preceding_offsets=dict(self.offsets))

    def records(self) -> list[tuple[bytes | None, bytes | None]]:
        return [(record.key, record.value) for record in self.pipeline.records()]
