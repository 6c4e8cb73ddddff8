"""The listings of continuous queries."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Final, TypedDict

from logctl.admin.listings.columns import DETAIL, USEFUL, count, frequency, moment, plain, size
from logctl.admin.listings.listing import Listing, Nested, OfCluster
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import count_text, rate_count_text, size_text, time_text


class ListedQuery(TypedDict):
    name: Annotated[str, "the id of the query"]
    sink: Annotated[str, "the stream or table that the query writes to"]
    engine: Annotated[str, "the engine that runs the query: logctl or flink"]
    state: Annotated[
        str,
        "the query's state: starting, rebuilding, running, waiting, pausing, paused, failed, unassigned (no SQL "
        "service or Flink job runs the query) or unknown",
    ]
    lag: Annotated[int | None, "number of offsets in the input topics that the query has not read yet"]
    records_per_s: float | None
    late: Annotated[int | None, "number of records that came after the grace period of their window or join"]
    unreadable: Annotated[
        int | None, "number of the query's input records that did not fit the declared format and columns"
    ]
    failed_rows: Annotated[
        int | None, "number of rows for which an expression of the query failed, plus a table's records without a key"
    ]
    problem: Annotated[str | None, "why the query does not run, or why it drops new records as late"]
    unmatched: Annotated[int | None, "number of stream records that had no partner in the query's joins"]
    ungrouped: Annotated[int | None, "number of rows that were skipped because a GROUP BY value was null"]
    mistimed: Annotated[int | None, "number of records and results that were left out because of a wrong time"]


class ListedQueryPosition(TypedDict):
    topic: str
    partition: int
    offset: Annotated[int, "the next offset that the query reads in the partition"]
    end: int
    lag: int


class DescribedQuery(ListedQuery):
    statement: str
    inputs: list[str]
    sink_topic: str
    group: Annotated[str, "the consumer group that holds the query's committed offsets"]
    instance: Annotated[str | None, "the SQL service instance or Flink job that runs the query"]
    created_ms: int
    reported_ms: Annotated[int | None, "when the SQL service last reported the query's status, in ms since 1970"]
    read: int | None
    written: int | None
    first_unreadable: str | None
    state_rows: int | None
    is_state_saved: Annotated[
        bool | None, "whether the query's state would survive a takeover; null if unknown or if the query has no state"
    ]
    changelog_topic: Annotated[str | None, "the topic in which the SQL service saves the query's state"]
    changelog_bytes: Annotated[int | None, "size of the changelog's records that a restore of the state reads"]
    changelog_problem: Annotated[str | None, "what is wrong with the changelog, and how to fix it"]
    watermark_ms: int | None
    advice: Annotated[str | None, "how to fix the query's problem"]
    positions: list[ListedQueryPosition]
    merges_updates: Annotated[bool, "whether the query was created with 'cache.max.bytes.buffering' above 0"]
    idle_wait_ms: Annotated[int | None, "the 'max.task.idle.ms' with which the query was created"]
    former_rules: Annotated[
        list[str], "where the query, which an earlier release defined, differs from a new definition with the same text"
    ]
    late_advice: Annotated[str | None, "how to avoid late records, if the query has counted any"]
    last_drop_ms: Annotated[int | None, "when late, unreadable, failed_rows or mistimed last rose, in ms since 1970"]


def listed_query(item: Mapping[str, Any]) -> dict[str, Any]:
    return {field: item[field] for field in ListedQuery.__annotations__}


def _changelog_text(item: Mapping[str, Any]) -> str | None:
    if item["is_state_saved"] is None:
        return None
    size = "" if item["changelog_bytes"] is None else f", {size_text(item['changelog_bytes'])}"
    return f"topic {item['changelog_topic']}{size}, {'complete' if item['is_state_saved'] else 'incomplete'}"


def _headline(item: Mapping[str, Any]) -> str:
    runner = f" on {item['instance']}" if item["instance"] else ""
    lines = [f"{item['name']}: {item['state']}{runner}, engine {item['engine']}"]
    lines += [f"    {line.expandtabs(4)}" for line in item["statement"].splitlines()]
    lines.append(f"  reads {' and '.join(item['inputs'])}, writes {item['sink']} (topic {item['sink_topic']})")
    if item["read"] is not None:
        figures = (("read", "read"), ("written", "written"), ("late", "late"), ("unreadable", "unreadable"))
        counts = ", ".join(f"{count_text(item[field])} {word}" for field, word in figures)
        rate = "" if item["records_per_s"] is None else f"; now {rate_count_text(item['records_per_s'])}"
        lines.append(f"  records: {counts}{rate}")
        if item["unmatched"] is not None:
            lines.append(f"  records without a join partner: {count_text(item['unmatched'])}")
        held, failed = count_text(item["state_rows"]), count_text(item["failed_rows"])
        lines.append(f"  failed rows (a SQL expression failed, or a table's record had no key): {failed}")
        lines.append(f"  rows in the query's state: {held}")
    details = {
        "rows skipped for a null GROUP BY value": item["ungrouped"] and count_text(item["ungrouped"]),
        "records left out for a wrong time": item["mistimed"] and count_text(item["mistimed"]),
        "last dropped record": time_text(item["last_drop_ms"]),
        "updates": "merged, as cache.max.bytes.buffering asked" if item["merges_updates"] else None,
        "max.task.idle.ms": None if item["idle_wait_ms"] is None else str(item["idle_wait_ms"]),
        "changelog": _changelog_text(item),
        "changelog problem": item["changelog_problem"],
        "watermark": time_text(item["watermark_ms"]),
        "first unreadable record": item["first_unreadable"],
        "late records": item["late_advice"],
        "problem": item["problem"],
        "advice": item["advice"],
    }
    lines += [f"  {title}: {text}" for title, text in details.items() if text]
    if item["former_rules"]:
        lines.append("  an earlier release defined the query, which keeps these rules until it is created again:")
        lines += [f"    {sentence}" for sentence in item["former_rules"]]
    return "".join(f"{neutral(line)}\n" for line in lines)


_LATER_COUNTS: Final = (count("UNGROUPED", "ungrouped", spare=DETAIL), count("MISTIMED", "mistimed", spare=DETAIL))
QUERIES: Final = Listing(
    "queries",
    ListedQuery,
    (
        plain("ID", "name"),
        plain("SINK", "sink", spare=USEFUL),
        plain("STATE", "state"),
        count("LAG", "lag"),
        frequency("RATE", "records_per_s"),
        count("LATE", "late"),
        count("UNREADABLE", "unreadable"),
        count("FAILED-ROWS", "failed_rows", spare=DETAIL),
        plain("ENGINE", "engine", spare=DETAIL),
        plain("PROBLEM", "problem", prose=True),
        count("UNMATCHED", "unmatched"),
        *_LATER_COUNTS,
    ),
    also=OfCluster,
)
DESCRIBED_QUERIES: Final = Listing(
    "queries",
    DescribedQuery,
    (
        plain("TOPIC", "topic"),
        plain("PARTITION", "partition", number=True),
        plain("OFFSET", "offset", number=True),
        plain("END", "end", number=True),
        count("LAG", "lag"),
    ),
    Nested(
        "positions",
        "QUERY",
        _headline,
        (
            *(
                column
                for column in QUERIES.columns
                if column.title not in ("ID", "LAG", "UNMATCHED", "UNGROUPED", "MISTIMED")
            ),
            count("TOTAL-LAG", "lag"),
            count("READ", "read"),
            count("WRITTEN", "written"),
            count("STATE-ROWS", "state_rows"),
            plain("FIRST-UNREADABLE", "first_unreadable"),
            moment("WATERMARK", "watermark_ms"),
            moment("CREATED", "created_ms"),
            moment("REPORTED", "reported_ms"),
            plain("INPUTS", "inputs"),
            plain("SINK-TOPIC", "sink_topic"),
            plain("GROUP", "group"),
            plain("INSTANCE", "instance"),
            plain("ADVICE", "advice"),
            plain("STATEMENT", "statement"),
            plain("FORMER-RULES", "former_rules"),
            count("UNMATCHED", "unmatched"),
            plain("STATE-SAVED", "is_state_saved"),
            plain("CHANGELOG-TOPIC", "changelog_topic"),
            size("CHANGELOG-SIZE", "changelog_bytes"),
            plain("CHANGELOG-PROBLEM", "changelog_problem"),
            plain("LATE-ADVICE", "late_advice"),
            *_LATER_COUNTS,
            moment("LAST-DROP", "last_drop_ms"),
            plain("MERGES-UPDATES", "merges_updates"),
            plain("IDLE-WAIT-MS", "idle_wait_ms", number=True),
        ),
    ),
    OfCluster,
)
