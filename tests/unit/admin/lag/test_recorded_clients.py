"""The recorded samples of real clients, through the model of groups and the rules of `cluster health`."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace

import pytest
from support.ordinary_site.recorded import record
from support.ordinary_site.simulated.application import GROUP, TOPIC, wall_ms
from support.ordinary_site.simulated.watcher import SimulatedProbes, statement_of
from support.ordinary_site.stories import HEALTHY

from logctl.admin.groups.groups import GroupSelection
from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.lag.monitor import LagMonitor
from logctl.client.admin.group_kinds import CLASSIC, NOWHERE, Group, Member

RECORDED = {path.stem for path in Path(record.__file__).parent.glob("*.jsonl")}
STATES = {"EMPTY": "Empty", "DEAD": "Empty", "STABLE": "Stable"}
SICK = {
    "poison-one": "is stalled",
    "poison-all": "is stalled",
    "poison-first-one": "is stalled before its first commit",
    "poison-first-all": "is stalled before its first commit",
    "crash-loop": "is stalled and keeps restarting",
    "too-slow": "is falling behind",
    "members-died": "has no members",
    "job-ended": "has no members",
    "endless-rebalance": "keeps rebalancing",
    "no-longer-polls": "is stalled",
}


def lag_of(recording, at_s):
    """Return the group at that time. A record is as old as the first sample that has its offset."""
    sample = next(sample for sample in reversed(recording) if sample["t"] <= at_s)
    members = [Member(name, None, "", "", {TOPIC: tuple(owned)}) for name, owned in sample["members"].items()]
    owners = {number: member for member in members for number in member.assignment[TOPIC]}
    rows = []
    for number, (committed, end, held) in enumerate(
        zip(sample["committed"], sample["end"], sample["held"], strict=True)
    ):
        row = PartitionLag(TOPIC, number, committed, -1, "", 0, end - held, end, owners.get(number))
        if row.lag:
            written_s = next(
                earlier["t"] for earlier in recording if sum(earlier["end"][number : number + 1]) > committed
            )
            row = row._replace(oldest_ms=wall_ms(written_s), oldest_offset=committed)
        if committed is not None or row.member:
            rows.append(row)
    state = STATES.get(sample["state"], "PreparingRebalance")
    return GroupLag(Group(GROUP, CLASSIC, state, "consumer", "", NOWHERE, tuple(members)), tuple(rows))


def statements(story, every_s):
    recording = list(record.samples(story))
    app = SimpleNamespace(is_batch_job=story == "batch-job", quota=None, is_disk_full=False)
    monitor = LagMonitor(GroupSelection(), clock=lambda: at_s)
    for at_s in range(int(recording[0]["t"]) + 1, record.DURATION_S, every_s):
        monitor.add([lag := lag_of(recording, at_s)], at_s, wall_ms(at_s))
        monitor.probe([lag], SimulatedProbes(app, may_read_commits=False))
        yield at_s, statement_of(monitor, lag, wall_ms(at_s), is_batch_job=app.is_batch_job)


@pytest.mark.parametrize("story", [story.name for story in HEALTHY if story.name in RECORDED])
def test_a_healthy_client_gets_no_warning(story):
    for at_s, statement in (*statements(story, 5), *statements(story, 15)):
        assert statement.judged.verdict.word in ("ok", None), (at_s, statement.judged.verdict.reason)
        assert (statement.warnings, statement.offers_skip) == ([], False)


@pytest.mark.parametrize("story", SICK)
def test_a_sick_client_is_named_within_two_minutes(story):
    first_s = {title: at_s for at_s, statement in reversed(list(statements(story, 5))) for title in statement.warnings}
    assert first_s.get(f"Group {GROUP} {SICK[story]}", record.DURATION_S) <= record.PLAY_AT_S + 120, first_s


@pytest.mark.parametrize("every_s", [5, 10, 15, 20])
def test_an_endless_rebalance_stays_named(every_s):
    for at_s, statement in statements("endless-rebalance", every_s):
        if at_s >= record.PLAY_AT_S + 120:
            assert statement.warnings == [f"Group {GROUP} keeps rebalancing"], at_s
