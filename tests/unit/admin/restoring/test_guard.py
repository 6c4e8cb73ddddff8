"""What a restore's guard does with the leftovers of a stopped run, and what the guard warns of."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import Raised, commands_in, fix_results

from logctl.admin.acls.rules import Rule
from logctl.admin.configs.closing_marker import marked
from logctl.admin.restoring import denials, guard
from logctl.admin.restoring.guard import Protection, RestoreGuard
from logctl.admin.restoring.interim import UNFINISHED_SIGN
from logctl.common.errors import AccessDenied, OperationFailed
from logctl.wire.access_control import AclOperation

PLACE, CLOSED = ("orders", 0), marked({}, "restore")


def temporary_acls(topic):
    return [
        Rule(name, "*", "topic", topic, "literal", "write", "deny") for name in ("User:a", "User:logctl-restore/User:a")
    ]


def resumed(monkeypatch, configs, acls=(), offsets=(9, 9), *, may_alter=True):
    """Return a resumed guard and its warnings. `offsets`: the last stable offset, the end, and the former again."""
    topic, warnings, readings = SimpleNamespace(configs=configs), [], iter(offsets)
    fix_results(
        monkeypatch,
        guard,
        choose_protection=Protection(),
        awaited_topic=topic,
        observe_topics=SimpleNamespace(topics={"orders": topic}),
        places_of=[PLACE],
    )
    fix_results(monkeypatch, denials, visible_rules=list(acls))
    monkeypatch.setattr(denials, "has_cluster_right", lambda _, right, __: may_alter or right == AclOperation.DESCRIBE)
    monkeypatch.setattr(guard, "list_offsets", lambda *_: {PLACE: next(readings, 9)})
    found = RestoreGuard(Mock(warn_operator=warnings.append, client=Mock(principal="User:me")), "orders", Mock())
    found.resume()
    return found, warnings


@pytest.mark.parametrize(
    ("configs", "acls", "is_closed"),
    [({}, [], False), (CLOSED, [], True), ({}, temporary_acls("orders"), True), ({}, temporary_acls("other"), False)],
)
def test_a_failure_and_an_interrupt_say_whether_the_topic_stays_closed(monkeypatch, configs, acls, is_closed):
    found, warnings = resumed(monkeypatch, configs, acls)
    assert bool(found.stopped(OperationFailed("failed")).hint) == is_closed
    found.interrupted(is_unfinished=False)
    assert ["stays closed" in warning for warning in warnings] == [True] * is_closed


@pytest.mark.parametrize(("configs", "is_unfinished"), [({}, True), (UNFINISHED_SIGN, False)])
def test_the_producers_of_an_open_unfinished_topic_must_stay_stopped(monkeypatch, configs, is_unfinished):
    found, warnings = resumed(monkeypatch, configs)
    found.interrupted(is_unfinished=is_unfinished)
    assert ["must stay stopped" in warning for warning in warnings] == [True]


@pytest.mark.parametrize(("offsets", "ends"), [((9, 9), 0), ((5, 9, 9), 0), ((5, 9, 5), 1)])
def test_only_a_transaction_that_stays_open_is_ended(monkeypatch, offsets, ends):
    requests = fix_results(monkeypatch, guard, end_left_transaction=None)
    resumed(monkeypatch, {}, offsets=offsets)
    assert requests.end_left_transaction.call_count == ends


def test_a_user_who_may_not_end_the_left_transaction_learns_the_grant(monkeypatch):
    fix_results(monkeypatch, guard, end_left_transaction=Raised(AccessDenied("denied")))
    with pytest.raises(AccessDenied) as caught:
        resumed(monkeypatch, {}, offsets=(5, 9, 5))
    assert commands_in(caught.value.hint)[0].startswith("acl grant --principal User:me --transactional-id ")


def test_a_user_who_may_not_alter_acls_resumes_only_a_topic_without_temporary_acls(monkeypatch):
    resumed(monkeypatch, {}, temporary_acls("other"), may_alter=False)
    with pytest.raises(AccessDenied):
        resumed(monkeypatch, {}, temporary_acls("orders"), may_alter=False)
