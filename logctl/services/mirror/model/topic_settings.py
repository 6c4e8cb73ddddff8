"""Which settings a copy takes from its source topic. Pure.

The effective values follow, not only the overrides: a shorter default retention on the target would delete copies.
Settings that would refuse or restamp copied records are held back until failover.
"""

from __future__ import annotations

from collections.abc import Mapping
from decimal import Decimal, InvalidOperation
from typing import Final, NamedTuple

from logctl.client.admin.configs import HELD_RETENTION, OF_A_MOVE, TopicSettings
from logctl.wire.closed_topics import SEAL_SETTINGS, is_sealed

MAX_BATCH_BYTES: Final = "max.message.bytes"
RETENTION_MS: Final = "retention.ms"
RETENTION_BYTES: Final = "retention.bytes"
_POLICY: Final = "cleanup.policy"
_LIMITS_BY_POLICY: Final = {
    "delete": (RETENTION_MS, RETENTION_BYTES),
    "compact": ("min.compaction.lag.ms", "delete.retention.ms"),
}
"""The settings whose lower value makes a policy remove more records."""
_TIMESTAMP_TYPE: Final = "message.timestamp.type"
_TIMESTAMP_DIFFERENCE: Final = "message.timestamp.difference.max.ms"
_TIMESTAMP_LIMITS: Final = ("message.timestamp.before.max.ms", "message.timestamp.after.max.ms")
UNLIMITED: Final = str(2**63 - 1)
WHILE_MIRRORED: Final = {
    _TIMESTAMP_TYPE: "CreateTime",
    **dict.fromkeys((_TIMESTAMP_DIFFERENCE, *_TIMESTAMP_LIMITS), UNLIMITED),
}
_OF_BROKERS: Final = (
    *OF_A_MOVE,
    *("min.insync.replicas", "unclean.leader.election.enable", "message.format.version", "message.downconversion."),
    *("flush.", "preallocate", "file.delete.delay.ms", "write.caching", "internal."),
    *("remote.", "local.retention.", "retention.local.", "initial.retention.local.", "confluent.", "redpanda."),
)
"""Names, and beginnings of names."""


class SettingsPlan(NamedTuple):
    """`changes` are set now and `held_back` at failover. `left_out` has the reason for each name."""

    changes: dict[str, str]
    held_back: dict[str, str]
    left_out: dict[str, str]


def plan_settings(source: TopicSettings, target: TopicSettings, *, is_new: bool) -> SettingsPlan:
    """For a new topic, `target` has the defaults of the target cluster."""
    plan = SettingsPlan({}, {}, {})
    seal = SEAL_SETTINGS if is_sealed(source.values) else {}
    for name, value in sorted(source.values.items() - seal.items()):
        present = target.values.get(name)
        is_equal = present is not None and same_value(value, present)
        if name in WHILE_MIRRORED and present is not None:
            continue
        if is_of_brokers(name):
            if name in source.overrides and not is_equal:
                plan.left_out[name] = (
                    f"{name} does not follow the source, because it depends on each cluster's own brokers"
                )
        elif present is None or name in target.read_only:
            if name in source.overrides and not is_equal and name != _TIMESTAMP_DIFFERENCE:
                state = "not a known topic setting" if present is None else "read-only"
                plan.left_out[name] = f"{name} cannot be copied, because it is {state} on the target cluster"
        elif name == MAX_BATCH_BYTES and not is_new and _number(present) > _number(value):
            plan.left_out[name] = f"the target topic keeps its higher {name} of {present} bytes"
        elif not is_equal or (is_new and name in source.overrides):
            plan.changes[name] = value
    _hold_back(source, target, plan)
    return plan


def _hold_back(source: TopicSettings, target: TopicSettings, plan: SettingsPlan) -> None:
    for name, permissive in WHILE_MIRRORED.items():
        if name not in target.values or name in target.read_only:
            continue
        if not same_value(target.values[name], permissive):
            plan.changes[name] = permissive
        # Apache Kafka 3.6 replaced the one limit by two.
        earlier = source.values.get(_TIMESTAMP_DIFFERENCE) if name in _TIMESTAMP_LIMITS else None
        value = source.values.get(name, earlier)
        if value is not None and not same_value(value, permissive):
            plan.held_back[name] = value


def is_of_brokers(name: str) -> bool:
    return name.startswith(_OF_BROKERS)


def same_value(first: str, second: str) -> bool:
    if first == second:
        return True
    try:
        return Decimal(first) == Decimal(second)
    except InvalidOperation:
        return _words(first) == _words(second)


def restamping(target: Mapping[str, str]) -> str | None:
    """The setting with which the target would replace the timestamps of copies."""
    if target.get(_TIMESTAMP_TYPE) == "LogAppendTime":
        return f"{_TIMESTAMP_TYPE}=LogAppendTime would replace the timestamps of the copied records"
    return None


def harm_to_copies(source: Mapping[str, str], target: Mapping[str, str]) -> str | None:
    """The setting with which the target would restamp copies, or remove records that the source keeps."""
    if harm := restamping(target):
        return harm
    policies = _words(target.get(_POLICY, ""))
    if _POLICY in source and not policies <= _words(source[_POLICY]):
        kept = f"records that the source keeps with {_POLICY}={source[_POLICY]}"
        return f"{_POLICY}={target[_POLICY]} would remove {kept}"
    for name in _LIMITS_BY_POLICY["delete"] if "delete" in policies else ():
        if name in source and name in target and _limit(target[name]) < _limit(source[name]):
            return f"{name}={target[name]} would delete records that the source keeps with {name}={source[name]}"
    return None


def deleting_changes(present: Mapping[str, str], changes: Mapping[str, str]) -> dict[str, str]:
    """The changes with which a topic would remove records that it keeps now."""
    values = {**present, **changes}
    before, after = _words(present.get(_POLICY, "")), _words(values.get(_POLICY, ""))
    is_limited = any(_limit(values.get(name, "-1")) < int(UNLIMITED) for name in _LIMITS_BY_POLICY["delete"])
    is_stricter = bool(after - before - (set() if is_limited else {"delete"}))
    deleting = {_POLICY: changes[_POLICY]} if is_stricter else {}
    for policy in sorted(after | before if is_stricter else after):  # the present policy holds while the new one waits
        for name in _LIMITS_BY_POLICY.get(policy, ()):
            if name in changes and _limit(changes[name]) < _limit(present.get(name, "-1")):
                deleting[name] = changes[name]
    return deleting


def compacts(values: Mapping[str, str]) -> bool:
    return "compact" in _words(values.get(_POLICY, ""))


def expires_by_time(values: Mapping[str, str]) -> bool:
    """Whether a topic with these settings deletes records because of their age."""
    return "delete" in _words(values.get(_POLICY, "")) and _limit(values.get(RETENTION_MS, "-1")) < int(UNLIMITED)


def tombstone_retention_ms(values: Mapping[str, str]) -> int | None:
    """None if the topic is not compacted, or keeps tombstones for ever."""
    retention_ms = _number(values.get("delete.retention.ms", "-1"))
    return retention_ms if compacts(values) and retention_ms >= 0 else None


def _words(text: str) -> set[str]:
    return {word.strip().lower() for word in text.split(",")} - {""}


def _number(text: str) -> int:
    try:
        return int(text)
    except ValueError:
        return -1


def _limit(text: str) -> int:
    """A negative value means no limit, as does the held retention."""
    return int(UNLIMITED) if _number(text) < 0 or text == HELD_RETENTION else _number(text)
