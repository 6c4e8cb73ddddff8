"""Which offsets, groups and members a change takes, what it refuses, and what its undo restores."""

from collections import Counter
from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes.assessed import judged
from support.fakes.fixed_results import fix_results, offline_session

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.operation import Risk
from logctl.admin.changes.snapshot import ObservedStates, Snapshot
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.groups import (
    changes,
    chosen,
    consequences,
    idle_groups,
    live_reset,
    members,
    overwritten,
    reset,
    reset_request,
    self_assigned,
)
from logctl.admin.groups.chosen import ChosenGroups, DeleteChosen
from logctl.admin.groups.groups import FoundGroups
from logctl.admin.groups.operations import CloneOffsets, DeleteGroups, DeleteOffsets, group_resource
from logctl.admin.groups.reset import ResetGroups, ResetScope, ResetTarget, ResetTo
from logctl.admin.groups.reset_request import ResetRequest
from logctl.admin.groups.stored_offsets import StoredOffset
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit, MemberChange
from logctl.client.admin.group_kinds import Group, Member
from logctl.client.admin.groups import GroupOverview
from logctl.client.positions import Range
from logctl.common.durations import CLOCK_SKEW_MS
from logctl.common.errors import AccessDenied, LogctlError, NotFound, OperationFailed, StalePlan, UsageError
from logctl.services.mirror.model.names import GROUP_PREFIX
from logctl.wire import errors

T0, T1, T2 = PLACES = tuple(("t", number) for number in range(3))
LATEST, EVERY, DENIED = ResetTarget(ResetTo.LATEST), ChosenGroups(every=True), AccessDenied("denied")
TO_END = ResetGroups(("g",), LATEST, PLACES, dict.fromkeys(PLACES, Range(0, 50)))


def group(*offsets, **fields):
    """Return the state of an empty group with these offsets in topic t."""
    committed = {f"t-{number}": offset for number, offset in enumerate(offsets)}
    return {"type": "classic", "state": "Empty", "members": [], "reads": {}, "offsets": committed} | fields


def seen(**groups):
    return Snapshot(states={group_resource(name): state for name, state in groups.items()})


@pytest.mark.parametrize(
    ("operation", "restored", "risks"),
    [
        (TO_END, [0, 7, None], (Risk.DISRUPTIVE, Risk.DESTRUCTIVE)),
        (TO_END._replace(places=(T0,)), [0], (Risk.DISRUPTIVE, Risk.DISRUPTIVE)),
        (CloneOffsets("source", "g"), [0, 7, None], (Risk.DISRUPTIVE, Risk.DESTRUCTIVE)),
        (DeleteOffsets("g"), [0, 7], (Risk.DESTRUCTIVE, Risk.DISRUPTIVE)),
        (DeleteOffsets("g", (("t", (0,)), ("u", (1,)))), [0], (Risk.DESTRUCTIVE, Risk.DISRUPTIVE)),
        (DeleteGroups(("g",)), [0, 7], (Risk.DESTRUCTIVE, Risk.SAFE)),
    ],
)
def test_an_undo_restores_each_changed_offset_or_its_absence(operation, restored, risks):
    plan = judged(operation, seen(g=group(0, 7), source=group(3, 3, 0)))
    [step] = plan.steps
    assert step.undo.arguments["offsets"] == [["t", *entry] for entry in enumerate(restored)]
    assert plan.changes[0].before["offsets"] == group(*restored[:2])["offsets"]
    assert ((step.risk, step.undo.risk), plan.wants.resources) == (risks, (group_resource("g"),))


def test_an_undo_deletes_only_a_group_that_the_reset_has_created():
    undos = [judged(TO_END, seen(g=state)).steps[0].undo for state in (None, group())]
    assert [(undo.action, undo.risk) for undo in undos] == [
        ("group.delete", Risk.DESTRUCTIVE),
        ("group.set_offsets", Risk.DESTRUCTIVE),
    ]


@pytest.mark.parametrize("operation", [DeleteOffsets("g"), DeleteGroups(("g",))])
def test_a_deletion_in_a_share_group_promises_no_undo(operation):
    assert operation.plan(seen(g=group(5, type="share"))).steps[0].undo is None


@pytest.mark.parametrize("state", ["Stable", "PreparingRebalance", "CompletingRebalance", "Reconciling", "Assigning"])
def test_a_group_is_in_use_also_during_a_rebalance(state):
    for operation in (
        TO_END._replace(names=("h", "g")),
        CloneOffsets("h", "g"),
        DeleteGroups(("h", "g"), if_exists=True),
    ):
        with pytest.raises(OperationFailed, match="must be empty"):
            operation.plan(seen(g=group(state=state), h=group(1)))


@pytest.mark.parametrize(
    ("operation", "state", "reason"),
    [
        (CloneOffsets("g", "h"), group(5, type="share"), "share groups"),
        (CloneOffsets("h", "g"), group(5, type="share"), "share groups"),
        (CloneOffsets("g", "h", ("u",)), group(5), "no committed offsets"),
        (CloneOffsets("h", "secret"), None, "denied"),
        (DeleteOffsets("g"), group(5, 5, reads={"t-1": "till"}), "reads partition t:1"),
        (DeleteOffsets("g"), None, "does not exist"),
        (TO_END._replace(target=ResetTarget(ResetTo.SHIFT, 1)), group(0), "t:1 to shift from"),
    ],
)
def test_a_change_that_cannot_be_made_as_a_whole_is_refused(operation, state, reason):
    with pytest.raises(LogctlError, match=reason):
        operation.plan(seen(g=state, h=group(1))._replace(failures={"secret": DENIED}))


@pytest.mark.parametrize(
    ("to", "value", "offset", "warnings"),
    [
        (ResetTo.OFFSET, -1, 0, 1),
        (ResetTo.OFFSET, 0, 0, 0),
        (ResetTo.OFFSET, 50, 50, 0),
        (ResetTo.OFFSET, 51, 50, 1),
        (ResetTo.CURRENT, 0, 0, 0),
        (ResetTo.SHIFT, 51, 50, 1),
        (ResetTo.FILE, 0, 50, 1),
        (ResetTo.TIME, CLOCK_SKEW_MS, 0, 0),
        (ResetTo.TIME, CLOCK_SKEW_MS + 1, 0, 1),
    ],
)
def test_a_target_outside_the_log_or_in_the_future_is_a_warning(monkeypatch, to, value, offset, warnings):
    fix_results(monkeypatch, reset, now_ms=0)
    operation = TO_END._replace(
        target=ResetTarget(to, value), places=(T0,), times={T0: 0}, filed={"h": {T1: 1}, "g": {T0: 51}}
    )
    offsets, doubts = operation.wanted("g", group(0, 7))
    assert (offsets, len(doubts)) == ({T0: offset}, warnings)


def test_a_first_offset_of_zero_is_committed():
    assert TO_END._replace(target=ResetTarget(ResetTo.EARLIEST)).plan(seen(g=group(0, 0))).steps[0].arguments[
        "offsets"
    ] == [["t", 2, 0]]


def test_a_reset_looks_up_pending_offsets_and_refuses_unknown_partitions(monkeypatch):
    topic = SimpleNamespace(name="t", error_code=0, partitions=[Mock(partition_index=number) for number in (0, 1)])
    cluster = Mock(refresh=lambda *_: Mock(topics=[topic]))
    calls = fix_results(monkeypatch, reset, ranges=TO_END.held, pending_offsets={("g", T1), ("g", T2), ("h", T0)})
    [found] = judged(
        reset.prepare(cluster, ResetScope(("g",), (("t", None),)), LATEST, {}, None), seen(g=group(1))
    ).consequences
    assert "pending offsets of group g in t:1, and" in found.message
    assert (calls.pending_offsets.call_args.args[1], calls.ranges.call_args.args[2]) == ({"g": [T0, T1]}, False)
    with pytest.raises(NotFound, match="t:2"):
        reset.prepare(cluster, ResetScope(("g",)), ResetTarget(ResetTo.FILE), {"g": {T0: 1, T2: 1}}, None)


@pytest.mark.parametrize(
    "check",
    [
        ChosenGroups().check,
        EVERY._replace(names=("g",)).check,
        DeleteChosen(EVERY._replace(patterns=("g*",))).check,
        ResetRequest(EVERY, LATEST, remove_members=True).check,
        ResetRequest(ChosenGroups(("g",)), LATEST, wait=True, remove_members=True).check,
        ResetRequest(ChosenGroups(), LATEST).check,
        members.RemoveMembers("g", ()).check,
        CloneOffsets("g", "h", ("t*",)).check,
        lambda: reset_request.one_target([LATEST, LATEST]),
        lambda: reset_request.one_target([None]),
        lambda: reset_request.topics_of(["t"], True),
        lambda: reset_request.topics_of([], False),
    ],
)
def test_an_ambiguous_selection_is_refused(check):
    with pytest.raises(UsageError):
        check()


@pytest.mark.parametrize(("ago", "at_ms"), [("1m", 40_000), ("PT1M", 40_000), ("PT0S", 100_000), ("1d", 0)])
def test_a_duration_counts_back_and_never_gives_a_negative_time(monkeypatch, ago, at_ms):
    monkeypatch.setattr(reset_request, "time", Mock(time=lambda: 100))
    assert reset_request.moment(None, ago)[1].value == at_ms


def live_group(monkeypatch, now, code=errors.NONE):
    monkeypatch.setattr(live_reset, "_PAUSE_S", 0)
    entries = [StoredOffset(number, offset) for number, offset in enumerate(now)]
    described = Mock(groups={"g": Group("g", "classic", "Stable", "", "", None, ())})
    return fix_results(
        monkeypatch, live_reset, describe=described, positions_of={"g": {"t": entries}}, remove_members_and_commit=code
    ).remove_members_and_commit


def reset_with_removal(*before):
    [step] = TO_END._replace(remove_members=True, places=(T0, T1)).plan(seen(g=group(*before, state="Stable"))).steps
    assert "remove_members" not in step.undo.arguments
    return changes.set_offsets(offline_session(), step.arguments, False)


@pytest.mark.parametrize(
    ("before", "now", "is_set"),
    [([9], 49, True), ([9], 50, False), ([0], 51, False), ([60], 70, True), ([], 70, True), ([9], -1, True)],
)
def test_a_live_reset_omits_only_a_skip_that_the_group_has_passed(monkeypatch, before, now, is_set):
    commit = live_group(monkeypatch, [now])
    outcomes = reset_with_removal(*before)
    assert commit.call_args.args[2] == ({T0: 50, T1: 50} if is_set else {T1: 50})
    assert (not outcomes.sentences, "t-0" in outcomes.seen[group_resource("g")]["offsets"]) == (is_set, is_set)


def test_no_member_is_removed_if_the_group_has_passed_every_offset(monkeypatch):
    commit = live_group(monkeypatch, [50, 50])
    reset_with_removal(1, 1)
    assert not commit.called


@pytest.mark.parametrize(
    ("code", "attempts"),
    [(errors.UNKNOWN_MEMBER_ID, 20), (errors.REBALANCE_IN_PROGRESS, 20), (errors.GROUP_AUTHORIZATION_FAILED, 1)],
)
def test_a_refused_live_reset_fails_and_is_repeated_only_for_rejoining_members(monkeypatch, code, attempts):
    commit = live_group(monkeypatch, [], code)
    with pytest.raises(LogctlError):
        reset_with_removal()
    assert commit.call_count == attempts


def test_a_live_reset_first_lets_a_short_rebalance_end(monkeypatch):
    commit = live_group(monkeypatch, [])
    states = ("PreparingRebalance", "CompletingRebalance", "Stable")
    groups = [Group("g", "classic", state, "", "", None, ()) for state in states]
    monkeypatch.setattr(live_reset, "_described", Mock(side_effect=groups))
    reset_with_removal()
    assert [call.args[1].state for call in commit.mock_calls] == ["Stable"]


@pytest.mark.parametrize("error", [None, DENIED])
def test_offsets_are_deleted_only_after_the_others_were_set(monkeypatch, error):
    calls = fix_results(monkeypatch, changes, alter_offsets=error, delete_offsets=None)
    outcomes = changes.set_offsets(offline_session(), {"group": "g", "offsets": [[*T0, 0], [*T1, None]]}, False)
    assert (outcomes, calls.alter_offsets.call_args.args[3]) == ({group_resource("g"): error}, {T0: 0})
    assert [call.args[3] for call in calls.delete_offsets.mock_calls] == ([] if error else [[T1]])


@pytest.mark.parametrize(
    ("now", "interval_s", "remains"),
    [
        (group(50, 50, 50), 12, []),
        (group(50, 50, 50), 13, [("still-committing", False)]),
        (group(50, 9, 50), 5, [("offsets-overwritten", True)]),
        (group(50, 9, 50, state="Stable"), 5, []),
    ],
)
def test_a_reset_that_a_client_without_membership_overwrites_fails(monkeypatch, now, interval_s, remains):
    plan = judged(TO_END, seen(g=group(1)))._replace(
        consequences=(warning("still-committing", "", group="g", interval_s=interval_s),)
    )
    calls = fix_results(monkeypatch, overwritten, group_states=({"g": now}, {}), Deadline=Mock(expired=True))
    assert [
        (event.consequence.kind, event.fails) for event in overwritten.check_offsets(plan, offline_session())
    ] == remains
    assert (calls.Deadline.call_args.args[0] > interval_s) == (interval_s <= 12)
    calls.group_states.return_value = {}, {"g": DENIED}
    with pytest.raises(AccessDenied):
        list(overwritten.check_offsets(plan, offline_session()))


def test_the_check_of_a_reset_waits_for_the_slowest_client(monkeypatch):
    warnings = [
        warning("still-committing", "", group=name, interval_s=seconds) for name, seconds in (("g", 1), ("h", 9))
    ]
    plan = judged(TO_END._replace(names=("g", "h")), seen())._replace(consequences=warnings)
    calls = fix_results(monkeypatch, overwritten, group_states=({}, {}), Deadline=Mock(expired=True))
    assert len(list(overwritten.check_offsets(plan, offline_session()))) == 2
    assert calls.Deadline.call_args.args[0] > 9


@pytest.mark.parametrize("operation", [TO_END._replace(names=("g", "h")), DeleteGroups(("g", "h")), DeleteOffsets("h")])
@pytest.mark.parametrize("offset", [49, 51])
def test_one_later_commit_in_either_direction_refuses_the_undo(operation, offset):
    before = seen(g=group(1), h=group(1, 2))
    made = operation.plan(before).changes
    overwritten.refuse_late_undo(made, before, ClusterTarget())
    with pytest.raises(StalePlan, match="group h has committed") as refusal:
        overwritten.refuse_late_undo(made, seen(g=group(1), h=group(50, offset, 50)), ClusterTarget(context="prod"))
    assert "h,t,0,1 h,t,1,2" in refusal.value.hint
    assert "-C prod" in refusal.value.hint


@pytest.fixture
def listing(monkeypatch):
    states = dict.fromkeys(["idle", "commits", "left", "unsearched", f"{GROUP_PREFIX}x"], "Empty") | {
        "live": "Stable",
        "stateless": "",
    }
    found = FoundGroups([GroupOverview(name, "classic", state, "", 1) for name, state in states.items()], {})
    activity = Mock(changed={"left"}, commits_ms={("commits", T0): 1}, searched=states.keys() - {"unsearched"})
    fix_results(monkeypatch, idle_groups, group_activity=activity, now_ms=100_000)
    fix_results(monkeypatch, chosen, list_groups=found, still_committing={"commits": None})
    monkeypatch.setattr("logctl.admin.groups.operations.group_names", lambda *_: ())
    return found


@pytest.mark.parametrize(
    ("selection", "deleted", "warnings"),
    [
        (EVERY, ("idle",), 2),
        (ChosenGroups(("idle", "commits")), ("idle",), 1),
        (ChosenGroups(patterns=("l???",)), (), 0),
    ],
)
def test_only_groups_known_to_be_idle_are_deleted_as_idle(listing, selection, deleted, warnings):
    deletion = DeleteChosen(selection, idle_s=60).resolve(offline_session())
    assert (deletion.names, len(judged(deletion, seen(idle=group())).consequences), deletion.skip_live) == (
        deleted,
        warnings,
        True,
    )
    assert idle_groups.group_activity.call_args.args[3] == 40_000


def test_an_idle_time_of_zero_still_needs_proof(listing):
    with pytest.raises(OperationFailed, match="unknown whether"):
        DeleteChosen(ChosenGroups(("unsearched",)), idle_s=0).resolve(offline_session())


@pytest.mark.parametrize("selection", [EVERY, ChosenGroups(patterns=("*",))])
def test_groups_in_use_are_skipped_only_with_all_groups(monkeypatch, listing, selection):
    deletion = DeleteChosen(selection).resolve(offline_session())
    assert {"commits" not in deletion.names, bool(deletion.consequences), deletion.skip_live} == {selection.every}
    calls = fix_results(monkeypatch, reset_request, prepare=TO_END, group_names=(), wait_until_empty=None)
    assert not ResetRequest(selection, LATEST, wait=True).resolve(offline_session()).remove_members
    scope = calls.prepare.call_args.args[1]
    assert (scope.skip_live, scope.names) == (selection.every, calls.wait_until_empty.call_args.args[1])


@pytest.mark.parametrize("idle_s", [None, 60])
def test_an_incomplete_listing_selects_no_group(listing, idle_s):
    listing.failures["broker 2"] = DENIED
    with pytest.raises(AccessDenied):
        DeleteChosen(EVERY, idle_s=idle_s).resolve(offline_session())


@pytest.mark.parametrize("if_exists", [False, True])
def test_a_pattern_among_names_is_refused(listing, if_exists):
    with pytest.raises(NotFound):
        ChosenGroups(("idle", "l*")).find(offline_session(), if_exists=if_exists)


MEMBERS = (
    Member("m1", "static", "till", "/h", {}),
    Member("m2", None, "till", "/h", {}),
    Member("m10", None, "tills", "/h", {}),
)


@pytest.mark.parametrize(
    ("named", "removed"),
    [(None, [0, 1, 2]), (("m1",), [0]), (("till",), [0, 1]), (("static", "m10"), [0, 2]), (("m1", "/h"), None)],
)
def test_exactly_the_named_members_are_removed(named, removed):
    snapshot = Snapshot(states={members.member_resource(member.member_id, "g"): {} for member in MEMBERS})
    with nullcontext() if removed else pytest.raises(OperationFailed, match="has no member /h"):
        steps = members.RemoveMembers("g", named, MEMBERS).plan(snapshot).steps
        assert [(step.arguments["member"], step.arguments["instance"]) for step in steps] == [
            MEMBERS[index][:2] for index in removed
        ]


@pytest.mark.parametrize(("failures", "reason"), [({}, "group h still has members"), ({"g": DENIED}, "denied")])
def test_waiting_succeeds_only_if_every_group_is_seen_empty(monkeypatch, failures, reason):
    monkeypatch.setattr(members, "WAIT_AT_MOST_S", 0)
    fix_results(monkeypatch, members, describe=Mock(failures=failures, groups={"h": Mock(members=MEMBERS[:1])}))
    with pytest.raises(LogctlError, match=reason):
        members.wait_until_empty(offline_session(), ["g", "h"])


def test_a_client_counts_as_committing_for_longer_than_its_interval(monkeypatch):
    cases = {"recent": (89, 5, True), "silent": (90, 5, True), "slow": (149, 60, True), "member": (1, 5, False)}
    logs = {}
    for name, (age_s, interval_s, is_own) in cases.items():
        commits = [LoggedCommit(1000 * (900 - age_s - turn * interval_s), 5) for turn in (2, 1, 0)]
        logs[name] = GroupLog({T0: commits}, [] if is_own else [MemberChange(900_000, frozenset())], [])
    fix_results(monkeypatch, self_assigned, recent_logs=logs, _journalled_resets=Counter(), now_ms=900_000)
    assert list(self_assigned.still_committing(offline_session(), cases)) == ["recent", "slow"]


@pytest.mark.parametrize(
    ("new", "silent", "kind", "figures"),
    [
        ({T0: 20, T1: 25}, set(), "offsets-moved", {"skipped": 10, "repeated": 5, "lag_after": 55}),
        ({T1: 0}, {T2}, "offsets-moved", {"repeated": 20, "lag_after": None}),
        ({T1: None}, set(), "offsets-lost", {"unread": 20, "read": 20}),
        ({T0: 20, T2: 20}, {T2}, "unknown", {"group": "g"}),
    ],
)
def test_a_preview_counts_only_stored_records_and_warns_of_a_committing_client(monkeypatch, new, silent, kind, figures):
    calls = fix_results(
        monkeypatch,
        consequences,
        observe_groups=ObservedStates({"g": group(5, 30)}, {}),
        logs_of=(dict.fromkeys((T0, T1), consequences._Log(10, 50)), silent),
        still_committing={"g": Mock(active_ms=0, interval_s=5)},
    )
    monkeypatch.setattr(
        consequences, "records_between", lambda _, spans, __: sum(max(0, end - start) for _, start, end in spans)
    )
    committing, found, *others = consequences.new_offset_consequences(offline_session(), {"g": new})
    assert [other.kind for other in others] == ["offsets-expired"] * (new == {T1: 0})
    assert (committing.severity.name, committing.fields["interval_s"], calls.still_committing.call_args.args[1]) == (
        "WARNING",
        5,
        ["g"],
    )
    assert (found.kind, {name: found.fields[name] for name in figures}) == (kind, figures)


def test_a_reset_warns_of_partitions_with_records_but_no_offset_in_the_groups_own_topics(monkeypatch):
    first, end = Mock(at=lambda *_: 0), Mock(at=lambda _, number: 0 if number == 2 else 9)
    fix_results(monkeypatch, reset, edges=SimpleNamespace(first=first, end=end))
    cluster = Mock(leaders=[(topic, number) for topic in "ab" for number in range(3)])
    filled = reset._filled_without_offset(cluster, [[("a", 0)], [("b", 0)]], None)
    assert filled == [("a", 1), ("b", 1)]
    operation = SimpleNamespace(filled=filled)
    [left_out] = ResetGroups._left_out_warnings(operation, "g", {("a", 0): 5})
    assert left_out.message.endswith(": --topic a")
    assert list(ResetGroups._left_out_warnings(operation, "g", {("a", 0): 5, ("a", 1): 5})) == []


@pytest.mark.parametrize(("offset", "kinds"), [(9, ["offsets-expired"]), (10, [])])
def test_an_offset_at_the_log_start_has_not_expired(offset, kinds):
    found = consequences._before_log_start("g", {("a", 0): offset}, {("a", 0): SimpleNamespace(first=10)})
    assert [entry.kind for entry in found] == kinds
