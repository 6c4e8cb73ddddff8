"""Partition counts of internal topics, and what keeps a topology from getting tasks."""

from __future__ import annotations

import pytest
from support.fakes.streams_groups import subtopology

from logctl.engine.broker.groups.streams.topology import GroupTopology, StreamsStatusCode, check_topology, configure
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.streams_group_heartbeat import CopartitionGroup, Subtopology, TopicInfo

SOURCES = {"two": 2, "five": 5}
INVALID, MALFORMED = errors.STREAMS_INVALID_TOPOLOGY, errors.UNKNOWN_SERVER_ERROR


def configured(*parts: Subtopology, **existing: int):
    check_topology(0, parts)
    return configure(GroupTopology(0, parts), SOURCES | existing)


def test_counts_follow_the_largest_input_through_a_chain_in_any_order():
    parts = (
        subtopology("0", reads=["second"], stores=["log"]),
        subtopology("1", reads=["first"], writes=["second"]),
        subtopology("2", ["two", "five"], writes=["first"]),
    )
    result = configured(*parts, first=5)
    assert [(topic.name, topic.partitions) for topic in result.missing_topics] == [("log", 5), ("second", 5)]
    assert result.obstacle[0] == StreamsStatusCode.MISSING_INTERNAL_TOPICS
    ready = configured(*parts, first=5, second=5, log=5)
    assert (ready.obstacle, ready.task_counts) == (None, {"0": 5, "1": 5, "2": 5})


@pytest.mark.parametrize(
    ("reader", "counts"),
    [
        (subtopology("2", ["two"], reads=["from-five"], stores=["log"], joined=True), {"from-five": 2, "log": 2}),
        (subtopology("2", reads=["from-two", "from-five"], joined=True), {"from-two": 5, "from-five": 5}),
        (subtopology("2", reads=[TopicInfo("from-two", 3), "from-five"], joined=True), {"from-two": 3, "from-five": 3}),
        (subtopology("2", reads=["from-two", "from-five"], stores=["log"]), {"from-two": 2, "from-five": 5, "log": 5}),
    ],
    ids=["a source decides", "the largest decides", "a fixed count decides", "not joined"],
)
def test_joined_topics_get_one_count(reader, counts):
    writers = subtopology("0", ["two"], writes=["from-two"]), subtopology("1", ["five"], writes=["from-five"])
    assert configured(*writers, reader).partition_counts == counts


def test_counts_are_derived_in_the_order_of_apache_kafka():
    """Java's HashMap has the id 11 before the id 2, so the writer of `late` has not decided when 11 is looked at."""
    parts = (
        subtopology("2", ["five"], writes=["late"]),
        subtopology("11", ["two"], reads=["late"], writes=["merged"]),
        subtopology("3", reads=["merged"]),
    )
    assert configured(*parts).partition_counts == {"late": 5, "merged": 2}


@pytest.mark.parametrize(
    ("part", "existing", "named"),
    [
        (subtopology("0", ["two", "five"], joined=True), {}, "five=5, two=2"),
        (subtopology("0", ["two"], reads=[TopicInfo("fixed", 3)], joined=True), {}, "[fixed]"),
        (subtopology("0", reads=[TopicInfo("a", 3), TopicInfo("b", 4)], joined=True), {}, "a=3, b=4"),
        (subtopology("0", ["five"], stores=["log"]), {"log": 4}, "expected 5, found 4"),
    ],
)
def test_wrong_counts_are_named_and_nothing_is_created(part, existing, named):
    result = configured(part, **existing)
    assert (result.obstacle[0], result.missing_topics) == (StreamsStatusCode.INCORRECTLY_PARTITIONED_TOPICS, ())
    assert named in result.obstacle[1]


def test_missing_sources_come_first_and_three_are_named():
    result = configured(subtopology("0", ["e", "d", "two", "c", "b", "a"], stores=["log"]))
    assert (result.obstacle[0], result.missing_topics) == (StreamsStatusCode.MISSING_SOURCE_TOPICS, ())
    assert "a, b, c and 2 additional" in result.obstacle[1]


@pytest.mark.parametrize(
    ("parts", "code"),
    [
        ([subtopology("0")], INVALID),
        ([subtopology("0", reads=["unwritten"])], INVALID),
        ([subtopology("0", reads=["a"], writes=["b"]), subtopology("1", reads=["b"], writes=["a"])], INVALID),
        ([subtopology("0", ["two"], stores=[TopicInfo("log", 2)])], INVALID),
        ([subtopology("0", ["two"]), subtopology("0", ["five"])], MALFORMED),
        ([subtopology("0", reads=[TopicInfo("negative", -1)])], MALFORMED),
        ([Subtopology("0", ["two"], copartition_groups=[CopartitionGroup([1])])], MALFORMED),
        ([Subtopology("0", ["two"], copartition_groups=[CopartitionGroup([-1])])], MALFORMED),
    ],
)
def test_a_topology_without_a_meaning_is_refused(parts, code):
    with pytest.raises(WireError) as refusal:
        configured(*parts)
    assert refusal.value.code == code
