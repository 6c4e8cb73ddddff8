"""Cases for `sql_oracle` with joins. `seen`, a record's stream time, is also its arrival time."""

from __future__ import annotations

import random
import zlib
from collections.abc import Sequence

from support.generators.sql_oracle import GRACE_MS, PARTITIONS, START_MS, OracleCase, OracleEvent, windows_of


def with_cards(events: Sequence[OracleEvent], seed: int) -> list[OracleEvent]:
    """Return the events with changes of the table `cards` between them. A card's id and holder name customers."""
    rng, merged = random.Random(seed), []
    for event in events:
        merged.append(event)
        if rng.random() < 0.3:
            key, holder = f"c{rng.randrange(2, 24)}", rng.choice((None, *(f"c{number}" for number in range(9))))
            value = None if rng.random() < 0.2 else {"holder": holder, "points": rng.randrange(100)}
            partition = zlib.crc32(key.encode()) % PARTITIONS
            merged.append(OracleEvent("cards", partition, START_MS + rng.randrange(60_000), key, value))
    return merged


def _enriched(rows: str = "orders", *, is_as_of: bool = False) -> str:
    """The rows with `region` and `found` from the version of their customer."""
    versions, time = ("versions", "t") if is_as_of else ("kept_versions", "seen")
    version = f"(SELECT max(n) FROM {versions} WHERE id = o.customer AND since <= o.{time})"
    if not is_as_of:
        valid = f"SELECT max(n) FROM {versions} WHERE id = o.customer GROUP BY since"
        version = f"coalesce({version}, (SELECT min(n) FROM versions WHERE NOT deleted AND n IN ({valid})))"
    return f"(SELECT o.*, v.region, NOT v.deleted AS found FROM {rows} o LEFT JOIN versions v ON v.n = {version})"


DATED = [
    f"CREATE {name} ({columns} BIGINT) WITH (KAFKA_TOPIC='{name.split('_')[1]}', VALUE_FORMAT='JSON', "
    f"TIMESTAMP='{columns.split()[-1]}');"
    for name, columns in (
        ("STREAM dated_orders", "id VARCHAR KEY, customer VARCHAR, amount"),
        ("TABLE dated_customers", "id VARCHAR PRIMARY KEY, region VARCHAR, credit"),
    )
]
"""Declarations whose ROWTIME is `amount` and `credit`, so that `t` is only the record's timestamp."""


def with_dates(events: Sequence[OracleEvent], seed: int) -> list[OracleEvent]:
    """Return the events for DATED. An order's time is 20 s old, and a customer's time is 0 to 30 s old."""
    rng, dated = random.Random(seed), []
    for event in events:
        dates = {"amount": event.time_ms - 20_000, "credit": event.time_ms - rng.randrange(0, 30_001, 5000)}
        dated.append(event._replace(value=event.value and event.value | dates))
    return dated


def dated_join(created_ms: int) -> OracleCase:
    """Return the join of DATED in a query that was created at this time."""
    version = f"""SELECT max(n) FROM v WHERE id = o.customer
        AND (since <= o.seen OR (o.t >= {created_ms} AND written <= o.t))"""
    first = (
        "SELECT min(n) FROM v WHERE NOT deleted AND n IN (SELECT max(n) FROM v WHERE id = o.customer GROUP BY since)"
        f" AND o.seen < {created_ms}"
    )
    return OracleCase(
        "STREAM",
        "SELECT o.customer AS customer, amount, credit FROM dated_orders o "
        "LEFT JOIN dated_customers c ON o.customer = c.id EMIT CHANGES",
        _WITH_TABLE,
        ("amount", "credit"),
        f"""WITH o AS (SELECT *, max(iif(deleted, t, amount)) OVER (PARTITION BY p ORDER BY n) AS seen FROM all_orders),
        v AS (SELECT *, max(iif(deleted, t, credit)) OVER by_id AS since, max(t) OVER by_id AS written
            FROM all_customers WINDOW by_id AS (PARTITION BY id ORDER BY n))
        SELECT customer, amount, credit FROM o LEFT JOIN v m ON m.n = coalesce(({version}), ({first}))
        WHERE NOT o.deleted""",
    )


def _pairs(grace_ms: int | None = GRACE_MS) -> str:
    """The tables `pairs`, and `unpaid` and `unordered` with the unmatched rows. None: without GRACE PERIOD."""

    def timed(topic: str, after_ms: int) -> str:
        is_prompt = "true" if grace_ms is None else f"t + {after_ms} < seen"
        due = f"iif({is_prompt}, seen, t + {after_ms + (grace_ms or 0)})"
        return f"SELECT *, {due} AS due, {due} - ({is_prompt}) < {_WATERMARK} AS is_due FROM {topic}"

    first = "CASE WHEN o.seen < p.seen THEN o.t WHEN p.seen < o.seen THEN p.t ELSE max(o.t, p.t) END"
    return f"""WITH o AS ({timed("orders", 5000)}), p AS ({timed("payments", 2000)}),
    pairs AS (SELECT o.id, customer, item, amount, paid, max(o.t, p.t) AS t, max(o.seen, p.seen) AS seen,
            o.n AS o_n, p.n AS p_n, o.seen AS o_seen, p.seen AS p_seen
        FROM o JOIN p ON o.id = p.id AND p.t BETWEEN o.t - 2000 AND o.t + 5000
            AND max(o.seen, p.seen) <= {first} + {86_400_000 if grace_ms is None else 7000 + grace_ms}),
    unpaid AS (SELECT * FROM o WHERE is_due AND n NOT IN (SELECT o_n FROM pairs WHERE p_seen <= o.due)),
    unordered AS (SELECT * FROM p WHERE is_due AND n NOT IN (SELECT p_n FROM pairs WHERE o_seen <= p.due))"""


_GRACE = "GRACE PERIOD 3 SECONDS"
_RANGE = "WITHIN (2 SECONDS, 5 SECONDS)"
_WATERMARK = "(SELECT max(t) FROM (SELECT t FROM all_orders UNION ALL SELECT t FROM all_payments))"
_DELAY_MS = 5000 + GRACE_MS
_LEFT_JOINED = (
    f"(SELECT item, paid, t, seen - {_DELAY_MS} AS seen FROM pairs "
    f"UNION ALL SELECT item, NULL, t, due - {_DELAY_MS} FROM unpaid)"
)
_FULLY_JOINED = (
    "SELECT id, amount, paid FROM pairs UNION ALL SELECT id, amount, NULL FROM unpaid "
    "UNION ALL SELECT id, NULL, paid FROM unordered"
)
_WITH_TABLE, _TWO_STREAMS, _TWO_TABLES = ("orders", "customers"), ("orders", "payments"), ("customers", "cards")

JOIN_CASES = {
    "table_join": OracleCase(
        "STREAM",
        "SELECT o.customer AS customer, o.amount AS amount, c.region AS region FROM orders o "
        "JOIN customers c ON o.customer = c.id EMIT CHANGES",
        _WITH_TABLE,
        ("amount", "region"),
        f"SELECT customer, amount, region FROM {_enriched()} WHERE found",
    ),
    "as_of_join": OracleCase(
        "STREAM",
        "SELECT o.customer AS customer, o.amount AS amount, c.region AS region FROM orders o "
        "ASOF LEFT JOIN customers c ON o.customer = c.id EMIT CHANGES",
        _WITH_TABLE,
        ("amount", "region"),
        f"SELECT customer, amount, region FROM {_enriched(is_as_of=True)}",
    ),
    "table_join_window": OracleCase(
        "TABLE",
        "SELECT c.region AS region, COUNT(*) AS n FROM orders o JOIN customers c ON o.customer = c.id "
        f"WINDOW TUMBLING (SIZE 5 SECONDS, {_GRACE}) GROUP BY c.region EMIT CHANGES",
        _WITH_TABLE,
        ("n",),
        f"SELECT region, w, count(*) FROM {windows_of(5000, 5000, _enriched())} WHERE region IS NOT NULL GROUP BY 1, 2",
        is_windowed=True,
    ),
    "three_inputs": OracleCase(
        "STREAM",
        f"SELECT o.customer, paid, region FROM orders o LEFT JOIN payments p {_RANGE} ON o.id = p.id "
        "JOIN customers c ON c.id = o.customer EMIT CHANGES",
        (*_TWO_STREAMS, "customers"),
        ("paid", "region"),
        f"{_pairs(None)}, joined AS (SELECT customer, paid, seen FROM pairs UNION ALL SELECT customer, NULL, seen "
        f"FROM unpaid) SELECT customer, paid, region FROM {_enriched('joined')} WHERE found",
    ),
    "full_stream_join": OracleCase(
        "STREAM",
        f"SELECT ROWKEY, amount, paid FROM orders o FULL JOIN payments p {_RANGE} {_GRACE} ON o.id = p.id EMIT CHANGES",
        _TWO_STREAMS,
        ("amount", "paid"),
        f"{_pairs()} {_FULLY_JOINED}",
    ),
    "stream_join_window": OracleCase(
        "TABLE",
        f"SELECT item, COUNT(*) AS n, SUM(paid) AS total FROM orders o LEFT JOIN payments p {_RANGE} {_GRACE} "
        f"ON o.id = p.id WINDOW TUMBLING (SIZE 5 SECONDS, {_GRACE}) GROUP BY item EMIT FINAL",
        _TWO_STREAMS,
        ("n", "total"),
        f"{_pairs()} SELECT item, w, count(*), total(paid) FROM {windows_of(5000, 5000, _LEFT_JOINED)} "
        f"WHERE w + 5000 + {GRACE_MS} <= {_WATERMARK} - {_DELAY_MS} GROUP BY 1, 2",
        is_windowed=True,
    ),
    "full_table_join": OracleCase(
        "TABLE",
        "SELECT ROWKEY, credit, points FROM customers c FULL JOIN cards d ON c.id = d.id "
        "WHERE points IS NULL OR points > 10 EMIT CHANGES",
        _TWO_TABLES,
        ("credit", "points"),
        "SELECT id, credit, points FROM (SELECT id FROM customers UNION SELECT id FROM cards) "
        "LEFT JOIN customers USING (id) LEFT JOIN cards USING (id) WHERE points IS NULL OR points > 10",
    ),
    "foreign_key_totals": OracleCase(
        "TABLE",
        "SELECT IFNULL(region, '-') AS region, COUNT(*) AS n, SUM(points) AS total FROM cards d "
        "LEFT JOIN customers c ON d.holder = c.id GROUP BY IFNULL(region, '-') HAVING COUNT(*) > 0 EMIT CHANGES",
        _TWO_TABLES,
        ("n", "total"),
        "SELECT ifnull(region, '-'), count(*), sum(points) FROM cards "
        "LEFT JOIN customers c ON holder = c.id GROUP BY 1",
    ),
}

# For a query of version 1, and on Flink: rows match only if each arrived before the other expired.
FORMER_STREAM_JOIN = JOIN_CASES["full_stream_join"]._replace(
    sqlite=f"""WITH
    o AS (SELECT *, t + 5000 + {GRACE_MS} AS open_until FROM orders WHERE seen <= t + 5000 + {GRACE_MS}),
    p AS (SELECT *, t + 2000 + {GRACE_MS} AS open_until FROM payments WHERE seen <= t + 2000 + {GRACE_MS}),
    pairs AS (SELECT o.id, o.amount, p.paid, o.n AS o_n, p.n AS p_n FROM o JOIN p
        ON o.id = p.id AND p.t BETWEEN o.t - 2000 AND o.t + 5000 AND o.seen <= p.open_until AND p.seen <= o.open_until),
    unpaid AS (SELECT * FROM o WHERE n NOT IN (SELECT o_n FROM pairs) AND open_until < {_WATERMARK}),
    unordered AS (SELECT * FROM p WHERE n NOT IN (SELECT p_n FROM pairs) AND open_until < {_WATERMARK})
    {_FULLY_JOINED}""",
    select="SELECT COALESCE(o.id, p.id) AS id, o.amount AS amount, p.paid AS paid FROM orders o "
    f"FULL JOIN payments p {_RANGE} {_GRACE} ON o.id = p.id PARTITION BY COALESCE(o.id, p.id) EMIT CHANGES",
)
