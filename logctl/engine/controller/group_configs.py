"""Every group config of Apache Kafka 4.4: type, default, the broker setting behind it, and what it does.

A group's value lies between limits that are broker settings: `consumer.session.timeout.ms` between
`group.consumer.min.session.timeout.ms` and `group.consumer.max.session.timeout.ms`, and so on. A star before the
documentation says that this engine acts on the config.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from logctl.common.durations import iso_span_ms
from logctl.engine.controller.config_types import ConfigDefinition, anything, at_least, config, one_of, parse_in
from logctl.wire import errors
from logctl.wire.errors import WireError

_LONGEST_MS: Final = 2**63 * 1_000


def reset_duration_ms(reset: str) -> int | None:
    """The duration in `by_duration:PnDTnHnMn.nS`; None for any other text, and for a negative duration."""
    strategy, _, duration = reset.partition(":")
    total_ms = iso_span_ms(duration)
    if strategy != "by_duration" or total_ms is None:
        return None
    return round(total_ms) if 0 <= total_ms < _LONGEST_MS else None


def _reset(value: str) -> str | None:
    if value in ("latest", "earliest") or reset_duration_ms(value) is not None:
        return None
    return "the value must be latest, earliest or by_duration:PnDTnHnMn.nS"


def _dead_letter_topic(value: str) -> str | None:
    return "the name must not start with __, which marks internal topics" if value.startswith("__") else None


_TABLE: Final = (
    config(
        "consumer.assignment.interval.ms", "int", "1000", at_least(0), "group.consumer.assignment.interval.ms",
        "* Shortest time between two partition assignments of this consumer group.",
    ),
    config(
        "consumer.assignor.offload.enable", "bool", "true", anything, "group.consumer.assignor.offload.enable",
        "Compute assignments of this consumer group in the background.", internal=True,
    ),
    config(
        "consumer.heartbeat.interval.ms", "int", "5000", at_least(1), "group.consumer.heartbeat.interval.ms",
        "* How often members of this consumer group send heartbeats.",
    ),
    config(
        "consumer.session.timeout.ms", "int", "45000", at_least(1), "group.consumer.session.timeout.ms",
        "* A member of this consumer group that sends no heartbeat for this long is removed.",
    ),
    config(
        "errors.deadletterqueue.copy.record.enable", "bool", "false", anything, "",
        "* Write whole records to this share group's dead-letter queue, not only their topic, partition and offset.",
    ),
    config(
        "errors.deadletterqueue.topic.name", "string", "", _dead_letter_topic, "",
        "* Topic that is the dead-letter queue of this share group; empty for none.",
    ),
    config(
        "share.assignment.interval.ms", "int", "1000", at_least(0), "group.share.assignment.interval.ms",
        "* Shortest time between two partition assignments of this share group.",
    ),
    config(
        "share.assignor.offload.enable", "bool", "true", anything, "group.share.assignor.offload.enable",
        "Compute assignments of this share group in the background.", internal=True,
    ),
    config(
        "share.auto.offset.reset", "string", "latest", _reset, "",
        "* Where this share group starts to read: latest, earliest or by_duration.",
    ),
    config(
        "share.delivery.count.limit", "int", "5", at_least(2), "group.share.delivery.count.limit",
        "* Maximum delivery attempts for a record in this share group.",
    ),
    config(
        "share.heartbeat.interval.ms", "int", "5000", at_least(1), "group.share.heartbeat.interval.ms",
        "* How often members of this share group send heartbeats.",
    ),
    config(
        "share.isolation.level", "string", "read_uncommitted", one_of("read_committed", "read_uncommitted"), "",
        "* Whether this share group sees records of open or aborted transactions.",
    ),
    config(
        "share.partition.max.record.locks", "int", "2000", at_least(100), "group.share.partition.max.record.locks",
        "* Maximum number of records of one partition that this share group may have in flight.",
    ),
    config(
        "share.record.lock.duration.ms", "int", "30000", at_least(1000), "group.share.record.lock.duration.ms",
        "* How long a member of this share group may hold the lock on an acquired record.",
    ),
    config(
        "share.renew.acknowledge.enable", "bool", "true", anything, "",
        "* Whether members of this share group may renew the lock on an acquired record.",
    ),
    config(
        "share.session.timeout.ms", "int", "45000", at_least(1), "group.share.session.timeout.ms",
        "* A member of this share group that sends no heartbeat for this long is removed.",
    ),
    config(
        "streams.acceptable.recovery.lag", "long", "10000", at_least(0), "group.streams.acceptable.recovery.lag",
        "* Maximum lag at which a warm-up task of this streams group counts as caught up.", internal=True,
    ),
    config(
        "streams.assignment.interval.ms", "int", "1000", at_least(0), "group.streams.assignment.interval.ms",
        "* Shortest time between two task assignments of this streams group.",
    ),
    config(
        "streams.assignor.name", "string", None, one_of("sticky"), "group.streams.assignors",
        "* Assignor that distributes tasks among the members of this streams group.",
    ),
    config(
        "streams.assignor.offload.enable", "bool", "true", anything, "group.streams.assignor.offload.enable",
        "Compute assignments of this streams group in the background.", internal=True,
    ),
    config(
        "streams.heartbeat.interval.ms", "int", "5000", at_least(1), "group.streams.heartbeat.interval.ms",
        "* How often members of this streams group send heartbeats.",
    ),
    config(
        "streams.initial.rebalance.delay.ms", "int", "3000", at_least(0), "group.streams.initial.rebalance.delay.ms",
        "* How long this streams group waits for more members before its first rebalance.",
    ),
    config(
        "streams.num.standby.replicas", "int", "0", at_least(0), "group.streams.num.standby.replicas",
        "* Number of standby replicas of each task of this streams group.",
    ),
    config(
        "streams.num.warmup.replicas", "int", "2", at_least(0), "group.streams.num.warmup.replicas",
        "Maximum number of warm-up task replicas in this streams group.", internal=True,
    ),
    config(
        "streams.rack.aware.assignment.tags", "list", "", anything, "group.streams.rack.aware.assignment.tags",
        "* Client tag keys that members of this streams group are warned to set; the sticky assignor ignores them.",
    ),
    config(
        "streams.session.timeout.ms", "int", "45000", at_least(1), "group.streams.session.timeout.ms",
        "* A member of this streams group that sends no heartbeat for this long is removed.",
    ),
    config(
        "streams.task.offset.interval.ms", "int", "60000", at_least(1), "group.streams.task.offset.interval.ms",
        "* How often members of this streams group report task offsets.", internal=True,
    ),
)  # fmt: skip

CATALOGUE: Final[dict[str, ConfigDefinition]] = {line.name: line for line in _TABLE}

_LOWEST: Final = {
    "consumer.assignment.interval.ms": "group.consumer.min.assignment.interval.ms",
    "consumer.heartbeat.interval.ms": "group.consumer.min.heartbeat.interval.ms",
    "consumer.session.timeout.ms": "group.consumer.min.session.timeout.ms",
    "share.assignment.interval.ms": "group.share.min.assignment.interval.ms",
    "share.delivery.count.limit": "group.share.min.delivery.count.limit",
    "share.heartbeat.interval.ms": "group.share.min.heartbeat.interval.ms",
    "share.partition.max.record.locks": "group.share.min.partition.max.record.locks",
    "share.record.lock.duration.ms": "group.share.min.record.lock.duration.ms",
    "share.session.timeout.ms": "group.share.min.session.timeout.ms",
    "streams.assignment.interval.ms": "group.streams.min.assignment.interval.ms",
    "streams.heartbeat.interval.ms": "group.streams.min.heartbeat.interval.ms",
    "streams.session.timeout.ms": "group.streams.min.session.timeout.ms",
    "streams.task.offset.interval.ms": "group.streams.min.task.offset.interval.ms",
}
"""The broker setting below which a group's value may not lie."""
_HIGHEST: Final = {
    **{name: setting.replace(".min.", ".max.") for name, setting in _LOWEST.items() if "task.offset" not in name},
    "streams.num.standby.replicas": "group.streams.max.standby.replicas",
    "streams.num.warmup.replicas": "group.streams.max.warmup.replicas",
}
_TAGS: Final = "streams.rack.aware.assignment.tags"

Limit = Callable[[str], int | None]
"""The value of a broker setting, by name; None where it is not known."""


def effective_value(name: str, text: str | None, node_value: Callable[[str], Any]) -> Any:
    """The typed value that holds for a group whose config `name` is `text`, or None if it is not set.

    A value that was set is moved within the node's limits, which may differ from those of the controller that has
    checked it. A config that is not set has the value of its broker setting, or else its default.
    """
    definition = CATALOGUE[name]
    if text is None and definition.synonyms:
        return node_value(definition.synonyms[0].name)
    text = definition.default if text is None else text
    value: Any = None if text is None else parse_in(CATALOGUE, "group", name, text)
    if name in _LOWEST:
        value = max(value, node_value(_LOWEST[name]))
    return min(value, node_value(_HIGHEST[name])) if name in _HIGHEST else value


def check_group_configs(values: Mapping[str, str], limit: Limit) -> None:
    """Refuse a set of group configs that may not stand together. Raises WireError INVALID_CONFIG."""
    found = {name: parse_in(CATALOGUE, "group", name, text) for name, text in values.items()}
    for name, value in found.items():
        lowest, highest = (limit(table[name]) if name in table else None for table in (_LOWEST, _HIGHEST))
        if lowest is not None and value < lowest:
            raise _outside(name, value, "at least", lowest, _LOWEST[name])
        if highest is not None and value > highest:
            raise _outside(name, value, "at most", highest, _HIGHEST[name])
    if found.get(_TAGS) and len(found[_TAGS]) < len(values[_TAGS].split(",")):
        raise WireError(errors.INVALID_CONFIG, f"{_TAGS} names a tag twice")
    for kind in ("consumer", "share", "streams"):
        _check_pair(kind, found, limit)


def _check_pair(kind: str, found: Mapping[str, int], limit: Limit) -> None:
    """A member must be able to report before it is given up."""
    session, heartbeat = f"{kind}.session.timeout.ms", f"{kind}.heartbeat.interval.ms"
    if session not in found and heartbeat not in found:
        return
    session_ms = found.get(session, limit(f"group.{session}"))
    heartbeat_ms = found.get(heartbeat, limit(f"group.{heartbeat}"))
    if session_ms is not None and heartbeat_ms is not None and session_ms <= heartbeat_ms:
        raise WireError(
            errors.INVALID_CONFIG,
            f"{kind}.session.timeout.ms ({session_ms}) must be above {kind}.heartbeat.interval.ms ({heartbeat_ms})",
        )


def _outside(name: str, value: int, how: str, limit: int, setting: str) -> WireError:
    return WireError(errors.INVALID_CONFIG, f"{name} must be {how} {limit} ({setting}), not {value}")
