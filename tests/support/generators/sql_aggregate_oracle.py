"""Cases for `sql_oracle` with the aggregates that give arrays and maps or keep many values."""

from __future__ import annotations

import json
from typing import Any

from support.generators.sql_oracle import OracleCase


class NestedCase(OracleCase):
    """Compares an array or a map as the JSON text that SQLite writes."""

    def _row(self, key: bytes | None, value: bytes | None) -> tuple[Any, ...]:
        return tuple(
            json.dumps(field, separators=(",", ":"), sort_keys=True) if isinstance(field, list | dict) else field
            for field in super()._row(key, value)
        )


def _case(
    table: str, group: str, columns: dict[str, tuple[str, str]], sqlite_rest: str, having: str = ""
) -> NestedCase:
    """`columns`: by name, the expression in KSQL and in SQLite."""
    select = ", ".join(f"{ksql} AS {name}" for name, (ksql, _) in columns.items())
    return NestedCase(
        "TABLE",
        f"SELECT {group}, {select} FROM {table} GROUP BY {group} {having} EMIT CHANGES",
        (table,),
        tuple(columns),
        f"SELECT g.{group}, {', '.join(sqlite for _, sqlite in columns.values())} {sqlite_rest} {having}",
    )


def _array(query: str) -> str:
    return f"(SELECT json_group_array(v) FROM ({query}))"


_ORDERS = "FROM orders WHERE customer = g.customer"
_PRICED = f"{_ORDERS} AND amount IS NOT NULL"
_FIRST, _LAST = "ORDER BY seen, p, n", "ORDER BY seen DESC, p DESC, n DESC"
_NUMBERED = f"SELECT amount AS v, row_number() OVER ({_FIRST}) AS place {_ORDERS}"
_OF_STREAM = {
    "oldest": ("EARLIEST_BY_OFFSET(amount)", f"(SELECT amount {_PRICED} {_FIRST})"),
    "newest": ("LATEST_BY_OFFSET(amount)", f"(SELECT amount {_PRICED} {_LAST})"),
    "oldest_three": ("EARLIEST_BY_OFFSET(amount, 3)", _array(f"SELECT amount AS v {_PRICED} {_FIRST} LIMIT 3")),
    "newest_nine": (
        "LATEST_BY_OFFSET(amount, 9, false)",
        _array(f"SELECT v FROM ({_NUMBERED} ORDER BY place DESC LIMIT 9) ORDER BY place"),
    ),
    "listed": ("COLLECT_LIST(amount)", _array(f"SELECT amount AS v {_ORDERS} {_FIRST}")),
    "tens": (
        "COLLECT_SET(amount / 10)",
        _array(f"SELECT v / 10 AS v FROM ({_NUMBERED}) GROUP BY 1 ORDER BY min(place)"),
    ),
    "different": ("COUNT_DISTINCT(amount / 5)", "count(DISTINCT amount / 5)"),
    "best": (
        "TOPK(amount / 30, item, 4)",
        "(SELECT json_group_array(json_object('col0', item, 'sort_col', v)) "
        f"FROM (SELECT amount / 30 AS v, item {_PRICED} ORDER BY v DESC, seen, p, n LIMIT 4))",
    ),
    "best_tens": (
        "TOPKDISTINCT(amount / 10, 3)",
        _array(f"SELECT DISTINCT amount / 10 AS v {_PRICED} ORDER BY v DESC LIMIT 3"),
    ),
}

_MEMBERS = "FROM customers WHERE region = g.region"
_VARIANCE = (
    "(1.0 * count(credit) * sum(credit * credit) - sum(credit) * sum(credit)) / count(credit) / (count(credit) - 1)"
)
_OF_TABLE = {
    "listed": ("COLLECT_LIST(credit)", _array(f"SELECT credit AS v {_MEMBERS} {_FIRST}")),
    "counted": (
        "HISTOGRAM(CAST(credit / 50 AS STRING))",
        "(SELECT json_group_object(k, n) "
        f"FROM (SELECT coalesce(credit / 50, 'null') || '' AS k, count(*) AS n {_MEMBERS} GROUP BY k ORDER BY k))",
    ),
    "shared": (
        "ATTR(credit / 50)",
        f"(SELECT iif(count(*) = 1, max(v), NULL) FROM (SELECT DISTINCT credit / 50 AS v {_MEMBERS}))",
    ),
    "variance": ("STDDEV_SAMP(credit)", f"(SELECT coalesce({_VARIANCE}, 0) {_MEMBERS})"),
}

AGGREGATE_CASES = {
    "collecting": _case(
        "orders",
        "customer",
        _OF_STREAM,
        "FROM orders g WHERE customer IS NOT NULL GROUP BY 1",
        "HAVING AVG(amount) > 38",
    ),
    "table_collecting": _case(
        "customers", "region", _OF_TABLE, "FROM all_customers g WHERE region IS NOT NULL GROUP BY 1"
    ),
}
