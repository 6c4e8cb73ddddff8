"""Membership of a share group (KIP-932): heartbeats, and the partitions that the coordinator assigns.

A member gives nothing back before a new assignment applies, and its locks do not depend on its membership. A member
that the coordinator has removed therefore joins again under the same id.
"""

from __future__ import annotations

import base64
import os
from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

from logctl.client.admin.groups import serves_groups
from logctl.client.capabilities import ask_each, need
from logctl.client.connection.link import NotOffered
from logctl.client.consuming.group_member import ask_coordinator
from logctl.client.coordinators import Coordinators, newest
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster, refusal
from logctl.common.advice import Command
from logctl.wire import errors
from logctl.wire.messages.share_group_heartbeat import ShareGroupHeartbeatRequest

if TYPE_CHECKING:
    from logctl.wire.messages.share_group_heartbeat import ShareGroupHeartbeatResponse

PartitionById = tuple[bytes, int]
"""A topic id and a partition number."""

_JOIN_EPOCH: Final = 0
_LEAVE_EPOCH: Final = -1
_REMOVED: Final = (errors.UNKNOWN_MEMBER_ID, errors.FENCED_MEMBER_EPOCH, errors.GROUP_ID_NOT_FOUND)


def need_share_groups(cluster: Cluster, deadline: Deadline) -> None:
    """Raises NotOffered, with the remedy, unless the cluster serves share groups."""
    if newest(cluster, "ShareFetch", deadline) < 1:  # version 0 was an early access
        raise NotOffered(
            "this cluster has no share groups, which were added in Apache Kafka 4.1",
            f"upgrade the brokers, or read in a consumer group with {Command('record consume --group GROUP')}",
        )
    need(cluster, "ShareFetch", deadline)
    if not serves_groups(cluster, "share", deadline):
        raise NotOffered(
            "share groups are switched off in this cluster: the feature share.version is 0",
            f"run {Command(t'cluster feature-upgrade share.version={_highest_level(cluster, deadline)}')}",
        )


def _highest_level(cluster: Cluster, deadline: Deadline) -> int:
    """Returns the highest share.version that all answering brokers support, and at least 1."""
    cluster.refresh(deadline, ())
    levels = (
        feature.max_version
        for answer in ask_each(cluster, deadline).answers.values()
        for feature in answer.supported_features
        if feature.name == "share.version"
    )
    return max(1, min(levels, default=1))


class ShareMember:
    """One member of the share group `group`. The first heartbeat joins."""

    def __init__(self, coordinators: Coordinators, group: str) -> None:
        self.member_id = base64.urlsafe_b64encode(os.urandom(16)).decode().rstrip("=")
        self.assignment: frozenset[PartitionById] = frozenset()
        self.next_heartbeat = Deadline(0.0)
        self._coordinators = coordinators
        self._group = group
        self._epoch = _JOIN_EPOCH

    def heartbeat(self, topics: Iterable[str], deadline: Deadline) -> None:
        """Stay in the group, or join it, and learn the assignment. Raises the coordinator's refusals.

        Every heartbeat names the topics. The coordinator then always answers with the assignment, so a lost response
        does no harm."""
        subscribed = sorted(topics)
        response = self._send(subscribed, deadline)
        if response.error_code in _REMOVED and self._epoch != _JOIN_EPOCH:
            self._epoch, self.assignment = _JOIN_EPOCH, frozenset()
            response = self._send(subscribed, deadline)
        if code := response.error_code:
            is_other_kind = code == errors.GROUP_ID_NOT_FOUND
            hint = f"choose another name: {Command('group list')} shows the type of each group" if is_other_kind else ""
            subject = f"share group {self._group} cannot be joined"
            raise refusal(subject, code, response.error_message, hint, name=self._group)
        self._epoch = response.member_epoch
        self.next_heartbeat = Deadline(response.heartbeat_interval_ms / 1000)
        if response.assignment is not None:
            assigned = response.assignment.topic_partitions
            self.assignment = frozenset((topic.topic_id, number) for topic in assigned for number in topic.partitions)

    def leave(self, deadline: Deadline) -> None:
        """Leave at once, so that the other members get the partitions before the session expires."""
        if self._epoch > _JOIN_EPOCH:
            self._epoch, self.assignment = _LEAVE_EPOCH, frozenset()
            self._send(None, deadline)

    def _send(self, topics: list[str] | None, deadline: Deadline) -> ShareGroupHeartbeatResponse:
        request = ShareGroupHeartbeatRequest(self._group, self.member_id, self._epoch, None, topics)
        return ask_coordinator(self._coordinators, self._group, request, deadline, errors.ERRORS)
