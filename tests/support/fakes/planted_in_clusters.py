"""Bugs planted into the nodes of a cluster, to see that the simulation finds them. They live in tests alone.

They break what voters and brokers promise each other about metadata; what replicas promise is in
`planted_in_replicas.py`.
"""

from __future__ import annotations

from typing import Any

import pytest
from support.fakes.planted import Plant

from logctl.engine.broker.handlers import broker_heartbeat
from logctl.engine.broker.metadata import log_replication as metadata_copying
from logctl.engine.broker.metadata import metadata_log as metadata_room
from logctl.engine.broker.metadata.log_replication import MetadataFetcher, MetadataLogView
from logctl.engine.broker.metadata.metadata_log import MetadataLog
from logctl.engine.controller import heartbeats
from logctl.engine.controller.heartbeats import Sessions
from logctl.engine.quorum import raft
from logctl.engine.quorum.election_state import ElectionState
from logctl.engine.quorum.messages import NO_NODE, Vote
from logctl.engine.quorum.raft import RaftNode
from logctl.engine.simulation.machine_clock import MachineClock


def drops_its_vote_at_restart(patch: pytest.MonkeyPatch) -> None:
    genuine = metadata_room.read_election_state

    def read(*given: Any) -> ElectionState:
        state = genuine(*given)
        return state._replace(epoch=max(given[2], 0), leader_id=NO_NODE, voted_id=NO_NODE)

    patch.setattr(metadata_room, "read_election_state", read)


def commits_without_a_majority(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(raft, "committed_offset", max)


def truncates_below_the_commit(patch: pytest.MonkeyPatch) -> None:
    """A restarted node truncates its log to the high watermark it knows, which is that of its snapshot."""
    genuine = MetadataLog.start

    def start(self: MetadataLog) -> None:
        if self.log.end_offset > self.applied_offset > self.log.start_offset:
            self.log.truncation.truncate_to(self.applied_offset)
        elif self.log.end_offset > self.applied_offset:
            self.log.truncation.truncate_to(self.log.start_offset)
        genuine(self)

    patch.setattr(MetadataLog, "start", start)


def grants_votes_to_shorter_logs(patch: pytest.MonkeyPatch) -> None:
    genuine = RaftNode._would_grant

    def would_grant(self: RaftNode, source: int, vote: Vote) -> bool:
        return genuine(self, source, vote._replace(last_epoch=1 << 30))

    patch.setattr(RaftNode, "_would_grant", would_grant)


def answers_before_the_commit(patch: pytest.MonkeyPatch) -> None:
    genuine = MetadataLog.decide

    def decide(self: MetadataLog, decide: Any, done: Any, failed: Any = lambda refusal: None) -> None:
        def decide_and_tell(controller: Any) -> Any:
            decision = decide(controller)
            done(decision)
            return decision

        genuine(self, decide_and_tell, lambda decision: None, lambda refusal: None)

    patch.setattr(MetadataLog, "decide", decide)


def ignores_the_epoch_of_a_fetch(patch: pytest.MonkeyPatch) -> None:
    genuine = metadata_copying.answer

    def answer(view: Any, node: Any, question: Any, newest: Any, now_ms: int) -> Any:
        return genuine(view, node, question._replace(epoch=node.epoch), newest, now_ms)

    patch.setattr(metadata_room, "answer", answer)


def counts_a_fetch_before_the_epochs_are_compared(patch: pytest.MonkeyPatch) -> None:
    """What the follower has may not be what the leader has."""
    genuine = metadata_copying.answer

    def answer(view: Any, node: Any, question: Any, newest: Any, now_ms: int) -> Any:
        node.follower_fetched(question.replica_id, question.offset, now_ms)
        return genuine(view, node, question, newest, now_ms)

    patch.setattr(metadata_room, "answer", answer)


def does_not_resign_without_a_majority(patch: pytest.MonkeyPatch) -> None:
    """Every voter always counts as recently seen: the leader continues, and fences one broker after the other."""

    def check(self: RaftNode, leader: Any, now_ms: int) -> None:
        leader.deadline_ms = self._begin_deadline(now_ms)

    patch.setattr(RaftNode, "_check_majority", check)


def ignores_broker_epochs(patch: pytest.MonkeyPatch) -> None:
    """A heartbeat of an earlier process counts, also one that announces the shutdown."""
    genuine = heartbeats.heartbeat

    def heartbeat(controller: Any, request: Any) -> Any:
        broker = controller.image.brokers.get(request.broker_id)
        if broker is not None:
            request.broker_epoch = broker.epoch
        return genuine(controller, request)

    patch.setattr(broker_heartbeat, "heartbeat", heartbeat)


def fetches_before_it_has_flushed(patch: pytest.MonkeyPatch) -> None:
    """A follower's next fetch confirms records that are not on its disk."""
    patch.setattr(MetadataLogView, "flushed_end", property(lambda self: self.log.written_end))
    genuine = MetadataFetcher.question

    def question(self: MetadataFetcher) -> Any:
        log, self._log = self._log, _Flushed(self._log)  # type: ignore[assignment]
        try:
            return genuine(self)
        finally:
            self._log = log

    patch.setattr(MetadataFetcher, "question", question)


class _Flushed:
    """A log that says everything is on disk."""

    def __init__(self, log: Any) -> None:
        self._log = log

    def __getattr__(self, name: str) -> Any:
        return self._log.end_offset if name == "flushed_end" else getattr(self._log, name)


def does_not_flush_votes(patch: pytest.MonkeyPatch) -> None:
    """quorum-state is written, and not brought to the disk."""
    genuine = MetadataLog._do

    def do(self: MetadataLog, ready: Any) -> None:
        disk = self._disk
        write_file = disk.write_file
        disk.write_file = lambda path, data, durable=True: write_file(path, data, False)  # type: ignore[method-assign]
        try:
            genuine(self, ready)
        finally:
            del disk.write_file

    patch.setattr(MetadataLog, "_do", do)


def never_fences(patch: pytest.MonkeyPatch) -> None:
    """A broker without a session stays leader."""
    patch.setattr(Sessions, "ended", lambda self, image, now_ms: [])


def runs_timers_on_the_wall_clock(patch: pytest.MonkeyPatch) -> None:
    genuine = MachineClock.step

    def step(self: MachineClock, by_ms: int) -> None:
        genuine(self, by_ms)
        self._origin_ms += by_ms
        self.wall.ahead_ms -= by_ms

    patch.setattr(MachineClock, "step", step)


QUORUM: dict[Plant, int] = {
    answers_before_the_commit: 0,
    fetches_before_it_has_flushed: 0,
    commits_without_a_majority: 0,
    counts_a_fetch_before_the_epochs_are_compared: 3,
    does_not_resign_without_a_majority: 1,
    drops_its_vote_at_restart: 1,
    grants_votes_to_shorter_logs: 3,
    truncates_below_the_commit: 0,
    does_not_flush_votes: 0,
    runs_timers_on_the_wall_clock: 2,
}
"""Each with the seed from which on it is looked for."""

FOUND_SOON: tuple[Plant, ...] = (
    fetches_before_it_has_flushed,
    commits_without_a_majority,
    truncates_below_the_commit,
    does_not_flush_votes,
)
"""Those looked for in every run of the tests."""

HARD: tuple[Plant, ...] = (
    never_fences,
    ignores_broker_epochs,
    ignores_the_epoch_of_a_fetch,
)
"""Those that take many seeds, if they are found at all: docs/internals/fault-testing.md."""
