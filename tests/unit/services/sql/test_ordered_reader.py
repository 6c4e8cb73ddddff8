"""Which partitions hold the records of other partitions back, and for how long."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import duckdb
import pytest
from support.fakes.scripted import ScriptedCluster
from support.fakes.scripted_logs import ScriptedLogs
from support.waiting import wait_until

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.consuming.chunk_reader import ChunkReader
from logctl.client.routing import Cluster
from logctl.services.sql.model.continuous import ordered_reader
from logctl.services.sql.model.continuous.event_time import EventTime
from logctl.services.sql.model.continuous.plan import QueryPlan, SqlRelation


@contextmanager
def reading(other_leader: int) -> Iterator[tuple[ordered_reader.OrderedReader, ScriptedCluster]]:
    """Partition 0 has one record, and partition 1 is empty."""
    stream = SqlRelation("T", "STREAM", "t", ())
    with (
        ScriptedCluster(1, topics={"t": [1, other_leader]}) as scripted,
        Client(parse_addresses(scripted.bootstrap)) as client,
        duckdb.connect() as database,
    ):
        ScriptedLogs(scripted).partitions[0].add(b"a")
        EventTime.create_table(database)
        fetcher = ChunkReader(Cluster(client), {("t", 0): (0, None), ("t", 1): (0, None)})
        reader = ordered_reader.OrderedReader(fetcher, QueryPlan(stream, stream, ()), database, None, 1 << 20)
        wait_until(lambda: reader.fetch(0.05), "the record", 30)
        yield reader, scripted


def test_a_partition_at_its_end_holds_nothing_back_and_costs_no_wait() -> None:
    with reading(other_leader=1) as (reader, scripted):
        assert reader.peek().records == 1
        assert [request.max_wait_ms for name, _, request in scripted.brokers[1].asked if name == "Fetch"] == [0]


@pytest.mark.parametrize(("wait_s", "waiting_bytes", "records"), [(3600, 1000, 0), (0, 1000, 1), (3600, 1, 1)])
def test_a_partition_without_a_leader_is_awaited_within_limits(monkeypatch, wait_s, waiting_bytes, records) -> None:
    monkeypatch.setattr(ordered_reader, "_ELECTION_WAIT_S", wait_s)
    monkeypatch.setattr(ordered_reader, "_MAX_WAITING_BYTES", waiting_bytes)
    with reading(other_leader=-1) as (reader, _):
        step = reader.peek()
        assert (step.records, step.offsets) == (records, {("t", 0): records, ("t", 1): 0})
