"""Incidents: the state machine over rounds of causes, and the measured recovery."""

from __future__ import annotations

import random

import pytest

from logctl.admin.causes.evidence import Evidence, ProducerQuota
from logctl.admin.causes.incident_log import IncidentLog
from logctl.admin.causes.incidents import (
    ACTIVE,
    RESOLVED,
    RESOLVED_MAX,
    HealthRound,
    MadeChange,
    MeasuredRecovery,
    advance,
    meaning,
)
from logctl.admin.causes.model import cause, change_remedy, read_remedy
from logctl.admin.causes.recovery import measure_recovery
from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.nodes.health import ClusterView
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.client.link import Address
from logctl.client.routing import ClusterBroker

QUOTA = change_remedy("slow down", "quota set", limits={"producer_byte_rate": "1MiB"}, client_defaults=True)
LIMIT = change_remedy("limit", "config set", topic=["clicks"], settings={"retention.bytes": "9MiB"})
EMPTY = change_remedy("delete all", "config set", topic=["clicks"], settings={"retention.ms": "1m"})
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
        changes = [MadeChange(now_ms, "set", frozenset({"quota set"}), ())] * (chance.random() < 0.1)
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
                for step, new in zip(old.steps, after[name].steps[: len(old.steps)], strict=True):
                    assert meaning(step.remedy) == meaning(new.remedy)
                    assert new.done_by or not step.done_by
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
    changes.append(MadeChange(2000, "set the quota", frozenset({"quota set"}), ("client-id=<default>",)))
    changes.append(MadeChange(2000, "another topic", frozenset({"config set"}), ("clicks-2",)))
    steps_after(5, THROTTLED)
    assert steps_after(300, THROTTLED) == [("recovering", [LIMIT]), ("active", [])]
    changes.append(MadeChange(301_000, "limit clicks", frozenset({"config set"}), ("clicks",)))
    assert steps_after(305, THROTTLED) == [("active", [UNSET]), ("resolved", [])]
    assert [step.done_by.title for step in incidents[1].steps] == ["set the quota", "limit clicks"]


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
    assert [row["state"] for now_s in (905, 925) for row in log.add(evidence(now_s), [])] == ["recovering", RESOLVED]
