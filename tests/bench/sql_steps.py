"""CPU time of a continuous query's step, with its commit, output and changelog entry, as the state grows tenfold.

    PYTHONPATH=tests python tests/bench/sql_steps.py [--keys 100000] [--records 100] [--no-changelog] [QUERY ...]

The goal: a step with ten times the state takes at most 1.5 times as long. No cluster is involved."""

from __future__ import annotations

import argparse
import random
import statistics
import tempfile
import time
from pathlib import Path

from support.fakes.sql_changelog import LoggedQuery
from support.fakes.sql_steps import SteppedQuery, plan_of_text
from support.generators.sql_cases import CASES
from support.generators.sql_oracle import START_MS, OracleEvent

GOAL_RATIO = 1.5
STEPS = 15
FILL_RECORDS = 50_000
QUERIES = {
    "aggregate": "SELECT customer, COUNT(*) AS n, SUM(amount) AS total FROM orders GROUP BY customer EMIT CHANGES",
    "window": "SELECT customer, COUNT(*) AS n FROM orders WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY customer EMIT CHANGES",
    "retraction": CASES["retraction"].select,
    "table_join": CASES["table_join"].select,
    "stream_join": "SELECT o.id, o.amount, p.paid FROM orders o LEFT JOIN payments p WITHIN 1 HOUR "
    "GRACE PERIOD 1 MINUTE ON o.id = p.id EMIT CHANGES",
}


def event(topic: str, number: int, time_ms: int) -> OracleEvent:
    key = f"key-{number}"
    values = {
        "orders": {"customer": key, "item": "a", "amount": number % 100},
        "payments": {"paid": 1},
        "customers": {"region": f"r{number % 50}", "credit": 50},
    }
    return OracleEvent(topic, 0, time_ms, key, values[topic])


def cpu_s(query: SteppedQuery, events: list[OracleEvent]) -> float:
    chunks = query.chunks(events)
    started_s = time.process_time()
    query.run_step(chunks)
    query.pipeline.records()
    return time.process_time() - started_s


def measure(select: str, sizes: tuple[int, ...], records: int, kind: type[SteppedQuery]) -> list[float]:
    """The median step in ms for each number of keys. The steps alternate, so that other load affects all sizes."""
    plan = plan_of_text(f"CREATE {'TABLE' if 'GROUP BY' in select else 'STREAM'} result AS {select}")
    topics = [relation.topic for relation in plan.inputs]
    rng = random.Random(1)
    with tempfile.TemporaryDirectory() as folder:
        queries = {keys: kind(plan, Path(folder, str(keys)), file=Path(folder, f"{keys}.db")) for keys in sizes}
        steps_s: dict[int, list[float]] = {keys: [] for keys in sizes}
        for keys, query in queries.items():
            for first in range(0, keys, FILL_RECORDS):
                query.step([event(topics[-1], n, START_MS) for n in range(first, min(first + FILL_RECORDS, keys))])
            while isinstance(query, LoggedQuery) and query.changelog.is_copying:
                query.step()
            query.database.execute("CHECKPOINT")
        for step in range(STEPS):
            for keys, query in queries.items():
                events = [event(topics[n % len(topics)], rng.randrange(keys), START_MS + step) for n in range(records)]
                steps_s[keys].append(cpu_s(query, events))
        for query in queries.values():
            query.database.close()
    return [statistics.median(steps_s[keys]) * 1000 for keys in sizes]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("queries", nargs="*", default=list(QUERIES), metavar="QUERY", help=", ".join(QUERIES))
    parser.add_argument("--keys", type=int, default=100_000, help="keys in the smaller state")
    parser.add_argument("--records", type=int, default=100, help="records in a step")
    parser.add_argument("--no-changelog", action="store_true", help="as for a push query")
    arguments = parser.parse_args()
    kind = SteppedQuery if arguments.no_changelog else LoggedQuery
    for name in arguments.queries:
        small_ms, large_ms = measure(QUERIES[name], (arguments.keys, arguments.keys * 10), arguments.records, kind)
        verdict = "met" if large_ms <= GOAL_RATIO * small_ms else "missed"
        print(f"{name:12} {small_ms:6.1f} ms, tenfold {large_ms:6.1f} ms: {verdict}")


if __name__ == "__main__":
    main()
