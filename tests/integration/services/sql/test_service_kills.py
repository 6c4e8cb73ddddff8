"""Every kind of query equals SQLite's batch result, although service and node are killed and the state is lost.

SQL_SEED=7 SQL_ROUNDS=30 gives another and a longer run."""

from __future__ import annotations

import os
import random
from pathlib import Path

import pytest
from support.clusters.node import running_node
from support.clusters.sql_service import PATIENCE_S, SQL_NODE_SETTINGS, SqlServiceProcess, SqlTopics
from support.generators.sql_cases import CASES
from support.generators.sql_join_oracle import with_cards
from support.generators.sql_oracle import PARTITIONS, OracleEvent, declarations, random_events
from support.waiting import wait_until

from logctl.client.deadline import Deadline
from logctl.client.positions import ranges

pytestmark = pytest.mark.timeout(1200)

FAULTS = ("node", "both", "state")
NEVER_IDLE = ("--idle-after", "1h")
"""The oracle has no idle partition before the last record."""


def sink_ends(topics: SqlTopics) -> dict[tuple[str, int], int]:
    """Also of transactions that are still open."""
    with topics.cluster() as cluster:
        cluster.refresh(Deadline(PATIENCE_S), CASES)
        held = ranges(cluster, cluster.leaders, False, Deadline(PATIENCE_S))
    return {partition: found.end for partition, found in held.items()}


def produce_and_wait(topics: SqlTopics, events: list[OracleEvent], rng: random.Random) -> None:
    """Returns when a random number of queries have begun to write, so each query is at another point of its step."""
    before, wanted = sink_ends(topics), rng.randint(1, 8)
    topics.produce(rng.sample(events, len(events) // 3), aborts=True)
    topics.produce(events)
    wait_until(
        lambda: (
            len({topic for (topic, number), end in sink_ends(topics).items() if end > before[topic, number]}) >= wanted
        ),
        f"results of {wanted} queries",
        PATIENCE_S,
    )


def create_queries(topics: SqlTopics) -> None:
    """A stream's joins need the whole table first, so the queries over tables read a copy that keeps changing."""
    topics.admin.create("accounts", PARTITIONS, {})
    statements = [declarations()[-1].replace("customers", "accounts")]
    for name, case in CASES.items():
        statement = case.create(f"`{name}`", name)
        statements.append(statement if "orders" in case.topics else statement.replace(" customers", " accounts"))
    topics.sql(" ".join(statements))


def check_result(topics: SqlTopics, name: str, events: list[OracleEvent]) -> None:
    case = CASES[name]
    expected = case.expected(events, preceding=sum(event.topic == "customers" for event in events))
    read = [event for event in events if event.topic in case.topics]
    done = {"state": "running", "read": len(read), "unreadable": 0}
    if "WINDOW" in case.select or "WITHIN" in case.select:
        done["watermark_ms"] = max(event.time_ms for event in read if event.topic != "customers")
    if case.kind == "STREAM":  # a join's last unmatched rows may follow the last watermark
        done["written"] = expected.total()
    status = topics.wait_for(topics.query(name), **done)
    if name == "table_join":
        assert status.unmatched == sum(event.topic == "orders" and bool(event.value) for event in read) - status.written
    wait_until(lambda: len(topics.records(name)) >= status.written, f"the markers of {name}", PATIENCE_S)
    records = topics.records(name)
    assert (len(records), case.result(records)) == (status.written, expected), name


def test_every_kind_of_query_equals_its_batch_result(tmp_path: Path) -> None:
    seed, rounds = int(os.environ.get("SQL_SEED", "1")), int(os.environ.get("SQL_ROUNDS", len(FAULTS)))
    rng, events = random.Random(seed), with_cards(random_events(seed, 130 * rounds), seed)
    events.sort(key=lambda event: event.topic != "customers")
    table = [event for event in events if event.topic == "customers"]
    changing = [
        [event._replace(topic="accounts") for event in table],
        [event for event in events if event.topic != "customers"],
    ]
    with running_node(tmp_path / "node", SQL_NODE_SETTINGS) as node:
        topics = SqlTopics(node.address)
        topics.produce(table)
        create_queries(topics)
        with SqlServiceProcess(tmp_path / "service", node.address, "--session-timeout", "2m", *NEVER_IDLE) as service:
            for name in (name for name, case in CASES.items() if {"orders", "customers"} <= set(case.topics)):
                topics.wait_for(topics.query(name), read=len(table))  # from now on these joins are live
            for number in range(rounds):
                parts = [part[len(part) * number // rounds : len(part) * (number + 1) // rounds] for part in changing]
                produce_and_wait(topics, [*parts[0], *parts[1]], rng)
                fault, is_last = FAULTS[number % len(FAULTS)], number == rounds - 1
                restarts_service = fault != "node" or is_last
                if restarts_service:
                    service.kill()
                if fault in ("node", "both"):
                    node.kill()
                    node.start()
                if fault == "state":
                    service.lose_state()
                if restarts_service:
                    service.launch(("--idle-after", "100ms") if is_last else ())
            for name in CASES:
                check_result(topics, name, events)
            assert "is rebuilding" in service.log
            service.stop()
