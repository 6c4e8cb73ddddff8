"""Leader election of the metadata quorum: a state machine that takes events and returns actions.

Theory of operation
-------------------
`step` takes a message from another voter, `tick` the time, `flushed` and `follower_fetched` the ends of logs. None of
them has side effects. The actions gather in a `Ready`, which the owner takes with `ready()` and carries out in the
order of its fields: the election state goes to disk before any message is sent and before anything is appended, because
a vote that is forgotten can be given twice.

Time is an argument, randomness a callable, the log is read through `RaftLog`. A single voter takes the same steps at
once: it becomes a candidate, votes for itself, has the majority, and leads.

Safety: an epoch only grows; a voter votes once per epoch, and only for a candidate whose log is at least as long as its
own; a leader counts an offset as committed when a majority has it on disk and it belongs to the leader's own epoch
(older records are committed by those behind them). Liveness: timeouts with jitter; a pre-vote, so that a voter that was
cut off does not replace a working leader; and a leader that resigns when the majority stops fetching from it.

The voters may change (KIP-853): the owner calls `voters_changed` with the newest set in its log, committed or not, and
all majorities are those of that set. A node that is not in it is an *observer*: it follows the leader and is never a
candidate. When it loses the leader, it becomes unattached, and its owner asks other nodes (`leader_reported`). It
grants votes all the same, because a candidate may have a newer set than this log; the candidate decides which votes
count. A leader that is removed from the set leads until that is committed, without counting itself.

Sources: KIP-595 (Raft for Kafka), KIP-996 (pre-vote), KIP-853. The records are copied elsewhere
(`broker/metadata/log_replication.py`), which reports the offsets here.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, assert_never

from logctl.engine.quorum.election_state import ElectionState
from logctl.engine.quorum.first_election import SKIPPED_EPOCHS, FirstElection
from logctl.engine.quorum.leader_state import LeaderState, VoterProgress
from logctl.engine.quorum.majority import ElectionOutcome, committed_offset, majority, outcome
from logctl.engine.quorum.messages import (
    NO_NODE,
    BeginEpoch,
    BeginEpochAnswer,
    EndEpoch,
    Envelope,
    Message,
    Vote,
    VoteAnswer,
)
from logctl.engine.quorum.raft_interface import LeaderChange, RaftLog, Ready, Timing
from logctl.engine.quorum.roles import (
    NEXT,
    CandidateState,
    FollowerState,
    ProspectiveState,
    ResignedState,
    Role,
    UnattachedState,
)
from logctl.engine.quorum.voters import ANY_DIRECTORY, VoterSet

_SOON_MS: Final = 100
"""The longest delay until a voter that knows of the leader's end asks for votes, so that not all do so at once."""
_LONGEST_ELECTION: Final = 8
"""In election timeouts."""


class RaftNode:
    """A voter or an observer. See the theory of operation."""

    def __init__(
        self,
        node_id: int,
        voters: VoterSet,
        log: RaftLog,
        state: ElectionState,
        jitter: Callable[[int], int],
        timing: Timing | None = None,
        directory_id: bytes = ANY_DIRECTORY,
    ) -> None:
        """`jitter(n)` returns a number from 0 to n - 1. `state` is what was read from disk. `directory_id`: the
        directory of this node's metadata log."""
        self.node_id = node_id
        self.directory_id = directory_id
        self.voter_set = voters
        self.log = log
        self.may_begin_log, self.was_log_discarded = True, False
        self.timing = timing or Timing()
        self.epoch = state.epoch
        self.high_watermark: int | None = None
        self.role: Role = UnattachedState(0, state.voted_id)
        self._saved = state
        self._led_epoch = state.epoch if state.leader_id == node_id else -1
        self._voted_directory = state.voted_directory_id
        self._leaderless_epochs = 0
        wait_ms = self.timing.first_election_wait_ms
        self._first_election = FirstElection(wait_ms) if wait_ms else None
        self._jitter = jitter
        self._ready = Ready()

    # ---- what the owner calls ----

    def start(self, now_ms: int) -> None:
        """Start. A voter that led when it stopped does not lead that epoch again."""
        saved = self._saved
        if self.is_alone:
            self._begin_election(now_ms)
        elif saved.leader_id == self.node_id:
            self.role = ResignedState(self._election_deadline(now_ms), self.node_id)
        elif saved.leader_id != NO_NODE:
            self.role = FollowerState(now_ms + self.timing.fetch_timeout_ms, saved.leader_id, saved.voted_id)
        else:
            self.role = UnattachedState(self._election_deadline(now_ms), saved.voted_id)

    def ready(self) -> Ready | None:
        """The actions since the last call; None when there are none."""
        self._note_state()
        if not self._ready:
            return None
        taken, self._ready = self._ready, Ready()
        return taken

    def step(self, envelope: Envelope, now_ms: int) -> None:
        """Handle a message."""
        source, message = envelope.source, envelope.message
        if message.epoch > self.epoch:
            self._join_epoch(source, message, now_ms)
        elif message.epoch == self.epoch:
            self._learn_leader(message, now_ms)
        match message:
            case Vote():
                self._answer_vote(source, message, now_ms)
            case VoteAnswer():
                self._count_vote(source, message, now_ms)
            case BeginEpoch():
                self._follow_begin(source, message, now_ms)
            case BeginEpochAnswer():
                self._begin_answered(source, message)
            case EndEpoch():
                self._leader_resigned(source, message, now_ms)
            case _:
                assert_never(message)

    def leader_reported(self, leader_id: int, epoch: int, now_ms: int) -> None:
        """A response to a fetch has named the leader (NO_NODE when unknown) and its epoch."""
        self.step(Envelope(leader_id, self.node_id, BeginEpochAnswer(epoch, leader_id)), now_ms)

    def voters_changed(self, voters: VoterSet, now_ms: int) -> None:
        """The log has another newest voter set."""
        self.voter_set = voters
        role = self.role
        if isinstance(role, LeaderState):
            role.change_voters(voters, self.node_id, now_ms)
            self._commit(role)
        elif isinstance(role, ProspectiveState | CandidateState) and not self.is_voter:
            self._become_unattached(now_ms)

    def tick(self, now_ms: int) -> None:
        """Do what is due."""
        if now_ms < self.role.deadline_ms:
            return
        if isinstance(self.role, LeaderState):
            self._check_majority(self.role, now_ms)
        elif self.is_voter:
            self._begin_pre_vote(now_ms)
        elif isinstance(self.role, UnattachedState):
            self.role.deadline_ms = self._election_deadline(now_ms)
        else:
            self._become_unattached(now_ms)

    def postpone_election(self, now_ms: int) -> None:
        """Put off an election that is due. A leader still resigns without a majority."""
        if now_ms >= self.role.deadline_ms and not self.is_leader:
            self.role.deadline_ms = self._election_deadline(now_ms)

    def _become_unattached(self, now_ms: int) -> None:
        """An observer is never a candidate: it is unattached until it learns the leader."""
        role = UnattachedState(self._election_deadline(now_ms), self._voted_id)
        self._become(role, f"finds no quorum leader; its last known epoch is {self.epoch}")

    @property
    def deadline_ms(self) -> int | None:
        """The time of the next `tick` with something to do; None for a leader without other voters, which never loses
        its majority."""
        return None if self.is_leader and self.is_alone else self.role.deadline_ms

    @property
    def voters(self) -> tuple[int, ...]:
        """The voters' ids, ascending."""
        return self.voter_set.ids

    @property
    def is_voter(self) -> bool:
        return self.voter_set.has(self.node_id, self.directory_id)

    @property
    def is_alone(self) -> bool:
        """Whether it is the only voter."""
        return self.voter_set.ids == (self.node_id,) and self.is_voter

    @property
    def has_committed(self) -> bool:
        """Leader: a record of its own epoch is committed, so everything committed before is known."""
        role = self.role
        return isinstance(role, LeaderState) and (self.high_watermark or 0) > role.epoch_start

    @property
    def is_leader(self) -> bool:
        return isinstance(self.role, LeaderState)

    @property
    def leader_id(self) -> int:
        """The leader of this epoch; NO_NODE when unknown."""
        if isinstance(self.role, LeaderState):
            return self.node_id
        return self.role.leader_id if isinstance(self.role, FollowerState) else NO_NODE

    def flushed(self) -> None:
        """More of this node's log is on disk."""
        if isinstance(self.role, LeaderState):
            self._commit(self.role)

    def follower_fetched(self, node_id: int, offset: int, now_ms: int, directory_id: bytes = ANY_DIRECTORY) -> None:
        """Leader: a node fetches from `offset` on, so it has everything below on disk."""
        role = self.role
        if not isinstance(role, LeaderState) or node_id < 0 or node_id == self.node_id:
            return
        if self.voter_set.has(node_id, directory_id):
            role.voter_fetched(node_id, offset, self.log.end_offset, now_ms)
            self._commit(role)
        else:
            role.observer_fetched(node_id, directory_id, offset, self.log.end_offset, now_ms)

    def observers(self, now_ms: int, within_ms: int) -> dict[tuple[int, bytes], VoterProgress]:
        """Leader: the observers that have fetched lately, by node and directory."""
        found = self.role.observers if isinstance(self.role, LeaderState) else {}
        return {node: progress for node, progress in found.items() if now_ms - progress.fetched_ms <= within_ms}

    def progress_of(self, voter: int) -> VoterProgress | None:
        """Leader: the progress of another voter; None when it has not fetched in this epoch."""
        known = self.role.progress.get(voter) if isinstance(self.role, LeaderState) else None
        return known if known is not None and known.leader_end >= 0 else None

    def fetched(self, leader_id: int, high_watermark: int, now_ms: int) -> None:
        """Follower: a fetch from the leader of this epoch has succeeded and its records are on disk."""
        role = self.role
        if isinstance(role, FollowerState) and role.leader_id == leader_id:
            role.has_fetched = True
            role.deadline_ms = now_ms + self.timing.fetch_timeout_ms
            self._advance(min(high_watermark, self.log.flushed_end))

    def leader_is_gone(self, leader_id: int, now_ms: int) -> None:
        """Follower: the leader has ended or is unreachable. Begin an election soon, and grant pre-votes to others."""
        role = self.role
        if isinstance(role, FollowerState) and role.leader_id == leader_id:
            role.has_fetched = False
            role.deadline_ms = min(role.deadline_ms, now_ms + 1 + self._jitter(_SOON_MS))

    def resign(self, now_ms: int) -> None:
        """Leader: resign; the voter with the longest log may begin an election at once."""
        if not isinstance(self.role, LeaderState):
            return
        successors = self.role.successors()
        for voter in successors:
            self._send(voter, EndEpoch(self.epoch, successors))
        role = ResignedState(self._election_deadline(now_ms), self.node_id)
        self._become(role, f"resigns as leader of quorum epoch {self.epoch}")

    # ---- transitions ----

    def _become(self, role: Role, log_line: str) -> None:
        assert type(role) in NEXT[type(self.role)], f"illegal Raft state transition from {self.role} to {role}"
        self.role = role
        if isinstance(role, LeaderState | FollowerState):
            self._leaderless_epochs = 0
        self._ready.log_lines.append(f"node {self.node_id} {log_line}")

    def _enter(self, epoch: int) -> None:
        assert epoch > self.epoch, "an epoch only grows"
        self.epoch = epoch
        self._leaderless_epochs += 1

    def _join_epoch(self, source: int, message: Message, now_ms: int) -> None:
        """Another node is in a higher epoch: join it, as a follower where its leader is known."""
        self._enter(message.epoch)
        leader = source if isinstance(message, BeginEpoch) else getattr(message, "leader_id", NO_NODE)
        if leader not in (NO_NODE, self.node_id):
            self._follow(leader, now_ms)
            return
        log_line = f"joins quorum epoch {self.epoch}, whose leader is unknown"
        if leader == self.node_id:
            log_line = (
                f"has no record of leading quorum epoch {self.epoch}, but node {source} names it as the leader: either "
                "its log directory was lost, or another node runs with this node.id and one of the two must be stopped"
            )
        self._become(UnattachedState(self._election_deadline(now_ms)), log_line)

    def _learn_leader(self, message: Message, now_ms: int) -> None:
        """Follow the leader that a message of this epoch names, unless this node asks for pre-votes because it has lost
        that leader."""
        leader = getattr(message, "leader_id", NO_NODE)
        if isinstance(self.role, ProspectiveState) and self.role.leader_id == leader:
            return
        if leader not in (NO_NODE, self.node_id) and not isinstance(self.role, LeaderState | FollowerState):
            self._follow(leader, now_ms, self._voted_id)

    def _follow(self, leader_id: int, now_ms: int, voted_id: int = NO_NODE) -> None:
        role = FollowerState(now_ms + self.timing.fetch_timeout_ms, leader_id, voted_id)
        self._become(role, f"follows node {leader_id} in quorum epoch {self.epoch}")

    def _begin_pre_vote(self, now_ms: int) -> None:
        """There is no leader: ask for pre-votes before beginning an election."""
        role = ProspectiveState(self._election_deadline(now_ms), self._voted_id, self.leader_id, granted={self.node_id})
        self._become(role, f"starts a pre-vote after quorum epoch {self.epoch}")
        for voter in self._others():
            self._send(voter, self._vote(pre_vote=True))
        self._evaluate(role, now_ms)

    def _win_pre_vote(self, role: ProspectiveState, now_ms: int) -> None:
        is_unanimous = len(role.granted) == len(self.voters)
        if not (self.log.end_offset or self.may_begin_log or (is_unanimous and not self.was_log_discarded)):
            return
        if self._first_election is None or is_unanimous:
            self._begin_election(now_ms)
        elif self._first_election.has_waited(now_ms) and self._may_support(self._vote(pre_vote=True)):
            self._begin_election(now_ms, SKIPPED_EPOCHS if self.log.end_offset else 0)

    def _begin_election(self, now_ms: int, skipped_epochs: int = 0) -> None:
        self._enter(self.epoch + 1 + skipped_epochs)
        self._voted_directory = self._own_directory
        role = CandidateState(self._election_deadline(now_ms), self.node_id, granted={self.node_id})
        self._become(role, f"stands for election in quorum epoch {self.epoch}")
        for voter in self._others():
            self._send(voter, self._vote(pre_vote=False))
        self._evaluate(role, now_ms)

    def _become_leader(self, candidate: CandidateState, now_ms: int) -> None:
        start, self._led_epoch = self.log.end_offset, self.epoch
        progress = {voter: VoterProgress(0, now_ms) for voter in self._others()}
        self._become(
            LeaderState(self._begin_deadline(now_ms), start, progress),
            f"leads quorum epoch {self.epoch} from metadata offset {start}",
        )
        self._ready.leader_change = LeaderChange(
            self.node_id, self.epoch, self.voter_set, tuple(sorted(candidate.granted))
        )
        for voter in progress:
            self._send(voter, BeginEpoch(self.epoch))

    # ---- votes ----

    def _answer_vote(self, source: int, vote: Vote, now_ms: int) -> None:
        if self._first_election is not None:
            self._first_election.log_ends[source] = vote.last_epoch, vote.last_offset
        granted = vote.epoch == self.epoch and self._may_be_voter(source) and self._would_grant(source, vote)
        if self.was_log_discarded and not vote.last_offset:
            granted = False  # empty logs on all voters mean a new cluster, except after a recovery
        if granted and not self._may_support(vote):
            granted = False
            waits = "has an empty metadata log, and votes only for the longest log once the other voters run"
            self._ready.log_lines.append(f"node {self.node_id} {waits}")
        if granted and not vote.pre_vote:
            self._voted_directory = vote.directory_id
            self._become(
                UnattachedState(self._election_deadline(now_ms), source),
                f"votes for node {source} in quorum epoch {self.epoch}",
            )
        elif granted and isinstance(self.role, ProspectiveState) and source < self.node_id:
            self.role.defers = True
        self._send(source, VoteAnswer(self.epoch, self.leader_id, granted, vote.pre_vote))

    def _may_be_voter(self, source: int) -> bool:
        """Whether the candidate may be a voter. Where directories are known, the log names the voters, and the
        candidate's log may have a newer set."""
        return source in self.voter_set or all(voter.directory_id != ANY_DIRECTORY for voter in self.voter_set)

    def _may_support(self, vote: Vote) -> bool:
        """Return False if this voter may have lost its disk, and the candidate may lack the lost records."""
        if self._first_election is None or self.log.end_offset or self._own_directory != ANY_DIRECTORY:
            return True
        return self._first_election.may_empty_voter_support((vote.last_epoch, vote.last_offset), len(self.voters))

    def _would_grant(self, source: int, vote: Vote) -> bool:
        long_enough = (vote.last_epoch, vote.last_offset) >= (self.log.last_epoch, self.log.end_offset)
        match self.role:
            case LeaderState():
                return False
            case FollowerState(has_fetched=has_fetched):
                return vote.pre_vote and not has_fetched and long_enough
            case UnattachedState(voted_id=voted_id) | ProspectiveState(voted_id=voted_id, leader_id=-1):
                again = voted_id == source and vote.directory_id == self._voted_directory
                return (vote.pre_vote or voted_id == NO_NODE or again) and long_enough
            case _:
                return vote.pre_vote and long_enough

    def _count_vote(self, source: int, answer: VoteAnswer, now_ms: int) -> None:
        role = self.role
        expected = ProspectiveState if answer.pre_vote else CandidateState
        if answer.epoch != self.epoch or not isinstance(role, expected) or source not in self.voter_set:
            return
        (role.granted if answer.granted else role.rejected).add(source)
        if self._first_election is not None and answer.pre_vote and not answer.granted:
            self._first_election.was_refused = True
        assert isinstance(role, ProspectiveState | CandidateState)
        self._evaluate(role, now_ms)

    def _evaluate(self, role: ProspectiveState | CandidateState, now_ms: int) -> None:
        result = outcome(len(self.voters), len(role.granted), len(role.rejected - role.granted))
        if result is ElectionOutcome.WON:
            if isinstance(role, CandidateState):
                self._become_leader(role, now_ms)
            elif not role.defers:
                self._win_pre_vote(role, now_ms)
        elif result is ElectionOutcome.LOST:
            self._not_elected(role, now_ms)

    def _not_elected(self, role: ProspectiveState | CandidateState, now_ms: int) -> None:
        """Follow the leader again if the majority does; else wait for a random time, so that not all begin an election
        at once."""
        if isinstance(role, ProspectiveState) and role.leader_id != NO_NODE:
            self._follow(role.leader_id, now_ms, role.voted_id)
            return
        backoff = 1 + self._jitter(self.timing.election_backoff_max_ms)
        self._become(
            UnattachedState(now_ms + backoff, role.voted_id),
            f"did not get a majority of votes to become quorum leader; its epoch is {self.epoch}",
        )

    # ---- epochs begin and end ----

    def _follow_begin(self, source: int, begin: BeginEpoch, now_ms: int) -> None:
        if begin.epoch == self.epoch:
            assert not self.is_leader, f"nodes {self.node_id} and {source} both lead epoch {self.epoch}"
            if self.leader_id != source:
                self._follow(source, now_ms, self._voted_id)
        self._send(source, BeginEpochAnswer(self.epoch, self.leader_id))

    def _begin_answered(self, source: int, answer: BeginEpochAnswer) -> None:
        if isinstance(self.role, LeaderState) and answer.epoch == self.epoch and source in self.role.progress:
            self.role.progress[source].knows_leader = True

    def _leader_resigned(self, source: int, end: EndEpoch, now_ms: int) -> None:
        """The leader has resigned: the first successor begins an election at once, the others after a delay that grows
        with their place. Until then they grant votes."""
        if end.epoch != self.epoch or self.leader_id != source or self.node_id not in end.successors:
            return
        place = end.successors.index(self.node_id)
        if place == 0:
            self._begin_pre_vote(now_ms)
        else:
            if isinstance(self.role, FollowerState):
                self.role.has_fetched = False
            wait = place * self.timing.election_backoff_max_ms // len(end.successors)
            self.role.deadline_ms = min(self.role.deadline_ms, now_ms + 1 + wait + self._jitter(50))

    def _check_majority(self, leader: LeaderState, now_ms: int) -> None:
        """Leader: resign when a majority has not fetched for long; repeat BeginQuorumEpoch to voters that may not know
        the leader.

        Only the time up to this check's deadline counts: a node that is late for it (a slow disk, a suspended process)
        could not receive fetches since.
        """
        silence, due_ms = self.timing.fetch_timeout_ms * 3 // 2, leader.deadline_ms
        recent = self.is_voter + sum(due_ms - progress.fetched_ms < silence for progress in leader.progress.values())
        if recent < majority(len(self.voters)):
            silent = f"{len(self.voters) - recent} of {len(self.voters)} voters have not fetched for {silence} ms"
            role = ResignedState(self._election_deadline(now_ms), self.node_id)
            self._become(role, f"resigns as leader of quorum epoch {self.epoch}: {silent}")
            return
        leader.deadline_ms = self._begin_deadline(now_ms)
        for voter, progress in leader.progress.items():
            if not progress.knows_leader:
                self._send(voter, BeginEpoch(self.epoch))

    # ---- what is committed ----

    def _commit(self, leader: LeaderState) -> None:
        ends = [progress.offset for progress in leader.progress.values()]
        if self.is_voter:
            ends.append(self.log.flushed_end)
        end = committed_offset(ends)
        if end > leader.epoch_start:
            self._advance(end)

    def _advance(self, high_watermark: int) -> None:
        if self.high_watermark is None or high_watermark > self.high_watermark:
            self.high_watermark, self._first_election = high_watermark, None
            self._ready.high_watermark = high_watermark

    # ---- small things ----

    def _note_state(self) -> None:
        voted_id = self._voted_id
        directory_id = self._voted_directory if voted_id != NO_NODE else ANY_DIRECTORY
        state = ElectionState(self.epoch, self.leader_id, voted_id, directory_id)
        if self._led_epoch == self.epoch:
            # Also after resigning: Apache Kafka fails on this directory if only other nodes name it as the leader.
            state = ElectionState(self.epoch, self.node_id, NO_NODE, ANY_DIRECTORY)
        if state != self._saved:
            self._saved = self._ready.state = state

    @property
    def _voted_id(self) -> int:
        """The vote to persist. A leader needs none: its leadership implies it."""
        return NO_NODE if isinstance(self.role, LeaderState) else self.role.voted_id

    def _vote(self, *, pre_vote: bool) -> Vote:
        return Vote(self.epoch, self.log.last_epoch, self.log.end_offset, pre_vote, self._own_directory)

    @property
    def _own_directory(self) -> bytes:
        """This node's directory in the voter set; ANY_DIRECTORY where voters are known by id alone."""
        voter = self.voter_set.get(self.node_id)
        return ANY_DIRECTORY if voter is None else voter.directory_id

    def _send(self, target: int, message: Message) -> None:
        self._ready.messages.append(Envelope(self.node_id, target, message))

    def _others(self) -> list[int]:
        return [voter for voter in self.voters if voter != self.node_id]

    def _election_deadline(self, now_ms: int) -> int:
        """Elections that end without a leader again and again have too little time, so the timeout grows."""
        timeout_ms = self.timing.election_timeout_ms * min(max(self._leaderless_epochs, 1), _LONGEST_ELECTION)
        return now_ms + timeout_ms + self._jitter(timeout_ms)

    def _begin_deadline(self, now_ms: int) -> int:
        return now_ms + self.timing.fetch_timeout_ms // 2
