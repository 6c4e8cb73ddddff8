"""What the configs of a tiered topic may be (KIP-405, KIP-950), and the protection of `__remote_log_metadata`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from logctl.engine.controller.decision import Controller
from logctl.engine.controller.names import INTERNAL_TOPICS
from logctl.engine.controller.topic_configs import parse, typed_configs
from logctl.tier.metadata_configs import KEEPS_ALL, LEAST_LIMITS
from logctl.tier.names import METADATA_TOPIC, TOPIC_SWITCH
from logctl.wire import errors
from logctl.wire.errors import WireError

_AS_TOTAL: Final = -2
_FIXED: Final = KEEPS_ALL | {"unclean.leader.election.enable": "false"}
_LEAST: Final = LEAST_LIMITS | {"internal.segment.bytes": LEAST_LIMITS["max.message.bytes"]}
_SET_AT_CREATION: Final = ("cleanup.policy", "retention.ms")
"""The brokers of Apache Kafka set these two, and leave retention.bytes to the default."""


def is_tiered(own_configs: Mapping[str, str]) -> bool:
    return TOPIC_SWITCH in own_configs and parse(TOPIC_SWITCH, own_configs[TOPIC_SWITCH]) is True


def check_tiering(controller: Controller, topic: str, before: Mapping[str, str], after: Mapping[str, str]) -> None:
    """`before` and `after` are the topic's own configs. Raises WireError INVALID_CONFIG."""
    objection = _objection(controller, topic, before, after)
    if objection:
        raise WireError(errors.INVALID_CONFIG, objection)


def _objection(controller: Controller, topic: str, before: Mapping[str, str], after: Mapping[str, str]) -> str:
    if is_tiered(after) and (topic in INTERNAL_TOPICS or topic == METADATA_TOPIC):
        return f"The internal topic {topic} cannot use tiered storage"
    if topic == METADATA_TOPIC:
        return _of_metadata_topic(before, after, is_new=topic not in controller.image.topics)
    if not is_tiered(before) and not is_tiered(after):
        return ""
    values = typed_configs(after, controller.topic_configs.layers)
    if not is_tiered(after):
        return "" if values["remote.log.delete.on.disable"] else _HOW_TO_DISABLE
    if not is_tiered(before) and not controller.rules.has_remote_storage:
        return f"{TOPIC_SWITCH} needs remote storage: start the nodes with --tier URL, or set remote.log.storage.url"
    if "compact" in values["cleanup.policy"]:
        return "A compacted topic cannot use tiered storage: cleanup.policy must be delete"
    return _of_retention(values, "ms") or _of_retention(values, "bytes")


def _of_metadata_topic(before: Mapping[str, str], after: Mapping[str, str], *, is_new: bool) -> str:
    """Only changed configs count, so that several wrong ones can be corrected one after the other."""
    changed = {name for name in {*before, *after} if before.get(name) != after.get(name)}
    for name in sorted(changed.union(_SET_AT_CREATION) if is_new else changed):
        if name in _FIXED and (name not in after or parse(name, after[name]) != parse(name, _FIXED[name])):
            return f"{METADATA_TOPIC} must have {name}={_FIXED[name]} set: it must not lose tiered storage metadata"
        if name in _LEAST and name in after and parse(name, after[name]) < _LEAST[name]:
            return (
                f"{name} of {METADATA_TOPIC} must be at least {_LEAST[name]}: uploads to remote storage stop if this "
                "topic refuses a record"
            )
    return ""


_HOW_TO_DISABLE: Final = (
    "Tiered storage cannot be disabled without deleting the topic's remote records. To stop uploads and keep the "
    "records, set remote.log.copy.disable=true. To delete the records that are only in remote storage, set "
    "remote.log.delete.on.disable=true together with remote.storage.enable=false"
)


def _of_retention(values: Mapping[str, Any], unit: str) -> str:
    total_name, local_name, lag_name = f"retention.{unit}", f"local.retention.{unit}", f"remote.copy.lag.{unit}"
    total, local, lag = values[total_name], values[local_name], values[lag_name]
    if local == _AS_TOTAL:
        local = total
    if local != total and values["remote.log.copy.disable"]:
        return f"With remote.log.copy.disable=true, {local_name} must be -2 or equal to {total_name} ({total})"
    if total >= 0 and not 0 <= local <= total:
        return f"{local_name} ({'unlimited' if local < 0 else local}) must not be above {total_name} ({total})"
    if 0 <= local < lag:
        return f"{lag_name} ({lag}) must not be above {local_name} ({local})"
    return ""


def check_default_policy(controller: Controller, before: Mapping[str, str], after: Mapping[str, str]) -> None:
    """Raises WireError INVALID_CONFIG for dynamic broker configs that would make a tiered topic compacted."""
    policy, image = after.get("log.cleanup.policy", ""), controller.image
    if policy == before.get("log.cleanup.policy") or "compact" not in policy:
        return
    for name in image.topics:
        if is_tiered(own := image.topic_configs(name)) and "cleanup.policy" not in own:
            raise WireError(
                errors.INVALID_CONFIG,
                f"log.cleanup.policy={policy} would make the tiered topic {name} compacted: set cleanup.policy=delete "
                "on the topic first",
            )


def check_metadata_topic_unused(controller: Controller, topic: str, change: str) -> None:
    """Raises WireError POLICY_VIOLATION for a change of the metadata topic that would lose remote segments."""
    if topic != METADATA_TOPIC:
        return
    image = controller.image
    user = next((name for name in image.topics if is_tiered(image.topic_configs(name))), None)
    if user is not None:
        raise WireError(
            errors.POLICY_VIOLATION,
            f"{METADATA_TOPIC} cannot {change} while topics such as {user} use tiered storage: the metadata of "
            f"their remote segments is in {METADATA_TOPIC}",
        )
