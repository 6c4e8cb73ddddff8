"""The judge of stops, against a model that carries the stop out."""

import random
from collections import Counter

import pytest

from logctl.admin.changes.hidden_topics import HiddenTopics
from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.nodes.rolling import RollingFacts
from logctl.admin.nodes.stop_obstacles import is_worth_waiting, quorum_gap, unread_settings_gap, verdict_of
from logctl.admin.topics.min_isr import UNREADABLE
from logctl.client.connection.link import NotOffered
from logctl.common.errors import AccessDenied, OperationFailed

BROKERS = range(1, 7)


def some(rng, population, most):
    return frozenset(rng.sample(sorted(population), rng.randint(0, min(most, len(population)))))


def topic_of(name, replicas, isr):
    return Topic(name, b"", False, (Partition(0, isr[0] if isr else None, 0, replicas, isr, ()),))


def random_cluster(rng):
    """Return facts, and topics of one partition. Node 7 is no broker."""
    down = some(rng, BROKERS, 1)
    silent, topics = some(rng, {*BROKERS} - down, 1), {}
    for name in "abc"[: rng.randint(1, 3)]:
        replicas = tuple(rng.sample(BROKERS, rng.choice([1, 2, 3, 3, 4, 4])))
        out = down | some(rng, replicas, 1)
        topics[name] = topic_of(name, replicas, tuple(broker for broker in replicas if broker not in out))
    voters = frozenset(rng.sample(range(1, 8), rng.choice([1, 2, 3, 3, 5, 5])))
    minimum = {name: rng.choice([1, 1, 2, 2, 3]) for name in topics}
    return RollingFacts(1, minimum, voters, voters & (down | silent), down=down | {7}, silent=silent), topics


def is_writable(partition, minimum, members):
    return len(members) >= min(minimum, len(partition.replicas))


def test_the_verdict_agrees_with_the_stop():
    seen = Counter()
    for seed in range(3000):
        rng = random.Random(seed)
        facts, topics = random_cluster(rng)
        stopping = frozenset(rng.sample(range(1, 8), rng.choice([1, 1, 2, 3])))
        expected = {}
        for name, topic in topics.items():
            [partition], minimum = topic.partitions, facts.minimum[name]
            staying = {*partition.isr} - stopping - facts.silent
            is_touched = partition.isr and (stopping - facts.down) & {*partition.replicas}
            if is_touched and not is_writable(partition, minimum, staying):
                expected[name] = (
                    "wait" if is_writable(partition, minimum, {*partition.replicas} - stopping) else "never"
                )
        if len(facts.voters - stopping - facts.lagging_voters) <= len(facts.voters) / 2:
            expected["quorum"] = "wait" if len(facts.voters - stopping) > len(facts.voters) / 2 else "never"
        obstacles = facts.obstacles(stopping, topics)
        found = {name: obstacle.verdict for obstacle in obstacles for name in obstacle.partitions or ["quorum"]}
        assert found == expected, seed
        verdict = verdict_of(obstacles)
        assert verdict == min(expected.values(), default="safe"), seed
        assert is_worth_waiting(obstacles) == (verdict == "wait"), seed
        seen.update([verdict, *(obstacle.kind for obstacle in obstacles)])
    assert seen.keys() == {"safe", "wait", "never", "offline", "unwritable", "below-minimum", "no-majority"}


SOUND = RollingFacts(1, {"a": 2}, frozenset({1, 2, 3}))


@pytest.mark.parametrize(
    ("unseen", "waits"),
    [
        ({"minimum": {"a": UNREADABLE}}, False),
        ({"hidden": HiddenTopics({"secret": {1}}, listed_by={1, 2, 3})}, False),
        ({"hidden": HiddenTopics(is_complete=False)}, False),
        ({"gaps": (unread_settings_gap(["a"], is_lasting=True),)}, False),
        ({"gaps": (quorum_gap(NotOffered("no such API")),)}, False),
        ({"gaps": (quorum_gap(AccessDenied("denied")),)}, False),
        ({"gaps": (quorum_gap(OperationFailed("an election")),)}, True),
    ],
)
def test_what_is_unseen_is_unknown_unless_an_outage_is_known(unseen, waits):
    facts = SOUND._replace(**unseen)
    obstacles = facts.obstacles([1], {"a": topic_of("a", (1, 2, 3), (1, 2, 3))})
    assert (verdict_of(obstacles), is_worth_waiting(obstacles)) == ("unknown", waits)
    obstacles = facts.obstacles([1], {"a": topic_of("a", (1, 2, 3), (1,))})
    assert (verdict_of(obstacles), is_worth_waiting(obstacles)) == ("wait", True)


def test_a_replica_that_is_being_moved_away_is_worth_the_wait():
    moving = topic_of("a", (2, 1), (1,))
    assert verdict_of(SOUND.obstacles([1], {"a": moving})) == "never"
    assert verdict_of(SOUND.obstacles([1], {"a": moving._replace(leaving={0: (1,)})})) == "wait"
