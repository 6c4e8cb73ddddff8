"""Makes a replica the leader or a follower of its partition, and holds back a leader that may not serve yet.

A replica whose disk has failed keeps refusing requests with KAFKA_STORAGE_ERROR in either role.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.replication.followers import UNKNOWN, Followers
from logctl.wire import errors

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.controller.image import PartitionRegistration


def lead(replica: Replica, leader_id: int, partition: PartitionRegistration, now_ms: int) -> None:
    """Make the replica the leader, or update its in-sync set. `leader_id` is this node."""
    begins = replica.leader_id != leader_id or replica.leader_epoch != partition.leader_epoch
    replica.leader_id, replica.leader_epoch = leader_id, partition.leader_epoch
    replica.isr, replica.size = partition.isr, len(partition.replicas)
    replica.verify_epochs()
    if begins:
        _begin_epoch(replica)
    if replica.refusal != errors.KAFKA_STORAGE_ERROR and not replica.is_held:
        replica.refusal = errors.NONE
    _update_followers(replica, partition, now_ms)
    replica.configure()
    if replica.awake:
        replica.watermark_may_move()
    replica.waiting.stir(replica)


def _begin_epoch(replica: Replica) -> None:
    replica.followers, replica.leader_high_watermark = None, UNKNOWN
    replica.fail_pending(errors.NOT_LEADER_OR_FOLLOWER)
    if replica.awake:
        replica.drop_staged()
        replica.epoch_start = replica.log.end_offset


def _update_followers(replica: Replica, partition: PartitionRegistration, now_ms: int) -> None:
    if len(partition.replicas) == 1:
        replica.followers = None
        return
    if replica.followers is None:
        replica.followers = Followers(replica.leader_id)
        if replica.awake:
            replica.followers.unreplicated_end = replica.log.end_offset
            replica.log.begin_epoch(replica.leader_epoch)
    replica.followers.arrange(partition.replicas, partition.isr, partition.partition_epoch, now_ms)


def follow(replica: Replica, partition: PartitionRegistration) -> None:
    """Make the replica a follower of the partition's leader, which is -1 if there is none."""
    if replica.leader_epoch != partition.leader_epoch:
        replica.followers, replica.leader_high_watermark = None, UNKNOWN
    replica.leader_id, replica.leader_epoch, replica.is_held = partition.leader, partition.leader_epoch, False
    replica.adding = partition.adding
    replica.isr, replica.size = partition.isr, len(partition.replicas)
    replica.verify_epochs()
    if replica.refusal != errors.KAFKA_STORAGE_ERROR:
        replica.refusal = errors.NOT_LEADER_OR_FOLLOWER
    replica.fail_pending(errors.NOT_LEADER_OR_FOLLOWER)
    replica.waiting.stir(replica)


def hold(replica: Replica) -> None:
    """Refuse the requests to this leader until `release`, with an error that every client retries."""
    replica.is_held, replica.refusal = True, replica.refusal or errors.NOT_LEADER_OR_FOLLOWER


def release(replica: Replica) -> None:
    """Let a leader that was held serve requests."""
    if replica.is_held and replica.refusal == errors.NOT_LEADER_OR_FOLLOWER:
        replica.refusal = errors.NONE
        replica.waiting.stir(replica)
    replica.is_held = False
