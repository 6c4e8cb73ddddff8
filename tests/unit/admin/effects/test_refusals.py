"""Changes of topics, users and quotas are refused on evidence of harm, and only then."""

from unittest.mock import Mock

import pytest
from support.fakes.assessed import judged
from support.fakes.fixed_results import fix_results
from unit.admin.topics.test_topic_plans import snapshot, topic
from unit.admin.topics.test_topic_rules import POLICY, changed

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.operation import Change, Plan, StateFiles, Step
from logctl.admin.changes.snapshot import Resource
from logctl.admin.compaction.superseded import KeySample
from logctl.admin.effects import compaction, deletions, features, topics
from logctl.admin.groups.unread_records import Unread
from logctl.admin.quotas import consequences as quotas
from logctl.admin.topics.changes import CreateTopic, DeleteTopics, undo_aims
from logctl.admin.topics.growth import AddPartitions
from logctl.admin.users import consequences as users
from logctl.client.admin.configs import Config, Entity
from logctl.client.positions import Range
from logctl.common.errors import Unreachable

NO_READERS = Mock(of_topic=lambda _: {}, readers=lambda _: [], unread_in=lambda *_: Unread({}, ""), doubt="")


def refusing(consequences):
    return [entry.kind for entry in consequences if entry.refuses]


def setting(name, value):
    config = Mock(spec=Config, value=value)
    config.name = name
    return config


@pytest.mark.parametrize(
    ("held", "kinds"),
    [
        ({"a": {("a", 0): (0, 0)}}, []),
        ({"a": {("a", 0): (0, 5)}}, ["later-records-deleted"]),
        ({}, ["unchecked"]),
        (Unreachable("no broker answers"), ["unchecked"]),
    ],
)
def test_the_undo_of_a_creation_deletes_no_later_records(monkeypatch, held, kinds):
    fix_results(
        monkeypatch, deletions, GroupPositions=NO_READERS, application_topics={}, _sizes={"a": (1, "")}, _writers=()
    )
    monkeypatch.setattr(deletions, "_held", Mock(side_effect=[held, held]))
    deletion = DeleteTopics(("a",)).plan(snapshot(topic("a")))
    undo = deletion._replace(aims=undo_aims(CreateTopic("a").plan(snapshot())))
    assert refusing(deletions.deleted_topic_consequences(undo, Mock())) == kinds
    assert refusing(deletions.deleted_topic_consequences(deletion, Mock())) == []


def test_the_undo_of_a_plan_that_wrote_the_records_may_delete_them():
    creation = CreateTopic("a").plan(snapshot())
    assert undo_aims(creation._replace(steps=(*creation.steps, Step("restore.copy", "", {})))) == {}


@pytest.mark.parametrize(
    ("policy", "end", "kinds"), [("compact", 9, ["keys-split"]), ("compact", 3, []), ("delete", 9, [])]
)
def test_a_compacted_topic_with_records_gets_no_partitions(monkeypatch, policy, end, kinds):
    fix_results(
        monkeypatch, topics, topic_configs=({"a": [setting(POLICY, policy)]}, {}), ranges={("a", 0): Range(3, end)}
    )
    plan = AddPartitions("a", 2).plan(snapshot(topic("a")))
    assert refusing(topics.compacted_growth_consequences(plan, Mock())) == kinds


@pytest.mark.parametrize(("name", "kinds"), [("__consumer_offsets", ["service-state"]), ("a", [])])
def test_a_coordinator_topic_gets_no_partitions(name, kinds):
    assert refusing(judged(AddPartitions(name, 2), snapshot(topic(name))).consequences) == kinds


@pytest.mark.parametrize(
    ("sample", "kinds"), [(KeySample(5, 0, 0), []), (KeySample(5, 0, 1), ["keyless-records"]), (None, ["unchecked"])]
)
def test_every_topic_that_becomes_compacted_is_searched_for_records_without_a_key(monkeypatch, sample, kinds):
    names = "abcdefg"
    answers = {Entity("topic", name): [setting(POLICY, "delete")] for name in names}
    fix_results(
        monkeypatch,
        compaction,
        GroupPositions=NO_READERS,
        describe_each=Mock(answers=answers),
        sample_keys=sample,
        _held=([], None),
    )
    session = Mock(cluster=Mock(refresh=lambda *_: Mock(topics=[*map(topic, names)])), deadline=Mock(expired=False))
    plan = changed(POLICY, **dict.fromkeys(names, ("delete", "compact")))
    assert refusing(compaction.begun_compaction_consequences(plan, session)) == kinds * len(names)


@pytest.mark.parametrize(("state", "kinds"), [("Stable", ["protocol-disabled"]), ("Empty", [])])
def test_a_protocol_stays_while_a_running_group_uses_it(monkeypatch, state, kinds):
    group = Mock(kind="consumer", state=state)
    group.name = "billing"
    fix_results(monkeypatch, features, served_groups=Mock(groups=[group], failures={}))
    plan = Plan("", (Change(Resource("feature", "group.version"), {"level": 1}, {"level": 0}),))
    assert refusing(features.feature_consequences(plan, Mock())) == kinds


@pytest.mark.parametrize(("after", "kinds"), [(None, ["operator-locked-out"]), ({"mechanisms": {}}, [])])
def test_operators_do_not_delete_their_own_user(monkeypatch, after, kinds):
    fix_results(monkeypatch, users, _belongings={})
    plan = Plan("", (Change(Resource("user", "ann"), {"mechanisms": {"SCRAM-SHA-256": 4096}}, after),))
    session = Mock(cluster=Mock(client=Mock(principal="User:ann", password_place="")))
    assert refusing(users.user_consequences(plan, session)) == kinds


@pytest.mark.parametrize("kind", ["quota-without-logins", "quota-shadowed"])
def test_a_quota_that_limits_nobody_refuses_only_the_command_that_sets_it(kind):
    check, plan = Mock(obstacles={"ann": warning(kind, "")}), Plan("", steps=(Step("quota.change", "", {}),))
    assert refusing(quotas._obstacles(plan, check, {"ann": {}})) == [kind]
    for other in (plan._replace(undoes="id"), plan._replace(state_files=StateFiles())):
        assert [entry.kind for entry in quotas._obstacles(other, check, {"ann": {}})] == ["quota-unused"]
