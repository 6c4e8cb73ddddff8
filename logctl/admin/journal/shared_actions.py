"""The actions that another machine can take over, with the arguments that a shared journal carries.

Each of them consists of requests to the plan's own cluster, and has a `StepReview` in `admin/team`. Any other
action is only listed, without its arguments.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from logctl.admin.journal.shapes import (
    FLAG,
    NUMBER,
    Shape,
    integer,
    list_of,
    mapping_of,
    matching,
    nullable,
    object_of,
    one_of,
    row_of,
    satisfying,
    text,
)

AUTHOR_SAVES: Final = "author_saves"
"""Replaces SAVE_FIRST, whose value names a store."""
ENTITY_KINDS: Final = ("topic", "broker", "all", "broker-logger", "client-metrics", "group")
OBSERVED_KINDS: Final = (
    "acl", "compaction", "group", "log", "member", "move", "open-transaction", "partition", "quota", "replica-dir",
    "min-isr", "replicas", "throttles", "transaction", "user",
)  # fmt: skip
"""The kinds that these actions change. Their observers ask only the cluster."""

PLAN_ID: Final = matching(r"[0-9a-z]{10}")
NAME: Final = matching(r".{1,8000}")
TOPIC: Final = matching(r"[\w.-]{1,249}")
INT32: Final = integer(0, 2**31 - 1)

_PARTITION_COUNT: Final = integer(1, 1_000_000)
_REPLICAS: Final = satisfying(lambda brokers: len(set(brokers)) == len(brokers), list_of(INT32, 1))
_PLACES: Final = list_of(row_of(TOPIC, INT32), 1)
_BROKER: Final = matching(r"0|[1-9]\d{0,9}")
_LONG: Final = nullable(matching(r"-?\d{1,19}"))
_RATE: Final = nullable(matching(r"\d{1,19}"))
_RATES: Final = mapping_of(
    one_of(
        "leader.replication.throttled.rate",
        "follower.replication.throttled.rate",
        "replica.alter.log.dirs.io.max.bytes.per.second",
    ),
    _RATE,
)
_THROTTLED_REPLICAS: Final = mapping_of(
    one_of("leader.replication.throttled.replicas", "follower.replication.throttled.replicas"),
    nullable(matching(r"[\d:,* ]*")),
)
_CLAIM: Final = satisfying(
    lambda claim: claim["lists"].keys() <= claim["partitions"].keys(),
    object_of(
        {
            "bytes_per_s": integer(1),
            "partitions": mapping_of(TOPIC, list_of(INT32)),
            "rates": mapping_of(_BROKER, _RATES),
            "lists": mapping_of(TOPIC, _THROTTLED_REPLICAS),
        },
        adapts=FLAG,
        plan_id=matching(r"([0-9a-z]{10})?"),
    ),
)
_MINIMUM: Final = matching(r"[1-9]\d{0,9}")
_MINIMUMS: Final = object_of(
    {"topics": mapping_of(TOPIC, object_of({"own": nullable(_MINIMUM), "lowered": _MINIMUM}))}, implied=FLAG
)
_CLEANER_SETTINGS: Final = mapping_of(
    TOPIC, object_of({"min.cleanable.dirty.ratio": nullable(matching(r"[\d.eE+-]{1,30}")), "segment.ms": _LONG})
)
_POLICY: Final = object_of(
    {"cleanup.policy": nullable(matching(" *compact *")), "retention.ms": _LONG, "retention.bytes": _LONG}
)
_ACL_FIELDS: Final = ("principal", "host", "resource_type", "resource_name", "pattern_type", "operation", "permission")
_ACLS: Final = object_of({"rules": list_of(object_of(dict.fromkeys(_ACL_FIELDS, NAME)), 1)})
_LIST_EDIT: Final = satisfying(lambda edit: len(edit) == 1, mapping_of(one_of("append", "subtract"), list_of(text)))
_EDIT: Final = nullable(lambda edit: _LIST_EDIT(edit) if isinstance(edit, dict) else text(edit))
_EDITS: Final = satisfying(
    lambda part: part["kind"] != "all" or part["name"] == "brokers",
    object_of({"kind": one_of(*ENTITY_KINDS), "name": NAME, "changes": mapping_of(NAME, _EDIT)}),
)
_EDITS_OF_SEVERAL: Final = object_of({"each": list_of(_EDITS, 1)})

SHARED_ARGUMENTS: Final[Mapping[str, Shape]] = {
    "topic.create": object_of(
        {
            "name": TOPIC,
            "partitions": nullable(_PARTITION_COUNT),
            "replication_factor": nullable(integer(1, 2**15 - 1)),
            "configs": mapping_of(NAME, text),
            "assignment": list_of(_REPLICAS),
        }
    ),
    "topic.add_partitions": object_of(
        {"name": TOPIC, "total": _PARTITION_COUNT, "assignment": list_of(_REPLICAS)},
        first=_PARTITION_COUNT,
        start_groups=one_of("empty", "all", "none"),
    ),
    "topic.delete": object_of({"name": TOPIC}, id=NAME, author_saves=FLAG),
    "config.change": lambda arguments: (_EDITS_OF_SEVERAL if "each" in arguments else _EDITS)(arguments),
    "log.trim": object_of(
        {"cuts": list_of(row_of(TOPIC, INT32, integer()), 1)}, own_settings=_POLICY, id=NAME, author_saves=FLAG
    ),
    "log.restore_policy": object_of({"name": TOPIC, "id": NAME, "own": _POLICY}, implied=FLAG),
    "partition.elect": object_of({"kind": one_of("preferred", "unclean"), "partitions": _PLACES}),
    "compaction.trigger": object_of({"places": _PLACES, "waits": FLAG}),
    "compaction.hurry": object_of({"places": _PLACES, "before": _CLEANER_SETTINGS}, closes_segments=FLAG),
    "compaction.restore": object_of({"before": _CLEANER_SETTINGS}),
    "replicas.move": object_of(
        {"partitions": list_of(row_of(TOPIC, INT32, _REPLICAS), 1)},
        checks_room=FLAG,
        elects=FLAG,
        throttle=object_of({"bytes_per_s": integer(1), "adapts": FLAG, "rates": mapping_of(_BROKER, _RATE)}),
        later=row_of(integer(), integer()),
        request=NAME,
        factor_topics=list_of(TOPIC),
        rates_ms=integer(1),
        drains=list_of(INT32),
    ),
    "move.cancel": object_of({"partitions": _PLACES}),
    "replica-dir.move": object_of({"broker": INT32, "replicas": list_of(row_of(TOPIC, INT32, NAME), 1)}),
    "throttles.set": object_of({"claim": _CLAIM, "replaces": FLAG}, implied=FLAG),
    "throttles.restore": object_of({"claim": _CLAIM}, implied=FLAG),
    "min-isr.lower": _MINIMUMS,
    "min-isr.restore": _MINIMUMS,
    "group.set_offsets": object_of(
        {"group": NAME, "offsets": list_of(row_of(TOPIC, INT32, nullable(integer(-1))))},
        remove_members=FLAG,
        metadata=lambda _: None,  # application data: readers learn only that the commits have metadata
    ),
    "group.delete": object_of({"group": NAME}),
    "member.remove": object_of({"group": NAME, "member": NAME}),
    "transaction.abort": object_of({"topic": TOPIC, "partition": INT32, "start_offset": integer()}),
    "transaction.terminate": object_of({"transactional_id": NAME}),
    "acl.grant": _ACLS,
    "acl.revoke": _ACLS,
    "quota.change": object_of(
        {
            "entity": list_of(object_of({"type": one_of("user", "client-id", "ip"), "name": nullable(text)}), 1),
            "limits": mapping_of(NAME, nullable(NUMBER)),
        },
        is_whole=FLAG,
    ),
    "user.delete": object_of({"name": NAME}, mechanisms=list_of(NAME)),
}


def can_take_over(document: Mapping[str, Any]) -> bool:
    """Return whether another machine can find out what is left of a plan. Such a machine cannot set a password, but can
    run the plan's other steps, and undo the creation of the user."""
    actions = {step["action"] for step in document["steps"]}
    return bool(actions) and actions - SHARED_ARGUMENTS.keys() <= {"user.set"}
