"""Causes and remedies of groups that fall behind."""

from __future__ import annotations

import re
import shlex
from types import SimpleNamespace

import pytest
from support.fakes.cluster_views import (
    HOUR_MS,
    KIB,
    MEMBER,
    MIB,
    NOW_MS,
    SOUND,
    backlog,
    causes,
    commands,
    joined,
    labels,
    titles,
    with_entry,
)

from logctl.admin.configs.losses import SHORT_RETENTION_MS
from logctl.admin.groups.dead_letters import DeadLetterTopic
from logctl.admin.groups.lag_figures import GroupLag, ShareState
from logctl.admin.groups.offset_expiry import OffsetExpiry
from logctl.admin.groups.streams_status import TopologyStatus
from logctl.admin.health.causes import losing_groups
from logctl.admin.health.causes.backlog_wording import delay_advice
from logctl.admin.health.causes.backlogs import UnassignedGroups, backlogs_of
from logctl.admin.health.causes.diagnosis import causes_of
from logctl.admin.health.causes.emergency_limits import longer_retention
from logctl.admin.health.causes.evidence import GROUPS, EmergencyLimits, Evidence, RetentionRules
from logctl.admin.health.causes.listing import HEALTH, health_item
from logctl.admin.health.causes.merging import split_retired
from logctl.admin.health.causes.model import cause as new_cause
from logctl.admin.health.causes.mutes import Mute
from logctl.admin.health.causes.services import ServiceCode
from logctl.admin.health.causes.settings import duration_setting
from logctl.admin.health.causes.slow_groups import slow_cause
from logctl.admin.health.causes.standing_groups import stalled_cause, unowned_cause
from logctl.admin.health.findings import FindingSeverity, HealthFinding
from logctl.admin.health.monitor import HealthReport
from logctl.admin.lag import listing as lag_listing
from logctl.admin.lag.alerts import worst_first
from logctl.admin.lag.model import JudgedGroup
from logctl.admin.listings.units import iso_time
from logctl.client.admin.group_kinds import NOWHERE, Group
from logctl.client.admin.share_windows import GivenUp, ReportedWindow
from logctl.common.errors import DeadlineExceeded


def test_a_stalled_group_leads_to_its_record():
    [cause] = causes(backlogs=[backlog("stalled", blames_record=True)])
    assert cause["detail"] == "at orders:1 offset 5,078, 1,000 records unread (+4/s)"
    assert cause["remedies"][0]["record"] == {"topic": "orders", "partition": 1, "offset": 5078}
    assert commands(cause)[2] == "group reset fraud --topic orders:1 --to-offset 5079 --remove-members"
    assert "a group with members cannot be reset" in cause["hint"]


@pytest.mark.parametrize(("word", "start"), [("stopped", 0), ("stalled", 0), ("stopped", 5100)])
def test_the_group_of_a_continuous_query_is_never_to_be_reset(word, start):
    member = MEMBER if word == "stalled" else None
    [cause] = causes(
        backlogs=[backlog(word, name="logctl-sql-CSAS_BIG_1A2B3C", member=member, start=start, blames_record=True)]
    )
    assert commands(cause)[0] == "sql query describe CSAS_BIG_1A2B3C"
    assert not any("reset" in text or "skip" in text for text in (cause["hint"], *commands(cause)))


def test_a_dead_instance_is_not_taken_for_the_whole_sql_service():
    finding = HealthFinding("sql", FindingSeverity.WARNING, "service s2", "s2 has died", code=ServiceCode.LOCAL_DOWN)
    assert [cause["title"] for cause in causes_of(Evidence(SOUND, [finding], NOW_MS))] == [
        "SQL service instance s2 is down"
    ]


def test_the_skipped_record_is_the_next_real_record_and_must_be_known():
    [cause] = causes(backlogs=[backlog("stalled", blames_record=True, offset=5079)])
    assert (cause["remedies"][0]["record"]["offset"], cause["remedies"][2]["arguments"]["to_offset"]) == (5079, 5080)
    assert labels(causes(backlogs=[backlog("stalled", blames_record=True, offset=None)])[0]) == [
        "show the next unread record",
        "show the group's history",
    ]


@pytest.mark.parametrize(
    "group",
    [backlog(None, progress="overdue"), backlog("stalled", progress="stuck-consumer")],
)
def test_no_skip_is_offered_while_the_record_may_be_good(group):
    assert labels(causes(backlogs=[group])[0]) == ["show the next unread record", "show the group's history"]


def test_a_group_without_members_waits_for_consumers_not_for_a_skip():
    [cause] = causes(backlogs=[backlog("stopped", member=None)])
    assert labels(cause) == ["show what waits until consumers are started", "show the group's history"]


def test_a_group_name_stays_one_argument():
    [cause] = causes(backlogs=[backlog("stalled", name="--all; rm x", blames_record=True)])
    assert shlex.split(commands(cause)[2])[-2:] == ["--", "--all; rm x"]


@pytest.mark.parametrize(
    ("group", "expected"),
    [
        (backlog(None, progress="overdue"), [("info", "Group fraud may be stalled")]),
        (backlog(None, rates=(None, None)), []),
        (backlog("falling-behind", rates=(3.0, 4.0)), [("warning", "Group fraud is falling behind")]),
        (backlog("unsubscribed", start=5100), [("info", "Group fraud is unsubscribed from orders")]),
        (backlog("behind", rates=(3.0, 4.0)), [("warning", "Group fraud stays behind")]),
        (backlog("stopped", member=None), [("warning", "Group fraud has no members")]),
        (backlog("stopped", member=None, rates=(0.0, 0.0)), [("info", "Group fraud has no members")]),
        (backlog("stalled", progress="rebalancing"), [("warning", "Group fraud keeps rebalancing")]),
        (backlog("rewinding"), []),
        (backlog("rewinding", progress="repeating"), [("warning", "Group fraud keeps reading the same records")]),
        (backlog("stopped"), [("warning", "Group fraud does not read 1 partition")]),
        (backlog("ok", member=None, progress="delayed"), []),
        (backlog("behind", progress="overdue"), [("warning", "Group fraud exceeds its allowed delay")]),
        (
            backlog("stopped", member=None, rates=(0.0, 0.0), progress="overdue"),
            [("warning", "Group fraud exceeds its allowed delay")],
        ),
        (backlog("behind", start=5100), [("critical", "Group fraud has lost unread records")]),
    ],
)
def test_the_cause_of_a_backlog(group, expected):
    assert [(cause["severity"], cause["title"]) for cause in causes(backlogs=[group])] == expected


@pytest.mark.parametrize(
    ("rules", "rates", "detail", "setting"),
    [
        (RetentionRules(retention_ms=24 * HOUR_MS), (0.0, 4.0), "records of topic orders in 2 h", "ms=3d"),
        (RetentionRules(retention_ms=24 * HOUR_MS), (2.0, 4.0), "in 4 h", "ms=3d"),
        (RetentionRules(retention_bytes=1200 * KIB), (0.0, 4.0), "in 50 s", "bytes=3MiB"),
    ],
)
def test_a_group_is_about_to_lose_records(rules, rates, detail, setting):
    group = backlog("behind", age_ms=22 * HOUR_MS, rates=rates)
    [cause] = causes(backlogs=[group], retention={"orders": rules}, partition_bytes={("orders", 1): 6078 * KIB})
    assert cause["detail"].endswith(detail)
    assert commands(cause) == [f"config set retention.{setting} --topic orders"]


def test_the_remedy_for_a_group_leaves_no_short_retention_in_place():
    rules = RetentionRules(retention_ms=60_000, retention_bytes=MIB)
    group, sizes = backlog("behind", age_ms=1000, rates=(0.0, 4.0)), {("orders", 1): 6078 * KIB}
    evidence = {"backlogs": [group], "retention": {"orders": rules}, "partition_bytes": sizes}
    [cause] = causes(**evidence)
    assert commands(cause) == ["config set retention.bytes=3MiB retention.ms=1h --topic orders"]
    limits = EmergencyLimits(77, {"retention.ms": "60000", "retention.bytes": str(MIB)}, {"retention.ms": "-1"})
    cause, note = causes(**evidence, emergency_limits={"orders": limits})
    restoring = ["config set retention.ms=-1 --topic orders", "config unset retention.bytes --topic orders"]
    assert commands(cause) == commands(note) == restoring


@pytest.mark.parametrize(("age_h", "severity"), [(23, "warning"), (720, "info")], ids=["aged", "loaded old"])
def test_a_single_sample_warns_of_records_at_the_retention_limit(age_h, severity):
    group = backlog(None, age_ms=age_h * HOUR_MS, rates=(None, None))
    [cause] = causes(
        backlogs=[group], retention={"orders": RetentionRules(retention_ms=24 * HOUR_MS)}, is_single_run=True
    )
    assert (cause["kind"], cause["severity"]) == ("group-losing-records", severity)


def test_a_group_that_gains_on_retention_loses_nothing():
    group = backlog("behind", age_ms=22 * HOUR_MS, rates=(5.0, 4.0))
    assert titles(backlogs=[group], retention={"orders": RetentionRules(retention_ms=24 * HOUR_MS)}) == [
        "Group fraud stays behind"
    ]


def test_many_warnings_are_merged_only_in_the_text():
    groups = [backlog("stopped", name=f"g{number}", member=None) for number in range(1200)]
    item = health_item(HealthReport(SOUND, []), [], causes(backlogs=groups))
    assert [cause["subject"] for cause in item["causes"]] == [f"group {group.group}" for group in groups]
    shown = [line for line in HEALTH.nested.headline(item).splitlines() if line.startswith("warning")]
    assert shown[4:] == ["warning: Group g4 has no members", "warning: 1,195 more groups have no members"]


def test_many_notes_are_merged():
    groups = [backlog(None, progress="overdue", name=f"g{number}") for number in range(12)]
    assert titles(backlogs=groups)[4:] == ["Group g4 may be stalled", "7 more groups may be stalled"]


@pytest.mark.parametrize("word", [None, "behind"])
def test_records_that_keep_aging_may_be_lost_although_the_lag_is_level(word):
    group = backlog(word, age_ms=23 * HOUR_MS, rates=(0.1, 0.1))
    group = group._replace(partitions=[(entry, verdict._replace(aging=1.0)) for entry, verdict in group.partitions])
    [cause] = causes(backlogs=[group], retention={"orders": RetentionRules(retention_ms=24 * HOUR_MS)})
    assert (cause["kind"], cause["severity"]) == ("group-losing-records", "warning")


def shared(word, **options):
    whole = backlog(word, **options)
    [(entry, verdict)] = whole.partitions
    window = ReportedWindow(5078, 5178, 100, front_state="acquired", front_member_id=MEMBER.member_id)
    return whole._replace(partitions=((entry._replace(share=ShareState((MEMBER,), window)), verdict),))


@pytest.mark.parametrize(
    ("group", "kind", "verbs"),
    [
        (shared("window-full"), "group-window-full", ["consume"]),
        (shared("stalled"), "group-stalled", ["consume"]),
        (shared("redelivering", rates=(4.0, 4.0)), "group-redelivering", []),
        (shared("expired", start=5100), "group-losing-records", []),
    ],
)
def test_a_share_group_has_its_own_causes_and_is_never_to_be_reset(group, kind, verbs):
    [cause] = causes(backlogs=[group])
    assert (cause["kind"], [command.split()[1] for command in commands(cause)]) == (kind, verbs)
    assert "reset" not in cause["hint"]


@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        (None, []),
        ("missing", [["topic create dlq.jobs --config errors.deadletterqueue.group.enable=true"]]),
        ("not-enabled", [["config set errors.deadletterqueue.group.enable=true --topic dlq.jobs"]]),
        ("wrong-prefix", [[]]),
        ("feature-off", [[]]),
    ],
)
def test_a_dead_letter_topic_that_takes_no_records_is_a_cause(fault, expected):
    found = causes(dead_letter_topics={"jobs": DeadLetterTopic("dlq.jobs", fault)})
    assert list(map(commands, found)) == expected


@pytest.mark.parametrize(
    ("given_up", "dead_letters", "is_cause"),
    [
        (GivenUp(3, 7, HOUR_MS - 1), {}, True),
        (GivenUp(3, 7, HOUR_MS), {}, False),
        (GivenUp(3, 7, 0), {"jobs": DeadLetterTopic("dlq.jobs", None)}, False),
        (GivenUp(3, 7, 0), {"jobs": DeadLetterTopic("dlq.jobs", "missing")}, True),
        (GivenUp(), {}, False),
        (None, {}, False),
    ],
)
def test_records_given_up_without_dead_letters_are_a_cause_for_an_hour(given_up, dead_letters, is_cause):
    [(entry, _)] = shared("ok").partitions
    lag = GroupLag(
        Group("jobs", "share", "Empty", "share", "", NOWHERE, ()),
        (entry._replace(share=ShareState(given_up=given_up)),),
    )
    kinds = [cause["kind"] for cause in causes(share_groups=[lag], dead_letter_topics=dead_letters)]
    assert ("group-gave-up" in kinds) == is_cause


def test_a_streams_group_without_its_source_topic_is_a_cause():
    group = Group("app", "streams", "NotReady", "streams", "", NOWHERE, (MEMBER,))
    lag = GroupLag(group, (), (TopologyStatus("missing-source-topics", "", ("users",)),))
    [cause] = causes(unassigned_groups=[lag])
    assert (cause["kind"], commands(cause)[0]) == ("group-not-ready", "topic create users")


@pytest.mark.parametrize(
    ("internal", "count"), [((), 0), (("__consumer_offsets",), 1), (("__consumer_offsets", "__share_group_state"), 0)]
)
def test_a_share_group_without_the_state_topic_is_a_cause_if_the_user_could_see_that_topic(internal, count):
    view = SOUND._replace(topics=dict.fromkeys(("orders", *internal), SOUND.topics["orders"]))
    group = Group("jobs", "share", "Stable", "share", "", NOWHERE, (MEMBER._replace(subscribed=("orders",)),))
    found = causes_of(Evidence(view, [], NOW_MS, unassigned_groups=[GroupLag(group, ())]))
    assert [cause["kind"] for cause in found].count("group-not-ready") == count


def test_a_watcher_gives_a_new_group_the_time_to_get_its_internal_topics():
    jobs = [GroupLag(Group("jobs", "share", "Stable", "share", "", NOWHERE, (MEMBER,)), ())]
    unassigned = UnassignedGroups()
    rounds = [(0, jobs), (5, []), (40, jobs), (69, jobs), (70, jobs)]
    seen = [(unassigned.lasting(groups, at_s), unassigned.is_starting) for at_s, groups in rounds]
    assert seen == [([], True), ([], False), ([], True), ([], True), (jobs, False)]


def test_the_unread_sum_names_the_partitions_without_an_offset():
    stopped = backlog("stopped", member=None)
    unstarted = stopped.partitions[0][0]._replace(partition=2, committed=None, start=0, end=800, log_end=800)
    [cause] = causes(backlogs=[stopped._replace(unmeasured=(unstarted,))])
    assert "at least 1,000 records unread, plus 800 records in partitions without an offset" in cause["detail"]


def health_lines(found):
    return HEALTH.nested.headline(health_item(HealthReport(SOUND, []), [], found)).splitlines()


def test_every_stalled_group_is_named_the_worst_first_and_retired_groups_take_one_line():
    stuck = [with_entry(backlog("stalled", name=f"app{n:02}"), end=6000 + n) for n in range(50)]
    retired = [backlog("stopped", name=f"old{n}", member=None, rates=(0.0, 0.0)) for n in range(100)]
    lines = health_lines(causes(backlogs=retired + stuck))
    assert list(dict.fromkeys(re.findall(r"app\d+", " ".join(lines)))) == [group.group for group in reversed(stuck)]
    assert [line for line in lines if "no members" in line] == [
        "info: 100 groups have no members: old0, old1, old2, old3, old4 and 95 more"
    ]


def test_the_summary_lists_retired_groups_after_all_faults():
    expected = [("stalled", 1, 4), ("stopped", 0, 4), ("behind", 1, 4), ("stopped", 0, 0), ("ok", 1, 4)]
    groups = [
        {"diagnosis": word, "member_count": count, "produce_rate": rate, "total_lag": 9}
        for word, count, rate in expected
    ]
    assert sorted([*groups[2:], *groups[:2]], key=worst_first) == groups


@pytest.mark.parametrize("word", ["stalled", "stopped"])
def test_a_job_that_missed_a_partition_is_not_called_stopped(word):
    group = with_entry(backlog(word, member=None), committed=None)._replace(is_committing=True)
    assert titles(backlogs=[group]) == ["Group fraud does not read 1 partition"]


def test_a_warning_stays_until_its_group_is_checked_again():
    unread = {GROUPS: DeadlineExceeded("no answer")}
    assert "is partly unchecked" in health_lines(causes(unread=unread))[0]
    found = causes(backlogs=[backlog("stalled", blames_record=True)])
    for evidence in ({"unread": unread}, {"unread": unread}, {"backlogs": [backlog(None, progress="overdue")]}):
        found = causes(previous_causes=found, **evidence)
        assert (found[-1]["title"], found[-1]["unchecked_since_ms"]) == ("Group fraud is stalled (unchecked)", NOW_MS)
        assert not any(remedy["change"] for remedy in found[-1]["remedies"])
    assert titles(previous_causes=found) == []
    assert titles(previous_causes=found, unread=unread, checked_groups={"fraud"}) == [
        "Not all consumer groups were checked"
    ]


@pytest.mark.parametrize(
    ("stopped_h", "age_h", "is_muted", "expected"),
    [
        (100, 99, True, []),
        (150, 149, False, [("warning", "Group fraud will lose its offsets")]),
        (150, 151, False, [("info", "Group fraud will lose its offsets")]),
        (150, 151, True, [("warning", "Group fraud will lose its offsets")]),
        (None, 150, True, [("warning", "Group fraud may lose its offsets")]),
        (None, 900, True, []),
    ],
)
def test_the_expiry_of_offsets_is_announced(stopped_h, age_h, is_muted, expected):
    mute = Mute("group-stopped group fraud", NOW_MS + 1)
    found = causes(
        backlogs=[backlog("stopped", member=None, rates=(0.0, 0.0), age_ms=age_h * HOUR_MS)],
        offset_expiries={"fraud": OffsetExpiry(168 * HOUR_MS, stopped_h and NOW_MS - stopped_h * HOUR_MS)},
        mutes={mute.name: mute} if is_muted else {},
    )
    assert [(cause["severity"], cause["title"]) for cause in found if cause["kind"] != "group-stopped"] == expected


def test_new_records_make_an_expiry_a_warning_and_merged_notes_give_the_first_time(monkeypatch):
    monkeypatch.setattr("time.time", lambda: NOW_MS / 1000)
    stopped = backlog("stopped", member=None, rates=(0.0, 0.0), age_ms=200 * HOUR_MS)
    expiries = {
        f"g{n}": OffsetExpiry(168 * HOUR_MS, NOW_MS - (157 + n) * HOUR_MS, has_new_records=n == 0) for n in range(9)
    }
    others, lines = split_retired(
        causes(backlogs=[stopped._replace(group=name) for name in expiries], offset_expiries=expiries)
    )
    assert [(cause["severity"], cause["subject"]) for cause in others] == [("warning", "group g0")]
    assert "the first in 3 h" in lines[0]
    assert "--export" in lines[0]


def test_a_suspected_stall_dates_from_the_standstill():
    suspect = backlog(None, progress="overdue")
    standing = tuple((entry, verdict._replace(still_s=25.0)) for entry, verdict in suspect.partitions)
    [cause] = causes(backlogs=[suspect._replace(partitions=standing)])
    assert cause["since_ms"] == NOW_MS - 25_000


def test_a_stopped_group_counts_also_its_recent_backlogs():
    stopped = backlog("stopped", member=None)
    [(entry, verdict)] = stopped.partitions
    recent = entry._replace(partition=2), verdict._replace(word=None, is_pending=True, is_confirmed=False)
    [cause] = causes(backlogs=[stopped._replace(partitions=((entry, verdict), recent))])
    assert (cause["detail"], cause["extent_text"]) == ("no members, 2,000 records unread (+8/s)", "lag 2,000")
    assert len(cause["effects"]) == 2


def test_a_loss_is_not_called_healthy_in_a_pipe_and_its_remedy_extends_the_retention():
    found = causes(
        backlogs=[backlog("expired", start=5100, age_ms=HOUR_MS)],
        retention={"orders": RetentionRules(retention_ms=HOUR_MS)},
    )
    assert re.match(r"cluster .* needs attention: ", health_lines(found)[0])
    assert [remedy["change"] for remedy in found[0]["remedies"]] == ["config set"]  # members may hold the records
    stopped = causes(
        backlogs=[backlog("expired", member=None, start=5100, age_ms=HOUR_MS)],
        retention={"orders": RetentionRules(retention_ms=HOUR_MS)},
    )
    assert [remedy["change"] for remedy in stopped[0]["remedies"]] == ["group reset", "config set"]


def test_a_retention_far_beyond_the_unread_records_is_not_extended_again():
    retention = {"orders": RetentionRules(retention_ms=3 * HOUR_MS)}
    [found] = causes(backlogs=[backlog("expired", start=5100, age_ms=HOUR_MS)], retention=retention)
    assert (found["remedies"], "further records are lost" in found["hint"]) == ([], False)


@pytest.mark.parametrize(("topic", "is_redrive"), [("orders-dlt", True), ("orders.DLQ", True), ("orders", False)])
def test_a_stopped_group_on_dead_letters_gets_the_command_of_a_redrive(topic, is_redrive):
    stopped = backlog("stopped", member=None)
    [(entry, verdict)] = stopped.partitions
    [found] = causes(backlogs=[stopped._replace(partitions=((entry._replace(topic=topic), verdict),))])
    assert (f"logctl record copy {topic} --to-origin --group fraud" in found["hint"]) == is_redrive


@pytest.mark.parametrize(("has_members", "skipped", "resets"), [(False, 0, True), (True, 0, False), (False, 9, False)])
def test_group_lag_offers_a_reset_after_a_loss_only_to_consumers_that_do_not_run(has_members, skipped, resets):
    [(entry, verdict)] = backlog("expired", start=5100).partitions
    group = SimpleNamespace(group=SimpleNamespace(name="fraud", members=["m"] * has_members))
    assert ("--to-earliest" in lag_listing._remedy(group, entry._replace(skipped=skipped), verdict)) == resets


def test_the_text_counts_problems_leads_with_losses_and_does_not_repeat_itself():
    groups = [backlog("stalled", name=f"app{n}", still_s=300) for n in range(3)] + [
        backlog("stopped", member=None, start=5100)
    ]
    work = new_cause("change-abandoned", "warning", "change 1", "A change is unfinished", "")
    text = "\n".join(health_lines(causes(backlogs=groups, unfinished_work=[work])))
    assert re.match(r"cluster .* needs attention: .*; 5 problems\n", text)
    assert text.index("unfinished") < text.index("has lost") < text.index("is stalled")
    parts = "is stalled", "; since ", "hint: as for group app0", "unread from offset"
    assert [text.count(part) for part in parts] == [3, 3, 2, 1]


@pytest.mark.parametrize(("partitions", "advice"), [(1, "speed up the consumers"), (2, "add consumers")])
def test_a_late_group_has_an_age_and_gets_more_consumers_only_if_they_would_read(partitions, advice):
    [(entry, verdict)] = backlog("behind", rates=(4.0, 4.0), age_ms=45_000).partitions
    rows = [entry._replace(partition=number) for number in range(partitions)]
    group = Group(*[None] * len(Group._fields))._replace(name="fraud", members=(MEMBER,))
    [cause] = causes(backlogs=backlogs_of([JudgedGroup(GroupLag(group, rows), verdict, [verdict] * partitions)]))
    assert cause["detail"].endswith("unread, the oldest 45 s old")
    assert cause["hint"].startswith(advice)


def test_the_standstill_of_a_new_group_is_a_note_that_says_until_when():
    old = backlog("stalled", still_s=300)
    [warning], [note] = causes(backlogs=[old]), causes(backlogs=[old._replace(grace_s=360)])
    assert (warning["severity"], warning["quiet_until_ms"]) == ("warning", None)
    assert (note["severity"], note["quiet_until_ms"]) == ("info", NOW_MS + 360_000)
    assert iso_time(NOW_MS + 360_000)[:19] in "".join(health_lines([note]))


AT_NOW = Evidence(SOUND, [], NOW_MS)
BLAMED = backlog("stalled", blames_record=True)


@pytest.mark.parametrize(
    ("stalled", "removes_members"),
    [
        (BLAMED, [True]),
        (backlog("stalled", member=None, blames_record=True), [False]),
        (backlog("stalled", member=None, blames_record=True, progress="restarting"), [True]),
        (backlog("stalled", blames_record=True, progress="rebalancing"), []),
        (with_entry(BLAMED, share=ShareState((MEMBER,))), []),
    ],
)
def test_a_skip_removes_restarting_members_and_is_never_offered_to_a_share_group(stalled, removes_members):
    skips = [one for one in commands(stalled_cause(AT_NOW, stalled)) if one.startswith("group reset")]
    assert ["--remove-members" in one for one in skips] == removes_members


@pytest.mark.parametrize(
    ("verdict", "may_pause"), [({}, True), ({"blames_record": True}, False), ({"progress": "rebalancing"}, False)]
)
def test_a_delay_is_suggested_only_for_a_stall_without_a_known_cause(verdict, may_pause):
    stalled = backlog("stalled", **verdict)
    assert (delay_advice(stalled) in stalled_cause(AT_NOW, stalled)["hint"]) is may_pause


@pytest.mark.parametrize(("is_confirmed", "committed"), [(True, None), (False, 5078)])
def test_one_partition_decides_the_level_and_the_risk_of_unowned_partitions(is_confirmed, committed):
    first = with_entry(backlog("stopped", member=None, is_confirmed=is_confirmed), partition=0, committed=committed)
    unowned = joined(first, backlog("stopped", member=None, is_confirmed=False))._replace(members=1)
    found = unowned_cause(AT_NOW, unowned)
    assert (found["severity"], commands(found)) == ("warning" if is_confirmed else "info", ["group members fraud"])
    assert ("auto.offset.reset" in found["hint"]) is (committed is None)


@pytest.mark.parametrize(
    ("members", "lost", "resets"),
    [
        (0, [{"start": 5100}, {}], [["orders:0"]]),
        (0, [{"start": 5100}, {"skipped": 5}], [["orders:0,1"]]),
        (0, [{"skipped": 5}], []),
        (0, [{"start": 5100, "share": ShareState(())}], []),
        (1, [{"start": 5100}], []),
    ],
)
def test_a_loss_is_reset_only_where_no_consumer_has_resumed_or_may_hold_the_records(members, lost, resets):
    rows = [with_entry(backlog("expired"), partition=number, **fields) for number, fields in enumerate(lost)]
    found = losing_groups.loss_cause(AT_NOW, joined(*rows)._replace(members=members))
    assert [one["arguments"]["topic"] for one in found["remedies"] if one["change"] == "group reset"] == resets


def test_a_longer_retention_covers_the_oldest_unread_record_of_its_own_topic():
    rows = [with_entry(backlog("expired", age_ms=age_ms), partition=age_ms) for age_ms in (10, 20)]
    rows += [with_entry(rows[0], oldest_ms=None), with_entry(backlog("expired", age_ms=30), topic="other")]
    assert losing_groups._age_ms(AT_NOW, joined(*rows), "orders") == 20
    assert losing_groups._age_ms(AT_NOW, rows[2], "orders") is None


@pytest.mark.parametrize(
    ("slow", "may_be_by_design"),
    [
        (backlog("falling-behind", rates=(2.0, 3.0)), True),
        (backlog("falling-behind", rates=(1.0, 3.0)), False),
        (backlog("behind", rates=(1.0, 3.0)), True),
        (joined(backlog("behind", rates=(1.0, 3.0)), backlog("falling-behind", rates=(1.0, 3.0))), False),
    ],
)
def test_a_group_that_loses_over_a_third_of_the_writes_is_not_late_by_design(slow, may_be_by_design):
    assert (delay_advice(slow) in slow_cause(AT_NOW, slow)["hint"]) is may_be_by_design


@pytest.mark.parametrize(("present_ms", "longer_ms"), [(1000, SHORT_RETENTION_MS), (24 * HOUR_MS, 72 * HOUR_MS)])
def test_a_longer_retention_is_three_times_as_long_and_never_short(present_ms, longer_ms):
    [remedy] = longer_retention(AT_NOW._replace(retention={"t": RetentionRules(retention_ms=present_ms)}), "t")
    assert remedy["arguments"]["settings"] == {"retention.ms": duration_setting(longer_ms)}
