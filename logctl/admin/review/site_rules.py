"""The check of the present topics against the conditions of the site's rules. Pure."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from logctl.admin.health.causes.model import Remedy
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.admin.review.facts import ReviewFacts
from logctl.admin.review.findings import DEFAULTS, TOPICS, ReviewFinding, finding, unchecked
from logctl.admin.review.remedies import add_replicas, set_on_topics
from logctl.admin.rules.conditions import TopicCondition, TopicValues
from logctl.common.errors import UsageError


def site_rules(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield one finding for each broken condition. Internal topics are left out, because no operator creates them."""
    if not facts.conditions:
        return
    topics = [_values(facts, name) for name, topic in sorted(facts.view.topics.items()) if not topic.internal]
    for condition in facts.conditions:
        try:
            broken, undecided = condition.offenders(topics)
        except UsageError as error:
            yield _undecided(condition, f"cannot be checked: {error.message}", error.hint)
            continue
        if broken:
            yield _broken(facts, condition, broken)
        if names := [topic["name"] for topic in undecided if topic["name"] in facts.topic_settings]:
            reason = f"cannot be evaluated for {with_noun('topic', names)}"
            yield _undecided(condition, reason, "check that the cluster reports the settings that the rule reads")


def _undecided(condition: TopicCondition, reason: str, hint: str) -> ReviewFinding:
    return unchecked(condition.where, f"{condition.where} {reason}", hint, rule=condition.where)


def _values(facts: ReviewFacts, name: str) -> TopicValues:
    settings = facts.topic_settings[name].values if name in facts.topic_settings else {}
    counts = {"partitions": len(facts.view.topics[name].partitions), "replication_factor": facts.factor(name)}
    return {**settings, **{key: count for key, count in counts.items() if count}, "name": name, "internal": False}


def _broken(facts: ReviewFacts, condition: TopicCondition, broken: Sequence[TopicValues]) -> ReviewFinding:
    names, values = [topic["name"] for topic in broken], condition.required_values(broken[0])
    described = [facts.topic_settings.get(name) for name in names]
    is_inherited = bool(values) and all(
        settings and key in settings.values and key not in settings.overrides
        for settings in described
        for key in values
    )
    has = f"; {names[0]} {'inherits' if is_inherited else 'has'} {', '.join(values.values())}" if values else ""
    return finding(
        "warning",
        DEFAULTS if is_inherited else TOPICS,
        f"A rule is broken by {counted(len(names), 'topic')}: {condition.message}",
        join_names(names) + has,
        f"{condition.where} requires {' '.join(condition.require.text.split())}",
        names,
        _remedies(facts, condition, broken),
        rule=condition.where,
    ) | {"name": condition.message}


def _remedies(facts: ReviewFacts, condition: TopicCondition, broken: Sequence[TopicValues]) -> list[Remedy]:
    """Return a change of only the topics that break the rule: a default may also reach topics that it exempts."""
    if (mending := condition.mending(broken)) is None:
        return []
    (name, value), topics = mending, [topic["name"] for topic in broken]
    if name != "replication_factor":
        return [set_on_topics(topics, name, value)]
    return [add_replicas(dict.fromkeys(topics, int(value)))] if 0 < int(value) <= facts.broker_count else []
