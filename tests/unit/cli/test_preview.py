"""Previews of plans as text."""

from __future__ import annotations

import pytest

from logctl.admin.changes.consequence import note, warning
from logctl.admin.changes.events import Verified
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.outcomes import outcome
from logctl.admin.changes.preview import history_text, preview, verdict_of, warning_sentences
from logctl.admin.changes.snapshot import Resource
from logctl.cli.shell.output import as_table

BILLING, SHIPPING = Resource("group", "billing"), Resource("group", "shipping\x1b[2J")
UNDO = Undo("thing.do", "go back", {})


def plan_text(plan: Plan, width: int | None = None, verbose: bool = False) -> str:
    return preview(plan, verbose=verbose).text(as_table, width)


def step(sentence: str = "do it", risk: Risk = Risk.SAFE, undo: Undo | None = UNDO) -> Step:
    return Step("thing.do", sentence, {}, risk, undo=undo)


def moved(resource: Resource, before: dict[str, int] | None, after: dict[str, int | None]) -> Change:
    return Change(resource, None if before is None else {"offsets": before}, {"offsets": after})


def test_consequences_stand_between_title_and_steps_and_nothing_is_said_twice() -> None:
    consequences = (
        note("copies", "copies nothing"),
        note("gains", "nobody")._replace(label="Gains"),
        warning("loses", "User:mallory")._replace(label="Loses access"),
        note("loses", "User:eve")._replace(label="Loses access"),
        warning(
            "factor", "one stopped broker blocks all writes to the topic", "to keep three replicas: logctl reassign"
        ),
    )
    old = warning("stored-warning", "old text")
    plan = Plan("move orders", steps=(step(risk=Risk.DISRUPTIVE),), consequences=(*consequences, old, old))
    assert plan_text(plan, 40).splitlines() == [
        "move orders    disruptive, can be undone",
        "",
        "  ! one stopped broker blocks all writes",
        "    to the topic",
        "    to keep three replicas: logctl reassign",
        "  ! old text",
        "    Gains         nobody",
        "  ! Loses access  User:mallory",
        "                  User:eve",
        "    copies nothing",
        "",
        "do it",
    ]
    assert warning_sentences(plan) == ["loses access: User:mallory", consequences[-1].sentence, "old text"]


@pytest.mark.parametrize(
    ("steps", "verdict"),
    [
        ((step(),), "can be undone"),
        ((step(), step(undo=None)), "can be undone in part"),
        ((step(risk=Risk.DESTRUCTIVE),), "destructive, undo does not restore data"),
        ((step(risk=Risk.DESTRUCTIVE, undo=Undo("group.set_offsets", "", {})),), "destructive, can be undone"),
        ((step(risk=Risk.DESTRUCTIVE, undo=Undo("backup-topic.restore", "", {})),), "destructive, can be undone"),
        ((step(risk=Risk.DISRUPTIVE, undo=None),), "disruptive, cannot be undone"),
    ],
)
def test_the_title_says_how_much_an_undo_takes_back(steps: tuple[Step, ...], verdict: str) -> None:
    assert verdict_of(Plan("do it", steps=steps)) == verdict


def test_long_lists_are_cut_with_a_count_but_keep_the_riskiest_step() -> None:
    steps = (*(step(f"create {number}") for number in range(49)), step("delete", Risk.DESTRUCTIVE, None))
    changes = (moved(BILLING, None, {f"orders-{number}": 1 for number in range(30)}),)
    plan = Plan("apply", changes, steps, consequences=tuple(note("n", f"note {number}") for number in range(25)))
    short, whole = plan_text(plan), plan_text(plan, verbose=True)
    for text in ("30 more steps", "19 more rows", "5 more notes", "delete [destructive, cannot be undone]"):
        assert text in short
    assert [text in whole for text in ("more", "create 48", "note 24")] == [False, True, True]


def test_resources_that_a_step_only_counts_are_named() -> None:
    changes = (Change(Resource("acl", "allow a"), None, {"x": 1}), Change(Resource("acl", "allow b"), {"x": 1}, None))
    assert plan_text(Plan("edit", changes, (step("edit 2 ACLs"),))).endswith("  + acl allow a\n  - acl allow b\n")


def test_the_offsets_of_groups_are_one_table() -> None:
    changes = (
        moved(BILLING, {"orders-0": 5, "orders-to-be-10": 7}, {"orders-0": None, "orders-to-be-10": 17}),
        moved(SHIPPING, None, {"orders-0": 3}),
    )
    table = (
        "GROUP            TOPIC         PARTITION  CURRENT  NEW  DELTA\n"
        "billing          orders                0        5    -      -\n"
        "billing          orders-to-be         10        7   17    +10\n"
        "shipping\\x1b[2J  orders                0        -    3      -\n"
    )
    assert plan_text(Plan("do it", changes, (step(),))) == f"do it    can be undone\n\n{table}"
    gone = Change(Resource("group", "old"), {"state": "Empty"}, None)
    assert history_text((*changes, gone), as_table) == f"group old\n  - state: Empty\n{table}"


def test_settings_have_units_and_the_raw_difference_needs_verbose() -> None:
    before = {"partitions": 1, "configs": {"a": "1", "segment.bytes": "1073741824"}}
    after = {"partitions": 3, "configs": {"a": None, "retention.ms": "2592000000", "segment.bytes": "1073741825"}}
    plan = Plan("alter orders", (Change(Resource("topic", "orders"), before, after),), (step("alter orders"),))
    assert plan_text(plan).splitlines()[2:] == [
        "SETTING        CURRENT     NEW",
        "a              1           (default)",
        "retention.ms   (default)   30 d",
        "segment.bytes  1073741824  1073741825",
    ]
    raw = "topic orders\n  ~ partitions: 1 -> 3\n  - configs.a: 1\n  + configs.retention.ms: 2592000000 (30 d)\n"
    assert raw in plan_text(plan, verbose=True)


@pytest.mark.parametrize(("shows_title", "sentences"), [(True, []), (False, ["delete orders"])])
def test_a_step_with_the_words_of_the_title_is_left_out_only_below_it(shows_title: bool, sentences: list[str]) -> None:
    plan = Plan("delete orders", steps=(step("delete orders"),))
    assert [line.text for line in preview(plan, shows_title=shows_title).steps] == sentences


@pytest.mark.parametrize("partitions", [12, 30])
def test_a_table_is_cut_so_that_the_preview_and_the_question_fit_24_lines(partitions: int) -> None:
    changes = (moved(BILLING, None, {f"orders-{number}": 1 for number in range(partitions)}),)
    plan = Plan("move", changes, (step(),), consequences=tuple(warning("x", f"{n} {'word ' * 20}") for n in range(4)))
    text = plan_text(plan, 80)
    assert len(text.splitlines()) in (21, 22)
    assert f"and {partitions - text.count('billing')} more rows" in text
    assert "more rows" not in plan_text(plan, 80, verbose=True)


def test_each_deleted_group_is_named_once() -> None:
    names = [f"old{number}" for number in range(5)]
    plan = Plan(
        "delete 5 groups",
        tuple(Change(Resource("group", name), {"type": "classic", "offsets": {"a-b-0": 4}}, None) for name in names),
        tuple(Step("group.delete", f"delete {name}", {"group": name}, Risk.DESTRUCTIVE) for name in names),
        consequences=tuple(note("offsets-lost", name, group=name, unread=1200, read=4) for name in names),
    )
    rows = [line.split() for line in plan_text(plan, 80).splitlines() if "old" in line]
    assert rows == [[name, "classic", "a-b", "1,200", "4"] for name in names]


def test_text_merges_repeated_warnings_and_json_keeps_them() -> None:
    ends = [
        warning("end", f"partition a:{n} ends at {n // 2 * 7}", topic="a", partition=n, end=n // 2) for n in range(3)
    ]
    stops = [warning("stop", f"broker {node} stops", broker=node) for node in (1, 2)]
    general, estimate = (
        warning("records-deleted", "a loses records", topic="a"),
        warning("records-deleted", "a loses 5", topic="a", records=5),
    )
    plan = Plan("do it", steps=(step(),), consequences=(general, *ends, *stops)).with_estimates([estimate])
    merged = "partition a:0 ends at 0; likewise for a:1; with other numbers also for a:2"
    brief = [estimate.message, merged, "broker 1 stops", "broker 2 stops"]
    assert warning_sentences(plan) == [line.text for line in preview(plan).consequences] == brief
    assert "partition a:2 ends at 7" in plan_text(plan, verbose=True)
    assert plan.document()["warnings"] == [entry.message for entry in (estimate, *ends, *stops)]


def test_the_result_of_a_wide_reset_is_true_of_all_partitions() -> None:
    offsets = {f"wide-{number}": 0 for number in range(12)} | {"a-b-0": 131, "old-0": None}
    assert outcome(Verified(moved(BILLING, {}, offsets), {})) == (
        "changed group billing: offsets 0 to 131 in 13 partitions of a-b, wide, no offset in 1 partition of old"
    )


def test_a_deletion_of_several_resources_repeats_neither_steps_nor_warnings() -> None:
    consequences = (
        *(note("topic-deleted", f"topic {name} holds 0 B") for name in "ab"),
        *(warning("topic-written", f"{name} was written", topic=name, effect="fails") for name in "ab"),
        *(warning("still-committing", name, group=name) for name in "gh"),
    )
    plan = Plan("delete 2 topics", steps=(step("delete a"), step("delete b")), consequences=consequences)
    written, committing = warning_sentences(plan)
    assert written == "topics a, b were written recently; a producer that still runs fails"
    assert committing.startswith("groups g, h have no members")
    assert len(preview(plan).consequences) == 4
    assert [line.text for line in preview(plan).steps] == ["delete these 2 topics and every record in them"]
