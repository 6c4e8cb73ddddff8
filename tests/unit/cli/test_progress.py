"""Progress while a plan is carried out, and the report when some of it failed."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest
from support.fakes import fake_resources
from support.fakes.scripted import ScriptedCluster
from support.sessions import session_of
from support.waiting import wait_until

from logctl.admin.changes.events import GateClosed, ItemDone, ItemFailed, PlanBegun, Progressed, StepStarted, Waiting
from logctl.admin.contexts.session import Session
from logctl.admin.restoring.target import restored_resource
from logctl.admin.runner import ChangeRun
from logctl.cli.shell import progress as account
from logctl.cli.shell.change import carry_out
from logctl.cli.shell.change_flags import ChangeFlags
from logctl.cli.shell.output import Format
from logctl.cli.shell.progress import Account
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import OperationFailed, PartialFailure


@pytest.fixture
def session(monkeypatch: pytest.MonkeyPatch) -> Iterator[Session]:
    fake_resources.wall(monkeypatch, "a", "b")
    with ScriptedCluster(1) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        yield session_of(Cluster(client), Deadline(20))


def wait_for_progress(capsys: pytest.CaptureFixture[str], line: str) -> None:
    printed = ""

    def is_printed() -> bool:
        nonlocal printed
        printed += capsys.readouterr().err
        return line in printed

    wait_until(is_printed, lambda: f"{line!r} in {printed!r}")


def test_long_steps_report_their_progress(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr(account, "_EVERY_S", 0.001)
    monkeypatch.setattr(account, "_LINES_EVERY", 1)
    plan = fake_resources.painting("a", "b")
    with Account(plan) as events:
        events.add(StepStarted(plan.steps[0], 1, 2))
        wait_for_progress(capsys, "step 1 of 2: paint a red (0 s)\n")
        events.add(GateClosed(plan.steps[1], ("2 partitions are under-replicated",)))
        wait_for_progress(capsys, "waiting to paint b red: 2 partitions are under-replicated\n")
        events.add(Waiting(1, 2))
        wait_for_progress(capsys, "waiting until the cluster shows the changes: 1 of 2 verified (0 s)\n")


def test_a_running_reassignment_is_reported_with_its_progress_and_after_an_interrupt(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(account, "_EVERY_S", 0.001)
    monkeypatch.setattr(account, "_LINES_EVERY", 1)
    plan = fake_resources.painting("a", "b")
    half = Progressed("partition", 6, 12, 3 * 2**20, 8 * 2**20, 90.0)
    events = Account(plan)
    events.add(PlanBegun("p1", 2))
    events.add(StepStarted(plan.steps[0], 1, 2))
    events.add(half)
    events.interrupted()
    how_far = "6 of 12 partitions done, 3.0 MiB of 8.0 MiB, about 1 min 30 s left"
    said = capsys.readouterr().err
    assert f"step 'paint a red' keeps running in the cluster after the interruption: {how_far}\n" in said
    assert "  in the unfinished step: toy a\n" in said
    assert "(request not answered yet): toy b\n" in said
    assert "hint: continue the unfinished change with `logctl audit resume p1`" in said
    with events:
        wait_for_progress(capsys, f"step 1 of 2: {how_far}; paint a red (0 s)\n")
    events.add(ItemDone(plan.changes[0].resource))
    events.interrupted()
    assert "keeps running in the cluster" not in capsys.readouterr().err


def test_an_interrupt_does_not_hide_a_refusal(capsys):
    plan = fake_resources.painting("a", "b")
    events = Account(plan)
    events.add(PlanBegun(None, 2))
    events.add(ItemFailed(plan.changes[0].resource, OperationFailed("TOO_WET")))
    events.interrupted()
    [line] = [line for line in capsys.readouterr().err.splitlines() if "toy a" in line]
    assert "TOO_WET" in line


def test_an_interrupted_restore_is_neither_running_nor_unchanged(capsys):
    plan, records = fake_resources.painting("a"), restored_resource("a")
    events = Account(plan._replace(changes=(plan.changes[0]._replace(resource=records),)))
    events.add(PlanBegun(None, 1))
    events.add(StepStarted(plan.steps[0]._replace(about=(records,)), 1, 1))
    events.add(Progressed("offset", 66, 66, is_local=True))
    events.interrupted()
    assert capsys.readouterr().err.splitlines()[1:] == ["  begun, but not finished: records of topic a"]


def test_a_partial_failure_is_reported_as_text_and_as_data(
    session: Session, capsys: pytest.CaptureFixture[str]
) -> None:
    refused = OperationFailed("cannot paint toy b: not now", "try again")
    refused.kafka_name = "TOO_WET"
    fake_resources.faults["b"] = refused
    with pytest.raises(PartialFailure) as partial:
        carry_out(ChangeRun(session, fake_resources.painting("a", "b")), ChangeFlags(form=Format.JSON))
    assert partial.value.failures == ["TOO_WET: cannot paint toy b: not now"]
    said = capsys.readouterr()
    report = json.loads(said.out)
    assert (report["complete"], report["changed"]) == (False, True)
    assert [change["name"] for change in report["changes"]] == ["a"]
    assert report["errors"] == [
        {"name": "toy b", "error": "TOO_WET", "message": "cannot paint toy b: not now", "hint": "try again"}
    ]
    assert partial.value.hint == (
        f"continue the unfinished change with `logctl audit resume {report['id']}`, or undo the completed steps with "
        f"`logctl audit undo {report['id']}`"
    )


def test_an_invalid_value_is_to_be_corrected_instead_of_resumed(session: Session) -> None:
    refused = fake_resources.faults["b"] = OperationFailed("cannot paint toy b: no such colour")
    refused.kafka_name = "INVALID_CONFIG"
    with pytest.raises(PartialFailure) as partial:
        carry_out(ChangeRun(session, fake_resources.painting("a", "b")), ChangeFlags())
    assert partial.value.hint.startswith("correct the refused values")
    assert "audit resume" not in partial.value.hint


def test_csv_has_a_row_for_each_change(session: Session, capsys: pytest.CaptureFixture[str]) -> None:
    assert carry_out(ChangeRun(session, fake_resources.painting("a", "b")), ChangeFlags(form=Format.CSV)) == 0
    titles, first, second = capsys.readouterr().out.splitlines()
    assert titles == "kind,name,now"
    assert (first.split(",")[:2], second.split(",")[:2]) == (["toy", "a"], ["toy", "b"])


def test_names_are_printed_in_that_format(session: Session, capsys: pytest.CaptureFixture[str]) -> None:
    assert carry_out(ChangeRun(session, fake_resources.painting("a", "b")), ChangeFlags(form=Format.NAME)) == 0
    assert capsys.readouterr().out == "a\nb\n"


def test_lines_of_progress_describe_each_step_once() -> None:
    pulse = account.Pulse()
    for sentence in ("paint a", "paint b"):
        pulse.doing, pulse.detail = f"1 of 3 done; {sentence}", sentence
        assert [pulse.next_line(), pulse.next_line()] == [f"1 of 3 done; {sentence}", "1 of 3 done"]
