"""RepairRemoteSegment (20004), version 0: uploads the faulty objects of a remote segment again from this node's log.

An API of logctl; Apache Kafka has no such request, and its clients ignore the key. Any replica can be asked. The node
reads the objects, and replaces only missing or damaged ones, and only from a complete and undamaged local copy. The
response does not wait: repeat the request while `is_running` is set. No error then means that the node has read sound
objects. The sender needs ALTER on the topic; the text of a storage error also needs the right to describe the configs
of the cluster. Refused: a partition that is not on this node (UNKNOWN_TOPIC_OR_PARTITION), and a segment that the node
does not know (RESOURCE_NOT_FOUND).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.request import Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.repair_remote_segment import RepairRemoteSegmentRequest, RepairRemoteSegmentResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.tiering.object_checks import RequestedRepair

API_KEY = 20004
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[RepairRemoteSegmentRequest], now_ms: int) -> RepairRemoteSegmentResponse:
    if not broker.may(request, AclOperation.ALTER, AclResource.TOPIC, request.body.topic):
        return RepairRemoteSegmentResponse(error_code=errors.TOPIC_AUTHORIZATION_FAILED)
    try:
        repair = _repair(broker, request.body)
    except WireError as error:
        return RepairRemoteSegmentResponse(error_code=error.code, error_message=error.message)
    if repair.error is None:
        return RepairRemoteSegmentResponse(is_running=not repair.is_done)
    is_shown = broker.authorization.may_on_cluster(request, AclOperation.DESCRIBE_CONFIGS)
    message = f"{repair.error.message}. {repair.error.hint}".removesuffix(". ") if is_shown else None
    return RepairRemoteSegmentResponse(error_code=errors.KAFKA_STORAGE_ERROR, error_message=message)


def _repair(broker: Broker, asked: RepairRemoteSegmentRequest) -> RequestedRepair:
    """Raises WireError."""
    replica, tier = broker.replicas.get(asked.topic, asked.partition_index), broker.tier
    if replica is None:
        raise WireError(errors.UNKNOWN_TOPIC_OR_PARTITION)
    if tier is None or not broker.replicas.config_of(asked.topic).remote_storage_enable:
        raise WireError(errors.RESOURCE_NOT_FOUND, "The broker or the topic does not use tiered storage")
    if replica.fenced:
        raise WireError(errors.KAFKA_STORAGE_ERROR, "The replica is offline")
    partition = tier.partition_of(replica)
    known = tier.reader.segments_of(partition.key)
    segment = next((one for one in (known.finished if known else ()) if one.segment_id == asked.segment_id), None)
    if segment is None:
        raise WireError(errors.RESOURCE_NOT_FOUND, "The segment was deleted, or the broker has not loaded its metadata")
    replica.wake()
    return partition.objects.request(asked.repair_id, segment)
