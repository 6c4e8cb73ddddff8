"""What a change of settings deletes for good: records that retention or compaction then removes, and remote segments.
No undo brings them back, so a change that does this is asked about, wherever it is made.

Given are the values that hold before and after the change, inherited ones included: a setting that is put back to its
default can delete as much as one that is set.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from logctl.admin.changes.config_values import entries_of
from logctl.admin.listings.units import duration_text, size_text
from logctl.client.admin.configs import Config, Entity, Layer
from logctl.tier.names import TOPIC_SWITCH

SHORT_RETENTION_MS: Final = 3_600_000
"""Below this retention.ms, a short outage of a consumer loses records."""
_SUSPECT_BELOW: Final = {"retention.ms": SHORT_RETENTION_MS, "retention.bytes": 1024}
"""Lower limits are often a wrong or forgotten unit."""
_UNLIMITED: Final = float("inf")
_LIMITS: Final = ("retention.ms", "retention.bytes")
_POLICY: Final = "cleanup.policy"
_DEFAULTS: Final = {"retention.ms": "604800000", "retention.bytes": "-1", _POLICY: "delete", TOPIC_SWITCH: "false"}
"""Kafka's default, used where a cluster does not report the value."""

_PREFIXES: Final = {"topic": "", "broker": "log.", "all": "log."}
_SLOWER_UNITS: Final = {"log.retention.minutes": 60_000, "log.retention.hours": 3_600_000}
"""Retention in other units, in milliseconds. They hold where log.retention.ms is not set."""
_ROLL_UNITS: Final = {"log.roll.hours": 3_600_000, "log.roll.jitter.hours": 3_600_000}


class Retention(NamedTuple):
    """How long records are kept. `limits`: the value of each of _LIMITS, infinite for no limit."""

    policy: frozenset[str]
    limits: Mapping[str, float]
    is_tiered: bool = False

    @property
    def deletes(self) -> bool:
        return "delete" in self.policy and min(self.limits.values()) < _UNLIMITED


def keeping(entity: Entity, known: Mapping[str, Config], changes: Mapping[str, str | None]) -> Retention | None:
    """How the records of an entity are kept once `changes` are made (None: back to what is inherited). None where its
    settings have nothing to do with that."""
    prefix = _PREFIXES.get(entity.kind)
    if prefix is None:
        return None

    def value(name: str) -> str:
        own = prefix + name
        if changes.get(own) is not None:
            return str(changes[own])
        config = known.get(own)
        found = None
        if config is not None:
            found = inherited(config) if own in changes else config.value
        if found is None and name == "retention.ms":
            found = _in_other_units(known)
        return _DEFAULTS[name] if found is None else found

    limits = {name: _limit(value(name)) for name in _LIMITS}
    is_tiered = entity.kind == "topic" and value(TOPIC_SWITCH).strip().lower() == "true"
    return Retention(frozenset(entries_of(value(_POLICY))), limits, is_tiered)


def inherited(config: Config) -> str | None:
    """The value after the setting is removed from its entity; None if the cluster does not report it."""
    below = config.layers[1:] if config.is_set else config.layers
    return next((_converted(layer) for layer in below if layer.value is not None), None)


def as_cluster_wide(config: Config) -> Config:
    """Return a broker's setting without the value that is set on that broker alone."""
    if config.name in _SLOWER_UNITS:  # only the broker's file can set these
        return config
    layers = tuple(layer for layer in config.layers if layer.source != "broker")
    shared = config._replace(layers=layers, is_set=False)
    value = inherited(shared) if config.layers else config.value
    return shared._replace(value=value, is_set=any(layer.source == "all brokers" for layer in layers))


def _converted(layer: Layer) -> str | None:
    factor = (_SLOWER_UNITS | _ROLL_UNITS).get(layer.name)
    return layer.value if factor is None else _times(layer.value, factor)


def _in_other_units(known: Mapping[str, Config]) -> str | None:
    """The retention of a broker that is set in minutes or hours."""
    for name, factor in _SLOWER_UNITS.items():
        if name in known and known[name].value is not None:
            return _times(known[name].value, factor)
    return None


def _times(text: str | None, factor: int) -> str | None:
    number = _limit(text or "")
    return "-1" if number == _UNLIMITED else str(int(number) * factor)


def _limit(text: str) -> float:
    """The number; infinite for a negative one, and for what is none: the cluster will refuse it."""
    try:
        number = int(text)
    except ValueError:
        return _UNLIMITED
    return _UNLIMITED if number < 0 else number


def deleted_bytes(size_bytes: int, limit_bytes: float, segment_bytes: int) -> int:
    """The most that retention.bytes deletes of a log above the limit. A log in one segment loses that whole segment,
    once the later segments reach the limit."""
    if size_bytes <= limit_bytes:
        return 0
    return size_bytes if size_bytes <= segment_bytes else int(size_bytes - limit_bytes)


def bytes_awaiting_writes(size_bytes: int, limit_bytes: float, segment_bytes: int) -> int:
    """The part of `deleted_bytes` that stays without further writes: retention.bytes deletes no active segment."""
    return size_bytes if limit_bytes < size_bytes <= segment_bytes else 0


def losses(entity: Entity, before: Retention | None, after: Retention | None) -> list[str]:
    """A sentence for each way in which records go for good."""
    if before is None or after is None:
        return []
    found = []
    if after.deletes:
        lowered = [name for name in _LIMITS if after.limits[name] < before.limits[name]]
        found = [_lower_limit_warning(entity, name) for name in lowered]
        if not found and "delete" not in before.policy:
            found = [_delete_policy_warning(entity)]
    if "compact" in after.policy - before.policy:
        found.append(
            f"compaction keeps only the latest record of each key of {entity}, and permanently deletes the rest, "
            "including all records without a key"
        )
    if before.is_tiered and not after.is_tiered:
        found.append(
            f"switching {TOPIC_SWITCH} off permanently deletes the records of {entity} that are only in remote storage"
        )
    return found


def retention_warnings(topic: str, limits: Iterable[str]) -> tuple[str, ...]:
    """Return the sentences of `losses` that an estimate of what these limits delete makes redundant."""
    entity = Entity("topic", topic)
    return (*(_lower_limit_warning(entity, name) for name in limits), _delete_policy_warning(entity))


def _lower_limit_warning(entity: Entity, name: str) -> str:
    return f"a lower {_PREFIXES[entity.kind]}{name} permanently deletes records of {entity} beyond the new limit"


def _delete_policy_warning(entity: Entity) -> str:
    setting = _PREFIXES[entity.kind] + _POLICY
    return f"adding delete to {setting} permanently removes records of {entity} beyond the retention limits"


def short_retention_warnings(topic: str, configs: Mapping[str, str]) -> list[str]:
    """Return a warning if a new topic with these settings deletes its records very soon."""
    low = {name: int(configs[name]) for name, least in _SUSPECT_BELOW.items() if _limit(configs.get(name, "")) < least}
    if not low or "delete" not in configs.get(_POLICY, "delete"):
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
