"""Seeded random topics, continuous queries over them, and each query's result as SQLite computes it in one batch.

    events = random_events(seed=1)                 # produce each to its topic and partition, in this order
    declarations()                                 # CREATE STREAM orders ..., and so on
    case = CASES["hopping"]
    case.create("totals")                          # CREATE TABLE totals ... AS SELECT ...
    assert case.result(keys_and_values) == case.expected(events)

`expected` assumes that no partition became idle before its last record, and that all partitions were idle in the end.
That holds if the events are produced before the query starts. Events with `has_late=False` may be produced at any time,
if the table's events come first and no other event overtakes one on another partition."""

from __future__ import annotations

import json
import random
import sqlite3
import zlib
from collections import Counter
from collections.abc import Iterable, Sequence
from contextlib import closing
from typing import Any, NamedTuple

START_MS = 1_700_000_000_000
GRACE_MS = 3000
PARTITIONS = 3
FIELDS = {
    "orders": ("customer", "item", "amount"),
    "payments": ("paid",),
    "customers": ("region", "credit"),
    "cards": ("holder", "points"),
}


class OracleEvent(NamedTuple):
    """`topic`: a key of FIELDS, without the prefix that a test may give the real topic."""

    topic: str
    partition: int
    time_ms: int
    key: str
    value: dict[str, Any] | None

    @property
    def key_bytes(self) -> bytes:
        return self.key.encode()

    @property
    def value_bytes(self) -> bytes | None:
        return None if self.value is None else json.dumps(self.value).encode()


def declarations(topic_prefix: str = "") -> list[str]:
    columns = {
        "STREAM orders": "id VARCHAR KEY, customer VARCHAR, item VARCHAR, amount INT",
        "STREAM payments": "id VARCHAR KEY, paid INT",
        "TABLE cards": "id VARCHAR PRIMARY KEY, holder VARCHAR, points INT",
        "TABLE customers": "id VARCHAR PRIMARY KEY, region VARCHAR, credit INT",
    }
    return [
        f"CREATE {name} ({listed}) WITH (KAFKA_TOPIC='{topic_prefix}{name.split()[1]}', VALUE_FORMAT='JSON');"
        for name, listed in columns.items()
    ]


def random_events(
    seed: int, count: int = 300, *, partitions: int = PARTITIONS, has_late: bool = True, has_tombstones: bool = True
) -> list[OracleEvent]:
    """The table's events come first. Times are multiples of 250 ms, so that many fall on the bounds of windows."""
    rng = random.Random(seed)

    def maybe(value: Any) -> Any:
        return None if rng.random() < 0.1 else value

    events = []
    now_ms = START_MS
    for number in range(count):
        now_ms += rng.choice((0, 250, 250, 500, 1000))
        topic = rng.choice(("orders", "orders", "payments", "customers"))
        behind_ms = rng.randrange(0, 15_000 if has_late else GRACE_MS, 250) if rng.random() < 0.3 else 0
        key, customer = f"o{number // 40}-{rng.randrange(5)}", f"c{rng.randrange(8)}"
        value: dict[str, Any] | None
        if topic == "orders":
            value = {"customer": maybe(customer), "item": rng.choice("abc"), "amount": maybe(rng.randrange(-20, 100))}
        elif topic == "payments":
            value = {"paid": maybe(rng.randrange(100))}
        else:
            key, value = customer, {"region": maybe(rng.choice("nsew")), "credit": maybe(rng.randrange(100))}
            behind_ms *= has_late
        if has_tombstones and rng.random() < (0.2 if topic == "customers" else 0.05):
            value = None
        partition = zlib.crc32(key.encode()) % partitions if topic == "customers" else rng.randrange(partitions)
        events.append(OracleEvent(topic, partition, now_ms - behind_ms, key, value))
    return sorted(events, key=lambda event: event.topic != "customers")


class OracleCase(NamedTuple):
    """A row of the result is the key, the window's start if `is_windowed`, and the values of the `fields`."""

    kind: str
    select: str
    topics: tuple[str, ...]
    fields: tuple[str, ...]
    sqlite: str
    is_windowed: bool = False

    def create(self, name: str, topic: str | None = None) -> str:
        return f"CREATE {self.kind} {name} WITH (KAFKA_TOPIC='{topic or name}') AS {self.select};"

    def expected(self, events: Sequence[OracleEvent], preceding: int = 0) -> Counter[tuple[Any, ...]]:
        """`preceding`: the query had read this many events, all of tables, before the others were produced."""
        with closing(_database(events, preceding)) as database:
            return Counter(map(_rounded, database.execute(self.sqlite)))

    def result(self, records: Iterable[tuple[bytes | None, bytes | None]]) -> Counter[tuple[Any, ...]]:
        """From the keys and values of the sink's topic: all rows of a stream, or the current rows of a table."""
        if self.kind == "TABLE":
            records = [(key, value) for key, value in dict(records).items() if value is not None]
        return Counter(self._row(key, value) for key, value in records)

    def _row(self, key: bytes | None, value: bytes | None) -> tuple[Any, ...]:
        window = ()
        if self.is_windowed:
            key, window = key[:-8], (int.from_bytes(key[-8:], "big"),)
        document = {name.lower(): field for name, field in json.loads(value or b"{}").items()}
        return _rounded((None if key is None else key.decode(), *window, *map(document.get, self.fields)))


def _rounded(row: Sequence[Any]) -> tuple[Any, ...]:
    return tuple(round(value, 9) if isinstance(value, float) else value for value in row)


def _database(events: Sequence[OracleEvent], preceding: int) -> sqlite3.Connection:
    """Each table has p (partition), n (position), t (ROWTIME), seen (stream time), id, deleted and the fields."""
    database = sqlite3.connect(":memory:")
    for topic, fields in FIELDS.items():
        database.execute(f"CREATE TABLE all_{topic} (p, n, t, id, deleted, {', '.join(fields)})")
        database.executemany(
            f"INSERT INTO all_{topic} VALUES ({', '.join('?' * (5 + len(fields)))})",
            [
                (partition, n, time_ms, key, value is None, *map((value or {}).get, fields))
                for n, (event_topic, partition, time_ms, key, value) in enumerate(events)
                if event_topic == topic
            ],
        )
        timed = f"SELECT *, max(t) OVER (PARTITION BY p ORDER BY n) AS seen FROM all_{topic}"
        database.execute(f"CREATE TABLE {topic} AS SELECT * FROM ({timed}) WHERE NOT deleted")
    for table in ("customers", "cards"):
        database.execute(f"DELETE FROM {table} WHERE n NOT IN (SELECT max(n) FROM all_{table} GROUP BY id)")
    since = "max(t) OVER (PARTITION BY id ORDER BY n) AS since"
    database.execute(f"CREATE TABLE versions AS SELECT *, {since} FROM all_customers")
    is_replaced = f"EXISTS (SELECT 1 FROM versions WHERE id = v.id AND n > v.n AND n < {preceding})"
    database.execute(f"CREATE TABLE kept_versions AS SELECT * FROM versions v WHERE NOT {is_replaced}")
    return database


def windows_of(size_ms: int, advance_ms: int, rows: str = "orders") -> str:
    """The rows, once for each window `w` that they were not late for."""
    hops = " UNION ALL ".join(f"SELECT {hop} AS hop" for hop in range(size_ms // advance_ms + 1))
    return (
        f"(SELECT * FROM (SELECT *, (t / {advance_ms} - hop) * {advance_ms} AS w FROM {rows}, ({hops})) "
        f"WHERE t < w + {size_ms} AND seen < w + {size_ms + GRACE_MS})"
    )


_GRACE = "GRACE PERIOD 3 SECONDS"
_ORDERS, _CUSTOMERS = ("orders",), ("customers",)

CASES = {
    "filter": OracleCase(
        "STREAM",
        "SELECT id, item, amount * 2 AS doubled FROM orders WHERE amount > 30 EMIT CHANGES",
        _ORDERS,
        ("item", "doubled"),
        "SELECT id, item, amount * 2 FROM orders WHERE amount > 30",
    ),
    "partition_by": OracleCase(
        "STREAM",
        "SELECT customer, amount FROM orders PARTITION BY customer EMIT CHANGES",
        _ORDERS,
        ("amount",),
        "SELECT customer, amount FROM all_orders",
    ),
    "table_filter": OracleCase(
        "TABLE",
        "SELECT id, region, credit FROM customers WHERE credit >= 40 EMIT CHANGES",
        _CUSTOMERS,
        ("region", "credit"),
        "SELECT id, region, credit FROM customers WHERE credit >= 40",
    ),
    "aggregate": OracleCase(
        "TABLE",
        "SELECT customer, COUNT(*) AS n, COUNT(amount) AS priced, SUM(amount) AS total, MIN(amount) AS lowest, "
        "MAX(amount) AS highest, AVG(amount) AS mean FROM orders WHERE item <> 'c' GROUP BY customer EMIT CHANGES",
        _ORDERS,
        ("n", "priced", "total", "lowest", "highest", "mean"),
        "SELECT customer, count(*), count(amount), total(amount), min(amount), max(amount), coalesce(avg(amount), 0) "
        "FROM orders WHERE item <> 'c' AND customer IS NOT NULL GROUP BY 1",
    ),
    "retraction": OracleCase(
        "TABLE",
        "SELECT region, COUNT(*) AS n, SUM(credit) AS total, AVG(credit) AS mean FROM customers "
        "WHERE credit IS NULL OR credit > 10 GROUP BY region EMIT CHANGES",
        _CUSTOMERS,
        ("n", "total", "mean"),
        "SELECT region, count(c.id), total(c.credit), coalesce(avg(c.credit), 0) "
        "FROM all_customers a LEFT JOIN customers c USING (n, region) "
        "WHERE (a.credit IS NULL OR a.credit > 10) AND region IS NOT NULL GROUP BY 1",
    ),
    "hopping": OracleCase(
        "TABLE",
        "SELECT item, COUNT(*) AS n, MAX(amount) AS highest, WINDOWEND AS ends FROM orders "
        f"WINDOW HOPPING (SIZE 5 SECONDS, ADVANCE BY 2 SECONDS, {_GRACE}) GROUP BY item EMIT CHANGES",
        _ORDERS,
        ("n", "highest", "ends"),
        f"SELECT item, w, count(*), max(amount), w + 5000 FROM {windows_of(5000, 2000)} GROUP BY 1, 2",
        is_windowed=True,
    ),
    "emit_final": OracleCase(
        "TABLE",
        "SELECT item, COUNT(*) AS n, SUM(amount) AS total FROM orders "
        f"WINDOW TUMBLING (SIZE 5 SECONDS, {_GRACE}) GROUP BY item HAVING COUNT(*) > 1 EMIT FINAL",
        _ORDERS,
        ("n", "total"),
        f"SELECT item, w, count(*), total(amount) FROM {windows_of(5000, 5000)} "
        f"WHERE w + 5000 + {GRACE_MS} <= (SELECT max(t) FROM all_orders) GROUP BY 1, 2 HAVING count(*) > 1",
        is_windowed=True,
    ),
}
