"""Distinguishes a read that a cluster refuses to every user from a fault and from a missing right."""

from __future__ import annotations

from contextlib import suppress
from typing import Final

from logctl.client.admin.cluster import cluster_operations
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.description import VENDOR_HINT, Support, Trait, description_of
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.wire.access_control import AclOperation

_REFUSING_ERRORS: Final = ("INVALID_REQUEST", "UNSUPPORTED_VERSION", "POLICY_VIOLATION", "UNKNOWN_TOPIC_OR_PARTITION")


def classified_refusal(cluster: Cluster, trait: Trait, error: LogctlError, deadline: Deadline) -> LogctlError:
    """Return NotOffered if the error of a read means that no user may make that read, and otherwise the error.

    Vendors refuse with codes that mean a fault or a missing ACL on Apache Kafka.
    """
    is_denied = error.kafka_name == "CLUSTER_AUTHORIZATION_FAILED"
    if not is_denied and error.kafka_name not in _REFUSING_ERRORS:
        return error
    description = description_of(cluster, deadline)
    if description.is_standard:
        return error
    if is_denied and not description.fact(trait).obstacle and not has_right(cluster, trait, deadline):
        return error
    return NotOffered(description.sentence(Support.REFUSED, trait.value), VENDOR_HINT)


def has_right(cluster: Cluster, trait: Trait, deadline: Deadline) -> bool | None:
    """Return whether the user has the right which Apache Kafka requires for the read; None if that is not reported."""
    needs_configs = trait in (Trait.BROKER_SETTINGS, Trait.QUOTAS)
    operation = AclOperation.DESCRIBE_CONFIGS if needs_configs else AclOperation.DESCRIBE
    with suppress(LogctlError):
        if (granted := cluster_operations(cluster, deadline)) >= 0:
            return bool(granted >> operation & 1)
    return None
