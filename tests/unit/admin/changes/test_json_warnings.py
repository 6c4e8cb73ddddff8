"""Warnings that release 0.3 listed under `warnings` are there and under `consequences`, and are printed once."""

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

MOVED = [
    *blocked_writes([ReplicaMove(("orders", 0), (1,), (2,), 1)], {"orders": 2}),
    warning("members-removed", "group billing loses 1 member"),
    warning("access-lost", "everyone: read on topic orders")._replace(label="Loses access"),
]


@pytest.mark.parametrize("moved", MOVED, ids=lambda moved: moved.kind)
def test_plan_and_result_have_the_warning_in_both_fields(
    moved: Consequence, capsys: pytest.CaptureFixture[str]
) -> None:
    plan = Plan("change", warnings=("own",), consequences=(moved,))
    Account(plan).report(Format.JSON)
    for document in (plan.document(), json.loads(capsys.readouterr().out)):
        assert (document["warnings"], document["consequences"]) == (["own", moved.sentence], [moved.document()])
    saved = read_plan(json.dumps(plan.document()), "plan.json")._replace(consequences=(moved,))
    assert warning_sentences(saved) == warning_sentences(plan) == [moved.sentence, "own"]


def test_other_consequences_do_not_stop_a_script_that_checks_the_warnings() -> None:
    consequences = warning("topic-deleted", "5 records are unread"), note("access-lost", "User:ann: read")
    assert Plan("change", consequences=consequences).document()["warnings"] == []
