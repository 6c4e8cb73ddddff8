"""The settings in which copies differ from their source topics, as status, health and the failover name them."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final

from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted, join_names
from logctl.common.advice import Command
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.copy_settings import CopySettings, SettingDifference, missing_delete_warnings
from logctl.services.mirror.model.selection import is_selected
from logctl.services.mirror.model.topic_records import stored_topics
from logctl.services.mirror.model.topic_settings import RETENTION_MS

_TOPICS_SHOWN: Final = 10


def copy_settings(control: MirrorControl) -> dict[str, CopySettings]:
    """Return the memory of each mirrored topic's settings. A failed-over mirror has none."""
    definition = control.definition
    if definition is None or control.phase.is_failed_over:
        return {}
    return {
        topic: stored.settings
        for topic, stored in sorted(stored_topics(control).items())
        if stored.settings is not None and stored.recreated is None and is_selected(definition, topic)
    }


def waiting_changes(control: MirrorControl) -> list[tuple[list[str], str]]:
    """Return the topics and a sentence for each change of the source's settings that waits for a decision. A change of
    the brokers' default concerns many topics alike."""
    alike = _alike({topic: settings.waiting for topic, settings in copy_settings(control).items()})
    return [
        (
            topics,
            f"the source's {_values(differences, 'source')} would delete copied records of {_named(topics)} and is not "
            f"applied; the target keeps {_values(differences, 'copy')}",
        )
        for differences, topics in alike
    ]


def decision_hint(mirror: str, topics: list[str]) -> str:
    command = Command(t"mirror resume {topics[0] if len(topics) == 1 else 'TOPIC...'} --mirror {mirror} --keep SETTING")
    return (
        f"keep the target's value with {command}, or accept the source's value without --keep; if "
        "the source was changed by mistake, restore its value"
    )


def waiting_lines(control: MirrorControl) -> list[str]:
    """Return a line with its advice for each waiting change."""
    changes = waiting_changes(control)
    lines = [f"{sentence}; {decision_hint(control.name, topics)}" for topics, sentence in changes[:_TOPICS_SHOWN]]
    if rest := [topic for topics, _ in changes[_TOPICS_SHOWN:] for topic in topics]:
        lines.append(f"settings of {_named(rest)} also wait for a decision")
    return lines


def own_setting_lines(control: MirrorControl, topics: Collection[str]) -> list[str]:
    """Return lines about the topics' settings that an operator has chosen, decisions that are not applied, and the
    retention that the mirror holds back or leaves to the brokers."""
    memories = {topic: settings for topic, settings in copy_settings(control).items() if topic in topics}
    alike = _alike({topic: settings.own for topic, settings in memories.items()})
    lines = [
        f"the copy of {_named(names)} keeps the operator's {_values(own, 'copy')} (source: {_values(own, 'source')})"
        for own, names in alike[:_TOPICS_SHOWN]
    ]
    if rest := sum(len(names) for _, names in alike[_TOPICS_SHOWN:]):
        lines.append(f"the copies of another {counted(rest, 'topic')} keep an operator's settings: -o json shows them")
    if lines:
        follow = Command(t"mirror resume TOPIC --follow SETTING --mirror {control.name}")
        lines.append(f"  hint: {follow} lets a setting follow the source again")
    if accepted := [topic for topic, settings in memories.items() if settings.accepted]:
        lines.append(f"the accepted settings of {_named(accepted)} are applied when the mirror next checks the source")
    return lines + _retention_lines(control, memories)


def _retention_lines(control: MirrorControl, memories: Mapping[str, CopySettings]) -> list[str]:
    if control.definition is None:
        return []
    stored, held = stored_topics(control), {}
    for topic in memories:
        if retention_ms := stored[topic].held_back.get(RETENTION_MS):
            held[topic] = f"{topic} ({duration_text(int(retention_ms))})"
    lines = [f"retention that the mirror applies to the copies: {join_names(held.values())}"] if held else []
    copies = [control.definition.target_topic(topic) for topic, memory in memories.items() if memory.lacks_delete]
    return lines + [f"warning: {warning}" for warning in missing_delete_warnings(copies)]


def unfollowed_settings(settings: CopySettings) -> dict[str, str]:
    """Return why each of the operator's settings and waiting changes does not follow the source."""
    return {name: f"the copy keeps the operator's value {own.copy}" for name, own in settings.own.items()} | {
        name: f"the value {change.source} would delete copied records, and waits for `mirror resume`"
        for name, change in settings.waiting.items()
    }


def source_retentions_ms(control: MirrorControl) -> dict[str, int]:
    """Return the source's retention.ms of the topics whose copy shows another value."""
    retentions = {}
    for topic, stored in stored_topics(control).items():
        settings = stored.settings or CopySettings()
        difference = settings.waiting.get(RETENTION_MS) or settings.own.get(RETENTION_MS)
        if value := (difference.source if difference else stored.held_back.get(RETENTION_MS)):
            retentions[topic] = int(value)
    return retentions


def _alike(
    by_topic: Mapping[str, Mapping[str, SettingDifference]],
) -> list[tuple[Mapping[str, SettingDifference], list[str]]]:
    topics: dict[tuple[tuple[str, SettingDifference], ...], list[str]] = {}
    for topic, differences in by_topic.items():
        if differences:
            topics.setdefault(tuple(sorted(differences.items())), []).append(topic)
    return [(dict(differences), names) for differences, names in topics.items()]


def _values(differences: Mapping[str, SettingDifference], side: str) -> str:
    return ", ".join(f"{name}={getattr(difference, side)}" for name, difference in differences.items())


def _named(topics: list[str]) -> str:
    return f"{'topic' if len(topics) == 1 else 'topics'} {join_names(topics)}"
