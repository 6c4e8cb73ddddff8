"""A consequence that is a warning is under `warnings` and under `consequences`, and is printed once."""

from __future__ import annotations

import json

import pytest

from logctl.admin.changes.consequence import Consequence, note, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.plan_files import read_plan
from logctl.admin.changes.preview import warning_sentences
from logctl.admin.moves.balance.waves import ReplicaMove
from logctl.admin.moves.gates import blocked_writes
from logctl.cli.shell.output import Format
from logctl.cli.shell.progress import Account

WARNINGS = [
    *blocked_writes([ReplicaMove(("orders", 0), (1,), (2,), 1)], {"orders": 2}),
    warning("topic-deleted", "5 records are unread", "wait for group billing"),
    warning("members-removed", "group billing loses 1 member"),
    warning("access-lost", "everyone: read on topic orders")._replace(label="Loses access"),
]


@pytest.mark.parametrize("entry", WARNINGS, ids=lambda entry: entry.kind)
def test_plan_and_result_have_the_warning_in_both_fields(
    entry: Consequence, capsys: pytest.CaptureFixture[str]
) -> None:
    plan = Plan("change", consequences=(entry,))
    Account(plan).report(Format.JSON)
    for document in (plan.document(), json.loads(capsys.readouterr().out)):
        assert (document["warnings"], document["consequences"]) == ([entry.sentence], [entry.document()])
    saved = read_plan(json.dumps(plan.document()), "plan.json")
    assert warning_sentences(saved) == warning_sentences(plan) == [entry.sentence]


def test_an_earlier_plan_keeps_the_sentences_of_its_planner() -> None:
    document = Plan("change").document() | {
        "warnings": ["own", "assessed"],
        "aims": {"assessed_warnings": ["assessed"]},
    }
    [kept] = read_plan(json.dumps(document), "plan.json").consequences
    assert (kept.kind, kept.message, kept.refuses) == ("stored-warning", "own", False)


def test_a_note_is_no_warning() -> None:
    assert Plan("change", consequences=(note("access-lost", "User:ann: read"),)).document()["warnings"] == []
