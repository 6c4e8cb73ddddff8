"""The checks of the topics' replicas, and of the settings that decide whether acknowledged records survive. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.config_values import is_true
from logctl.admin.health.causes.model import change_remedy
from logctl.admin.health.partition_checks import crowded_partitions, wanted_factors
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.review.facts import DAY_MS, SAFE_FACTOR, ReviewFacts
from logctl.admin.review.findings import DEFAULTS, TOPICS, ReviewFinding, finding
from logctl.admin.review.remedies import add_replicas, set_at_source, set_on_topics
from logctl.admin.topics.min_isr import tolerance_text

_MIN_ISR: Final = "min.insync.replicas"
_UNCLEAN: Final = "unclean.leader.election.enable"


def setting_evidence(source: str, values: str, topics: list[str]) -> str:
    """Return which topics have the values, and from where."""
    if source != DEFAULTS:
        return f"{values} on {join_names(topics)}"
    return f"the brokers' default {values} applies to {join_names(topics) or 'new topics'}"


def no_spare_replica(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield the replicated topics whose writes stop with one broker. `single_replicas` has the topics with one."""
    minimums = {topic: facts.number(topic, _MIN_ISR) or 0 for topic in facts.topic_settings}
    blocked = (topic for topic, minimum in minimums.items() if minimum > 1 and 1 < facts.factor(topic) <= minimum)
    enough = min(SAFE_FACTOR, facts.broker_count)
    for source, topics in facts.by_source(blocked, _MIN_ISR):
        factors = {topic: facts.factor(topic) for topic in topics}
        wanted = max(2, enough, min(factors.values())) - 1
        too_high = [topic for topic in topics if minimums[topic] >= max(enough, factors[topic])]
        remedies = set_at_source(facts, source, too_high, _MIN_ISR, wanted) if too_high else []
        if scarce := {topic: enough for topic in topics if factors[topic] < enough}:
            remedies.append(add_replicas(scarce))
        values = "/".join(map(str, sorted({minimums[topic] for topic in topics})))
        counts = "/".join(map(str, sorted({*factors.values()})))
        yield finding(
            "warning",
            source,
            f"{counted(len(topics), 'topic')} cannot lose a broker",
            setting_evidence(source, f"{_MIN_ISR}={values}", topics) + f", with {counts} replicas",
            f"{tolerance_text(2, 2)}; keep {_MIN_ISR} below the replication factor",
            topics,
            remedies,
            min_insync_replicas={topic: minimums[topic] for topic in topics},
            replication_factors=factors,
        )


def _lacking_replicas(facts: ReviewFacts, *, internal: bool) -> dict[str, int]:
    """Return the factors that health would advise if the brokers' own settings asked for enough replicas."""
    view = facts.view
    factors = {
        name: max(SAFE_FACTOR, view.factors.get(name, 0)) for name, topic in view.topics.items() if topic.internal
    }
    default = view.default_factor if view.default_factor > 1 else SAFE_FACTOR
    wanted = wanted_factors(view._replace(factors=factors, default_factor=default))
    return {name: factor for name, factor in wanted.items() if (name in factors) == internal and facts.factor(name)}


def single_replicas(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    if wanted := _lacking_replicas(facts, internal=False):
        are_empty = all(topic in facts.sizes and not any(facts.sizes[topic].values()) for topic in wanted)
        yield finding(
            "info" if are_empty else "warning",
            TOPICS,
            f"{counted(len(wanted), 'topic')} with one replica",
            f"one broker holds the only copy of each partition of {join_names(wanted)}",
            "the records are lost with that broker's disk; mute this finding if they are scratch data",
            wanted,
            [add_replicas(wanted)],
            wanted_factors=wanted,
        )


def internal_topics(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    if wanted := _lacking_replicas(facts, internal=True):
        yield finding(
            "warning",
            TOPICS,
            f"{counted(len(wanted), 'internal topic')} with too few replicas",
            join_names(f"{topic} has {facts.factor(topic)} of {factor}" for topic, factor in wanted.items()),
            "groups and transactions depend on these topics, however many replicas their own topics have",
            wanted,
            [add_replicas(wanted)],
            wanted_factors=wanted,
        )


def low_min_isr(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield the topics with three replicas that acknowledge a write on one. The remedy raises the brokers' default
    only if no topic with fewer replicas inherits it."""
    low = [topic for topic in facts.topic_settings if facts.number(topic, _MIN_ISR) == 1]
    for source, alike in facts.by_source(low, _MIN_ISR):
        if topics := [topic for topic in alike if facts.factor(topic) >= SAFE_FACTOR]:
            is_safe = topics == alike and facts.sees_all_topics
            yield finding(
                "warning",
                source,
                f"{counted(len(topics), 'topic')} can lose acknowledged writes with one broker",
                setting_evidence(source, f"{_MIN_ISR}=1", topics),
                "while the followers lag, a write with acks=all is acknowledged by the leader alone",
                topics,
                set_at_source(facts, source, topics, _MIN_ISR, 2) if is_safe else [set_on_topics(topics, _MIN_ISR, 2)],
            )


def unclean_elections(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield where unclean elections are on. Topics that ask for them and keep records for at most a day are a note."""
    unclean = (topic for topic, settings in facts.topic_settings.items() if is_true(settings.values.get(_UNCLEAN)))
    sources = dict(facts.by_source((topic for topic in unclean if facts.factor(topic) > 1), _UNCLEAN))
    if facts.broker_count > 1 and any(map(is_true, facts.broker_values(_UNCLEAN).values())):
        sources.setdefault(DEFAULTS, [])
    for source, topics in sources.items():
        are_brief = source == TOPICS and all(0 < (facts.number(name, "retention.ms") or 0) <= DAY_MS for name in topics)
        where = "by default" if source == DEFAULTS else f"for {counted(len(topics), 'topic')}"
        yield finding(
            "info" if are_brief else "warning",
            source,
            f"Unclean elections are on {where}",
            setting_evidence(source, f"{_UNCLEAN}=true", topics),
            "a replica that lacks acknowledged records may become leader; that suits only data such as metrics",
            topics,
            set_at_source(facts, source, topics, _UNCLEAN, "false"),
        )


def rack_spread(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    if crowded := dict(crowded_partitions(facts.view)):
        yield finding(
            "warning",
            TOPICS,
            f"{counted(len(crowded), 'topic')} in fewer racks than possible",
            f"{counted(sum(map(len, crowded.values())), 'partition')} of {join_names(crowded)}",
            "the failure of one rack takes several replicas of these partitions",
            crowded,
            [change_remedy("spread the replicas over the racks", "reassign execute", repair_racks=True)],
            partitions=crowded,
        )
