"""The checks before a mirror runs, and the definition that its instances then share."""

from __future__ import annotations

from typing import Final

from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, Declined, LogctlError, OperationFailed, UsageError
from logctl.services.mirror.model import names
from logctl.services.mirror.model.acls import needs_acls
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.control_json import UnreadableControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.failback import find_reversed
from logctl.services.mirror.model.pattern_checks import NothingSelected
from logctl.services.mirror.model.state_reader import UnreadableMirrorState
from logctl.services.mirror.model.state_topics import check_state_topics, refuse_foreign_state
from logctl.wire import errors

_REFUSALS: Final = (
    AccessDenied,
    Declined,
    UsageError,
    NotOffered,
    UnreadableControl,
    UnreadableMirrorState,
    NothingSelected,
)
_FINAL_NAMES: Final = frozenset(info.name for info in errors.ERRORS.values() if not info.retriable) - {
    "UNKNOWN_SERVER_ERROR",
    "BROKER_NOT_AVAILABLE",
    "INVALID_REPLICATION_FACTOR",
}
_OPTIONS: Final = {
    "topics": "--topic",
    "excluded_topics": "--exclude",
    "groups": "--group",
    "excluded_groups": "--exclude-group",
    "excluded_subjects": "--exclude-subject",
    "copies_acls": "--acls",
    "copies_schemas": "--schemas",
    "writes_mirror_maker_topics": "MirrorMaker's topics",
    "replication_factor": "--replication-factor",
    "source": "--from",
    "source_alias": "--source-alias",
    "target_alias": "--target-alias",
}


def is_refusal(error: LogctlError) -> bool:
    """Whether waiting cannot remove the error."""
    return isinstance(error, _REFUSALS) or error.kafka_name in _FINAL_NAMES


def explained(error: LogctlError, mirror: str) -> LogctlError:
    """The error, with advice for a refusal of the mirror's own group, topics or transactional ids."""
    grant = "on the target cluster, grant the mirror's user"
    group, topics = names.mirror_group(mirror), f"{names.TOPIC_PREFIX}{mirror}."
    if error.kafka_name == "INVALID_SESSION_TIMEOUT":
        error.hint = "choose a --session-timeout that the target cluster's brokers allow"
    elif error.kafka_name == "INCONSISTENT_GROUP_PROTOCOL":
        error.hint = f"stop the other programs that use group {group}, or give the mirror another name with --mirror"
    elif error.kafka_name == "GROUP_AUTHORIZATION_FAILED" and error.resource_name == group:
        error.hint = f"{grant} Read on group {group}"
    elif error.kafka_name == "TRANSACTIONAL_ID_AUTHORIZATION_FAILED":
        error.hint = f"{grant} Write on the transactional ids with the prefix '{group}.'"
    elif isinstance(error, AccessDenied) and error.resource_name.startswith(topics):
        error.hint = f"{grant} Create, Read, Write and DescribeConfigs on the topics with the prefix '{topics}'"
    return error


def refuse_failed_over(control: MirrorControl) -> None:
    if control.phase.is_failed_over:
        raise Declined(
            f"mirror {control.name} has failed over, and no longer copies records",
            "for a further migration or failback in this direction, choose a new mirror name with --mirror; if the "
            "applications now run on this mirror's target, swap --from and --to to mirror their records back",
        )


def refuse_other_cluster(context: str, expected_id: str | None, cluster_id: str | None) -> None:
    if expected_id not in (None, cluster_id):
        raise Declined(
            f"context {context} expects cluster {expected_id}, but is connected to cluster {cluster_id}",
            "check the bootstrap address of the logctl context",
        )


def resolve_definition(
    requested: MirrorDefinition,
    source: Cluster,
    target: Cluster,
    control: MirrorControl,
    expected_source_id: str | None,
    deadline: Deadline,
) -> MirrorDefinition:
    """The definition to run with; nothing is written. Raises UsageError, Declined, and the clusters' errors."""
    check_state_topics(target, control, deadline)
    refuse_foreign_state(target, control, deadline)
    source_id = source.refresh(deadline).cluster_id
    if not source_id:
        raise OperationFailed(f"the source cluster {requested.source} reports no cluster id")
    refuse_other_cluster(requested.source, expected_source_id, source_id)
    if source_id == target.refresh(deadline).cluster_id:
        raise UsageError(
            f"--from and --to are the same cluster, {source_id}", "name two different clusters with --from and --to"
        )
    copies_acls = requested.copies_acls and needs_acls(source, target, deadline)
    definition = requested._replace(source_cluster_id=source_id, copies_acls=copies_acls)
    if (stored := control.definition) is not None:
        refuse_other_mirror(stored, definition)
        if definition.copies_schemas:
            definition = definition._replace(selects_subjects_by_topic=stored.selects_subjects_by_topic)
        if stored.reverses is not None:
            return definition._replace(reverses=stored.reverses)
    return definition._replace(reverses=find_reversed(source, target, deadline, definition))


def refuse_other_mirror(stored: MirrorDefinition, wanted: MirrorDefinition) -> None:
    """The stored positions hold only for one source and one naming of the copies. Raises UsageError."""
    name = stored.name
    other_name = f"choose another mirror name with --mirror, or delete the old mirror: `logctl mirror delete {name}`"
    if stored.source_cluster_id != wanted.source_cluster_id:
        raise UsageError(
            f"mirror {name} copies from cluster {stored.source_cluster_id} ({stored.source}), but the given source "
            f"{wanted.source} is cluster {wanted.source_cluster_id}",
            other_name,
        )
    if stored.target_topic("") != wanted.target_topic(""):
        prefix = stored.target_topic("")
        naming = f"prefixes target topic names with {prefix!r}" if prefix else "keeps the source's topic names"
        same = f"give both --prefix and --source-alias {stored.source_alias}" if prefix else "leave out --prefix"
        raise UsageError(f"mirror {name} {naming}, and this naming cannot be changed", f"{same}, or {other_name}")


def definition_changes(before: MirrorDefinition, after: MirrorDefinition) -> str:
    """For the log, in terms of the options."""

    def text(value: object) -> str:
        if isinstance(value, bool):
            return "on" if value else "off"
        return (" ".join(value) if isinstance(value, tuple) else str(value or "")) or "none"

    pairs = {option: (getattr(before, field), getattr(after, field)) for field, option in _OPTIONS.items()}
    return "; ".join(f"{option} {text(new)} (was {text(old)})" for option, (old, new) in pairs.items() if old != new)
