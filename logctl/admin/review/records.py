"""The checks of what topics hold, and of how they are used. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from statistics import median
from typing import Final

from logctl.admin.changes.config_values import is_true
from logctl.admin.health.causes.expiring_offsets import expiring_offsets
from logctl.admin.health.causes.losing_groups import expiry_cause
from logctl.admin.health.causes.model import LEVELS, Cause, Remedy, change_remedy, positional, read_remedy
from logctl.admin.health.causes.settings import size_setting
from logctl.admin.listings.units import size_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.review.facts import DAY_MS, IDLE_DAYS, ReviewFacts
from logctl.admin.review.findings import DEFAULTS, TOPICS, ReviewFinding, finding
from logctl.admin.review.remedies import set_on_brokers, set_on_topics
from logctl.admin.review.replication import setting_evidence
from logctl.admin.topics.service_topics import reserved_content
from logctl.client.admin.configs import HELD_RETENTION
from logctl.tier.names import TOPIC_SWITCH

SKEWED_BYTES: Final = 64 << 20
SKEW: Final = 3
_NO_LIMIT: Final = 1 << 62
_LEAST_LIMIT_BYTES: Final = 1 << 30
_LARGE_SHARE: Final = 0.1
_GROWING_MS: Final = 7 * DAY_MS


def skewed_partitions(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    topics = (name for name, topic in facts.view.topics.items() if not topic.internal and name in facts.sizes)
    skewed = {name: found for name in topics if (found := _skew(facts.sizes[name]))}
    if names := sorted(skewed, key=lambda name: -skewed[name]["size_bytes"]):
        number, size_bytes, median_bytes = skewed[names[0]].values()
        sizes = f"holds {size_text(size_bytes)}, and a typical other partition {size_text(median_bytes)}"
        yield finding(
            "info",
            TOPICS,
            f"{counted(len(names), 'topic')} with skewed partitions",
            f"{names[0]}:{number} {sizes}" + (f"; also {join_names(names[1:], 2)}" if names[1:] else ""),
            "a frequent key fills one partition, and limits its consumer; only the producers can choose other keys",
            names,
            [read_remedy("show the hottest keys", ["topic", "stats", *positional(names[0])])],
            largest=skewed,
        )


def _skew(sizes: Mapping[int, int]) -> dict[str, int] | None:
    """Return the largest partition if it is far larger than the others. Several large partitions before all small
    ones are the old partitions of a topic that was given more."""
    largest = max(sizes, key=sizes.__getitem__)
    if len(sizes) < 2 or sizes[largest] < SKEWED_BYTES:
        return None
    typical = round(median(size for number, size in sizes.items() if number != largest))
    large = sorted(number for number, size in sizes.items() if size > SKEW * typical)
    if not large or (len(large) > 1 and large[-1] == len(large) - 1):
        return None
    return {"partition": largest, "size_bytes": sizes[largest], "median_bytes": typical}


def unlimited_growth(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield the topics that are written and never lose a record. A topic that asks for that may be an archive, and is
    a note until it holds a tenth of the smallest volume."""
    growing = (topic for topic in facts.topic_settings if _has_no_limit(facts, topic) and _grows(facts, topic))
    volumes = [entry.total_bytes for entries in facts.view.log_dirs.values() for entry in entries if entry.total_bytes]
    for source, names in facts.by_source(growing, "retention.ms"):
        sizes = {topic: sum(facts.sizes[topic].values()) for topic in names if topic in facts.sizes}
        topics = sorted(names, key=lambda topic: -sizes.get(topic, 0))
        is_large = bool(volumes) and max(sizes.values(), default=0) > _LARGE_SHARE * min(volumes)
        held = f", with {size_text(sum(sizes.values()))} so far" if sizes else ""
        yield finding(
            "warning" if source == DEFAULTS or is_large else "info",
            source,
            f"{counted(len(topics), 'topic')} growing without a limit",
            setting_evidence(source, "unlimited retention", topics) + held,
            "set retention.ms or retention.bytes, or mute this finding for an archive",
            topics,
            _size_limits(facts, source, topics) if len(sizes) == len(topics) else (),
            sizes_bytes=sizes,
        )


def _has_no_limit(facts: ReviewFacts, topic: str) -> bool:
    """Return whether nothing deletes the topic's records from the disks. Kafka Streams trims its repartition topics."""
    values = facts.topic_settings[topic].values
    if values.get("cleanup.policy") != "delete" or values.get("retention.ms") in (None, HELD_RETENTION):
        return False
    prefixes = ("", "local.") if _is_tiered(facts, topic) else ("",)
    limits = (facts.number(topic, f"{prefix}retention.{unit}") for prefix in prefixes for unit in ("ms", "bytes"))
    if any(limit is not None and 0 <= limit < _NO_LIMIT for limit in limits):
        return False
    return not (facts.view.topics[topic].internal or topic.endswith("-repartition") or reserved_content(topic))


def _grows(facts: ReviewFacts, topic: str) -> bool:
    """Return whether the topic was written lately, or may have been."""
    now_ms = facts.evidence.now_ms
    return now_ms - facts.last_writes_ms.get(topic, now_ms) < _GROWING_MS


def _is_tiered(facts: ReviewFacts, topic: str) -> bool:
    return is_true(facts.topic_settings[topic].values.get(TOPIC_SWITCH))


def _size_limits(facts: ReviewFacts, source: str, topics: list[str]) -> Iterator[Remedy]:
    """Yield the commands for limits that delete no record today: about twice the largest partition that each reaches.
    The remote size of a tiered topic is unknown, so no limit of its whole size may reach it."""

    def limit(reached: Iterable[str]) -> str:
        return size_setting(_LEAST_LIMIT_BYTES + 2 * max(max(facts.sizes[topic].values()) for topic in reached))

    inherit = all("retention.bytes" not in facts.topic_settings[topic].overrides for topic in topics)
    has_tiers = any(_is_tiered(facts, topic) for topic in facts.topic_settings)
    if source == DEFAULTS and inherit and facts.sees_all_topics and not has_tiers:
        yield from set_on_brokers(facts, "log.retention.bytes", limit(facts.sizes))
        return
    for setting, is_tiered in (("retention.bytes", False), ("local.retention.bytes", True)):
        if names := [topic for topic in topics if _is_tiered(facts, topic) == is_tiered]:
            yield set_on_topics(names, setting, limit(names))


def idle_topics(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    caution = "ask the owners first: readers without a group leave no trace, and producers choose the timestamps"
    if idle := sorted(facts.idle_topics):
        yield finding(
            "info",
            TOPICS,
            f"{counted(len(idle), 'topic')} unused for {IDLE_DAYS} days",
            f"no write, commit or running group in {join_names(idle)}",
            caution,
            idle,
            [change_remedy("delete the topics", "topic delete", topics=idle)],
        )
    if emptied := sorted(facts.emptied_topics):
        yield finding(
            "info",
            TOPICS,
            f"{counted(len(emptied), 'empty topic')} may be unused",
            f"all records of {join_names(emptied)} were deleted, and no group reads",
            f"the time of the last write is unknown; {caution}",
            emptied,
            [read_remedy("show the use of all topics", ["topic", "list", "--usage"])],
            variant="empty",
        )


def expiring_records(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield what health says about groups whose unread records or offsets will soon be deleted."""
    evidence = facts.evidence
    yield from _of_groups((expiry_cause(evidence, backlog) for backlog in evidence.backlogs), "unread records")
    yield from _of_groups((expiring_offsets(evidence, backlog) for backlog in evidence.backlogs), "offsets")


def _of_groups(found: Iterable[Cause | None], lost: str) -> Iterator[ReviewFinding]:
    if causes := sorted(filter(None, found), key=lambda cause: (LEVELS.index(cause["severity"]), cause["subject"])):
        first, groups = causes[0], [cause["subject"].removeprefix("group ") for cause in causes]
        yield finding(
            first["severity"],
            "groups",
            f"{counted(len(groups), 'group')} may lose {lost}",
            f"{groups[0]}: {first['detail']}" + (f"; also {join_names(groups[1:], 2)}" if groups[1:] else ""),
            first["hint"],
            groups,
            {remedy["command"]: remedy for cause in causes for remedy in cause["remedies"]}.values(),
            variant=lost,
        )
