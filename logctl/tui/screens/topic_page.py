"""What the pages of a topic share: their tabs, and the summary above each of them."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.units import NOT_READ, count_text, rate_count_text, size_text
from logctl.admin.listings.wording import counted
from logctl.admin.topics.listing import owner_text, topic_owner
from logctl.admin.topics.usage_listing import last_write_text
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import HEALTH, kept
from logctl.tui.view import Page, ResourceView
from logctl.tui.widgets.columns import ALERT, MUTED, STRONG, WARNING
from logctl.tui.widgets.styled import Line, Span

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.topics.figures import FigureMeter
    from logctl.tui.data.store import ReadingStore

FAULTS: Final = {"offline": "offline", "under_min_isr": "under min ISR", "under_replicated": "under-replicated"}
"""The worst first."""
_PAGES: Final = (
    ("Records", "messages"), ("Partitions", "partitions"), ("Groups", "readers"), ("Settings", "configs"),
    ("ACLs", "topic-acls"), ("Clients", "clients"),
)  # fmt: skip


class TopicPage(ResourceView):
    """A view that is a page of `topic`, below the topic's summary. With an empty `topic` it stands alone."""

    topic = ""

    def summary(self) -> Sequence[Line]:
        return topic_summary(self.store, self.topic) if self.topic else ()

    def pages(self) -> Sequence[Page]:
        return topic_pages(self.topic) if self.topic else ()


def topic_pages(topic: str) -> list[Page]:
    return [Page(label, view, topic) for label, view in _PAGES]


def figure_meter(session: Session) -> FigureMeter:
    """The list of topics and each topic's page continue each other's rates."""
    from logctl.admin.records.last_write import last_writes
    from logctl.admin.topics.figures import FigureMeter

    return kept(session, "topic figures", lambda: FigureMeter(last_writes=last_writes))


def summary_source(topic: str) -> PolledSource:
    return PolledSource(f"summary of topic {topic}", 3.0, partial(_read_summary, topic))


def _read_summary(topic: str, session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.changes.snapshot import moves_if_lagging
    from logctl.admin.topics.topics import TopicSelection, list_topics
    from logctl.client.admin.log_dirs import leader_sizes

    cluster, deadline = session.cluster, session.deadline
    found = list_topics(cluster, TopicSelection((topic,)), deadline)
    for error in found.failures.values():
        raise error
    [described] = found.topics
    sizes = leader_sizes(cluster, [(topic, partition.number) for partition in described.partitions], deadline)
    moving = moves_if_lagging(cluster, described.partitions, deadline)
    shape = {
        "topic_id": cluster.topic_ids.get(topic, b"").hex() or None,
        "partitions": len(described.partitions),
        "replication_factor": described.with_moves(moving).replication_factor,
        "is_moving": any(name == topic for name, _ in moving or ()),
        "leader_size_bytes": sum(sizes.values()) if len(sizes) == len(described.partitions) else None,
    }
    figures = figure_meter(session).look(cluster, [topic], deadline)
    tier = {"tier": _read_tier(topic, session)} if any(entry.is_tiered for entry in figures) else {}
    [owner] = _read_owner(topic, session, visible).items
    return ReadItems([{**entry._asdict(), **shape, **tier, **owner} for entry in figures])


def owner_source(topic: str) -> PolledSource:
    return PolledSource(f"owner of topic {topic}", 10.0, partial(_read_owner, topic))


def _read_owner(topic: str, session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.journal.owners import read_owners_briefly

    return ReadItems([{"name": topic, **topic_owner(read_owners_briefly(session), topic)}])


def owner_lines(item: Item | None) -> list[Line]:
    """Return a line with the topic's owner, file and description, or no line."""
    return [[("owner ", MUTED), (owner_text(item), "")]] if item and item.get("owner") else []


def _read_tier(topic: str, session: Session) -> Item | None:
    from logctl.admin.tier.listing import listed_topic
    from logctl.admin.topics.tier_status import tier_status

    tier = tier_status(session.cluster, [topic], session.deadline).topics.get(topic)
    return None if tier is None else listed_topic(tier)


def topic_summary(store: ReadingStore, topic: str) -> list[Line]:
    """Return a line of the reported figures, and a line each for an owner, tiering and faults."""
    source = summary_source(topic).name
    item, faults = store.item(source, topic), topic_faults(store, topic)
    if item is None:
        is_coming = store.reading(source).error is None
        return [[(NOT_READ, MUTED)]] if is_coming else []
    role = STRONG if store.reading(source).error is None else MUTED
    line = [span for figure in _figures(item, role) for span in (*figure, ("  ", ""))]
    tier = [_tier_line(item["tier"], role)] if item.get("tier") else []
    of_faults = [[(f"partitions: {faults_text(faults)}", faults_role(faults))]] if faults else []
    return [line[:-1], *owner_lines(item), *tier, *of_faults]


def _tier_line(tier: Item, role: str) -> Line:
    """Apache Kafka reports no remote bytes, only the offsets that are no longer local."""
    from logctl.admin.tier.listing import limits_text
    from logctl.tui.screens.tiers import TIER_ROLES

    failing = ", ".join(dict.fromkeys(error["task"] for error in tier["errors"]))
    state = f"{failing} failing" if failing else tier["state"]
    local = limits_text(tier["local_retention_ms"], tier["local_retention_bytes"])
    has_bytes, records = tier["remote_bytes"] is not None, tier["remote_only_records"]
    figures: list[tuple[Any, Sequence[Span]]] = [
        (has_bytes, [(size_text(tier["remote_bytes"]), role), (" remote", MUTED)]),
        (not has_bytes and records is not None, [(count_text(records), role), (" remote-only records", MUTED)]),
        (tier["backlog_bytes"], [(size_text(tier["backlog_bytes"]), role), (" backlog", MUTED)]),
        (local, [("local retention ", MUTED), (local or "", role)]),
    ]
    shown = [span for is_shown, spans in figures if is_shown for span in (("  ", ""), *spans)]
    return [("tier ", MUTED), (state, TIER_ROLES.get(tier["state"], role)), *shown]


def _figures(item: Item, role: str) -> list[Sequence[Span]]:
    from logctl.admin.topics.figures import retention_text

    number, noun = counted(item["partitions"], "partition").split()
    retention = retention_text(item)
    label = "" if "compact" in (retention or "") else "keeps "
    moving = [(", moving", role)] if item.get("is_moving") else []
    local = [(" local", MUTED)] if item.get("tier") else []
    figures: list[tuple[Any, Sequence[Span]]] = [
        (number, [(number, role), (f" {noun}", MUTED)]),
        (number, [("RF ", MUTED), (str(item["replication_factor"]), role), *moving]),
        (item["leader_size_bytes"], [(size_text(item["leader_size_bytes"]), role), *local]),
        (item["records"], [(records_text(item), role), (" record" if item["records"] == 1 else " records", MUTED)]),
        (item["records_per_s"], [(rate_count_text(item["records_per_s"]), role)]),
        (retention, [(label, MUTED), (retention or "", role)]),
        (
            item.get("last_write_ms") if item["records_per_s"] == 0 else None,
            [("written ", MUTED), (last_write_text(item), role)],
        ),
    ]
    return [spans for value, spans in figures if value is not None]


def records_text(figures: Item) -> str:
    """Format the record count, as an upper bound for a compacted topic."""
    is_limit = bool(figures["records"]) and "compact" in (figures["cleanup_policy"] or "")
    text = count_text(figures["records"])
    return f"≤{text}" if is_limit else text


def topic_faults(store: ReadingStore, topic: str) -> dict[str, int]:
    """How many partitions have each fault that the health checks find."""
    counts = (store.fact(HEALTH.name, "faulty_topics") or {}).get(topic, {})
    return {name: counts[name] for name in FAULTS if counts.get(name)}


def faults_text(faults: dict[str, int]) -> str:
    return ", ".join(f"{count:,} {FAULTS[name]}" for name, count in faults.items())


def faults_role(faults: dict[str, int]) -> str:
    return "" if not faults else WARNING if [*faults] == ["under_replicated"] else ALERT
