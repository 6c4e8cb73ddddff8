"""The rules by which the controller elects a leader from the reported logs."""

from __future__ import annotations

from random import Random

import pytest
from support.fakes.controller import Cluster, new_topic, registration

from logctl.engine.controller.brokers import start_broker
from logctl.engine.controller.election_rules import ElectionRules
from logctl.engine.controller.elections import Election, elect_leaders
from logctl.engine.controller.log_reports import LogReports
from logctl.engine.controller.preferred_leaders import fill_leaderless
from logctl.engine.controller.versions import ENGINE_FEATURE, ENGINE_LEVEL
from logctl.wire import errors
from logctl.wire.log_ends import LogCondition
from logctl.wire.messages.broker_registration import Feature
from logctl.wire.messages.elect_leaders import ElectLeadersRequest
from logctl.wire.messages.report_log_ends import EpochStart, LogEnd, ReportLogEndsRequest
from logctl.wire.stored.partition_change_record import PartitionChangeRecord

INCOMPLETE, UNFLUSHED, FLUSHED, CURRENT = LogCondition
NONE = -1


def leaderless(holders, levels=(ENGINE_LEVEL,) * 3, isr=()):
    cluster = Cluster(brokers=0)
    for broker, level in enumerate(levels, 1):
        request = registration(broker)
        request.features.append(Feature(ENGINE_FEATURE, 0, level))
        cluster.decide(start_broker, request)
    cluster.keep_eligible()
    cluster.create(new_topic("orders", assignment={0: [1, 2, 3]}, configs={"min.insync.replicas": "2"}))
    [topic_id] = cluster.image.topic_names
    cluster.take([PartitionChangeRecord(0, topic_id, isr=list(isr), leader=NONE, last_known_elr=holders)])
    return cluster


def log(epochs, condition=FLUSHED, committed=0, start=0):
    """`epochs` has one digit for each record: its leader epoch."""
    starts = [EpochStart(int(epoch), epochs.index(epoch)) for epoch in dict.fromkeys(epochs[start:])]
    return LogEnd(b"", 0, 1, condition, start, max(start, committed), len(epochs), starts)


def elected(cluster, logs, running=(), after_ms=10_000):
    reports = LogReports()
    for broker, report in logs.items():
        [report.topic_id] = cluster.image.topic_names
        cluster.take(reports.add(cluster.controller, ReportLogEndsRequest(broker, cluster.epoch(broker), [report]), 0))
    cluster.take(reports.elect(ElectionRules(cluster.controller), set(running), after_ms))
    return cluster.partition().leader


CASES = {
    "equal logs: the preferred replica": ([1, 2, 3], {2: log("00"), 1: log("00")}, 1),
    "the longer log": ([1, 2, 3], {1: log("0"), 2: log("00")}, 2),
    "the newer epoch": ([1, 2, 3], {1: log("000"), 2: log("01")}, 2),
    "the trimmed log": ([1, 2, 3], {1: log("00"), 2: log("00", start=1)}, 2),
    "a log that retention has emptied": ([1, 2, 3], {1: log("0"), 2: log("00", start=2), 3: log("0")}, 2),
    "a log that extends the holder's": ([1, 3], {1: log("0"), 2: log("001")}, 2),
    "not an uncommitted newer epoch": ([1, 3], {1: log("00"), 2: log("011")}, 1),
    "not a holder below a high watermark": ([1, 3], {1: log("0"), 2: log("00", committed=2)}, NONE),
    "a high watermark from before an unclean election": ([1, 3], {1: log("01"), 2: log("000", committed=3)}, 1),
    "no holder": ([3], {1: log("0"), 2: log("00")}, NONE),
    "one restarted holder alone": ([1, 2], {1: log("0")}, NONE),
    "one holder that kept running": ([1, 2], {1: log("0", CURRENT)}, 1),
    "a holder beside a damaged replica": ([1, 2, 3], {1: log("0"), 2: log("", INCOMPLETE)}, NONE),
    "the only holder lost its log": ([3], {1: log("0"), 2: log("0"), 3: log("", INCOMPLETE)}, NONE),
    "some unflushed holders": ([1, 2, 3], {1: log("0", UNFLUSHED), 2: log("00", UNFLUSHED)}, NONE),
    "all unflushed holders": ([1, 2], {1: log("0", UNFLUSHED), 2: log("00", UNFLUSHED)}, 2),
}


@pytest.mark.parametrize(("holders", "logs", "leader"), CASES.values(), ids=CASES)
def test_the_reports_decide_the_leader(holders, logs, leader):
    assert elected(leaderless(holders), logs) == leader


@pytest.mark.parametrize(
    ("running", "after_ms", "leader"), [((), 100, NONE), ((), 10_000, 1), ((3,), 10_000, NONE), ((3,), 600_000, 1)]
)
def test_one_complete_log_waits_for_a_broker_that_may_be_starting(running, after_ms, leader):
    assert elected(leaderless([1, 3]), {1: log("00"), 2: log("0")}, running, after_ms) == leader


def test_an_incomplete_replica_stops_being_a_holder():
    cluster = leaderless([1], isr=[3])
    elected(cluster, {3: log("0", INCOMPLETE)})
    assert cluster.partition().holders == {1}


def test_a_partition_with_an_older_broker_is_elected_without_reports():
    assert fill_leaderless(leaderless([], isr=[3]).controller).records == []
    assert fill_leaderless(leaderless([], (2, 3, 3), isr=[3]).controller).records[0].leader == 3


def test_a_preferred_election_does_not_bypass_the_comparison():
    response = leaderless([], isr=[1]).decide(elect_leaders, ElectLeadersRequest(Election.PREFERRED, None))
    assert response.replica_election_results[0].partition_result[0].error_code == errors.PREFERRED_LEADER_NOT_AVAILABLE


def test_with_one_old_copy_among_three_reports_the_leader_has_every_committed_record():
    for seed in range(200):
        random = Random(seed)
        history = "".join(sorted(random.choices("0123", k=9)))
        committed, holders = random.randint(0, 9), random.sample([1, 2, 3], random.randint(2, 3))
        ends = {broker: random.randint(committed if broker in holders else 0, 9) for broker in (1, 2, 3)}
        old = random.randint(1, 3)
        ends[old] = random.randint(0, ends[old])
        logs = {key: log(history[:end], committed=random.randint(0, min(end, committed))) for key, end in ends.items()}
        assert ends[elected(leaderless(holders), logs)] >= committed, seed
