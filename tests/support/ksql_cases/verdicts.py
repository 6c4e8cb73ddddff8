"""Compares the results of a query with those that a case expects."""

import re
from decimal import Decimal

from support.ksql_cases.cases import dumps


def same(actual, wanted):
    """As the suite compares, but decimals by value and not by scale."""
    if isinstance(actual, list) and actual[:1] == ["<unset>"]:
        return wanted is None or same(actual[1], wanted)
    if isinstance(wanted, dict):
        if not isinstance(actual, dict) or len(actual) != len(wanted):
            return False
        names = [k if k in actual else k.upper() for k in wanted]
        return all(n in actual and same(actual[n], v) for n, v in zip(names, wanted.values(), strict=True))
    if isinstance(wanted, list):
        return isinstance(actual, list) and len(actual) == len(wanted) and all(map(same, actual, wanted, strict=False))
    if isinstance(wanted, bool) or isinstance(actual, bool) or wanted is None or actual is None:
        return actual is wanted
    if isinstance(wanted, str):
        if isinstance(actual, Decimal):
            return bool(re.fullmatch(r"-?[\d.]+", wanted)) and Decimal(wanted) == actual
        return actual == wanted
    if isinstance(actual, float):
        return abs(actual - float(wanted)) <= max(1e-6, abs(actual) * 1e-15)
    return isinstance(actual, int | Decimal) and actual == wanted


def window_of(record):
    """What a key holds of its window: the start, and of a session also the end."""
    window = record.get("window", {})
    return [window.get("start"), window["end"] if window.get("type", "").upper() == "SESSION" else None]


def same_key(actual, wanted):
    return same(actual["key"], wanted.get("key")) and window_of(actual) == window_of(wanted)


def same_records(actual, wanted, *, times):
    return len(actual) == len(wanted) and all(
        same_key(a, w)
        and same(a["value"], w["value"])
        and (not times or w.get("timestamp", a["timestamp"]) == a["timestamp"])
        for a, w in zip(actual, wanted, strict=True)
    )


def same_set(actual, wanted):
    left = list(actual)
    for w in wanted:
        found = next((a for a in left if same_key(a, w) and same(a["value"], w["value"])), None)
        if found is None:
            return False
        left.remove(found)
    return not left


def last_values(records):
    last = {dumps([r.get("key"), window_of(r)]): r for r in records}
    return [r for r in last.values() if r["value"] is not None]


def compare(actual, wanted, kind):
    if same_records(actual, wanted, times=True):
        return "right"
    if kind == "TABLE" and same_set(last_values(actual), last_values(wanted)):
        return "same table"
    if same_records(actual, wanted, times=False):
        return "other timestamp"
    return "other order" if kind == "STREAM" and same_set(actual, wanted) else "WRONG"
