"""Works out the state at the start of a metadata log from a later snapshot.

Apache's controller names only its newest snapshot. The oldest one ends at the start of the log, but not between a
restart of the controller and the next trim. The changes before the newest snapshot then still have their times and new
values. What a record replaced is UNKNOWN, unless an earlier record of the log wrote it.
"""

from __future__ import annotations

from collections.abc import Sequence
from copy import deepcopy
from typing import Any

from logctl.admin.past_changes.log_records import assignment_of, broker_step, rule_in
from logctl.admin.past_changes.model import FENCED, UNKNOWN, UP, History, Resource, Resources
from logctl.wire.primitives import uuid_text


def rewound(snapshot: History, records: Sequence[Any]) -> History:
    """Return the state before these records, which lead to the snapshot."""
    resources, ids = deepcopy(snapshot.resources), dict(snapshot.log_ids)
    for record in records:
        match type(record).__name__:
            case "TopicRecord":
                ids[record.topic_id.hex()] = record.name
            case "AccessControlEntryRecord":
                ids[record.id.hex()] = str(rule_in(record))
    for record in reversed(records):
        _undo(record, resources, ids)
    return History(resources, log_ids=ids)


def _undo(record: Any, resources: dict[str, Resources], ids: dict[str, str]) -> None:
    topics, acls = resources["topic"], resources["acl"]
    match type(record).__name__:
        case "TopicRecord":
            topics.pop(record.name, None)
        case "RemoveTopicRecord":
            name = ids.setdefault(record.topic_id.hex(), f"{UNKNOWN} with the id {uuid_text(record.topic_id)}")
            topics[name] = Resource(state=record.topic_id.hex())
        case "PartitionRecord":
            del topics[ids[record.topic_id.hex()]].replicas[record.partition_id :]
        case "PartitionChangeRecord" if record.replicas is not None or record.removing_replicas is not None:
            replicas = topics[ids[record.topic_id.hex()]].replicas
            replicas += [UNKNOWN] * (record.partition_id + 1 - len(replicas))
            replicas[record.partition_id] = UNKNOWN
        case "AccessControlEntryRecord":
            acls.pop(ids[record.id.hex()], None)
        case "RemoveAccessControlEntryRecord":
            acls[ids.setdefault(record.id.hex(), f"{UNKNOWN} with the id {uuid_text(record.id)}")] = Resource()
        case _:
            _undo_value(record, resources)


def _undo_value(record: Any, resources: dict[str, Resources]) -> None:
    """Give a broker the opposite state, and a field an unknown value."""
    match type(record).__name__:
        case "UnregisterBrokerRecord":
            resources["broker"].setdefault(str(record.broker_id), Resource()).state = FENCED
        case "RegisterBrokerRecord" if not record.fenced:
            pass
        case kind if step := broker_step(record):
            was_up = (step[1] or step[2]) and kind != "RegisterBrokerRecord"
            resources["broker"].setdefault(step[0], Resource()).state = UP if was_up else FENCED
        case _ if given := assignment_of(record):
            state = UNKNOWN if given.kind == "topic" else ""
            resource = resources[given.kind].setdefault(given.name, Resource(state=state))
            resource.values = {**(resource.values or {}), given.field: UNKNOWN}
