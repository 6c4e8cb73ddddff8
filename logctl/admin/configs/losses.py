"""What a change of settings deletes for good: records that retention or compaction then removes, and remote segments.
No undo brings them back, so a change that does this is asked about, wherever it is made.

The values in effect count, inherited values included. An unknown value counts as the value that deletes the most.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from logctl.admin.changes.config_values import as_integer, entries_of, is_true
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


def record_losses(transition: TopicTransition) -> Iterator[str]:
    """Yield a sentence for each way in which the topic's new settings delete records."""
    before, after, source, edited = transition
    if before is None:
        return
    policy = {*entries_of(after.settings.get(POLICY, "delete"))}
    added = policy.difference(entries_of(before.setting(POLICY) or "")) if POLICY in edited else set()
    limits = {name: _limit(after.setting(name) or "0") for name in LIMITS if "delete" in policy}
    lowered = [name for name in limits if name in edited and limits[name] < _limit(before.setting(name) or "")]
    for name in lowered:
        doubt = "" if after.setting(name) else f"the default of {name} cannot be read, and may be lower: "
        yield doubt + _lower_limit_warning(source, name)
    if "delete" in added and not lowered and min(limits.values()) < _UNLIMITED:
        yield _delete_policy_warning(source)
    if "compact" in added:
        yield (
            f"compaction keeps only the latest record of each key of {source}, and permanently deletes the rest, "
            "including all records without a key"
        )
    if ends_tiering(transition):
        yield (
            f"switching {TOPIC_SWITCH} off permanently deletes the records of {source} that are only in remote storage"
        )


def ends_tiering(transition: TopicTransition) -> bool:
    states = transition.before or transition.after, transition.after
    was_tiered, is_tiered = (is_true(state.setting(TOPIC_SWITCH)) for state in states)
    return was_tiered and not is_tiered


def retention_warnings(topic: str, limits: Iterable[str]) -> tuple[str, ...]:
    """Return the sentences of `record_losses` that an estimate of what these limits delete makes redundant."""
    entity = Entity("topic", topic)
    return (*(_lower_limit_warning(entity, name) for name in limits), _delete_policy_warning(entity))


def _name_on(entity: Entity, setting: str) -> str:
    return setting if entity.kind == "topic" else BROKER_SETTINGS[setting]


def _lower_limit_warning(entity: Entity, name: str) -> str:
    return f"a lower {_name_on(entity, name)} permanently deletes records of {entity} beyond the new limit"


def _delete_policy_warning(entity: Entity) -> str:
    setting = _name_on(entity, POLICY)
    return f"adding delete to {setting} permanently removes records of {entity} beyond the retention limits"


def short_retention_warnings(topic: str, configs: Mapping[str, str]) -> list[str]:
    """Return a warning if a new topic with these settings deletes its records very soon."""
    low = {name: int(configs[name]) for name, least in _SUSPECT_BELOW.items() if _limit(configs.get(name, "")) < least}
    if not low or "delete" not in configs.get(POLICY, "delete"):
        return []
    return [
        f"topic {topic} deletes records {future_loss_text(low)}, whether or not they were read; "
        f"check the unit of {' and '.join(low)}"
    ]


def future_loss_text(limits: Mapping[str, int]) -> str:
    """Return when the limits delete a record: 'after 1 min or beyond 1.0 MiB per partition'."""
    ages = [f"after {duration_text(limits['retention.ms'])}"] if "retention.ms" in limits else []
    sizes = [f"beyond {size_text(limits['retention.bytes'])} per partition"] if "retention.bytes" in limits else []
    return " or ".join(ages + sizes)
