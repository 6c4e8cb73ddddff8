"""Why a registry cannot use its topic, and what the operator should do. Pure functions."""

from __future__ import annotations

from typing import Final

from logctl.client.producing.transaction_errors import TransactionAbortable
from logctl.client.topic_table import UnsuitableTopic
from logctl.common.errors import AccessDenied, LogctlError
from logctl.services.registry.model.state import RegistryState

EXPORT_HINT: Final = (
    "the registry's memory may be the last copy of the schemas: run `logctl schema export DIR` before the registry "
    "stops; then stop all registry instances, delete the schemas topic if it exists, start the registry, and run "
    "`logctl schema import DIR`"
)
_GRANT_HINT: Final = "grant the schema registry's Kafka user the missing ACL with `logctl acl grant`"


def check_content(state: RegistryState, topic: str, start_offset: int, skipped: int) -> str | None:
    """Raises UnsuitableTopic for a loaded topic that must not be written to. Returns a warning, if there is one."""
    if skipped and not state.has_records:
        raise UnsuitableTopic(
            f"topic {topic} has records, but none of them is a schema registry record",
            "name a new or empty topic for the schema registry with --topic",
        )
    if not start_offset or state.has_origin:
        return None
    if not state.highest_id:
        raise UnsuitableTopic(
            f"topic {topic} has lost its records before offset {start_offset}, and with them every schema id: "
            "the registry would reuse these ids for different schemas",
            "run `logctl schema export DIR` against a schema registry instance that still runs; then delete "
            f"topic {topic}, start the registry, and run `logctl schema import DIR`",
        )
    return (
        f"Topic {topic} starts at offset {start_offset}. If the topic was trimmed, schemas are missing: restore the "
        "schemas with `logctl schema import DIR`. If it was only compacted before logctl's registry first used it, "
        "nothing is missing. "
        f"New schema ids start at {state.highest_id + 1}"
    )


def missing_right(error: LogctlError, topic: str, group: str, transactional_id: str) -> AccessDenied | None:
    """The refusal of a request of the registry, with the right that the login lacks. None for other errors."""
    cause = error.cause if isinstance(error, TransactionAbortable) else error
    rights = {
        "TOPIC_AUTHORIZATION_FAILED": f"Read, Write and DescribeConfigs on topic {topic} (Create if it is missing)",
        "GROUP_AUTHORIZATION_FAILED": f"Read on group {group}",
        "TRANSACTIONAL_ID_AUTHORIZATION_FAILED": f"Write on transactional id {transactional_id}",
    }
    if not isinstance(cause, AccessDenied) or cause.kafka_name not in rights:
        return None
    message = f"the schema registry's Kafka login needs {rights[cause.kafka_name]}: {cause.message}"
    return AccessDenied(message, _GRANT_HINT)
