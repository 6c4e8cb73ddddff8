"""Finds the record on which a sink's converter or transformation has failed.

A stack trace names no offset. A task converts all records of a poll before it delivers any, so the record lies at or
behind the committed offset. Where the trace tells what the converter refused, those records are tested in the same way.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final, NamedTuple

from logctl.admin.groups.groups import GroupSelection, group_names
from logctl.admin.groups.lag_reading import lag_of_groups
from logctl.admin.health.causes.model import RecordPosition
from logctl.admin.records.sample import Span, glance
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, ranges
from logctl.common.errors import LogctlError
from logctl.services.connect.admin.rest import ConnectApi, connector_path
from logctl.services.connect.admin.sink_lag import check_same_cluster, group_of
from logctl.services.connect.admin.status import Connector

_RECORD_FAULT: Final = "Tolerance exceeded in error handler"
"""Connect's message for an error in a stage to which errors.tolerance applies."""
_RECORDS_MAX: Final = 1000
"""Two polls of the default size."""
_PARTITIONS_MAX: Final = 50
_TIMEOUT_S: Final = 2.0


class RecordFailure(NamedTuple):
    """`position`: of the refused record, if it was found. `preceding`: undelivered records in front of it.
    `is_passed`: the refused record is no longer among the unread records."""

    group: str
    brokers: int
    position: RecordPosition | None = None
    preceding: int = 0
    is_passed: bool = False


def record_failure(api: ConnectApi, connector: Connector, brokers: int) -> RecordFailure | None:
    """Return None unless the connector is a sink that has failed on a record. What cannot be read stays unknown."""
    if any(task.lacks_registry for task in connector.failures):
        return None  # errors.tolerance would divert every valid record
    trace = next((task.trace for task in connector.failures if _RECORD_FAULT in task.trace), None)
    group = group_of(connector)
    if trace is None or group is None or connector.settings.get("errors.tolerance") == "all":
        return None
    failure, is_refused = RecordFailure(group, brokers), refusal_test(trace)
    if is_refused is None or "consumer.override.bootstrap.servers" in connector.settings:
        return failure
    with suppress(LogctlError):
        return _searched(api, connector, failure, is_refused, api.deadline.at_most(_TIMEOUT_S))
    return failure


def refusal_test(trace: str) -> Callable[[bytes], bool] | None:
    """Return the test for the data that the converter in the trace refuses; None for another fault."""
    if "Unknown magic byte" in trace:
        return lambda data: data[:1] not in (b"\0", b"\1")
    if "JsonConverter.toConnectData" not in trace:
        return None
    if "JsonConverter with schemas.enable requires" in trace:
        return lambda data: not isinstance(value := _json_value(data), dict) or value.keys() != {"schema", "payload"}
    return (lambda data: _json_value(data) is _NO_JSON) if "com.fasterxml.jackson" in trace else None


_NO_JSON: Final = object()


def _json_value(data: bytes) -> Any:
    """Like Jackson, accept text behind the first value and no text at all, and refuse NaN."""
    try:
        text = data.decode(json.detect_encoding(data)).lstrip()
        return json.JSONDecoder(parse_constant=int).raw_decode(text)[0] if text else None
    except ValueError, RecursionError:
        return _NO_JSON


def _searched(
    api: ConnectApi,
    connector: Connector,
    failure: RecordFailure,
    is_refused: Callable[[bytes], bool],
    deadline: Deadline,
) -> RecordFailure:
    check_same_cluster(api, deadline)
    spans, has_commits = _unread_spans(api, connector, failure.group, deadline)
    sampled = glance(api.cluster, dict(list(spans.items())[:_PARTITIONS_MAX]), deadline)
    candidates = [
        (preceding, RecordPosition(topic=topic, partition=number, offset=record.offset))
        for (topic, number), sample in sorted(sampled.found.items())
        for preceding, record in enumerate(sample.records)
        if record.value is not None and is_refused(bytes(record.value))
    ]
    if candidates:
        preceding, position = min(candidates, key=lambda candidate: candidate[0])
        return failure._replace(position=position, preceding=preceding)
    # Without a refused value, either a key was refused, or the offsets have moved past the record.
    has_refused_key = any(
        record.key is not None and is_refused(bytes(record.key))
        for sample in sampled.found.values()
        for record in sample.records
    ) and "StringConverter" not in str(connector.settings.get("key.converter"))
    return failure._replace(is_passed=has_commits and len(sampled.found) == len(spans) and not has_refused_key)


def _unread_spans(
    api: ConnectApi, connector: Connector, group: str, deadline: Deadline
) -> tuple[dict[TopicPartition, Span], bool]:
    """Return the sink's next records in each partition, and whether its group has committed offsets."""
    cluster, committed = api.cluster, {}
    if group in group_names(cluster, deadline):
        lags = lag_of_groups(cluster, GroupSelection((group,)), deadline)
        for error in lags.failures.values():
            raise error
        entries = (entry for lag in lags.groups for entry in lag.partitions if entry.committed is not None)
        committed = {(entry.topic, entry.partition): entry.committed or 0 for entry in entries}
    names = {name.strip() for name in str(connector.settings.get("topics", "")).split(",")} - {""}
    if not names:  # topics.regex
        active = (api.find(connector_path(connector.name, "/topics")) or {}).get(connector.name) or {}
        names = {*active.get("topics", ()), *(topic for topic, _ in committed)}
    topics = cluster.refresh(deadline, sorted(names)).topics if names else ()
    partitions = [(topic.name, number) for topic in topics for number in range(len(topic.partitions))]
    spans = {
        partition: Span(offset, log.end, _RECORDS_MAX)
        for partition, log in ranges(cluster, partitions, False, deadline).items()
        if (offset := max(log.first, committed.get(partition, 0))) < log.end
    }
    return spans, bool(committed)
