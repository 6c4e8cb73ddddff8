"""What the past and the journal add to a cause: its beginning, its author, and the remedies that are done."""

from array import array
from itertools import accumulate

import pytest
from support.fakes.cluster_views import NOW_MS, backlog, causes, commands

from logctl.admin.health.causes.emergency_limits import _journalled
from logctl.admin.health.causes.evidence import Onset
from logctl.admin.health.causes.made_changes import carries_out, made_change
from logctl.admin.health.causes.model import change_remedy, undo_remedy
from logctl.admin.health.causes.onsets import OnsetReader, onset_of
from logctl.admin.journal.history import DONE, JournalledPlan, StepRecord
from logctl.admin.lag.quotas import ReachedQuota
from logctl.admin.listings.units import iso_time
from logctl.admin.past_changes.model import ClusterChange
from logctl.admin.quotas.quotas import Subject
from logctl.admin.timeline.timeline import UNKNOWN, OffsetSample, Timeline
from logctl.client.deadline import Deadline

APP = Subject((("client-id", "app"),))
READS, WRITES = "consumer_byte_rate", "producer_byte_rate"
RATE, AGE = "leader.replication.throttled.rate", "retention.ms"
RAISE = change_remedy("", "reassign throttle set", rate="4MiB")
EXTEND = change_remedy("", "config set", topic=["orders"], settings={AGE: "7d"})
REMOVE = change_remedy("", "quota unset", limits=[READS], client="app")


def journalled(command, kind, name, before, after, **entry):
    """Return a colleague's finished plan of ten minutes ago, which changed configs or the limits of a quota."""
    part, action = ("limits", "quota.change") if kind == "quota" else ("configs", "config.change")

    def step(values):
        arguments = {"kind": kind, "name": name, "changes": values}
        if kind == "quota":
            arguments = {"entity": APP.entity(), "limits": values}
        return {"action": action, "sentence": "change", "risk": "safe", "arguments": arguments}

    plan = {"logctl_plan": 1, "title": "change", "cluster_id": "c", "notes": [], "warnings": []}
    plan["wants"] = {"topics": [], "configs": False, "settings": [], "looks": []}
    plan["changes"] = [{"kind": kind, "name": name, "before": {part: before}, "after": {part: after}}]
    plan["steps"] = [step(after) | {"undo": step(before), "about": [], "gates": []}]
    entry |= {"at": iso_time(NOW_MS - 600_000), "by": "maria@laptop", "foreign": True}
    record = JournalledPlan("p1", entry | {"command": f"logctl {command}", "plan": plan})
    record.steps[0] = StepRecord(DONE)
    return record


@pytest.mark.parametrize(
    ("remedy", "change", "is_done"),
    [
        (RAISE, ("config set", "topic", "clicks", {AGE: "1"}, {AGE: "2"}), False),
        (RAISE, ("reassign throttle set", "broker", "1", {RATE: "5"}, {RATE: "9"}), True),
        (RAISE, ("reassign throttle set", "broker", "1", {RATE: "5"}, {RATE: "2"}), False),
        (
            change_remedy("", "reassign throttle clear"),
            ("reassign throttle set", "broker", "1", {}, {RATE: "2"}),
            False,
        ),
        (change_remedy("", "compact restore"), ("config set", "topic", "orders", {}, {AGE: "2"}), False),
        (EXTEND, ("config set", "topic", "orders", {AGE: "5"}, {AGE: "-1"}), True),
        (EXTEND, ("config set", "topic", "orders", {AGE: "5"}, {AGE: "2"}), False),
        (EXTEND, ("config unset", "topic", "orders", {AGE: "5"}, {AGE: None}), False),
        (REMOVE, ("quota unset", "quota", "client-id=app", {READS: 5}, {READS: None}), True),
        (REMOVE, ("quota unset", "quota", "client-id=other", {READS: 5}, {READS: None}), False),
        (REMOVE, ("quota set", "quota", "client-id=app", {READS: 5}, {READS: 2}), False),
    ],
)
def test_only_the_remedy_ticks_a_remedy(remedy, change, is_done):
    made = made_change(journalled(*change), [remedy["change"]])
    assert carries_out(made, remedy, "group-losing-records") == is_done


def test_an_undo_ticks_only_the_undo_of_its_plan():
    made = made_change(journalled("audit undo", "quota", str(APP), {READS: 5}, {READS: None}, undoes="p0"), [])
    assert [carries_out(made, undo_remedy("", plan_id), "other") for plan_id in ("p0", "p9")] == [True, False]


@pytest.mark.parametrize(
    ("before", "after", "has_author", "command"),
    [
        ({READS: None}, {READS: 4096}, True, "audit undo p1"),
        ({READS: 1024}, {READS: 4096}, True, f"quota unset {READS} --client app"),
        ({READS: None, WRITES: None}, {READS: 4096, WRITES: 1}, True, f"quota unset {READS} --client app"),
        ({READS: None}, {READS: 9999}, False, f"quota unset {READS} --client app"),
    ],
)
def test_a_quota_is_undone_only_if_its_plan_did_nothing_but_lower_it(before, after, has_author, command):
    slow = backlog("falling-behind")._replace(quota=ReachedQuota(APP, 4096.0))
    [cause] = causes(backlogs=[slow], plans=[journalled("quota set", "quota", str(APP), before, after)])
    assert (cause["detail"].startswith("set by maria@laptop at "), commands(cause)[0]) == (has_author, command)


@pytest.mark.parametrize(("onset_age_ms", "age_ms"), [(900_000, 600_000), (60_000, 60_000)])
def test_a_quota_holds_a_group_back_no_earlier_than_it_was_set(onset_age_ms, age_ms):
    slow, onsets = (
        backlog("falling-behind")._replace(quota=ReachedQuota(APP, 4096.0)),
        {"fraud": Onset(NOW_MS - onset_age_ms)},
    )
    plan = journalled("quota set", "quota", str(APP), {READS: None}, {READS: 4096})
    assert causes(backlogs=[slow], plans=[plan], onsets=onsets)[0]["since_ms"] == NOW_MS - age_ms
    assert causes(backlogs=[slow], onsets=onsets)[0]["since_ms"] is None


@pytest.mark.parametrize(
    ("old", "is_journalled", "command"),
    [
        ("65536", False, f"quota set {READS}=65536 --client app"),
        (None, False, f"quota unset {READS} --client app"),
        ("(unknown)", False, f"quota unset {READS} --client app"),
        ("65536", True, "audit undo p1"),
    ],
)
def test_a_quota_of_another_tool_has_its_time_and_its_former_value(old, is_journalled, command):
    slow = backlog("falling-behind")._replace(quota=ReachedQuota(APP, 4096.0))
    at_ms = NOW_MS - (600_000 if is_journalled else 120_000)
    change = ClusterChange("quota", str(APP), "changed", READS, old, "4096", at_ms=at_ms)
    plan = journalled("quota set", "quota", str(APP), {READS: 65536}, {READS: 4096})
    [cause] = causes(backlogs=[slow], plans=[plan], quota_changes=[change], onsets={"fraud": Onset(NOW_MS - 900_000)})
    assert (cause["since_ms"], commands(cause)[0]) == (at_ms, command)


@pytest.mark.parametrize(("former_bytes", "origins"), [(None, ["by maria@laptop"]), ("1", [])])
def test_a_colleagues_short_retention_is_never_restored_to_a_lower_limit(former_bytes, origins):
    before, after = {AGE: None, "retention.bytes": former_bytes}, {AGE: "60000", "retention.bytes": "9000"}
    limits = _journalled([journalled("config set", "topic", "orders", before, after)])
    assert [limit.origin for limit in limits.values()] == origins


@pytest.mark.parametrize(
    ("writes", "reads", "unknown", "onset"),
    [
        ([10] * 20, [10] * 20, 0, None),
        ([10] * 20, [10] * 10 + [2] * 10, 0, Onset(150_000)),
        ([10] * 20, [2] * 20, 0, Onset(0, True)),
        ([10] * 20, [2] * 20, 11, Onset(150_000, True)),
        ([10] * 10 + [910] + [10] * 9, [10] * 10 + [20] * 10, 0, Onset(150_000, False, 900)),
        ([10] * 10 + [90] * 10, [10] * 20, 0, Onset(150_000)),
    ],
    ids=["keeps up", "slowed", "always slow", "commits unread", "burst", "lasting rise"],
)
def test_the_onset_of_a_backlog(writes, reads, unknown, onset):
    timeline, places = Timeline(), [("orders", 0)]
    for number, (end, committed) in enumerate(zip(accumulate(writes), accumulate(reads), strict=True)):
        positions, ends = array("q", [UNKNOWN if number < unknown else committed]), array("q", [end])
        timeline.add(places, OffsetSample(15.0 * number, positions, ends, ends))
    assert onset_of(timeline, places) == onset


@pytest.mark.parametrize(
    ("age_ms", "records", "is_noted"), [(600_000, 900, True), (60_000, 900, False), (600_000, 0, False)]
)
def test_a_long_catch_up_after_a_burst_is_only_a_note(age_ms, records, is_noted):
    onsets = {"fraud": Onset(NOW_MS - age_ms, False, records)}
    found = causes(backlogs=[backlog("ok", progress="catching-up")], onsets=onsets)
    assert [(cause["severity"], cause["since_ms"]) for cause in found] == [("info", NOW_MS - age_ms)] * is_noted


def test_no_history_is_read_for_a_short_catch_up():
    assert OnsetReader().read(None, [backlog("ok", progress="catching-up", catch_up_s=5)], NOW_MS, Deadline(60)) == {}
