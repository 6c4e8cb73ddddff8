"""Changing configs of topics, brokers, groups and client metrics (IncrementalAlterConfigs, AlterConfigs).

The incremental request names single changes; the older one replaces a resource's whole set. Both are reduced to the
set that the resource would have afterwards; that set is checked, and what differs becomes records. Each resource
succeeds or fails on its own. What may be set on which kind of resource is said in `config_kinds`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from enum import IntEnum
from functools import partial
from typing import Any, Final

from logctl.engine.controller.config_kinds import kind_of
from logctl.engine.controller.config_types import ConfigType, as_text, typed
from logctl.engine.controller.decision import Controller, Decision
from logctl.engine.controller.election_rules import ElectionRules
from logctl.engine.controller.image import EMPTY, NO_LEADER, Resource, ResourceType, TopicImage
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages import alter_configs as whole
from logctl.wire.messages import incremental_alter_configs as single
from logctl.wire.stored.clear_elr_record import ClearElrRecord
from logctl.wire.stored.config_record import ConfigRecord
from logctl.wire.stored.partition_change_record import PartitionChangeRecord


class ConfigOperation(IntEnum):
    """Kinds of change in IncrementalAlterConfigs."""

    SET = 0
    DELETE = 1
    APPEND = 2
    SUBTRACT = 3


AlterRequest = whole.AlterConfigsRequest | single.IncrementalAlterConfigsRequest
AlterResponse = whole.AlterConfigsResponse | single.IncrementalAlterConfigsResponse
Outcome = tuple[Any, WireError | None]
"""A resource of the request, and why its configs do not change."""


def alter_configs(controller: Controller, request: AlterRequest) -> Decision[AlterResponse]:
    """Change the configs that IncrementalAlterConfigs names, or replace the whole set of each resource."""
    records, outcomes = _decide(controller, request.resources, wanted_by(request))
    return Decision([] if request.validate_only else records, response_to(request, outcomes))


def wanted_by(request: AlterRequest) -> Wanted:
    return _replaced if isinstance(request, whole.AlterConfigsRequest) else _changed


def response_to(request: AlterRequest, outcomes: Iterable[Outcome]) -> AlterResponse:
    """The response with these outcomes, of the same API as the request."""
    responses = [
        whole.AlterConfigsResourceResponse(
            error_code=errors.NONE if error is None else error.code,
            error_message=None if error is None else error.message,
            resource_type=resource.resource_type,
            resource_name=resource.resource_name,
        )
        for resource, error in outcomes
    ]
    if isinstance(request, whole.AlterConfigsRequest):
        return whole.AlterConfigsResponse(responses=responses)
    return single.IncrementalAlterConfigsResponse(responses=responses)


ListDefault = Callable[[str], str | None]
"""The default of a config that is a list; None for one that is not."""
Wanted = Callable[[ListDefault, Mapping[str, str], Any], dict[str, str]]
"""(which configs are lists, the resource's set now, the request's part about it) -> its set afterwards; raises
WireError."""


def _decide(controller: Controller, parts: list[Any], wanted: Wanted) -> tuple[list[Any], list[Outcome]]:
    times = Counter((part.resource_type, part.resource_name) for part in parts)
    records: list[Any] = []
    outcomes: list[Outcome] = []
    for part in parts:
        resource = (part.resource_type, part.resource_name)
        try:
            if times[resource] > 1:
                raise WireError(errors.INVALID_REQUEST, "A config resource is named more than once in the request")
            kind = kind_of(part.resource_type)
            kind.check_name(controller, part.resource_name)
            now = controller.image.configs.get(resource, EMPTY)
            after = wanted(partial(kind.list_default, controller), now, part)
            kind.check_values(controller, part.resource_name, now, after)
            records += _difference(resource, now, after)
            records += _forget_eligible(controller, resource, now, after)
        except WireError as refusal:
            outcomes.append((part, refusal))
        else:
            outcomes.append((part, None))
    return records, outcomes


def _difference(resource: Resource, now: Mapping[str, str], after: Mapping[str, str]) -> list[Any]:
    kind, owner = resource
    return [
        ConfigRecord(resource_type=kind, resource_name=owner, name=name, value=after.get(name))
        for name in sorted({*now, *after})
        if now.get(name) != after.get(name)
    ]


def _forget_eligible(
    controller: Controller, resource: Resource, now: Mapping[str, str], after: Mapping[str, str]
) -> list[Any]:
    """Eligible leader replicas depend on min.insync.replicas, so a new value clears them (KIP-966). A partition without
    a leader commits nothing, so it keeps its lists: without them only an unclean election would help."""
    kind, owner = resource
    everywhere = kind == ResourceType.BROKER
    if now.get(_LEAST) == after.get(_LEAST) or not (everywhere or kind == ResourceType.TOPIC):
        return []
    if not ElectionRules(controller).keeps_eligible:
        return []
    topics = [one for one in controller.image.topics.values() if everywhere or one.name == owner]
    cleared = ClearElrRecord(topic_name="" if everywhere else owner)
    return [cleared, *(known for topic in topics for known in _last_leaders(topic))]


def _last_leaders(topic: TopicImage) -> list[PartitionChangeRecord]:
    return [
        PartitionChangeRecord(
            partition_id=number,
            topic_id=topic.topic_id,
            eligible_leader_replicas=list(partition.elr),
            last_known_elr=list(partition.last_known_elr),
        )
        for number, partition in topic.partitions.items()
        if partition.leader == NO_LEADER and (partition.elr or partition.last_known_elr)
    ]


_LEAST: Final = "min.insync.replicas"


def _replaced(list_default: ListDefault, now: Mapping[str, str], part: Any) -> dict[str, str]:
    _check_named_once(part)
    return {config.name: _given(config) for config in part.configs}


def _changed(list_default: ListDefault, now: Mapping[str, str], part: Any) -> dict[str, str]:
    _check_named_once(part)
    after = dict(now)
    for config in part.configs:
        _change(list_default, after, config)
    return after


def _check_named_once(part: Any) -> None:
    if any(count > 1 for count in Counter(config.name for config in part.configs).values()):
        raise WireError(errors.INVALID_REQUEST, "A config change names the same config more than once")


def _change(list_default: ListDefault, after: dict[str, str], config: Any) -> None:
    name, operation = config.name, config.config_operation
    if operation == ConfigOperation.DELETE:
        after.pop(name, None)
    elif operation == ConfigOperation.SET:
        after[name] = _given(config)
    elif operation in (ConfigOperation.APPEND, ConfigOperation.SUBTRACT):
        after[name] = _edited_list(list_default(name), after.get(name), config)
    else:
        known = "0 (SET), 1 (DELETE), 2 (APPEND) or 3 (SUBTRACT)"
        raise WireError(errors.INVALID_REQUEST, f"The operation on config {name} must be {known}, not {operation}")


def _given(config: Any) -> str:
    if config.value is None:
        raise WireError(errors.INVALID_REQUEST, f"A value is needed for config {config.name}")
    value: str = config.value
    return value


def _edited_list(default: str | None, now: str | None, config: Any) -> str:
    if default is None:
        raise WireError(
            errors.INVALID_CONFIG,
            f"{config.name} is not a list, so nothing can be appended to it or subtracted from it",
        )
    before, given = (typed(ConfigType.LIST, text)[0] for text in (default if now is None else now, _given(config)))
    if config.config_operation == ConfigOperation.APPEND:
        return as_text(list(dict.fromkeys(before + given)))
    return as_text([entry for entry in before if entry not in given])
