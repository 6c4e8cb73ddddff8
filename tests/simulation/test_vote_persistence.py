"""A vote is on disk before it is sent. Both bugs were found by seeds of the simulation."""

from __future__ import annotations

import errno

from support.fakes.in_memory_quorum import PATH, InMemoryQuorum

from logctl.engine.broker.metadata.loader import DIRECTORY
from logctl.engine.quorum.messages import NO_NODE, Envelope, Vote


def test_no_vote_is_sent_after_its_write_failed() -> None:
    """Found by seeds 3 and 6: the vote was kept in memory, and sent at the next request without being on disk."""
    room = InMemoryQuorum(3)
    leader = room.elect()
    voter, candidate = (node for node in room.voters if node != leader)
    node = room.nodes[voter]
    room.disks[voter].fail("write", errno.EIO, path_part="quorum-state")
    vote = Vote(node.epoch + 1, 1 << 20, 1 << 20)
    for _ in range(2):
        node.deliver(Envelope(candidate, voter, vote))
        assert node.outbox == []
    assert node.has_failed
    assert (node.is_leader, node.leader_id, node.question()) == (False, NO_NODE, None)


def test_the_first_vote_of_a_voter_survives_a_power_cut() -> None:
    """Found by seeds 608 and 616: the directory of the metadata log was new, and its name was not on disk yet."""
    room = InMemoryQuorum(3)
    for disk in room.disks.values():
        survivors = [disk.crash() for _ in range(8)]
        assert all(one.exists(f"{PATH}/{DIRECTORY}") for one in survivors), "a vote would be lost with its folder"
