"""Interrupted reassignments, and the topics that an abandoned deletion has closed."""

from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.health.causes import unfinished
from logctl.admin.journal.history import INTERRUPTED
from logctl.admin.journal.journal import Journal

MOVE = {"action": "replicas.move", "arguments": {"partitions": [["t", 0, [1]]]}}


def plan(age_h, **fields):
    """Return an interrupted reassignment that has begun the first of two moves."""
    changed_at = (datetime.now(UTC) - timedelta(hours=age_h)).isoformat()
    record = {"plan_id": "id", "description": "", "moves_replicas": True, "running": False, "state": INTERRUPTED}
    document = {"steps": [MOVE, MOVE, {"action": "throttles.clear", "arguments": {}}]}
    return SimpleNamespace(changed_at=changed_at, document=document, **record | {"steps": {0}} | fields)


@pytest.mark.parametrize(
    ("plans", "has_process", "is_reported"),
    [
        ([(2, {})], False, True),
        ([(25, {})], False, False),
        ([(2, {"steps": {0, 1}})], False, False),
        ([(2, {}), (1, {"state": "done"})], False, False),
        ([(2, {}), (1, {"state": "done", "moves_replicas": False})], False, True),
        ([(2, {"state": "running", "running": True})], False, True),
        ([(2, {"state": "running", "running": True})], True, False),
    ],
)
def test_the_last_reassignment_is_reported_for_a_day_if_moves_wait_in_vain(
    monkeypatch, plans, has_process, is_reported
):
    fix_results(monkeypatch, Journal, is_running=has_process)
    assert any(unfinished._interrupted_moves([plan(age_h, **fields) for age_h, fields in plans])) is is_reported


@pytest.mark.parametrize(
    ("action", "name", "purpose", "expected"),
    [
        ("topic.delete", "t", "delete", True),
        ("topic.delete", "t", "restore", False),
        ("topic.delete", "other", "delete", False),
        ("topic.create", "t", "delete", False),
    ],
)
def test_abandoned_work_answers_only_for_the_topics_that_it_closed_to_delete_them(action, name, purpose, expected):
    work = SimpleNamespace(
        record=SimpleNamespace(document={"steps": [{"action": action, "arguments": {"name": name}}]})
    )
    assert unfinished._is_closed_by(SimpleNamespace(name="t", purpose=purpose), work) is expected
