"""The stops that concern a whole topic, with their advice."""

from __future__ import annotations

from typing import Final

from logctl.common.errors import AccessDenied, LogctlError
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause

_EXCLUDE: Final = "leave the topic out of the mirror with `logctl mirror run --exclude`"


def refused(error: LogctlError, right: str, topic: str, side: str = "target") -> PartitionStop:
    """A request failed. `right`: the operation that the request needs on the topic."""
    if isinstance(error, AccessDenied):
        advice = f"grant the mirror's user {right} on topic {topic} on the {side} cluster"
        return PartitionStop(StopCause.NOT_AUTHORIZED, error.message, advice)
    advice = f"fix the error of topic {topic} on the {side} cluster, or {_EXCLUDE}; the mirror retries automatically"
    if error.kafka_name == "INVALID_REPLICATION_FACTOR":
        advice = "start the missing brokers of the target cluster, or give the mirror a lower --replication-factor"
    elif right == "Create":
        advice = f"create topic {topic} on the target cluster yourself, or {_EXCLUDE}"
    return PartitionStop(StopCause.TARGET_UNSUITABLE, error.message, advice)


def acls_missing(error: LogctlError, target_topic: str) -> PartitionStop:
    return PartitionStop(
        StopCause.TARGET_UNSUITABLE,
        f"topic {target_topic} is not copied until its ACLs are on the target cluster: {error.message}",
        error.hint or "fix the error of the ACLs; the mirror retries automatically",
    )


def name_too_long(topic: str, target_topic: str) -> PartitionStop:
    return PartitionStop(
        StopCause.TARGET_UNSUITABLE,
        f"with --prefix, topic {topic} would get a name of {len(target_topic)} characters on the target cluster; "
        "Kafka's limit is 249",
        f"{_EXCLUDE}, and copy it with a mirror that has a shorter --source-alias or no prefix",
    )


def loop(topic: str, mirror: str) -> PartitionStop:
    return PartitionStop(
        StopCause.TARGET_UNSUITABLE,
        f"mirror {mirror} copies topic {topic} in the other direction, so copying it back would be a loop",
        f"before copying topic {topic} back, end mirror {mirror}: run `mirror failover {mirror}` on the cluster "
        f"that {mirror} copies to; or {_EXCLUDE}",
    )


def harmful_setting(target_topic: str, harm: str, reason: str) -> PartitionStop:
    return PartitionStop(
        StopCause.TARGET_UNSUITABLE,
        f"topic {target_topic} on the target cluster: {harm}; {reason}",
        f"change the topic setting on the target cluster with `topic alter {target_topic} --config NAME=VALUE`",
    )


def unchecked(topic: str, error: LogctlError) -> PartitionStop:
    """A compacted source topic cannot be read, so it is unknown whether the topic holds a service's state."""
    if isinstance(error, AccessDenied):
        return refused(error, "Read", topic, "source")
    return PartitionStop(
        StopCause.SOURCE_DAMAGED,
        f"topic {topic} cannot be read on the source cluster: {error.message}",
        f"the mirror retries automatically; to copy the topic without a check of its records, add --topic {topic}",
    )


def taken_by_service(target_topic: str, reason: str) -> PartitionStop:
    return PartitionStop(
        StopCause.TARGET_UNSUITABLE,
        f"topic {target_topic} on the target cluster cannot take the copy: {reason}",
        f"this mirror no longer writes MirrorMaker's records there; stop any other mirror that does, and delete topic "
        f"{target_topic} on the target cluster; or {_EXCLUDE}",
    )


def taken_by_registry(topic: str, target_topic: str) -> PartitionStop:
    """Return a stop that cannot be resumed, because copied records would replace the registry's schemas."""
    return PartitionStop(
        StopCause.FOREIGN_RECORDS,
        f"topic {target_topic} on the target cluster has the records of another schema registry",
        registry_advice(topic),
    )


def registry_advice(topic: str) -> str:
    return (
        "leave the topic as it is, because the target's registry keeps its schemas there; run the mirror with "
        f"--schemas and --exclude {topic} instead of --topic {topic}"
    )


def taken_by_mirror(target_topic: str, mirror: str) -> PartitionStop:
    return PartitionStop(
        StopCause.TARGET_UNSUITABLE,
        f"topic {target_topic} on the target cluster is the copy that mirror {mirror} makes from another cluster",
        f"copy the topic with a mirror that has --prefix, delete mirror {mirror}, or {_EXCLUDE}",
    )


def too_few_partitions(target_topic: str, present: int, needed: int) -> PartitionStop:
    return PartitionStop(
        StopCause.FOREIGN_RECORDS,
        f"topic {target_topic} on the target cluster has records that the mirror did not write, and only {present} of "
        f"the source topic's {needed} partitions",
        f"delete topic {target_topic} on the target cluster, or run "
        f"`topic alter {target_topic} --partitions {needed}` there",
    )


def not_visible(target_topic: str) -> PartitionStop:
    return PartitionStop(
        StopCause.TARGET_UNSUITABLE,
        f"the target cluster does not yet report topic {target_topic} with the source topic's partitions and settings",
        "check the target cluster with `cluster health`; the mirror retries automatically",
    )


def last_copy_advice(topic: str, target_topic: str, *, is_name_free: bool = True) -> str:
    """Return how to bring a deleted source topic back from its copy."""
    name = topic if is_name_free else f"{topic}-restored"
    options = f"--store FOLDER --topic {target_topic} --no-schemas"
    return (
        f"topic {target_topic} on the target cluster may be the last copy of the deleted records; bring them back with "
        f"`backup create {options}` on the target cluster and then "
        f"`backup restore {options} --as {name}` on the source cluster; "
        f"if topic {topic} on the source cluster has the restored records, delete the copy before you resume, or the "
        "mirror appends them a second time"
    )


def source_deleted(topic: str, target_topic: str, held_retention_ms: str | None) -> PartitionStop:
    """The copy may have the only records that are left, so its retention stays held back until an operator decides."""
    problem = f"topic {topic} was deleted on the source cluster"
    advice = (
        f"{last_copy_advice(topic, target_topic)}; if the deletion was intended, "
        f"delete topic {target_topic} on the target cluster too, or keep it and run the mirror with --exclude {topic}"
    )
    if held_retention_ms is not None:
        problem += ", and the records of its copy do not expire"
        advice += f", which gives the copy retention.ms={held_retention_ms}"
    return PartitionStop(StopCause.SOURCE_DELETED, problem, advice)


def partitions_await_resume(topic: str) -> PartitionStop:
    return PartitionStop(
        StopCause.SOURCE_RECREATED,
        f"topic {topic} was created again on the source cluster with more partitions; the mirror adds the new "
        "partitions on the target cluster only after you resume copying the existing partitions",
        f"run `mirror resume {topic}` to resume copying the topic",
    )


def target_deleted(topic: str, target_topic: str, source_id: bytes, deleted_id: bytes) -> PartitionStop:
    """`resumed` only identifies the deleted topic: the new topic has no id yet."""
    return PartitionStop(
        StopCause.TARGET_RECREATED,
        f"topic {target_topic} was deleted on the target cluster after the mirror had copied records to it",
        f"run `mirror resume {topic}` to create the topic and copy it again, or {_EXCLUDE}",
        CopyPosition(source_id, deleted_id, 0, 0),
    )
