"""Compacted topics: how large and how dirty they are, and the settings by which they are cleaned."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.compaction.listing import topic_state
from logctl.admin.listings.columns import DETAIL, USEFUL, Column, count, duration, plain, size
from logctl.admin.listings.units import NOT_READ, duration_text, size_text, time_text
from logctl.admin.topics.listing import LISTED, SIZED, sized
from logctl.admin.topics.service_topics import is_service_state
from logctl.common.system import shell_words
from logctl.tui.control.actions import changes, opens
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import read_rows, reasons
from logctl.tui.screens.topics import to_compact
from logctl.tui.view import Detail, ResourceView, field_lines
from logctl.tui.widgets.columns import ALERT, ESSENTIAL, GOOD, MUTED, TableColumn, figure, listed
from logctl.tui.widgets.styled import Line

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

_POLICY: Final = "cleanup.policy"
_NUMBERS: Final = {
    "min.cleanable.dirty.ratio": float,
    "min.compaction.lag.ms": int,
    "max.compaction.lag.ms": int,
    "delete.retention.ms": int,
    "segment.ms": int,
    "segment.bytes": int,
}
"""Settings that decide when a log is cleaned, and how much of it."""
_NO_LIMIT: Final = (1 << 63) - 1
_BYTES: Final = ("size_bytes", "dirty_bytes", "held_bytes")
_FAILURES_SHOWN: Final = 3
_TOPICS_PER_PAGE: Final = 400


def _compacted(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.topics.topics import TopicSelection, list_topics
    from logctl.client.admin.configs import topic_configs

    found = list_topics(session.cluster, TopicSelection(), session.deadline)
    topics = {topic.name: topic for topic in found.topics}
    names, failures = list(topics), dict(found.failures)
    items = []
    for start in range(0, len(names), _TOPICS_PER_PAGE):
        page = names[start : start + _TOPICS_PER_PAGE]
        settings, refused = topic_configs(session.cluster, page, session.deadline, [_POLICY, *_NUMBERS])
        failures.update(refused)
        for name, configs in settings.items():
            values = {entry.name: entry.value for entry in configs}
            if "compact" in (values.get(_POLICY) or ""):
                shape = {"name": name, "partitions": len(topics[name].partitions), "internal": topics[name].internal}
                items.append(shape | _settings(values))
    return ReadItems(items, reasons(failures))


def _settings(values: Mapping[str, str | None]) -> dict[str, Any]:
    found: dict[str, Any] = {_POLICY: values[_POLICY]}
    for name, number in _NUMBERS.items():
        text = values.get(name)
        value = None if text is None else number(text)
        found[name] = None if value == _NO_LIMIT else value
    return found


def _sizes(session: Session, visible: Sequence[str]) -> ReadItems:
    """Sizes and numbers of offsets of the topics in the window."""
    from logctl.admin.topics.sizes import topic_sizes
    from logctl.admin.topics.topics import TopicSelection
    from logctl.client.admin.partition_offsets import edges

    names = [name for name in visible if ":" not in name]
    if not names:
        return ReadItems(())
    found = topic_sizes(session.cluster, TopicSelection(tuple(names), missing_ok=True), session.deadline)
    known = edges(session.cluster, {one.name: range(one.partitions) for one in found.topics}, session.deadline)
    items = []
    for one in found.topics:
        ends, firsts = known.end.of(one.name), known.first.of(one.name)
        spans = [end - first for first, end in zip(firsts, ends, strict=False) if first is not None and end is not None]
        items.append({**sized(one), "offsets": sum(spans) if len(spans) == one.partitions else None})
    return ReadItems(items, reasons(found.failures))


def _status(session: Session, visible: Sequence[str]) -> ReadItems:
    """How dirty the topics in the window are: sums over the replicas, and those that cannot be cleaned."""
    names = [name for name in visible if ":" not in name]
    if not names:
        return ReadItems(())
    found = read_rows(session, "compact status", topics=names, replicas=True)
    by_topic: dict[str, list[Item]] = {}
    for one in found.items:
        by_topic.setdefault(one["topic"], []).append(one)
    return ReadItems([_summary(name, of_topic) for name, of_topic in by_topic.items()], found.errors)


def _summary(name: str, replicas: Sequence[Item]) -> dict[str, Any]:
    """Bytes are those of all replicas."""
    reported = [replica for replica in replicas if replica["dirty_bytes"] is not None]
    size, dirty, held = (sum(replica[field] for replica in reported) for field in _BYTES)
    failures = [f"{one['name']} on broker {one['broker']}: {one['failure']}" for one in replicas if one["failure"]]
    return {
        "name": name,
        "state": topic_state(replicas),
        "uncompacted": None if not reported else (dirty + held) / size if size else 0.0,
        "dirty_bytes": dirty,
        "held_bytes": held,
        "held_by": sorted({replica["held_by"] for replica in replicas if replica["held_by"]}),
        "last_cleaned_ms": max((replica["last_cleaned_ms"] or 0 for replica in replicas), default=0) or None,
        "failures": failures[:_FAILURES_SHOWN],
    }


def _uncompacted(status: Item) -> str | None:
    """Earlier recordings have only the dirty ratio, as text."""
    share = status.get("uncompacted")
    return status.get("dirty") if share is None else f"{share:.0%}"


def _state_style(status: Item) -> str:
    return {"failed": ALERT, "clean": GOOD, "unknown": MUTED}.get(status["state"], "")


def _status_fields(status: Item) -> list[tuple[str, str | Line]]:
    if status.get("uncompacted") is None:
        return [("state", [("this cluster does not report the compaction state", MUTED)])]
    held_by = f" by {', '.join(status['held_by'])}" if status["held_by"] else ""
    return [
        ("state", [(status["state"], _state_style(status))]),
        ("dirty", size_text(status["dirty_bytes"])),
        ("held back", size_text(status["held_bytes"]) + held_by),
        ("last run", time_text(status["last_cleaned_ms"]) or "none reported"),
        *(("failure", [(failure, ALERT)]) for failure in status["failures"]),
    ]


def _setting_fields(item: Item) -> list[tuple[str, str | Line]]:
    ratio, least_ms, most_ms = (item[name] for name in _NUMBERS if name.startswith(("min.", "max.")))
    due = [f"above {ratio:.0%} dirty"] if ratio is not None else []
    due += [f"after {duration_text(most_ms)}"] if most_ms is not None else []
    return [
        ("due", " or ".join(due) + (f", not before {duration_text(least_ms)}" if least_ms else "")),
        ("segments", f"{size_text(item['segment.bytes'])} or {duration_text(item['segment.ms'])}"),
        ("tombstones", "stay " + ("forever" if (kept := item["delete.retention.ms"]) is None else duration_text(kept))),
    ]


COMPACTED: Final = PolledSource("compacted topics", 15.0, _compacted)
STATUS: Final = PolledSource("state of compaction", 5.0, _status, of_window=True)
SIZES: Final = PolledSource("sizes of compacted topics", 10.0, _sizes, of_window=True)


def _to_change(items: Sequence[Item]) -> Mapping[str, Any]:
    offered = {"min.cleanable.dirty.ratio": "Dirty ratio", "max.compaction.lag.ms": "Maximum lag"}
    return {"topic": [item["name"] for item in items], "offered": offered}


class Compaction(ResourceView):
    name = "compaction"
    title = "Compaction"
    actions = (
        opens("compaction.partitions", "Partitions", "partitions", "enter"),
        opens("compaction.configs", "Settings", "configs", "s"),
        opens("compaction.messages", "Records", "messages", "m"),
        changes("compaction.trigger", "Compact now", ("compact", "trigger"), to_compact, "X", review=True),
        changes("compaction.change", "Edit settings", ("config", "set"), _to_change, "e"),
    )

    def sources(self) -> Sequence[PolledSource]:
        return (COMPACTED, SIZES, STATUS)

    def columns(self) -> Sequence[TableColumn]:
        name, partitions = LISTED.columns[:2]
        size, on_disk = SIZED.columns[2:4]
        figures = [size, on_disk._replace(spare=DETAIL), count("OFFSETS", "offsets", spare=USEFUL)]
        return [
            listed(name),
            listed(partitions)._replace(spare=USEFUL),
            *(figure(column, self.store, SIZES.name, missing=NOT_READ) for column in figures),
            figure(plain("STATE", "state", spare=ESSENTIAL), self.store, STATUS.name, _state_style, NOT_READ),
            figure(_UNCOMPACTED, self.store, STATUS.name, missing=NOT_READ),
            *(listed(column)._replace(is_searched=False) for column in _SETTINGS),
        ]

    def detail(self, item: Item, width: int) -> Detail | None:
        status = self.store.item(STATUS.name, item["name"])
        return Detail(
            item["name"], field_lines([*(_status_fields(status) if status else ()), *_setting_fields(item)], width)
        )

    def internal(self, item: Item) -> bool:
        """Earlier recordings lack the field."""
        return bool(item.get("internal", item["name"].startswith("__"))) or is_service_state(item["name"])

    def notice(self) -> str:
        return (
            "no topic is compacted, apart from internal topics; i shows those"
            if self.items()
            else "no topic is compacted"
        )

    def command(self) -> str:
        return shell_words.join(["logctl", "config", "get", "--topics-matching", "*", _POLICY, *_NUMBERS])


_UNCOMPACTED: Final = Column(
    "UNCOMPACTED", _uncompacted, number=True, value=lambda status: status.get("uncompacted"), unit="share"
)
_SETTINGS: Final = (
    plain("POLICY", _POLICY, spare=USEFUL),
    plain("DIRTY-RATIO", "min.cleanable.dirty.ratio", number=True, spare=USEFUL),
    duration("MIN-LAG", "min.compaction.lag.ms", spare=DETAIL),
    duration("MAX-LAG", "max.compaction.lag.ms", spare=USEFUL),
    duration("TOMBSTONES", "delete.retention.ms", spare=USEFUL),
    duration("SEGMENT-AGE", "segment.ms", spare=DETAIL),
    size("SEGMENT-SIZE", "segment.bytes", spare=DETAIL),
)


VIEW = Compaction
