"""Topics, several at once, altered, cloned and deleted by pattern: what is there, and the plan that follows."""

from __future__ import annotations

import re
from typing import Any

import pytest
from support.fakes.assessed import judged, kinds_of, warnings_of
from support.fakes.fixed_results import offline_session

from logctl.admin.changes.guard import unallowed
from logctl.admin.changes.operation import Risk
from logctl.admin.changes.snapshot import Partition, Snapshot, Topic
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.topics.alter import AlterTopic
from logctl.admin.topics.changes import CombinedOperation, CreateTopic, DeleteTopics
from logctl.admin.topics.clone import CloneTopic
from logctl.admin.topics.growth import AddPartitions
from logctl.admin.topics.topics import TopicSelection, selection_of
from logctl.client.admin.configs import Config, Entity
from logctl.common.errors import OperationFailed, UsageError


def topic(name: str, partitions: int = 1, configs: dict[str, str] | None = None, replicas: int = 1) -> Topic:
    brokers = tuple(range(1, replicas + 1))
    rows = tuple(Partition(number, 1, 0, brokers, brokers, ()) for number in range(partitions))
    return Topic(name, name.encode().ljust(16), name.startswith("__"), rows, configs)


def snapshot(*topics: Topic, names: tuple[str, ...] = (), settings: Any = None) -> Snapshot:
    return Snapshot("cluster", {}, {one.name: one for one in topics}, {}, names, settings or {})


def setting(name: str, value: str, is_set: bool = True) -> Config:
    return Config(name, value, "topic" if is_set else "default", is_set, False, False, "string", None, ())


def sentences(plan: Any) -> list[str]:
    return [step.sentence for step in plan.steps]


# -- create ------------------------------------------------------------------------------------------------------------


def test_undoing_a_creation_deletes_the_topic_with_its_records() -> None:
    [step] = judged(CreateTopic("a", 3), snapshot()).steps
    assert step.undo is not None
    assert (step.undo.action, dict(step.undo.arguments), step.undo.risk) == (
        "topic.delete",
        {"name": "a"},
        Risk.DESTRUCTIVE,
    )
    assert "every record" in step.undo.sentence
    assert [str(one) for one in step.about] == ["topic a"]


def test_several_topics_are_one_plan_with_a_step_for_each() -> None:
    both = CombinedOperation("create 2 topics", (CreateTopic("a", 1, 1), CreateTopic("b", 1, 1)))
    plan = both.plan(snapshot())
    assert (plan.title, len(plan.steps), plan.wants.topics) == ("create 2 topics", 2, ("a", "b"))
    assert [str(one) for step in plan.steps for one in step.about] == ["topic a", "topic b"]


def test_one_topic_that_exists_keeps_all_from_being_created_unless_that_is_accepted() -> None:
    with pytest.raises(OperationFailed, match="topic b already exists"):
        CombinedOperation("create 2 topics", (CreateTopic("a"), CreateTopic("b"))).plan(snapshot(topic("b")))
    accepting = CombinedOperation("create", (CreateTopic("a"), CreateTopic("b", if_not_exists=True)))
    plan = accepting.plan(snapshot(topic("b")))
    assert (len(plan.steps), plan.notes) == (1, ("topic b already exists",))


# -- alter -------------------------------------------------------------------------------------------------------------

HELD = {Entity("topic", "a"): (setting("retention.ms", "7"), setting("cleanup.policy", "delete", is_set=False))}


def test_partitions_and_settings_are_one_change_of_one_topic() -> None:
    wanted = AlterTopic("a", 4, (), {"retention.ms": "9", "cleanup.policy": "compact"})
    plan = wanted.plan(snapshot(topic("a", 2), settings=HELD))
    [change] = plan.changes
    assert change.before == {"partitions": 2, "configs": {"retention.ms": "7", "cleanup.policy": None}}
    assert change.after == {"partitions": 4, "configs": {"retention.ms": "9", "cleanup.policy": "compact"}}
    assert [step.action for step in plan.steps] == ["topic.add_partitions", "config.change"]
    assert plan.steps[0].undo is None, "partitions cannot be taken away again"
    assert (plan.wants.configs, plan.wants.settings) == (True, ())


def test_what_is_so_already_needs_no_step() -> None:
    plan = AlterTopic("a", 2, (), {"retention.ms": "7"}).plan(snapshot(topic("a", 2), settings=HELD))
    assert (plan.steps, plan.changes) == ((), ())
    assert plan.notes == ("topic a already has 2 partitions", "retention.ms is already 7 on topic a")


@pytest.mark.parametrize("wanted", [AlterTopic("a"), AlterTopic("a", None, ((1,),), {"x": "1"}), AlterTopic("a", 0)])
def test_altering_nothing_is_refused_before_any_request(wanted: AlterTopic) -> None:
    with pytest.raises(UsageError):
        wanted.check()


def test_fewer_partitions_are_refused() -> None:
    with pytest.raises(OperationFailed, match="partition count cannot be reduced"):
        AddPartitions("a", 1).plan(snapshot(topic("a", 2)))


# -- clone -------------------------------------------------------------------------------------------------------------


def test_a_clone_has_the_partitions_the_factor_and_the_settings_of_its_source() -> None:
    source = topic("a", 3, {"retention.ms": "7"}, replicas=2)
    plan = CloneTopic("a", "b", original=source).plan(snapshot())
    [change] = plan.changes
    assert change.after == {"partitions": 3, "replication_factor": 2, "configs": {"retention.ms": "7"}}
    assert plan.title == "clone topic a as b"


def test_a_clone_may_differ_in_given_settings() -> None:
    source = topic("a", 3, {"retention.ms": "7"})
    plan = CloneTopic("a", "b", None, 5, 1, {"retention.ms": "9"}, original=source).plan(snapshot())
    assert plan.changes[0].after == {"partitions": 5, "replication_factor": 1, "configs": {"retention.ms": "9"}}


def test_throttles_of_a_move_are_not_taken_over() -> None:
    throttled = {"leader.replication.throttled.replicas": "0:1", "retention.ms": "7"}
    plan = judged(CloneTopic("a", "b", original=topic("a", 1, throttled)), snapshot())
    assert plan.changes[0].after == {"partitions": 1, "replication_factor": 1, "configs": {"retention.ms": "7"}}
    assert any(
        "leader.replication.throttled.replicas of topic a: this setting is a temporary reassignment throttle" in warning
        for warning in warnings_of(plan)
    )


def test_a_definition_from_elsewhere_needs_no_source_here() -> None:
    clone = CloneTopic("a", "a", ClusterTarget(None, "other"), original=topic("a", 2))
    clone.check()
    plan = clone.plan(snapshot())
    assert plan.changes[0].after == {"partitions": 2, "replication_factor": 1}


def test_a_source_that_does_not_exist_is_answered_with_near_names(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("logctl.admin.topics.topics.observe_topics", lambda *_: snapshot(names=("orders",)))
    with pytest.raises(OperationFailed, match="topic ordrs does not exist") as caught:
        CloneTopic("ordrs", "b").resolve(offline_session())
    assert caught.value.hint == "did you mean the topic orders?"
    with pytest.raises(UsageError, match="cannot be a clone of itself"):
        CloneTopic("a", "a").check()


# -- delete ------------------------------------------------------------------------------------------------------------

THERE = snapshot(topic("a1"), topic("a2", 2), topic("b"), topic("__own"))


def test_a_pattern_shows_what_it_matched() -> None:
    plan = DeleteTopics((), patterns=("a*",)).plan(THERE)
    assert plan.title == "delete 2 topics"
    assert sentences(plan) == [
        "delete topic a1, its 1 partition and every record in it",
        "delete topic a2, its 2 partitions and every record in it",
    ]
    assert [step.undo for step in plan.steps] == [None, None], "deleted records do not come back"
    assert plan.wants.topics == ("a1", "a2")


@pytest.mark.parametrize("given", [{"patterns": ("z*",)}, {"regex": "z.*"}])
def test_a_pattern_without_a_match_is_refused_unless_if_exists(given: dict[str, Any]) -> None:
    [pattern] = given.get("patterns", (given.get("regex"),))
    with pytest.raises(OperationFailed, match=rf"no topic matches {re.escape(pattern)}$"):
        judged(DeleteTopics((), **given), THERE)
    assert warnings_of(judged(DeleteTopics((), if_exists=True, **given), THERE)) == (f"no topic matches {pattern}",)


@pytest.mark.parametrize(
    ("given", "matched"),
    [
        ("a1,b", ["a1", "b"]),
        ("a.+,b", ["a1", "a2", "a_1", "b"]),
        ("a[12]|b", ["a1", "a2", "b"]),
        ("a{0,1}b", ["b"]),
        ("a.1", []),
    ],
)
def test_topic_takes_names_and_expressions_joined_by_commas_as_apaches_tools_do(given: str, matched: list[str]) -> None:
    meant = selection_of((), given)
    assert [name for name in ("a1", "a2", "a_1", "b") if meant.includes(name, False)] == matched


def test_the_clusters_own_topics_are_left_by_patterns_and_refused_by_name() -> None:
    plan = judged(DeleteTopics((), patterns=("*",)), THERE)
    assert [str(change.resource) for change in plan.changes] == ["topic a1", "topic a2", "topic b"]
    assert plan.notes == ("topic __own is an internal topic and is skipped",)
    [harm] = unallowed(judged(DeleteTopics(("a1", "__own")), THERE), ())
    assert (harm.kind, harm.fields) == ("internal-topic", {"topic": "__own"})
    allowed = judged(DeleteTopics(("__own",), internal=True), THERE)
    assert (kinds_of(allowed), unallowed(allowed, ())) == (["internal-topic"], ())


def test_nothing_named_is_refused() -> None:
    with pytest.raises(UsageError):
        DeleteTopics(()).check()


def test_a_pattern_has_to_be_asked_for() -> None:
    with pytest.raises(UsageError, match=r"a\* is not a valid topic name") as caught:
        DeleteTopics(("a*",)).check()
    assert caught.value.hint == "to select every matching topic, use --matching 'a*'"


# -- selecting ---------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("regex", "selection"),
    [
        ("a.b", TopicSelection(("a.b",))),
        ("a.*", TopicSelection((), "a.*")),
        (None, TopicSelection()),
        ("a|b", TopicSelection((), "a|b")),
    ],
)
def test_an_expression_that_could_be_a_name_is_that_name(regex: str | None, selection: TopicSelection) -> None:
    assert selection_of((), regex) == selection
