"""Other commands during a trigger by settings, and the advice for a trigger that lacks a right."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import Resource
from logctl.admin.compaction import cleaner_settings, segment_roll
from logctl.admin.compaction.cleaner_settings import TEMPORARY, OpenTrigger
from logctl.admin.effects import compaction
from logctl.admin.team import temporary_settings

TRIGGERS = {"a": OpenTrigger("p", {"segment.ms": "5000000", "min.cleanable.dirty.ratio": None}, 7)}


def test_a_clone_gets_the_values_from_before_the_trigger(monkeypatch):
    monkeypatch.setattr(temporary_settings, "cluster_plans", Mock(return_value=[]))
    monkeypatch.setattr(temporary_settings, "triggers_in", Mock(return_value=TRIGGERS))
    monkeypatch.setattr(temporary_settings, "own_settings", lambda cluster, topic: topic.configs)
    source = SimpleNamespace(name="a", configs={**TEMPORARY, "cleanup.policy": "compact"})
    assert temporary_settings.lasting_settings(Mock(), source) == {"segment.ms": "5000000", "cleanup.policy": "compact"}


@pytest.mark.parametrize(("triggers", "count"), [(TRIGGERS, 1), ({}, 0)])
def test_replacing_a_temporary_value_warns_of_the_undo(monkeypatch, triggers, count):
    monkeypatch.setattr(compaction, "open_triggers", Mock(return_value=triggers))
    topic = Resource("topic", "a")
    change = Change(topic, {"configs": {"segment.ms": "10000"}}, {"configs": {"segment.ms": "7200000"}})
    plan = Plan("", (change,), (Step("config.change", "set", {}, about=(topic,)),))
    found = compaction.temporary_value_consequences(plan, Mock())
    assert [entry.advice.split("`")[1] for entry in found] == ["logctl config set --topic a segment.ms=5000000"] * count


def test_the_remedy_for_a_denied_transactional_id_is_its_grant(monkeypatch):
    monkeypatch.setattr(cleaner_settings, "describe_settings", Mock(return_value=[]))
    monkeypatch.setattr(segment_roll, "topic_operations", Mock(return_value={"a": -1}))
    monkeypatch.setattr(segment_roll, "is_id_denied", Mock(return_value=True))
    session = Mock()
    session.cluster.client.principal = "User:clerk"
    grant = "acl grant --principal User:clerk --operation write --transactional-id logctl-compact- --pattern prefixed"
    assert grant in cleaner_settings._why_left(session, "a", [0], False)[1]
