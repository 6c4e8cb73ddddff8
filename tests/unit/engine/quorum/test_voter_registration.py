"""A node requests its vote until it has it, and leaves no deadline afterwards."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from logctl.engine.broker.metadata.voter_registration import VoterRegistration
from logctl.engine.quorum.voters import VoterEndpoint, VoterNode, VoterSet
from logctl.wire import errors

AT = (VoterEndpoint("CONTROLLER", "host", 9093),)


def test_a_refused_voter_has_no_deadline_left() -> None:
    asked: list[Any] = []
    lost, own = VoterNode(3, b"old" * 4, AT), VoterNode(3, b"new" * 4, AT)
    raft = SimpleNamespace(node_id=3, directory_id=own.directory_id, is_voter=False, high_watermark=9, epoch=1)
    registered = SimpleNamespace(end_points=[SimpleNamespace(name="CONTROLLER", host="host", port=9093)])
    metadata: Any = SimpleNamespace(
        raft=raft,
        leader_id=1,
        epoch=1,
        clock=lambda: 1000,
        image=SimpleNamespace(metadata_version=25, controllers={3: registered}),
        voters=SimpleNamespace(are_in_the_log=True, voters=VoterSet([lost])),
    )
    belonging = VoterRegistration(
        metadata,
        SimpleNamespace(own=AT),  # type: ignore[arg-type]
        lambda request, done: asked.append((type(request).__name__, done)),
        "cluster",
        auto_join=None,
        is_serving=lambda: True,
        new_id=lambda: bytes(16),
        log_event=lambda kind, sentence: None,
    )
    belonging.tick(1000)
    asked[0][1](SimpleNamespace(error_code=errors.NONE))
    metadata.voters.voters = VoterSet()
    belonging.tick(1001)
    assert [name for name, _ in asked] == ["RemoveRaftVoterRequest", "AddRaftVoterRequest"]
    asked[1][1](SimpleNamespace(error_code=errors.DUPLICATE_VOTER, error_message="is already a voter"))
    assert belonging.next_deadline_ms() == 2000
    raft.is_voter, raft.voter_set = True, VoterSet([own])
    belonging.tick(2000)
    assert (len(asked), belonging.next_deadline_ms()) == (2, None)
