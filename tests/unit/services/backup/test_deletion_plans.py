"""What a plan says and keeps when its deletions first save their topics, and how such a deletion is undone."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import commands_in, fix_results, fixed_session

from logctl.admin.changes.consequence import NOT_UNDONE, warning
from logctl.admin.changes.operation import SAVE_FIRST, Plan, Step
from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.admin.journal.shared_actions import AUTHOR_SAVES
from logctl.services.backup.admin import deletions, restore_settings, restore_topic, service_topics, successors

DELETE = Step("topic.delete", "delete", {"name": "orders"})
TRIM = Step("log.trim", "trim", {"cuts": [("orders", 0, 5)]})


@pytest.fixture
def with_saving(monkeypatch):
    """Plans a step in a cluster of three brokers. `brokers`: the only replica of each partition of orders."""

    def planned(step, brokers=(1,), *, sees_all_groups=True):
        partitions = tuple(Partition(n, broker, 0, (broker,), (broker,), ()) for n, broker in enumerate(brokers))
        topics = {"orders": Topic("orders", bytes(16), False, partitions)} if brokers else {}
        fix_results(
            monkeypatch,
            deletions,
            observe_topics=SimpleNamespace(topics=topics),
            topic_sizes=SimpleNamespace(topics=[]),
            refused_markers=set(),
            growing_topics=set(),
            honour_closed_topics=True,
            describes_all_groups=sees_all_groups,
        )
        session = fixed_session(brokers=dict.fromkeys((1, 2, 3)))
        session.connection_settings = ConnectionSettings((), named_store="s3://b")
        return deletions.with_saving(Plan("", steps=(step,)), session)

    monkeypatch.delenv("LOGCTL_BACKUP", raising=False)
    store = SimpleNamespace(url="s3://b", points=lambda: SimpleNamespace(points=[{"id": "p1", "deletion": "label"}]))
    fix_results(monkeypatch, deletions, open_backups=store)
    fix_results(monkeypatch, restore_settings, comeback_warnings=[])
    fix_results(monkeypatch, successors, undo_source={"base": "p1"}, namesake_warnings=[], points_until=[])
    return planned


@pytest.mark.parametrize(
    ("brokers", "kept"),
    [
        pytest.param((2, 1, 2), [1, 2], id="avoids a broker"),
        pytest.param((1, 2, 3), None, id="uses all brokers"),
        pytest.param((1, 2), None, id="too few replicas for all brokers"),
        pytest.param((), None, id="the topic is gone"),
    ],
)
def test_the_undo_keeps_the_brokers_of_a_topic_that_was_placed_on_purpose(with_saving, brokers, kept):
    assert with_saving(DELETE, brokers).steps[0].undo.arguments.get("brokers") == kept


@pytest.mark.parametrize(
    ("step", "options", "commands"),
    [
        (DELETE, {}, []),
        (DELETE, {"sees_all_groups": False}, ["backup create"]),
        (TRIM, {"sees_all_groups": False}, []),
    ],
)
def test_a_deletion_warns_of_hidden_groups(with_saving, step, options, commands):
    assert commands_in(" ".join(with_saving(step, **options).warnings)) == commands


@pytest.mark.parametrize(
    ("placed", "commands"), [({}, []), ({"brokers": [1, 2]}, ["reassign execute --topic orders --to-brokers 1,2"])]
)
def test_an_undo_names_the_move_back_to_the_chosen_brokers(monkeypatch, with_saving, placed, commands):
    fix_results(monkeypatch, restore_topic, TopicPlanner=SimpleNamespace(plan=lambda _: Plan(""), left_out=[]))
    fix_results(monkeypatch, service_topics, service_plans=[])
    step = Step("backup-topic.restore", "", {"name": "orders", "store": {}, "label": "label", **placed})
    assert commands_in(" ".join(deletions.with_restores(Plan("", steps=(step,)), None).warnings)) == commands


def test_a_saved_topic_is_offered_although_another_step_has_saved_nothing(with_saving):
    saved = {"store": {"url": "s3://b", "settings": {}}, "name": "orders", "label": "label"}
    steps = [
        DELETE._replace(arguments={"name": "orders", SAVE_FIRST: saved}),
        DELETE._replace(arguments={"name": "_x"}),
    ]
    assert commands_in(deletions.saved_hint(steps, ClusterTarget(), None)) == [
        "backup restore --store s3://b --topic orders --point p1 --replace"
    ]


def test_the_hint_for_another_machines_plan_restores_only_deleted_topics_in_place():
    steps = [Step("topic.delete", "", {"name": "logs", AUTHOR_SAVES: True}), TRIM]
    assert commands_in(deletions.saved_hint(steps, ClusterTarget(), None))[:2] == [
        "audit show",
        "backup restore --topic logs",
    ]


def test_a_plan_of_state_files_first_warns_of_saved_namesakes(monkeypatch):
    namesake, own = warning("saved-records", "saved"), warning("drift-kept", "own")
    fix_results(monkeypatch, deletions, saved_namesakes=[namesake])
    plan = Plan("", consequences=(own,), state_files=SimpleNamespace())
    assert deletions.with_saving(plan, None).consequences == (namesake, own)


def test_a_group_that_cannot_be_restored_is_not_undone(monkeypatch, with_saving):
    left = warning("group-not-restorable", "group jobs is not restored")
    planner = SimpleNamespace(plan=lambda _: Plan("", consequences=(left,)), left_out=[left])
    fix_results(monkeypatch, restore_topic, TopicPlanner=planner)
    fix_results(monkeypatch, service_topics, service_plans=[])
    step = Step("backup-topic.restore", "", {"name": "orders", "store": {}, "label": "label"})
    assert [entry.kind for entry in deletions.with_restores(Plan("", steps=(step,)), None).consequences] == [NOT_UNDONE]
