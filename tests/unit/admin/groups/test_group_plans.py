"""What shall become of groups, as data: an observed group and an operation -> a plan, or a refusal."""

from __future__ import annotations

from typing import Any

import pytest
from support.fakes.assessed import judged

from logctl.admin.changes.guard import unallowed
from logctl.admin.changes.operation import Plan, Risk
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.groups.misspelling import is_misspelling
from logctl.admin.groups.operations import CloneOffsets, DeleteGroups, DeleteOffsets, group_resource
from logctl.admin.groups.reset import ResetGroups, ResetTarget, ResetTo
from logctl.admin.groups.reset_files import read_positions, write_positions
from logctl.admin.groups.reset_request import read_offsets_file
from logctl.admin.partitions.partitions import parse_places
from logctl.client.positions import Range, TopicPartition
from logctl.common.durations import iso_span_ms
from logctl.common.errors import AccessDenied, OperationFailed, UsageError

HELD: dict[TopicPartition, Range] = {("t", 0): Range(10, 100), ("t", 1): Range(0, 50), ("u", 0): Range(0, 7)}


def group(state: str = "Empty", kind: str = "classic", members: tuple[str, ...] = (), **offsets: int) -> dict[str, Any]:
    """t_0=5: the position in partition 0 of t. Members read partition 0 of t."""
    return {
        "type": kind,
        "state": state,
        "members": list(members),
        "reads": {"t-0": members[0]} if members else {},
        "offsets": {name.replace("_", "-"): offset for name, offset in offsets.items()},
    }


def seen(**groups: dict[str, Any] | None) -> Snapshot:
    return Snapshot("here", states={group_resource(name): state for name, state in groups.items()})


def moved(plan: Plan) -> dict[str, Any]:
    return {change.resource.name: (change.after or {}).get("offsets") for change in plan.changes}


def kinds(plan: Plan) -> list[str]:
    return [entry.kind for entry in plan.consequences]


def reset(
    to: ResetTo, value: int = 0, places: tuple[TopicPartition, ...] | None = (("t", 0),), **more: Any
) -> ResetGroups:
    return ResetGroups(("g",), ResetTarget(to, value), places, HELD, **more)


# -- resetting ---------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("operation", "new", "warning"),
    [
        (reset(ResetTo.EARLIEST), 10, ""),
        (reset(ResetTo.LATEST), 100, ""),
        (reset(ResetTo.OFFSET, 42), 42, ""),
        (reset(ResetTo.OFFSET, 3), 10, "offset-raised"),
        (reset(ResetTo.OFFSET, 300), 100, "offset-beyond-end"),
        (reset(ResetTo.FILE, filed={"g": {("t", 0): 101}}), 100, "offset-beyond-end"),
        (reset(ResetTo.SHIFT, 300), 100, "offset-lowered"),
        (reset(ResetTo.TIME, 2**50, times={("t", 0): -1}), 100, "time-in-future"),
        (reset(ResetTo.SHIFT, 5), 25, ""),
        (reset(ResetTo.SHIFT, -5), 15, ""),
        (reset(ResetTo.SHIFT, -15), 10, "offset-raised"),
        (reset(ResetTo.TIME, 1_700_000_000_000, times={("t", 0): 77}), 77, ""),
        (reset(ResetTo.TIME, 1_700_000_000_000, times={("t", 0): -1}), 100, ""),
        (reset(ResetTo.FILE, filed={"g": {("t", 0): 60}}), 60, ""),
    ],
)
def test_each_way_of_resetting(operation: ResetGroups, new: int, warning: str) -> None:
    plan = judged(operation, seen(g=group(t_0=20)))
    assert moved(plan) == {"g": {"t-0": new}}
    assert kinds(plan) == ([warning] if warning else [])
    assert bool(unallowed(plan, ())) is (warning in ("offset-beyond-end", "time-in-future"))
    [step] = plan.steps
    assert step.risk is Risk.DISRUPTIVE
    assert step.arguments == {"group": "g", "type": "classic", "offsets": [["t", 0, new]]}
    assert step.sentence == f"reset the offsets of group g: t:0 20 -> {new} ({new - 20:+})"
    assert step.undo is not None
    assert step.undo.arguments == {"group": "g", "type": "classic", "offsets": [["t", 0, 20]]}
    assert plan.changes[0].before == {"state": "Empty", "offsets": {"t-0": 20}}


def test_what_is_there_already_is_left_out() -> None:
    plan = reset(ResetTo.CURRENT).plan(seen(g=group(t_0=20)))
    assert (plan.steps, plan.notes) == ((), ("group g is already at the requested offsets",))
    some = reset(ResetTo.EARLIEST, places=None).plan(seen(g=group(t_0=10, t_1=5)))
    assert moved(some) == {"g": {"t-1": 0}}


def test_all_topics_are_those_that_the_group_has_positions_in() -> None:
    plan = judged(reset(ResetTo.LATEST, places=None), seen(g=group(t_1=5, u_0=0, gone_3=9)))
    assert moved(plan) == {"g": {"t-1": 50, "u-0": 7}}
    assert kinds(plan) == ["partition-gone"]


def test_where_a_group_has_no_position() -> None:
    assert moved(judged(reset(ResetTo.CURRENT), seen(g=group()))) == {"g": {"t-0": 100}}
    with pytest.raises(OperationFailed, match="group g has no committed offset in partition t:0 to shift from"):
        judged(reset(ResetTo.SHIFT, 1), seen(g=group()))
    plan = judged(reset(ResetTo.LATEST), seen(g=None))
    assert (kinds(plan), unallowed(plan, ())) == (["group-created"], ())
    assert plan.changes[0].before is None
    assert plan.steps[0].undo is not None
    assert plan.steps[0].undo.action == "group.delete"
    typo = ResetGroups(("biling",), ResetTarget(ResetTo.LATEST), (("t", 0),), HELD, existing=("billing",))
    [harm] = unallowed(judged(typo, seen()), ())
    assert (harm.kind, harm.advice) == ("group-misspelt", "did you mean the group billing?")
    with pytest.raises(OperationFailed, match="group g does not exist"):
        judged(reset(ResetTo.LATEST, places=None), seen(g=None))


def test_only_a_typing_mistake_is_a_misspelling() -> None:
    assert all(is_misspelling(name, "billing") for name in ("biling", "billings", "Billing", "billign"))
    assert not any(is_misspelling(name, "billing") for name in ("billing", "billing2", "billing-b", "filling", ""))
    assert not is_misspelling("app-12", "app-21")


def test_a_group_with_members_is_refused_or_passed_over() -> None:
    live = group("Stable", members=("desk on 10.0.0.1", "desk on 10.0.0.2"), t_0=20)
    refusal = r"g is Stable, and must be empty; its members: desk on 10\.0\.0\.1, desk on 10"
    with pytest.raises(OperationFailed, match=refusal):
        judged(reset(ResetTo.LATEST), seen(g=live))
    both = ResetGroups(("g", "h"), ResetTarget(ResetTo.LATEST), (("t", 0),), HELD, skip_live=True)
    plan = judged(both, seen(g=live, h=group(t_0=20)))
    assert moved(plan) == {"h": {"t-0": 100}}
    assert kinds(plan) == ["groups-not-reset"]
    assert plan.wants.resources == (group_resource("h"),)


def test_what_could_not_be_observed_is_not_changed() -> None:
    snapshot = Snapshot("here", failures={"g": AccessDenied("group g: no")})
    for operation in (reset(ResetTo.LATEST), CloneOffsets("g", "h"), DeleteOffsets("g"), DeleteGroups(("g",))):
        with pytest.raises(AccessDenied):
            operation.plan(snapshot)


def test_a_share_group_is_reset_where_its_start_offset_is_already() -> None:
    """It may have read records behind that offset."""
    [step] = reset(ResetTo.EARLIEST).plan(seen(g=group(kind="share", t_0=10))).steps
    assert step.arguments["offsets"] == [["t", 0, 10]]
    assert not reset(ResetTo.CURRENT).plan(seen(g=group(kind="share", t_0=10))).steps


def test_a_reset_of_share_groups_has_no_undo() -> None:
    """Their start offset is all that is seen of them; what was finished behind it is not."""
    [step] = reset(ResetTo.EARLIEST).plan(seen(g=group(kind="share", t_0=20))).steps
    assert (step.arguments["type"], step.undo) == ("share", None)


@pytest.mark.parametrize(
    ("text", "span_ms"),
    [("P1D", 86_400_000), ("PT2H30M", 9_000_000), ("pt1.5s", 1500), ("-PT1M", -60_000), ("P1DT1S", 86_401_000)],
)
def test_durations_of_iso_8601(text: str, span_ms: int) -> None:
    assert iso_span_ms(text) == span_ms


@pytest.mark.parametrize("text", ["", "P", "PT", "1D", "P1H", "PT1D", "soon"])
def test_what_is_no_duration(text: str) -> None:
    assert iso_span_ms(text) is None


def test_scopes() -> None:
    assert parse_places(["t", "u:0,1,1"]) == {"t": None, "u": (0, 1)}
    for wrong in ("", ":1", "t:", "t:x", "t:1,", "t:-1"):
        with pytest.raises(UsageError):
            parse_places([wrong])


# -- files -------------------------------------------------------------------------------------------------------------


def test_files_are_written_as_apache_does() -> None:
    long = "a-topic-with-a-very-long-name"
    assert write_positions({"g": {("t", 0): 5, (long, 1): 7}}) == f't,0,5\n"{long}",1,7\n'
    assert write_positions({"g h": {("t", 0): 5}, "i": {("t", 0): 6}}) == '"g h",t,0,5\ni,t,0,6\n'


def test_files_are_read() -> None:
    assert read_positions('t,0,5\n\n"u",1,7\n', "f", ["g"]) == {"g": {("t", 0): 5, ("u", 1): 7}}
    assert read_positions('"g",t,0,5\nx,t,0,6\n', "f", ["g", "h"]) == {"g": {("t", 0): 5}}


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("t,0\n", "f, line 1: the row must be topic,partition,offset, but has 2 fields"),
        ("t,0,1\nt,x,1\n", "f, line 2: the partition 'x' is not a number"),
        ("t,0,-1\n", "f, line 1: the offset '-1' is not a number"),
        ("t,0,99999999999999999999\n", "f, line 1: the offset"),
        (",0,1\n", "f, line 1: the topic name is empty"),
        ("t,0,1\nt,0,2\n", "f, line 2: partition 0 of topic t is named twice"),
    ],
)
def test_a_file_that_makes_no_sense_is_refused_by_line(text: str, sentence: str) -> None:
    with pytest.raises(UsageError, match=sentence):
        read_positions(text, "f", ["g"])
    with pytest.raises(UsageError, match="with several groups"):
        read_positions("t,0,1\n", "f", ["g", "h"])


# -- copying, forgetting, deleting -------------------------------------------------------------------------------------


def test_positions_are_copied() -> None:
    plan = judged(CloneOffsets("a", "b"), seen(a=group(t_0=20, u_0=3), b=group(t_0=20, u_0=1)))
    assert moved(plan) == {"b": {"u-0": 3}}
    only_t = CloneOffsets("a", "b", patterns=("t*",))
    assert moved(judged(only_t, seen(a=group(t_0=20, u_0=3), b=None))) == {"b": {"t-0": 20}}
    live = group("Stable", members=("desk on h",), t_0=20)
    assert kinds(judged(CloneOffsets("a", "b"), seen(a=live, b=None))) == ["source-group-running"]
    with pytest.raises(OperationFailed, match="must be empty; its members: desk on h"):
        judged(CloneOffsets("a", "b"), seen(a=group(t_0=1), b=live))
    with pytest.raises(OperationFailed, match="group a has no committed offsets to copy"):
        judged(CloneOffsets("a", "b"), seen(a=group(), b=None))
    with pytest.raises(UsageError):
        CloneOffsets("a", "a").check()


def test_committed_offsets_are_deleted() -> None:
    plan = judged(DeleteOffsets("g", (("t", None), ("x", None), ("u", (3,)))), seen(g=group(t_0=1, t_1=2, u_0=3)))
    assert moved(plan) == {"g": {"t-0": None, "t-1": None}}
    assert plan.notes == (
        "group g has no committed offset in topic x",
        "group g has no committed offset in partition u:3",
    )
    assert plan.risk is Risk.DESTRUCTIVE
    live = group("Stable", members=("desk on h",), t_0=20, u_0=1)
    with pytest.raises(OperationFailed, match=r"group g reads partition t:0 \(desk on h\)"):
        judged(DeleteOffsets("g", (("t", None),)), seen(g=live))
    assert moved(judged(DeleteOffsets("g", (("u", None),)), seen(g=live))) == {"g": {"u-0": None}}
    with pytest.raises(OperationFailed, match="can only be deleted for a whole topic"):
        judged(DeleteOffsets("g", (("t", (0,)),)), seen(g=group(kind="share", t_0=1, t_1=1)))


def test_groups_are_deleted() -> None:
    plan = DeleteGroups(("a", "b"), if_exists=True).plan(seen(a=group(t_0=1), b=None))
    assert [step.sentence for step in plan.steps] == ["delete classic group a and its committed offset"]
    assert plan.steps[0].undo is not None
    assert plan.steps[0].undo.arguments["offsets"] == [["t", 0, 1]]
    assert plan.notes == ("group b does not exist",)
    with pytest.raises(OperationFailed, match="group b does not exist"):
        DeleteGroups(("a", "b")).plan(seen(a=group(), b=None))


def test_deleting_all_groups_keeps_those_with_members() -> None:
    plan = judged(DeleteGroups(("g", "h"), skip_live=True), seen(g=group("Stable", members=("m",)), h=group(t_0=1)))
    assert (list(moved(plan)), list(plan.warnings)) == (["h"], ["groups with members are not deleted: g"])


def test_rows_without_an_offset_and_groups_without_a_row_are_named(tmp_path) -> None:
    file, warnings = tmp_path / "lag.csv", []
    file.write_text("group,topic,partition,committed,lag\ng,t,0,5,1\ng,t,1,,\nh,,,,\nother,t,0,,\n")
    assert read_offsets_file(str(file), ("g", "h"), warnings.append) == {"g": {("t", 0): 5}}
    assert [text.rpartition(": ")[2] for text in warnings] == ["t:1 of group g", "h"]


def test_json_has_a_warning_for_each_partition_whose_range_lacks_the_offset() -> None:
    held = {("t", number): HELD["t", 0] for number in range(5)}
    plan = judged(ResetGroups(("g",), ResetTarget(ResetTo.OFFSET, 300), tuple(held), held), seen(g=group(t_0=100)))
    assert not unallowed(plan, ())
    assert list(plan.warnings) == [
        f"partition t:{number} ends at offset 100: resetting the group to 100, not the requested 300"
        for number in range(5)
    ]
