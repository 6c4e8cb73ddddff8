"""Elections of the metadata quorum, compared with transcripts. `1 -> 2` is a message from node 1 to node 2."""

from __future__ import annotations

from textwrap import dedent

import pytest
from support.fakes.quorum import Quorum

from logctl.engine.quorum.election_state import DamagedState, ElectionState, decode_state, encode_state
from logctl.engine.quorum.leader_state import LeaderState
from logctl.engine.quorum.majority import ElectionOutcome, committed_offset, majority, outcome
from logctl.engine.quorum.messages import BeginEpoch, Envelope, Vote, VoteAnswer
from logctl.engine.quorum.roles import FollowerState, ResignedState, UnattachedState


def play(text: str) -> str:
    return dedent(text).strip()


def elected(size: int = 3, logs: dict[int, list[int]] | None = None) -> Quorum:
    """A quorum in which node 1 has just been elected and all others fetch."""
    quorum = Quorum(size, logs)
    quorum.pass_time(1500)
    quorum.new_lines()
    return quorum


def test_a_single_voter_leads_at_once() -> None:
    quorum = Quorum(1)
    assert quorum.new_lines() == play(
        """
        node 1 stands for election in quorum epoch 1
        node 1 leads quorum epoch 1 from metadata offset 0
        node 1 knows everything below 1 as committed
        """
    )
    assert quorum.saved[1] == ElectionState(epoch=1, leader_id=1)
    assert quorum.nodes[1].deadline_ms is None
    quorum.start(1)
    assert quorum.nodes[1].epoch == 2, "each start is a new epoch"


def test_the_voter_with_the_first_timeout_is_elected() -> None:
    quorum = Quorum(3)
    quorum.now_ms = 1150
    quorum.nodes[1].tick(quorum.now_ms)
    quorum.collect(1)
    quorum.deliver()
    assert quorum.new_lines() == play(
        """
        node 1 starts a pre-vote after quorum epoch 0
        1 -> 2 would you vote for me after epoch 0? my log ends at 0 in epoch 0
        1 -> 3 would you vote for me after epoch 0? my log ends at 0 in epoch 0
        2 -> 1 yes, epoch 0
        node 1 stands for election in quorum epoch 1
        3 -> 1 yes, epoch 0
        1 -> 2 vote for me in epoch 1? my log ends at 0 in epoch 0
        node 2 joins quorum epoch 1, whose leader is unknown
        node 2 votes for node 1 in quorum epoch 1
        1 -> 3 vote for me in epoch 1? my log ends at 0 in epoch 0
        node 3 joins quorum epoch 1, whose leader is unknown
        node 3 votes for node 1 in quorum epoch 1
        2 -> 1 yes, epoch 1
        node 1 leads quorum epoch 1 from metadata offset 0
        3 -> 1 yes, epoch 1
        1 -> 2 I lead epoch 1
        node 2 follows node 1 in quorum epoch 1
        1 -> 3 I lead epoch 1
        node 3 follows node 1 in quorum epoch 1
        2 -> 1 understood, 1 leads epoch 1
        3 -> 1 understood, 1 leads epoch 1
        """
    )
    assert [quorum.saved[voter].leader_id for voter in quorum.voters] == [1, 1, 1]
    assert quorum.saved[2].voted_id == 1, "the vote is remembered while its epoch lasts"


def test_nothing_is_committed_before_a_majority_has_it() -> None:
    quorum = elected()
    leader = quorum.nodes[1]
    before = leader.high_watermark
    assert before == 1
    quorum.logs[1].epochs += [1, 1]
    leader.flushed()
    quorum.collect(1)
    assert leader.high_watermark == before, "only the leader has it"
    quorum.fetch(3)
    assert leader.high_watermark == before, "node 3 has asked for it, but may not have it yet"
    quorum.fetch(3)
    assert leader.high_watermark == 3


def test_records_of_earlier_epochs_are_committed_by_one_of_the_current_epoch() -> None:
    """Figure 8 of the Raft paper: an old record on a majority may still be lost, so it does not count alone."""
    quorum = Quorum(3, {1: [1, 2], 2: [1, 2], 3: [1]})
    quorum.pass_time(1200, fetching=False)
    assert quorum.leader == 1
    leader = quorum.nodes[1]
    leader.follower_fetched(2, 2, quorum.now_ms)
    assert leader.high_watermark is None, "offset 2 is on a majority, but the leader's own record is not"
    leader.follower_fetched(2, 3, quorum.now_ms)
    assert leader.high_watermark == 3


def test_a_candidate_with_a_shorter_log_is_not_elected() -> None:
    quorum = Quorum(3, {1: [1], 2: [1, 2], 3: [1, 2]})
    quorum.pass_time(4000)
    assert quorum.leader in (2, 3)
    assert quorum.logs[1].epochs == quorum.logs[2].epochs == quorum.logs[3].epochs
    assert "node 1 did not get a majority of votes to become quorum leader; its epoch is 0" in quorum.new_lines()


def test_a_restarted_leader_follows_its_successor() -> None:
    quorum = elected()
    quorum.crash(1)
    quorum.pass_time(5000)
    successor = quorum.leader
    assert successor in (2, 3)
    quorum.start(1)
    assert isinstance(quorum.nodes[1].role, ResignedState), "it led when it died; it does not claim that epoch again"
    quorum.pass_time(3000)
    assert quorum.nodes[1].leader_id == successor
    assert quorum.leader == successor, "the return replaces no leader"


def test_an_election_begins_soon_after_the_leaders_process_has_ended() -> None:
    quorum = elected()
    quorum.crash(1)
    for voter in (2, 3):
        quorum.nodes[voter].leader_is_gone(1, quorum.now_ms)
        quorum.nodes[voter].leader_is_gone(3, quorum.now_ms)
    quorum.pass_time(10, fetching=False)
    assert quorum.nodes[2].is_leader, "chance has given it the shortest wait"
    assert quorum.nodes[3].leader_id == 2


def test_a_false_report_of_the_leaders_end_does_not_replace_it() -> None:
    quorum = elected()
    quorum.nodes[2].leader_is_gone(1, quorum.now_ms)
    quorum.pass_time(300)
    assert quorum.nodes[1].is_leader
    assert quorum.nodes[2].leader_id == 1, "the others still follow it, so it goes back"


def test_a_voter_that_was_cut_off_does_not_replace_a_working_leader() -> None:
    quorum = elected()
    epoch = quorum.nodes[1].epoch
    quorum.isolate(3)
    quorum.pass_time(10_000)
    assert quorum.nodes[3].epoch == epoch, "it asks in vain and raises no epoch"
    quorum.heal()
    quorum.pass_time(5_000)
    assert quorum.leader == 1
    assert quorum.nodes[1].epoch == epoch
    assert quorum.nodes[3].leader_id == 1


def test_a_follower_of_a_working_leader_refuses_pre_votes() -> None:
    """A partial cut: 3 reaches 2 but not the leader. 2 refuses, because it has fetched from a leader that works."""
    quorum = elected()
    quorum.cut = {(1, 3), (3, 1)}
    quorum.pass_time(10_000)
    assert quorum.leader == 1
    assert quorum.nodes[1].epoch == 1
    quorum.nodes[2].step(Envelope(3, 2, Vote(1, 1, 1, pre_vote=True)), quorum.now_ms)
    quorum.collect(2)
    assert quorum.wire.pop().message == VoteAnswer(1, leader_id=1, granted=False, pre_vote=True)


def test_a_leader_that_was_cut_off_resigns_and_follows_its_successor() -> None:
    quorum = elected()
    quorum.isolate(1)
    quorum.pass_time(4_500)
    resigned = "node 1 resigns as leader of quorum epoch 1: 2 of 3 voters have not fetched for 3000 ms"
    assert resigned in quorum.new_lines()
    quorum.pass_time(3_000)
    assert quorum.leader in (2, 3)
    quorum.heal()
    quorum.pass_time(3_000)
    assert quorum.nodes[1].leader_id == quorum.leader


def test_a_leader_that_has_resigned_stays_the_leader_of_its_epoch_on_disk() -> None:
    quorum = elected()
    quorum.isolate(1)
    quorum.nodes[1].resign(quorum.now_ms)
    quorum.pass_time(5_000)
    assert quorum.saved[1] == ElectionState(epoch=1, leader_id=1)


def test_a_suspended_leader_does_not_count_its_own_pause_as_silence_of_voters() -> None:
    quorum = elected()
    leader = quorum.nodes[1]
    leader.tick(quorum.now_ms + 5000)
    assert leader.is_leader, "it has not listened for so long; what the others have asked is still to be read"
    leader.tick(quorum.now_ms + 6000)
    assert not leader.is_leader, "now it has, and there was nothing"


def test_after_an_orderly_stop_the_voter_with_the_longest_log_leads() -> None:
    quorum = elected()
    quorum.logs[1].epochs += [1]
    quorum.fetch(3)
    quorum.fetch(3)
    quorum.nodes[1].resign(quorum.now_ms)
    quorum.collect(1)
    quorum.deliver()
    assert quorum.leader == 3
    lines = quorum.new_lines().splitlines()
    assert "1 -> 3 I lead epoch 1 no longer; successors 3, 2" in lines
    assert "node 3 leads quorum epoch 2 from metadata offset 2" in lines


def test_a_leader_is_elected_after_a_split_vote() -> None:
    quorum = Quorum(4)
    quorum.now_ms = 2000
    quorum.cut = {(1, 2), (2, 1), (1, 4), (2, 3)}
    for voter, unreached in ((1, 4), (2, 3)):
        quorum.nodes[voter].tick(quorum.now_ms)
        quorum.nodes[voter].step(Envelope(unreached, voter, VoteAnswer(0, -1, True, pre_vote=True)), quorum.now_ms)
        quorum.collect(voter)
    quorum.deliver()
    assert [quorum.saved[voter].voted_id for voter in quorum.voters] == [1, 2, 1, 2]
    assert quorum.leader is None
    quorum.heal()
    quorum.pass_time(6_000)
    assert quorum.leader is not None
    assert all(quorum.nodes[voter].leader_id == quorum.leader for voter in quorum.voters)


@pytest.mark.parametrize(("longer_log", "winner"), [(None, 2), (2, 2), (3, 3)])
def test_two_voters_that_ask_for_pre_votes_at_once_do_not_split_the_vote(longer_log: int | None, winner: int) -> None:
    quorum = elected()
    quorum.crash(1)
    if longer_log is not None:
        quorum.logs[longer_log].epochs.append(1)
    quorum.now_ms += 10_000
    for voter in (3, 2):
        quorum.nodes[voter].tick(quorum.now_ms)
        quorum.collect(voter)
    quorum.deliver()
    assert quorum.leaders == {1: 1, 2: winner}


def test_a_voter_that_defers_to_a_rival_is_elected_when_the_rival_fails() -> None:
    quorum = elected()
    quorum.crash(1)
    quorum.now_ms += 10_000
    for voter in (3, 2):
        quorum.nodes[voter].tick(quorum.now_ms)
        quorum.collect(voter)
    quorum.nodes[3].step(quorum.wire.pop(), quorum.now_ms)
    assert quorum.nodes[3].role.defers
    quorum.crash(2)
    quorum.logs[1].epochs.pop()
    quorum.start(1)
    quorum.pass_time(10_000)
    assert quorum.leader == 3


def test_a_voter_votes_once_per_epoch_also_after_a_restart() -> None:
    quorum = Quorum(3)
    node = quorum.nodes[3]
    node.step(Envelope(1, 3, Vote(5, 0, 0)), 0)
    quorum.collect(3)
    assert quorum.wire.pop().message == VoteAnswer(5, -1, granted=True)
    quorum.start(3)
    again = quorum.nodes[3]
    again.step(Envelope(2, 3, Vote(5, 0, 0)), 0)
    quorum.collect(3)
    assert quorum.wire.pop().message == VoteAnswer(5, -1, granted=False)
    again.step(Envelope(1, 3, Vote(5, 0, 0)), 0)
    quorum.collect(3)
    assert quorum.wire.pop().message == VoteAnswer(5, -1, granted=True), "the same candidate may ask again"


def test_a_vote_is_for_a_node_with_its_directory() -> None:
    """The same id from a directory that was formatted anew is another voter, also after a restart."""
    quorum = Quorum(3)
    first, second = b"a" * 16, b"b" * 16
    for directory, granted in ((first, True), (second, False), (first, True)):
        quorum.nodes[3].step(Envelope(1, 3, Vote(5, 0, 0, False, directory)), 0)
        quorum.collect(3)
        answer = quorum.wire.pop().message
        assert isinstance(answer, VoteAnswer)
        assert answer.granted == granted
        assert quorum.saved[3].voted_directory_id == first
        quorum.start(3)


def test_messages_of_earlier_epochs_change_nothing() -> None:
    quorum = elected()
    leader = quorum.nodes[1]
    follower = quorum.nodes[2]
    for stale in (BeginEpoch(0), Vote(0, 9, 9), VoteAnswer(0, -1, granted=True)):
        follower.step(Envelope(3, 2, stale), quorum.now_ms)
        leader.step(Envelope(3, 1, stale), quorum.now_ms)
    assert isinstance(leader.role, LeaderState)
    assert isinstance(follower.role, FollowerState)
    assert follower.leader_id == 1


def test_a_node_outside_the_voter_set_gets_no_vote_and_its_vote_does_not_count() -> None:
    quorum = Quorum(3)
    node = quorum.nodes[1]
    node.step(Envelope(9, 1, Vote(3, 9, 9)), 0)
    quorum.collect(1)
    assert quorum.wire.pop().message == VoteAnswer(3, -1, granted=False)
    assert isinstance(node.role, UnattachedState)


def test_begin_quorum_epoch_is_repeated_to_a_voter_that_missed_it() -> None:
    quorum = Quorum(3)
    quorum.cut = {(1, 3)}
    quorum.pass_time(1_200)
    assert quorum.leader == 1
    assert quorum.nodes[3].leader_id == -1
    quorum.heal()
    quorum.pass_time(1_200)
    assert quorum.nodes[3].leader_id == 1


# ---- voters and observers ----


def with_a_guest() -> Quorum:
    """Three voters, led by node 1, and node 4 without a vote, to which the leader was reported."""
    quorum = Quorum(3, observers=1)
    quorum.pass_time(1_500)
    quorum.nodes[4].leader_reported(1, 1, quorum.now_ms)
    quorum.collect(4)
    quorum.pass_time(500)
    quorum.new_lines()
    return quorum


def test_an_observer_follows_the_reported_leader_and_does_not_count_for_commits() -> None:
    quorum = with_a_guest()
    assert quorum.nodes[4].leader_id == 1
    quorum.cut = {(1, 2), (2, 1), (1, 3), (3, 1)}
    quorum.logs[1].epochs += [1]
    quorum.nodes[1].flushed()
    quorum.pass_time(1_000)
    assert quorum.nodes[1].high_watermark == 1, "the observer has it, and no voter but the leader"
    assert quorum.logs[4].end_offset == 2
    quorum.pass_time(3_000)
    resigned = "node 1 resigns as leader of quorum epoch 1: 2 of 3 voters have not fetched for 3000 ms"
    assert resigned in quorum.new_lines()


def test_an_observer_without_a_leader_is_never_a_candidate() -> None:
    quorum = with_a_guest()
    quorum.isolate(4)
    quorum.pass_time(20_000)
    assert quorum.new_lines() == "node 4 finds no quorum leader; its last known epoch is 1"
    assert isinstance(quorum.nodes[4].role, UnattachedState)
    quorum.heal()
    quorum.nodes[4].leader_reported(-1, 1, quorum.now_ms)
    assert quorum.nodes[4].leader_id == -1, "the node that was asked does not know the leader either"
    quorum.nodes[4].leader_reported(1, 1, quorum.now_ms)
    assert quorum.nodes[4].leader_id == 1


def test_a_new_voter_counts_from_the_record_on() -> None:
    quorum = with_a_guest()
    quorum.change(1, 2, 3, 4)
    assert quorum.nodes[1].high_watermark == 1, "three of four are needed"
    quorum.fetch(4)
    quorum.fetch(4)
    assert quorum.nodes[1].high_watermark == 1
    quorum.fetch(2)
    quorum.fetch(2)
    assert quorum.nodes[1].high_watermark == 2
    assert quorum.nodes[4].is_voter


def test_a_voter_that_does_not_know_the_newest_voter_set_grants_its_vote() -> None:
    """The logs of 1 and 2 have a set of four voters, then 1 ends. Three votes are needed, and 3 does not have the new
    set."""
    quorum = with_a_guest()
    quorum.cut = {(1, 3), (3, 1), (1, 4), (4, 1)}
    quorum.change(1, 2, 3, 4)
    quorum.fetch(2)
    quorum.fetch(2)
    quorum.crash(1)
    assert not quorum.nodes[4].is_voter
    quorum.pass_time(8_000)
    assert quorum.leader == 2
    assert "4 -> 2 yes, epoch 2" not in quorum.new_lines(), "fixed voters are known by id alone, and 2 is one of them"
    assert quorum.nodes[4].is_voter


def test_a_leader_without_a_vote_leads_until_that_is_committed() -> None:
    quorum = with_a_guest()
    quorum.change(2, 3)
    leader = quorum.nodes[1]
    assert leader.is_leader
    for voter in (2, 2):
        quorum.fetch(voter)
    assert leader.high_watermark == 1, "its own disk does not count"
    for voter in (3, 3):
        quorum.fetch(voter)
    assert leader.high_watermark == 2
    leader.resign(quorum.now_ms)
    quorum.collect(1)
    quorum.new_lines()
    quorum.deliver()
    assert "node 2 leads quorum epoch 2 from metadata offset 2" in quorum.new_lines()
    quorum.pass_time(10_000)
    assert quorum.leader == 2
    assert (leader.epoch, leader.leader_id) == (1, -1), "it does not stand any more"
    leader.leader_reported(2, 2, quorum.now_ms)
    assert leader.leader_id == 2, "reported by the node that was asked"


def test_votes_from_outside_the_voter_set_do_not_count() -> None:
    quorum = with_a_guest()
    node = quorum.nodes[2]
    quorum.crash(1)
    quorum.crash(3)
    quorum.now_ms += 5_000
    node.tick(quorum.now_ms)
    quorum.collect(2)
    node.step(Envelope(4, 2, VoteAnswer(1, -1, granted=True, pre_vote=True)), quorum.now_ms)
    assert node.epoch == 1, "it would be elected by itself and a guest: that is no majority"


@pytest.mark.parametrize("seed", range(25))
def test_random_faults_leave_one_leader_per_epoch_and_all_committed_records(seed: int) -> None:
    """Random crashes, partitions and repairs. The harness checks every step; in the end there must be a leader."""
    quorum = Quorum(3 if seed % 2 else 5, seed=seed)
    chance = quorum.random
    assert chance is not None
    committed: list[int] = []
    for _ in range(60):
        match chance.randrange(6):
            case 0:
                quorum.isolate(chance.choice(quorum.voters))
            case 1:
                quorum.heal()
            case 2 if not quorum.down:
                quorum.crash(chance.choice(quorum.voters))
            case 3:
                for voter in sorted(quorum.down):
                    quorum.start(voter)
            case _:
                if quorum.leader is not None:
                    quorum.logs[quorum.leader].epochs.append(quorum.nodes[quorum.leader].epoch)
                    quorum.nodes[quorum.leader].flushed()
                    quorum.collect(quorum.leader)
        quorum.pass_time(chance.randrange(100, 3_000))
        for voter in quorum.voters:
            known = quorum.nodes[voter].high_watermark or 0
            mine = quorum.logs[voter].epochs[:known]
            shorter = min(len(mine), len(committed))
            assert mine[:shorter] == committed[:shorter], "committed records are the same everywhere"
            committed = mine if len(mine) > len(committed) else committed
    quorum.heal()
    for voter in sorted(quorum.down):
        quorum.start(voter)
    quorum.pass_time(20_000)
    assert quorum.leader is not None
    leader_log = quorum.logs[quorum.leader].epochs
    assert leader_log[: len(committed)] == committed
    assert all(quorum.logs[voter].epochs == leader_log for voter in quorum.voters)


# ---- the arithmetic ----


@pytest.mark.parametrize(
    ("ends", "committed"),
    [([7], 7), ([10, 6], 6), ([10, 6, 3], 6), ([10, 0, 0], 0), ([9, 8, 7, 6], 7), ([9, 8, 7, 6, 5], 7)],
)
def test_committed_offset_of_a_majority(ends: list[int], committed: int) -> None:
    assert committed_offset(ends) == committed
    assert sum(end >= committed for end in ends) >= majority(len(ends))


@pytest.mark.parametrize(
    ("voters", "granted", "rejected", "expected"),
    [
        (1, 1, 0, ElectionOutcome.WON),
        (3, 1, 0, ElectionOutcome.PENDING),
        (3, 2, 0, ElectionOutcome.WON),
        (3, 1, 1, ElectionOutcome.PENDING),
        (3, 1, 2, ElectionOutcome.LOST),
        (4, 2, 1, ElectionOutcome.PENDING),
        (4, 2, 2, ElectionOutcome.LOST),
        (4, 3, 1, ElectionOutcome.WON),
    ],
)
def test_outcome_of_an_election(voters: int, granted: int, rejected: int, expected: ElectionOutcome) -> None:
    assert outcome(voters, granted, rejected) is expected


# ---- the file ----


def test_the_election_state_is_read_as_it_was_written() -> None:
    state = ElectionState(epoch=7, leader_id=2, voted_id=3)
    assert decode_state(encode_state(state, (1, 2, 3))) == state


def test_the_election_state_of_version_1_is_read() -> None:
    data = b'{"leaderId":-1,"leaderEpoch":4,"votedId":2,"votedDirectoryId":"2nQu0lCJxNH_W5Hr5U2xbg","data_version":1}'
    state = decode_state(data)
    assert (state.epoch, state.leader_id, state.voted_id, len(state.voted_directory_id)) == (4, -1, 2, 16)


@pytest.mark.parametrize(
    "content",
    [
        b"",
        b"\xff\xfe",
        b"{}",
        b'{"data_version":2}',
        b'{"data_version":0,"leaderId":1,"leaderEpoch":-1,"votedId":-1}',
        b'{"data_version":0,"leaderId":1,"leaderEpoch":true,"votedId":-1}',
        b'{"data_version":0,"leaderId":1,"leaderEpoch":99999999999,"votedId":-1}',
        b'{"data_version":1,"leaderId":1,"leaderEpoch":1,"votedId":1,"votedDirectoryId":"x"}',
    ],
)
def test_a_damaged_election_state_is_refused_with_a_reason(content: bytes) -> None:
    with pytest.raises(DamagedState):
        decode_state(content)


def test_the_leader_tracks_the_position_of_voters_and_when_they_had_caught_up() -> None:
    quorum = elected()
    leader = quorum.nodes[1]
    end = quorum.logs[1].end_offset
    leader.follower_fetched(2, end, 2_000)
    known = leader.progress_of(2)
    assert known is not None
    assert (known.offset, known.fetched_ms, known.caught_up_ms) == (end, 2_000, 2_000)
    quorum.logs[1].epochs.append(leader.epoch)
    leader.follower_fetched(2, end, 3_000)
    known = leader.progress_of(2)
    assert known is not None
    assert (known.fetched_ms, known.caught_up_ms) == (3_000, 2_000), "what it had at 2000 was all there was then"
    quorum.logs[1].epochs.append(leader.epoch)
    leader.follower_fetched(2, end + 1, 4_000)
    known = leader.progress_of(2)
    assert known is not None
    assert known.caught_up_ms == 3_000, "it has got what there was when it last asked"
    assert quorum.nodes[2].progress_of(3) is None, "a follower knows nothing of others"
