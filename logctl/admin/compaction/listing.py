"""The compaction of partitions, as front ends list it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, count, moment, plain, size
from logctl.admin.listings.listing import Listing, OfCluster, View

if TYPE_CHECKING:
    from logctl.admin.compaction.compaction import CompactedReplica


class ListedCompaction(TypedDict):
    name: Annotated[str, "TOPIC:PARTITION"]
    topic: str
    partition: int
    broker: Annotated[int, "id of the broker that holds the replica; -1: the partition has no leader"]
    state: Annotated[
        str,
        "compaction state: cleaning, triggered (compaction was requested), due (above min.cleanable.dirty.ratio), "
        "dirty (not due yet), held (cannot be compacted yet), clean, failed, no leader, down, out of sync or "
        "unknown",
    ]
    size_bytes: Annotated[int | None, "size of the replica's log segments; null: not reported"]
    dirty_bytes: Annotated[int | None, "bytes of the replica that can be compacted now; null: not reported"]
    held_bytes: Annotated[int | None, "bytes of the replica that cannot be compacted yet; null: not reported"]
    held_by: Annotated[
        str | None,
        "why part of the replica cannot be compacted yet: active segment, last stable offset or min.compaction.lag.ms",
    ]
    dirty_ratio: Annotated[float | None, "uncompacted share of the cleanable log, from 0 to 1; null: not reported"]
    min_dirty_ratio: Annotated[float | None, "uncompacted share of the log at which compaction starts, from 0 to 1"]
    first_dirty_offset: Annotated[int | None, "first offset that is not compacted yet; null: not reported"]
    end_offset: Annotated[int | None, "the replica's log end offset; null: not reported"]
    last_cleaned_ms: Annotated[int | None, "when the last compaction ended, in ms since 1970; null: unknown"]
    failure: Annotated[str | None, "why the replica cannot be compacted; null: no known failure"]


def _percent(field: str) -> Column:
    def text(item: Mapping[str, Any]) -> str:
        value = item[field]
        is_misleading = field == "dirty_ratio" and item["state"] == "held"
        return "-" if value is None or is_misleading else f"{value:.0%}"

    title = "DIRTY" if field == "dirty_ratio" else "DUE-FROM"
    return Column(title, text, number=True, value=lambda item: item[field], unit="share")


LISTED = Listing(
    "partitions",
    ListedCompaction,
    (
        plain("PARTITION", "name"),
        plain("BROKER", "broker", number=True),
        plain("STATE", "state"),
        size("SIZE", "size_bytes"),
        _percent("dirty_ratio"),
        _percent("min_dirty_ratio"),
        size("DIRTY-SIZE", "dirty_bytes", spare=USEFUL),
        size("HELD", "held_bytes", spare=USEFUL),
        plain("HELD-BY", "held_by", spare=USEFUL),
        count("CLEAN-TO", "first_dirty_offset", spare=DETAIL),
        moment("LAST", "last_cleaned_ms", spare=DETAIL),
        plain("FAILURE", "failure", spare=USEFUL),
        count("END", "end_offset", wide=True),
    ),
    also=OfCluster,
)


ABSENT: Final = ("down", "out of sync")
_STATES: Final = ("failed", "no leader", *ABSENT, "cleaning", "triggered", "due", "unknown", "dirty", "held", "clean")
"""From the most important to the least."""

_TOPIC_COLUMNS: Final = (
    plain("TOPIC", "name"),
    count("PARTITIONS", "partitions", spare=DETAIL),
    Column("STATE", lambda topic: topic["state"] + topic["state_share"], value=lambda topic: topic["state"]),
    size("SIZE", "size_bytes"),
    _percent("dirty_ratio"),
    _percent("min_dirty_ratio")._replace(wide=True),
    size("DIRTY-SIZE", "dirty_bytes", wide=True),
    size("HELD", "held_bytes", wide=True),
    plain("HELD-BY", "held_by", spare=USEFUL),
    moment("LAST", "last_cleaned_ms", wide=True),
)


def topic_state(replicas: Iterable[Mapping[str, Any]]) -> str:
    """Return the most important state among a topic's replicas."""
    states = {replica["state"] for replica in replicas}
    return next((state for state in _STATES if state in states), "unknown")


def by_topic(view: View, leaders: Mapping[tuple[str, int], int]) -> View:
    """Return the view with a row for each topic, the internal topics last. `leaders`: of every partition, also of
    those that no broker has reported."""
    from logctl.admin.compaction.compaction import CompactedReplica

    replicas: dict[str, list[Mapping[str, Any]]] = {}
    for row in view.items:
        replicas.setdefault(row["topic"], []).append(row)
    for place in leaders.keys() - {(row["topic"], row["partition"]) for row in view.items}:
        if place[0] in replicas:
            replicas[place[0]].append(compaction_row(CompactedReplica(place, leaders[place], True, "unknown", None)))
    names = sorted(replicas, key=lambda name: (name.startswith("_"), name))
    topics = [_topic_row(name, replicas[name], leaders) for name in names]
    failure = plain("FAILURE", "failure", prose=True, wide=not any(topic["failure"] for topic in topics))
    overview = view._replace(items=topics, columns=(*_TOPIC_COLUMNS, failure))
    return only_sizes(overview) if view.footnotes else overview


def only_sizes(view: View) -> View:
    """Return the view for a cluster without compaction figures: a plain table omits the columns that are empty."""
    shown = {"TOPIC", "PARTITION", "PARTITIONS", "BROKER", "SIZE", "DUE-FROM"}
    shown |= {"STATE" for row in view.items if row["state"] != "unknown"}
    columns = [column._replace(wide=column.title not in shown) for column in view.columns]
    note = "this cluster reports only the sizes and settings of compacted topics"
    return view._replace(columns=columns, footnotes=[note])


def _topic_row(
    name: str, replicas: Sequence[Mapping[str, Any]], leaders: Mapping[tuple[str, int], int]
) -> dict[str, Any]:
    leading = [row for row in replicas if leaders.get((name, row["partition"])) == row["broker"]]
    state, partitions = topic_state(replicas), len({row["partition"] for row in replicas})
    in_state = len({row["partition"] for row in replicas if row["state"] == state})
    failures = (f"{row['name']} on broker {row['broker']}: {row['failure']}" for row in replicas if row["failure"])

    def known(field: str) -> list[Any]:
        return [row[field] for row in leading if row[field] is not None]

    return {
        "name": name,
        "partitions": partitions,
        "state": state,
        "state_share": f" ({in_state})" if in_state < partitions else "",
        **{
            field: sum(known(field)) if len(known(field)) == partitions else None
            for field in ("size_bytes", "dirty_bytes", "held_bytes")
        },
        **{field: max(known(field), default=None) for field in ("dirty_ratio", "min_dirty_ratio", "last_cleaned_ms")},
        "held_by": sorted(filter(None, set(known("held_by")))),
        "failure": next(failures, None),
    }


def is_settled(view: View) -> bool:
    """Return whether nothing is being cleaned or about to be."""
    return all(item["state"] in ("clean", "held", "dirty", "failed", "no leader", *ABSENT) for item in view.items)


def compaction_row(replica: CompactedReplica) -> ListedCompaction:
    topic, number = replica.place
    return {
        "name": f"{topic}:{number}",
        "topic": topic,
        "partition": number,
        "broker": replica.broker,
        "state": replica.state,
        "size_bytes": replica.size_bytes,
        "dirty_bytes": replica.dirty_bytes,
        "held_bytes": replica.held_bytes,
        "held_by": replica.held_by,
        "dirty_ratio": replica.dirty_ratio,
        "min_dirty_ratio": replica.min_dirty_ratio,
        "first_dirty_offset": replica.first_dirty_offset,
        "end_offset": replica.end_offset,
        "last_cleaned_ms": replica.last_cleaned_ms,
        "failure": replica.failure,
    }
