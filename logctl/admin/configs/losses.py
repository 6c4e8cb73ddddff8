"""What a change of settings deletes for good: records that retention or compaction then removes, and remote segments.
No undo brings them back, so a change that does this is asked about, wherever it is made.

The values in effect count, inherited values included. An unknown value counts as the value that deletes the most.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from logctl.admin.changes.config_values import as_integer, entries_of, is_true
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.topic_transition import TopicTransition
from logctl.admin.configs.inheritance import BROKER_SETTINGS
from logctl.admin.listings.units import duration_text, size_text
from logctl.client.admin.configs import Entity
from logctl.tier.names import TOPIC_SWITCH

SHORT_RETENTION_MS: Final = 3_600_000
"""Below this retention.ms, a short outage of a consumer loses records."""
_SUSPECT_BELOW: Final = {"retention.ms": SHORT_RETENTION_MS, "retention.bytes": 1024}
"""Lower limits are often a wrong or forgotten unit."""
_UNLIMITED: Final = float("inf")
LIMITS: Final = ("retention.ms", "retention.bytes")
POLICY: Final = "cleanup.policy"
BY_RETENTION: Final = "retention"
"""The field `cause` of the records that a retention deletes."""


def _limit(text: str) -> float:
    """Return the limit. A negative limit is infinite, and so is a text that is no number, which the cluster will
    refuse."""
    if (number := as_integer(text)) is None:
        return _UNLIMITED
    return _UNLIMITED if number < 0 else number


def deleted_bytes(size_bytes: int, limit_bytes: float, segment_bytes: int) -> int:
    """Return the most that retention.bytes deletes of a log above the limit. A log in one segment loses that whole
    segment, once the later segments reach the limit."""
    if size_bytes <= limit_bytes:
        return 0
    return size_bytes if size_bytes <= segment_bytes else int(size_bytes - limit_bytes)


def bytes_awaiting_writes(size_bytes: int, limit_bytes: float, segment_bytes: int) -> int:
    """Return the part of `deleted_bytes` that stays without further writes: retention.bytes deletes no active
    segment."""
    return size_bytes if limit_bytes < size_bytes <= segment_bytes else 0


def record_losses(transition: TopicTransition) -> Iterator[Consequence]:
    """Yield a warning for each way in which the topic's new settings delete records. An estimate of what the retention
    deletes of a topic supersedes the warning about that topic's own limits."""
    before, after, source, edited = transition
    if before is None:
        return
    policy = {*entries_of(after.settings.get(POLICY, "delete"))}
    added = policy.difference(entries_of(before.setting(POLICY) or "")) if POLICY in edited else set()
    limits = {name: _limit(after.setting(name) or "0") for name in LIMITS if "delete" in policy}
    lowered = [name for name in limits if name in edited and limits[name] < _limit(before.setting(name) or "")]
    fields: dict[str, Any] = {"topic": source.name} if source.kind == "topic" else {"entity": str(source)}
    for name in lowered:
        message = f"a lower {_name_on(source, name)} permanently deletes records of {source} beyond the new limit"
        if after.setting(name):
            yield warning("records-deleted", message, **fields, cause=BY_RETENTION)
        else:
            message = f"the default of {name} cannot be read, and may be lower: {message}"
            yield warning("records-deleted", message, **fields, cause="unknown default")
    if "delete" in added and not lowered and min(limits.values()) < _UNLIMITED:
        setting = _name_on(source, POLICY)
        message = f"adding delete to {setting} permanently removes records of {source} beyond the retention limits"
        yield warning("records-deleted", message, **fields, cause=BY_RETENTION)
    if "compact" in added:
        message = (
            f"compaction keeps only the latest record of each key of {source}, and permanently deletes the rest, "
            "including all records without a key"
        )
        yield warning("compaction-begins", message, **fields)
    if ends_tiering(transition):
        message = (
            f"switching {TOPIC_SWITCH} off permanently deletes the records of {source} that are only in remote storage"
        )
        yield warning("remote-records-deleted", message, **fields)


def ends_tiering(transition: TopicTransition) -> bool:
    states = transition.before or transition.after, transition.after
    was_tiered, is_tiered = (is_true(state.setting(TOPIC_SWITCH)) for state in states)
    return was_tiered and not is_tiered


def _name_on(entity: Entity, setting: str) -> str:
    return setting if entity.kind == "topic" else BROKER_SETTINGS[setting]


def short_retention_warnings(topic: str, configs: Mapping[str, str]) -> list[Consequence]:
    """Return a warning if a new topic with these settings deletes its records very soon."""
    low = {name: int(configs[name]) for name, least in _SUSPECT_BELOW.items() if _limit(configs.get(name, "")) < least}
    if not low or "delete" not in configs.get(POLICY, "delete"):
        return []
    message = f"topic {topic} deletes records {future_loss_text(low)}, whether or not they were read"
    return [warning("retention-short", message, f"check the unit of {' and '.join(low)}", topic=topic, limits=low)]


def future_loss_text(limits: Mapping[str, int]) -> str:
    """Return when the limits delete a record: 'after 1 min or beyond 1.0 MiB per partition'."""
    ages = [f"after {duration_text(limits['retention.ms'])}"] if "retention.ms" in limits else []
    sizes = [f"beyond {size_text(limits['retention.bytes'])} per partition"] if "retention.bytes" in limits else []
    return " or ".join(ages + sizes)
