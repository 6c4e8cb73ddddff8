"""The in-sync set of a partition with replicas in full log directories (`partitions/disk_space.py`).

A full follower fetches with a `partition_max_bytes` of 0, so the leader has the state of all replicas.

- If the members with space reach min.insync.replicas, the full members leave the set and writes go on. A full leader
  proposes the set without itself, upon which the controller elects another member.
- Otherwise the set stays, so that transactions can end, and the leader refuses records with acks=all.

A full follower keeps fetching, because retention and DeleteRecords need the leader's offsets. It always copies
transaction markers. While it is in sync, it also copies the records that the leader had already accepted.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.wire.records import HEADER_BYTES, read_header

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.replication.followers import Followers


def members_with_space(replica: Replica, followers: Followers) -> tuple[int, ...]:
    """Return the members of a leader's in-sync set whose log directory is not full."""
    full = followers.full | {followers.leader_id} if replica.space.is_full else followers.full
    return tuple(member for member in followers.isr if member not in full)


def have_whole_log(replica: Replica, followers: Followers, members: tuple[int, ...]) -> bool:
    """Return whether these followers can take over without losing a record that was written with acks=1."""
    outline = replica.outline
    end_offset = replica.log.end_offset if replica.awake else outline and outline.end_offset
    return all(followers.members[member].offset == end_offset for member in members)


def take_space_for_copy(replica: Replica, node_id: int, batches: memoryview) -> bool:
    """Account for fetched batches, and return whether the follower may append them."""
    space, size_bytes = replica.space, len(batches)
    space.credit_bytes -= size_bytes
    if space.credit_bytes >= 0 or replica.has_space_for(size_bytes):
        return True
    if node_id in replica.isr and size_bytes <= space.catch_up_bytes:
        space.catch_up_bytes -= size_bytes
        return True
    return size_bytes >= HEADER_BYTES and (header := read_header(batches)).is_control and header.length == size_bytes
