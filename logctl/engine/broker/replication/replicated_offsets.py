"""How far all replicas of a partition have come, which bounds the tombstones and markers that compaction removes.

A replica that has a record but never gets its tombstone or its abort marker serves that record when it leads. So no
replica removes either before every assigned replica has it. The leader knows the fetch offsets of its followers. A
follower asks the leader at the beginning of each round, and uses the answer in the next: a tombstone or marker survives
its first round anyway. Nothing is stored, so a replica that does not know the offset removes none.

A replica that begins empty later is covered by `log/first_copy.py`.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.request import CLEANER_LANE

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica

_TIMEOUT_MS: Final = 5000


def offset_for_round(broker: Broker, replica: Replica) -> int:
    """The replicated offset for a round of compaction that begins now."""
    if replica.size > 1 and replica.leader_id not in (-1, broker.node_id):
        from logctl.wire.messages.describe_replicated_offset import DescribeReplicatedOffsetRequest

        request = DescribeReplicatedOffsetRequest(replica.topic_id, replica.partition, replica.leader_epoch)
        done = partial(_learn, replica, replica.leader_epoch)
        broker.send_to_node(replica.leader_id, CLEANER_LANE, request, done, _TIMEOUT_MS)
    return replica.replicated_offset


def _learn(replica: Replica, leader_epoch: int, response: Any) -> None:
    if response is not None and not response.error_code:
        replica.learned_replicated = leader_epoch, response.offset
