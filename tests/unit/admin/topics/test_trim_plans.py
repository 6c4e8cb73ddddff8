"""Trimming: what a partition holds, where to cut, and the plan that follows."""

from __future__ import annotations

import json
from typing import Any

import pytest
from support.fakes.assessed import judged, warnings_of

from logctl.admin.changes.operation import Risk
from logctl.admin.changes.snapshot import Resource, Snapshot
from logctl.admin.topics.delete_records import Trim, read_cuts
from logctl.common.errors import OperationFailed, UsageError


def snapshot(**held: tuple[int, int, int | None]) -> Snapshot:
    """Logs by name (a_0 is partition 0 of a): start, end, size."""
    states = {
        Resource("log", name.replace("_", ":")): {"start": start, "end": end, "size_bytes": size}
        for name, (start, end, size) in held.items()
    }
    return Snapshot("cluster", states=states)


def test_a_trim_reports_deleted_records_and_estimated_bytes() -> None:
    plan = judged(Trim({("a", 0): 30, ("a", 1): 10}), snapshot(a_0=(10, 110, 1000), a_1=(0, 20, 500)))
    assert plan.title == "delete records from 2 partitions of topic a"
    [step] = plan.steps
    assert (
        step.sentence
        == "delete 30 records of topic a, about 450 B: partition 0 before offset 30, partition 1 before offset 10"
        "; disk space returns only in whole segments"
    )
    assert (step.risk, step.undo) == (Risk.DESTRUCTIVE, None)
    assert step.arguments == {"cuts": [["a", 0, 30], ["a", 1, 10]]}
    assert [(str(one.resource), one.before, one.after) for one in plan.changes] == [
        ("log a:0", {"start": 10}, {"start": 30}),
        ("log a:1", {"start": 0}, {"start": 10}),
    ]


def test_each_topic_is_a_step_of_its_own() -> None:
    plan = judged(Trim({("a", 0): 5, ("b", 0): 5}), snapshot(a_0=(0, 5, None), b_0=(0, 6, None)))
    assert [step.sentence for step in plan.steps] == [
        "delete 5 records of topic a: partition 0 before offset 5",
        "delete 5 records of topic b: partition 0 before offset 5",
    ]
    assert warnings_of(plan) == ("every record of partition a:0 will be deleted",)
    assert plan.title == "delete records from 2 topics"


def test_what_starts_there_already_is_nothing_to_do() -> None:
    plan = Trim({("a", 0): 5}).plan(snapshot(a_0=(7, 9, 1)))
    assert (plan.steps, plan.notes) == ((), ("partition a:0 already starts at offset 7",))


def test_nothing_can_be_cut_behind_the_end() -> None:
    with pytest.raises(OperationFailed, match="a:0 ends at offset 9, so it cannot be trimmed to offset 10"):
        Trim({("a", 0): 10}).plan(snapshot(a_0=(0, 9, 1)))


def test_what_is_not_there_or_cannot_be_seen_is_refused() -> None:
    with pytest.raises(OperationFailed, match="partition 0 of topic a does not exist"):
        Trim({("a", 0): 10}).plan(snapshot())
    unseen = Snapshot("cluster", failures={"a:0": OperationFailed("a:0 has no leader")})
    with pytest.raises(OperationFailed, match="a:0 has no leader"):
        Trim({("a", 0): 10}).plan(unseen)


@pytest.mark.parametrize("cuts", [{}, {("a", 0): -1}])
def test_what_makes_no_sense_is_refused_before_any_request(cuts: Any) -> None:
    with pytest.raises(UsageError):
        Trim(cuts).check()


def test_a_file_of_kafka_delete_records_is_read() -> None:
    text = '{"partitions": [{"topic": "a", "partition": 1, "offset": 7}, {"topic": "a", "partition": 0, "offset": -1}]}'
    assert read_cuts(text, "f") == {("a", 1): 7, ("a", 0): -1}


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("", "f: the file is empty"),
        ('{"partitions": {}}', "a JSON object with a list `partitions`"),
        ('{"partitions": [], "version": 2}', "version 2 is not supported"),
        ('{"partitions": [{"topic": "a", "partition": 0}]}', r"f, partitions\[0\]: `offset` is missing"),
        ('{"partitions": [{"topic": 1, "partition": 0, "offset": 0}]}', r"`topic` is missing or is not a string"),
        ('{"partitions": [{"topic": "a", "partition": 0, "offset": -2}]}', "must be an integer >= -1"),
        (
            json.dumps({"partitions": [{"topic": "a", "partition": 0, "offset": offset} for offset in (1, 2)]}),
            "a:0 is listed twice",
        ),
    ],
)
def test_an_error_in_a_file_is_reported_with_its_position(text: str, complaint: str) -> None:
    with pytest.raises(UsageError, match=complaint):
        read_cuts(text, "f")
