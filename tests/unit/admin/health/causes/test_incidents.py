"""Incidents: the state machine over rounds of causes, and the measured recovery."""

from __future__ import annotations

import random
from types import SimpleNamespace

import pytest

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.health.causes.authors import PlanReader
from logctl.admin.health.causes.evidence import Evidence, ProducerQuota
from logctl.admin.health.causes.growth import Growth
from logctl.admin.health.causes.incident_log import IncidentLog, incident_row
from logctl.admin.health.causes.incidents import (
    ACTIVE,
    RESOLVED,
    RESOLVED_MAX,
    HealthRound,
    MeasuredRecovery,
    advance,
    meaning,
)
from logctl.admin.health.causes.made_changes import MadeChange
from logctl.admin.health.causes.model import cause, change_remedy, read_remedy
from logctl.admin.health.causes.recovery import measure_recovery
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.client.connection.link import Address
from logctl.client.routing import ClusterBroker
from logctl.common.errors import Unreachable

QUOTA = change_remedy("slow down", "quota set", limits={"producer_byte_rate": "1MiB"}, client_defaults=True)
LIMIT = change_remedy("limit", "config set", topic=["clicks"], settings={"retention.bytes": "9MiB"})
EMPTY = change_remedy("delete all", "config set", topic=["clicks"], settings={"retention.ms": "1m"})
RATE, SIZE = frozenset({"producer_byte_rate"}), frozenset({"retention.bytes"})
BALANCE = change_remedy("move", "reassign execute", balance="bytes")
SHOW = read_remedy("show", ["logdir", "list"])
UNSET = change_remedy("remove", "quota unset", limits=["producer_byte_rate"], client_defaults=True)
THROTTLED = cause("throttle-left", "info", "cluster", "Throttled", "", remedies=[UNSET], variant="quota")
DOWN = cause("broker-down", "warning", "broker 2", "Broker 2 is down", "")
STALLED = cause("group-stalled", "warning", "group fraud", "Group fraud is stalled", "")
BROKERS = {node: ClusterBroker(node, Address("host", node), None) for node in (1, 2)}


def filling(*remedies):
    return cause("disk-filling", "critical", "broker 1", "Disk full", "", remedies=remedies, variant="/data")


def evidence(now_s, in_sync=4, **more):
    partitions = tuple(Partition(n, 1, 0, (1, 2), (1, 2) if n < in_sync else (1,), ()) for n in range(4))
    log_dirs = {1: (BrokerLogDir(1, "/data", 100, 40, False, ()),)}
    view = ClusterView("id", 1, BROKERS, {"clicks": Topic("clicks", b"", False, partitions)}, log_dirs=log_dirs)
    return Evidence(view, [], now_s * 1000, **more)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(25))
def test_any_rounds_keep_the_promises(seed):
    chance, incidents, now_ms = random.Random(seed), [], 0
    outcomes = [
        None,
        MeasuredRecovery(True),
        MeasuredRecovery(False, remaining=3),
        MeasuredRecovery(False, remaining=9, needs_steps=True),
    ]
    for _ in range(150):
        now_ms += chance.choice((0, 5_000, 5_000, 400_000))
        disk = filling(*chance.sample([QUOTA, LIMIT, EMPTY, SHOW], chance.randint(0, 4)))
        causes = [candidate for candidate in (disk, DOWN, STALLED, THROTTLED) if chance.random() < 0.4]
        recovery = chance.choice(outcomes)
        changes = [MadeChange(now_ms, "set", frozenset({"quota set"}), ("client-id=<default>",), RATE)] * (
            chance.random() < 0.1
        )
        before = {incident.name: incident for incident in incidents}
        incidents = advance(incidents, HealthRound(now_ms, causes, lambda _, recovery=recovery: recovery, changes))
        after = {incident.name: incident for incident in incidents}

        assert len(after) == len(incidents)
        assert sum(incident.state == RESOLVED for incident in incidents) <= RESOLVED_MAX
        active = [incident.cause["name"] for incident in incidents if incident.state == ACTIVE]
        assert all(active.count(reported["name"]) == 1 for reported in causes)
        for name, old in before.items():
            if name not in after:
                assert old.state == RESOLVED or old.is_note
            elif old.state == RESOLVED:
                assert after[name] == old
            else:
                assert after[name].state != RESOLVED or recovery == MeasuredRecovery(True)
                steps = {meaning(step.remedy): step for step in after[name].steps}
                assert all(steps[meaning(step.remedy)].done_by or not step.done_by for step in old.steps)
        offered = [step.remedy for incident in incidents for step in incident.steps if step.is_offered]
        if any(incident.cause["kind"] == "disk-filling" and incident.state != RESOLVED for incident in incidents):
            assert UNSET not in offered
        assert not any(step.is_offered for ended in incidents if ended.state == RESOLVED for step in ended.steps)


def test_a_disk_that_only_the_quota_protects_waits_for_its_limit():
    incidents, changes = [], []

    def steps_after(now_s, *causes):
        facts = evidence(now_s, producer_quota=ProducerQuota(9.0))
        health = HealthRound(facts.now_ms, causes, lambda incident: measure_recovery(facts, incident), changes)
        incidents[:] = advance(incidents, health)
        return [(incident.state, [step.remedy for step in incident.steps if step.is_offered]) for incident in incidents]

    steps_after(1, filling(QUOTA, LIMIT))
    changes.append(MadeChange(2000, "set the quota", frozenset({"quota set"}), ("client-id=<default>",), RATE))
    changes.append(MadeChange(2000, "another topic", frozenset({"config set"}), ("clicks-2",), SIZE))
    steps_after(5, THROTTLED)
    assert steps_after(300, THROTTLED) == [("recovering", [LIMIT]), ("active", [])]
    changes.append(MadeChange(301_000, "limit clicks", frozenset({"config set"}), ("clicks",), SIZE))
    assert steps_after(305, THROTTLED) == [("active", [UNSET]), ("resolved", [])]
    assert [step.done_by.title for step in incidents[1].steps] == ["set the quota", "limit clicks"]


def test_a_step_that_was_never_done_and_no_longer_applies_is_dropped():
    incidents, rows = [], []
    for cause_now in (filling(LIMIT, SHOW), filling(EMPTY, SHOW)):
        incidents = advance(incidents, HealthRound(1000, [cause_now], lambda _: None))
        rows.append(incident_row(incidents[0]))
    assert [remedy["label"] for remedy in rows[1]["remedies"]] == ["delete all", "show"]
    assert rows[0]["meaning"] != rows[1]["meaning"]


@pytest.mark.parametrize(
    ("command", "settings", "options", "done"),
    [
        ("reassign execute", (), ("--topic", "--to-brokers"), []),
        ("reassign execute", (), ("--balance", "--throttle"), [BALANCE]),
        ("config set", ("segment.ms",), (), []),
        ("config set", SIZE, (), [LIMIT]),
        ("quota set", ("consumer_byte_rate",), (), []),
    ],
)
def test_a_change_ticks_only_the_step_that_it_carries_out(command, settings, options, done):
    change = MadeChange(1000, "", frozenset({command}), ("clicks",), frozenset(settings), frozenset(options))
    [incident] = advance([], HealthRound(1000, [filling(QUOTA, LIMIT, EMPTY, BALANCE)], lambda _: None, [change]))
    assert [step.remedy for step in incident.steps if step.done_by] == done


@pytest.mark.parametrize(
    ("free_bytes", "topic_rate", "state"), [(99, 0.0, RESOLVED), (99, 1.0, "recovering"), (20, 0.0, "recovering")]
)
def test_a_disk_that_is_far_from_full_and_does_not_grow_is_resolved_at_once(free_bytes, topic_rate, state):
    log, facts = IncidentLog(), evidence(5, growth={(1, "/data"): Growth(-9.0, {"clicks": topic_rate}, 0.0, 9.0, ())})
    view = facts.view._replace(log_dirs={1: (BrokerLogDir(1, "/data", 100, free_bytes, False, ()),)})
    log.add(evidence(1), [filling()])
    assert [row["state"] for row in log.add(facts._replace(view=view), [])] == [state]


def test_a_broker_recovers_until_its_replicas_are_in_sync():
    log = IncidentLog()
    lagging = cause("other", "warning", "cluster", "under-replicated", "", variant="replication")
    log.add(evidence(10, 0), [DOWN])
    log.add(evidence(20, 0), [lagging])
    [row] = log.add(evidence(30, 1), [lagging])
    assert (row["state"], row["progress"]) == ("recovering", "1 of 4 partitions in sync, 30 s left")
    [row] = log.add(evidence(40), [])
    assert (row["state"], row["began_ms"], row["ended_ms"]) == ("resolved", 10_000, 40_000)


def test_a_group_that_cannot_be_read_is_not_resolved():
    log = IncidentLog()
    log.add(evidence(1), [STALLED])
    assert [row["state"] for now_s in (5, 900) for row in log.add(evidence(now_s, has_groups=False), [])] == [
        ACTIVE
    ] * 2
    partly_read = evidence(902)._replace(unread={"consumer groups": Unreachable("broker 2 does not answer")})
    assert [row["state"] for row in log.add(partly_read, [])] == [ACTIVE]
    assert [row["state"] for now_s in (905, 925) for row in log.add(evidence(now_s), [])] == ["recovering", RESOLVED]


@pytest.mark.parametrize(("is_running", "state"), [(True, "recovering"), (False, RESOLVED)])
def test_a_running_plan_gets_one_round_to_be_named_as_the_remedy(monkeypatch, is_running, state):
    monkeypatch.setattr(PlanReader, "read", lambda *_, **__: [SimpleNamespace(running=is_running, state=None)])
    log, rounds = IncidentLog(), [[{**DOWN, "remedies": [BALANCE]}], [], []]
    states = [log.add(evidence(5 * number), causes, object())[0]["state"] for number, causes in enumerate(rounds)]
    assert states == [ACTIVE, state, RESOLVED]
