"""Bugs planted into replicas, their controller and their coordinators, to see that the simulation of three nodes finds
them. They live in tests alone.

Most are mistakes that Apache Kafka, or the proofs made of it, have known: the KIP that ended each is named.
"""

from __future__ import annotations

from typing import Any

import pytest
from support.fakes.planted import Plant

from logctl.engine.broker.coordinators.partition import CoordinatorPartition
from logctl.engine.broker.handlers import fetch
from logctl.engine.broker.partitions import leadership
from logctl.engine.broker.partitions.replica import Replica
from logctl.engine.broker.replication.fetcher import Fetcher, PartitionFetchState
from logctl.engine.broker.replication.followers import Followers
from logctl.engine.broker.replication.isr_manager import IsrManager
from logctl.engine.controller import isr
from logctl.engine.controller import leader_election as leading
from logctl.engine.controller.election_rules import ElectionRules
from logctl.engine.log import producer_snapshot
from logctl.engine.log.log import Log
from logctl.engine.log.producers import ProducerStates
from logctl.engine.log.truncation import LogTruncation
from logctl.wire.messages.fetch import EpochEndOffset

# Promises of followers.


def truncates_to_the_high_watermark(patch: pytest.MonkeyPatch) -> None:
    """KIP-101: a follower of a new leader truncates its log to its own high watermark, without OffsetForLeaderEpoch."""
    genuine = leadership.follow

    def follow(replica: Replica, partition: Any) -> None:
        begins = replica.leader_epoch != partition.leader_epoch
        genuine(replica, partition)
        if begins and replica.awake and not replica.fenced:
            replica.cut(max(replica.high_watermark, replica.log.start_offset))

    patch.setattr(leadership, "follow", follow)


def fetches_before_it_has_flushed(patch: pytest.MonkeyPatch) -> None:
    """A follower's next fetch confirms records that are not on its disk."""
    patch.setattr(Replica, "own_end", property(lambda self: self.log.end_offset))


def truncates_to_the_leaders_end_of_the_epoch(patch: pytest.MonkeyPatch) -> None:
    """KIP-279: after two failovers the epoch that both know may have ended earlier here."""
    genuine = Fetcher._truncate_diverged

    def part(self: Fetcher, copied: PartitionFetchState, parting: Any) -> None:
        log = copied.replica.log
        log.end_offset_for_epoch = lambda epoch: (epoch, -1)  # type: ignore[method-assign]
        try:
            genuine(self, copied, parting)
        finally:
            del log.end_offset_for_epoch

    patch.setattr(Log, "__slots__", (), raising=False)
    patch.setattr(Fetcher, "_truncate_diverged", part)


def never_diverges(patch: pytest.MonkeyPatch) -> None:
    """The leader sends what follows without comparing histories."""
    patch.setattr(fetch, "_diverging", lambda replica, epoch, offset: None)


def compares_the_last_epoch_only(patch: pytest.MonkeyPatch) -> None:
    """KIP-279: the leader answers with the end of the follower's last epoch, also if it has never had that epoch."""
    genuine = fetch._diverging

    def diverging(replica: Replica, last_epoch: int, offset: int) -> EpochEndOffset | None:
        epoch, end = replica.log.end_offset_for_epoch(last_epoch)
        return genuine(replica, last_epoch, offset) if epoch == last_epoch or end < 0 else None

    patch.setattr(fetch, "_diverging", diverging)


def takes_the_leaders_high_watermark(patch: pytest.MonkeyPatch) -> None:
    """A follower shows what it has not copied yet as committed."""

    def told(self: Replica, high_watermark: int) -> None:
        self.leader_high_watermark = high_watermark
        if high_watermark > self.high_watermark:
            self.high_watermark = high_watermark

    patch.setattr(Replica, "learn_high_watermark", told)


# Promises of leaders.


def counts_unflushed_records(patch: pytest.MonkeyPatch) -> None:
    """acks=all is answered when the leader has written."""

    def advance(self: Replica) -> None:
        end = self.log.written_end
        if self.followers is not None:
            end = self.followers.watermark(end)
        elif self.size > 1:
            end = min(end, self.leader_high_watermark)
        if end > self.high_watermark:
            self.high_watermark = end
            self.waiting.stir(self)

    patch.setattr(Replica, "_advance", advance)


def counts_the_leader_only(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Followers, "watermark", lambda self, own: own)


def counts_a_majority(patch: pytest.MonkeyPatch) -> None:
    """Two of three are enough, even when all are in sync."""

    def watermark(self: Followers, own: int) -> int:
        ends = sorted([own, *(one.offset for one in self._counted)], reverse=True)
        return min(own, ends[len(ends) // 2])

    patch.setattr(Followers, "watermark", watermark)


def counts_an_older_in_sync_set(patch: pytest.MonkeyPatch) -> None:
    """The in-sync set is that of the beginning of the leader epoch."""
    genuine = Followers.arrange

    def arrange(self: Followers, replicas: Any, isr: Any, partition_epoch: int, now_ms: int) -> None:
        genuine(self, replicas, self.isr or isr, partition_epoch, now_ms)

    patch.setattr(Followers, "arrange", arrange)


def drops_late_followers_without_the_controller(patch: pytest.MonkeyPatch) -> None:
    """A leader removes silent followers from the in-sync set without the controller."""
    genuine = IsrManager._want

    def want(self: IsrManager, replica: Replica, wanted: tuple[int, ...]) -> None:
        genuine(self, replica, wanted)
        followers = replica.followers
        assert followers is not None
        followers._counted = [one for broker, one in followers.members.items() if broker in wanted]
        replica.watermark_may_move()

    patch.setattr(IsrManager, "_want", want)


def does_not_count_proposed_members(patch: pytest.MonkeyPatch) -> None:
    """KIP-497: the controller may have agreed already."""

    def count(self: Followers) -> None:
        self._counted = [progress for one, progress in self.members.items() if one in self.isr]

    patch.setattr(Followers, "_count", count)


def counts_when_too_few_are_in_sync(patch: pytest.MonkeyPatch) -> None:
    """KIP-966: what fewer have than min.insync.replicas asks for counts as committed."""
    genuine = Replica._advance

    def advance(self: Replica) -> None:
        short, self.short_of_isr = self.short_of_isr, False
        genuine(self)
        self.short_of_isr = short

    patch.setattr(Replica, "_advance", advance)


def keeps_follower_positions_of_another_epoch(patch: pytest.MonkeyPatch) -> None:
    """KIP-320, third rule: what followers had in an earlier epoch, they may have cut since."""

    def begin_epoch(replica: Replica) -> None:
        if replica.awake:
            replica.drop_staged()
            replica.epoch_start = replica.log.end_offset

    def follow(replica: Replica, partition: Any) -> None:
        kept = replica.followers
        genuine(replica, partition)
        replica.followers = kept

    genuine = leadership.follow
    patch.setattr(leadership, "_begin_epoch", begin_epoch)
    patch.setattr(leadership, "follow", follow)


def adds_followers_before_the_epoch_start(patch: pytest.MonkeyPatch) -> None:
    """KIP-320, fourth rule: a follower behind the beginning of the epoch may lack records committed before it."""
    genuine = Followers.may_join
    patch.setattr(Followers, "may_join", lambda self, broker_id, at_least: genuine(self, broker_id, 0))


def serves_uncommitted_records(patch: pytest.MonkeyPatch) -> None:
    """Readers are given all that the leader has flushed."""
    genuine = fetch.Fetching._read

    def read(self: Any, wanted: Any) -> Any:
        if self.follower >= 0:
            return genuine(self, wanted)
        replica = self._find(wanted)
        mark = replica.high_watermark
        replica.high_watermark = replica.log.flushed_end
        try:
            return genuine(self, wanted)
        finally:
            replica.high_watermark = mark

    patch.setattr(fetch.Fetching, "_read", read)


def ignores_leader_epochs(patch: pytest.MonkeyPatch) -> None:
    """KIP-320, first rule: fetches of another leader epoch are answered."""
    patch.setattr(Replica, "check_epoch", lambda self, epoch: None)


def ignores_its_successor(patch: pytest.MonkeyPatch) -> None:
    """A deposed leader goes on answering, with the old positions of its followers."""

    def follow(replica: Replica, partition: Any) -> None:
        if replica.refusal or partition.leader < 0:
            genuine(replica, partition)

    genuine = leadership.follow
    patch.setattr(leadership, "follow", follow)


# Producers and groups.


def drops_producers_at_failover(patch: pytest.MonkeyPatch) -> None:
    genuine = leadership._begin_epoch

    def begin_epoch(replica: Replica) -> None:
        genuine(replica)
        if replica.awake:
            replica.log.producers = ProducerStates()

    patch.setattr(leadership, "_begin_epoch", begin_epoch)


def keeps_one_batch_of_five(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(producer_snapshot, "REMEMBERED_BATCHES", 1)
    genuine = ProducerStates.record

    def record(self: ProducerStates, *given: Any) -> None:
        genuine(self, *given)
        state = self._states[given[0]]
        self._states[given[0]] = state._replace(batches=state.batches[-1:])

    patch.setattr(ProducerStates, "record", record)


def keeps_producers_of_truncated_batches(patch: pytest.MonkeyPatch) -> None:
    """A batch that was cut off counts as a duplicate when it is sent again."""
    genuine = LogTruncation.truncate_to

    def truncate_to(self: LogTruncation, offset: int) -> None:
        known = self.log.producers
        genuine(self, offset)
        self.log.producers = known

    patch.setattr(LogTruncation, "truncate_to", truncate_to)


def does_not_load_groups(patch: pytest.MonkeyPatch) -> None:
    """A new coordinator begins without groups."""
    genuine = CoordinatorPartition.__init__

    def begin(self: CoordinatorPartition, *given: Any, **named: Any) -> None:
        genuine(self, *given, **named)
        self._position = self.replica.log.written_end

    patch.setattr(CoordinatorPartition, "__init__", begin)


def answers_commits_before_they_are_replicated(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(
        CoordinatorPartition,
        "is_durable",
        property(lambda self: self.replica.log.flushed_end >= self.replica.log.end_offset),
    )

    def release(self: CoordinatorPartition) -> bool:
        if self.is_durable:
            due = list(self._due)
            self._due.clear()
            for one in due:
                one.reply(one.response)
        return genuine(self)

    genuine = CoordinatorPartition.release
    patch.setattr(CoordinatorPartition, "release", release)


# Promises of the controller.


def elects_any_live_replica(patch: pytest.MonkeyPatch) -> None:
    """An unclean election without a request for one."""
    patch.setattr(ElectionRules, "allows_unclean_election", lambda self, topic: True)


def elects_the_first_replica(patch: pytest.MonkeyPatch) -> None:
    """In sync or not."""
    genuine = leading._choose

    def choose(terms: Any, topic: Any, before: Any, target: Any, eligible: Any, wish: Any) -> Any:
        choice = genuine(terms, topic, before, target, eligible, wish)
        there = [one for one in target.replicas if terms.may_lead(target, one)]
        if choice.leader != target.leader and there:
            return choice._replace(leader=there[0], isr=tuple(dict.fromkeys((there[0], *choice.isr))))
        return choice

    patch.setattr(leading, "_choose", choose)


def accepts_a_restarted_broker_into_the_isr(patch: pytest.MonkeyPatch) -> None:
    """KIP-903: a broker that has lost its logs is accepted into the in-sync set with its earlier epoch."""

    def eligible(terms: Any, partition: Any, member: Any) -> bool:
        broker = terms.image.brokers.get(member.broker_id)
        return broker is not None and broker.active

    patch.setattr(isr, "_eligible", eligible)


def accepts_a_fenced_broker_into_the_isr(patch: pytest.MonkeyPatch) -> None:
    """KIP-841: a fenced broker is accepted into the in-sync set."""
    patch.setattr(isr, "_eligible", lambda terms, partition, member: True)


def accepts_an_isr_of_an_older_leader(patch: pytest.MonkeyPatch) -> None:
    """The in-sync set proposed by a deposed leader, or by one with an older state, is accepted."""
    genuine = isr._checked

    def checked(terms: Any, topic: Any, broker_id: int, wanted: Any, members: Any) -> Any:
        partition = topic.partitions.get(wanted.partition_index)
        if partition is not None and broker_id == partition.leader:
            wanted.leader_epoch, wanted.partition_epoch = partition.leader_epoch, partition.partition_epoch
        return genuine(terms, topic, broker_id, wanted, members)

    patch.setattr(isr, "_checked", checked)


FOUND_SOON: tuple[Plant, ...] = (
    counts_unflushed_records,
    counts_the_leader_only,
    counts_a_majority,
    counts_an_older_in_sync_set,
    drops_late_followers_without_the_controller,
    drops_producers_at_failover,
)
"""Those looked for in every run of the tests."""

REPLICATION: dict[Plant, int] = dict.fromkeys(
    (
        *FOUND_SOON,
        answers_commits_before_they_are_replicated,
        compares_the_last_epoch_only,
        truncates_to_the_high_watermark,
        does_not_count_proposed_members,
        does_not_load_groups,
        elects_the_first_replica,
        elects_any_live_replica,
        ignores_its_successor,
        keeps_producers_of_truncated_batches,
        adds_followers_before_the_epoch_start,
        never_diverges,
        keeps_one_batch_of_five,
        serves_uncommitted_records,
    ),
    0,
) | {counts_when_too_few_are_in_sync: 20}
"""Each with the seed from which on it is looked for."""

HARD: tuple[Plant, ...] = (
    accepts_a_restarted_broker_into_the_isr,
    accepts_an_isr_of_an_older_leader,
    accepts_a_fenced_broker_into_the_isr,
    fetches_before_it_has_flushed,
    takes_the_leaders_high_watermark,
    ignores_leader_epochs,
    truncates_to_the_leaders_end_of_the_epoch,
    keeps_follower_positions_of_another_epoch,
)
"""Those that take many seeds, if they are found at all: docs/internals/fault-testing.md."""
