"""Share groups in a shard: epochs, sessions, the assignor, and that replay equals the live state."""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from random import Random

import pytest
from support.fakes.groups import Stage, topic_id

from logctl.engine.broker.coordinators.result import RequestContext
from logctl.engine.broker.groups.assignors import MemberSubscription
from logctl.engine.broker.groups.share.assignor import assign_shared
from logctl.engine.broker.groups.share.rules import ShareGroupRules
from logctl.engine.broker.groups.share.settings import ShareGroupSettings
from logctl.engine.config.settings import Settings
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest
from logctl.wire.messages.share_group_heartbeat import ShareGroupHeartbeatRequest

CALLER = RequestContext("client", "/127.0.0.1", 1)


class ShareStage(Stage):
    @property
    def rules(self):
        return self.shard.rules(ShareGroupRules)

    def share_beat(self, member, epoch, topics=None):
        return self.do(self.rules.heartbeat, CALLER, ShareGroupHeartbeatRequest("g", member, epoch, None, topics))

    def initialize(self):
        offsets = self.do(self.rules.begin_initialization, "g").start_offsets
        self.do(self.rules.end_initialization, "g", {topic: frozenset(offsets[topic]) for topic in offsets})

    def refusal(self, *arguments):
        with pytest.raises(WireError) as raised:
            self.share_beat(*arguments)
        return raised.value.code


def test_epochs_and_the_assignment_interval():
    stage = ShareStage()
    assert stage.refusal("a", 1) == errors.GROUP_ID_NOT_FOUND
    stage.share_beat("a", 0, ["t"])
    stage.initialize()
    assert stage.share_beat("a", 2).member_epoch == 2
    stage.wait(1000)
    assigned = stage.share_beat("a", 2)
    assert assigned.member_epoch == 3
    assert stage.share_beat("a", 2, ["t"]) == assigned, "a lost response is repeated"
    assert {stage.refusal("a", 1), stage.refusal("a", 4)} == {errors.FENCED_MEMBER_EPOCH}
    assert {stage.refusal("b", 3), stage.refusal("b", -1)} == {errors.UNKNOWN_MEMBER_ID}
    written = len(stage.log)
    assert (stage.share_beat("a", 3).assignment, len(stage.log)) == (None, written)


def test_a_silent_member_is_removed_also_after_a_restart_and_the_empty_group_stays():
    stage = ShareStage(offsets_retention_ms=1)
    stage.share_beat("a", 0, ["t"])
    stage.restart()
    stage.wait(44_000)
    assert stage.shard.groups["g"].state == "Stable"
    stage.wait(1_000)
    stage.do(stage.shard.expire_offsets)
    assert stage.shard.groups["g"].state == "Empty"


def test_a_full_group_keeps_its_members():
    node = Settings({})
    stage = ShareStage(node_value=lambda name: 1 if name == "group.share.max.size" else node.value(name))
    stage.share_beat("a", 0, ["t"])
    assert stage.refusal("b", 0, ["t"]) == errors.GROUP_MAX_SIZE_REACHED
    assert stage.share_beat("a", 0, ["t"]).member_epoch == 2


def test_record_types_come_in_the_order_that_apache_replays():
    stage = ShareStage()
    stage.share_beat("a", 0, ["t"])
    stage.initialize()
    stage.share_beat("a", -1)
    stage.do(stage.shard.delete_group, "g")
    types = [key[1] if value is not None else -key[1] for key, value in stage.log]
    assert types == [10, 11, 13, 12, 14, 15, 15, -14, -13, -10, 11, 12, -12, -15, -11]


def test_configs_are_moved_within_the_bounds_of_the_node():
    configs = {"share.delivery.count.limit": "99", "share.record.lock.duration.ms": "1000"}
    settings = Stage(overrides=lambda group_id: configs).settings
    assert ShareGroupSettings.read(settings, "g") == ShareGroupSettings(15_000, 10)


def _random_step(stage, random):
    group, member = stage.shard.groups.get("g"), random.choice("abc")
    known = group.members.get(member) if group else None
    names = random.sample("tuv", random.randint(1, 2))
    consumer = ConsumerGroupHeartbeatRequest(
        "g", member, 0, rebalance_timeout_ms=1, subscribed_topic_names=names, topic_partitions=[]
    )

    def change_topics():
        stage.topics({name: 1 + ord(name) % 3 + stage.now_ms // 1_200_000 for name in names})
        stage.do(stage.shard.forget_topics, frozenset("tuv").difference(names))

    def delete():
        work = stage.do(stage.rules.begin_deletion, "g")
        if random.random() < 0.7:
            stage.do(stage.rules.end_deletion, "g", work.deletions)
            stage.do(stage.shard.delete_group, "g")

    steps = [
        lambda: stage.share_beat(member, 0, names),
        *[lambda: stage.share_beat(member, known.epoch if known else 1)] * 3,
        lambda: stage.share_beat(member, -1),
        lambda: stage.wait(random.choice((500, 2_000, 50_000))),
        stage.initialize,
        lambda: stage.do(stage.rules.begin_initialization, "g"),
        lambda: stage.do(stage.rules.begin_reset, "g", {topic_id(name): {0: 5} for name in stage.image.topics}),
        lambda: stage.do(stage.shard.consumer_heartbeat, CALLER, consumer),
        lambda: stage.do(stage.shard.delete_group, "g"),
        change_topics,
        delete,
        stage.restart,
    ]
    with suppress(WireError):
        random.choice(steps)()


@pytest.mark.parametrize("seed", range(12))
def test_replay_equals_the_live_state_and_only_initialized_partitions_are_assigned(seed):
    random, stage = Random(seed), ShareStage({"t": 1})
    for _ in range(150):
        _random_step(stage, random)
        group = stage.shard.groups.get("g")
        for member in group.members.values() if group and group.kind == "share" else ():
            for topic, numbers in member.assigned.items():
                initialized = group.inventory.initialized.get(topic)
                assert initialized is None or numbers <= initialized
    stage.check()


def _held(targets):
    return {
        (member, topic, number) for member, target in targets.items() for topic in target for number in target[topic]
    }


@pytest.mark.parametrize("seed", range(10))
def test_the_assignor_is_balanced_and_sticky(seed):
    random, targets = Random(seed), {}
    for _ in range(60):
        assignable = {topic: frozenset(range(random.randint(1, 5))) for topic in (b"t", b"u")}
        members = random.sample(range(30), random.randint(1, 30))

        def assign(previous, members=members, assignable=assignable):
            topics = frozenset(assignable)
            wishes = {str(name): MemberSubscription(topics, previous=previous.get(str(name), {})) for name in members}
            return assign_shared(wishes, assignable)

        targets = assign(targets)
        count = sum(map(len, assignable.values()))
        readers = Counter(entry[1:] for entry in _held(targets))
        loads = Counter(entry[0] for entry in _held(targets))
        assert (len(readers), set(readers.values())) == (count, {-(-len(members) // count)})
        assert len(loads) == len(members)
        assert max(loads.values()) - min(loads.values()) <= 1
        assert assign(targets) == targets


def test_a_new_member_takes_only_its_share():
    assignable, topics = {b"t": frozenset(range(12))}, frozenset([b"t"])
    before = assign_shared(dict.fromkeys("bcd", MemberSubscription(topics)), assignable)
    members = {name: MemberSubscription(topics, previous=before.get(name, {})) for name in "abcd"}
    assert len(_held(assign_shared(members, assignable)) - _held(before)) == 3


def test_members_with_different_topics_get_only_their_own():
    members = {"a": MemberSubscription(frozenset([b"t", b"u"])), "b": MemberSubscription(frozenset([b"t", b"v"]))}
    targets = assign_shared(members, {b"t": frozenset([0]), b"u": frozenset([0, 1])})
    assert _held(targets) == {("a", b"t", 0), ("b", b"t", 0), ("a", b"u", 0), ("a", b"u", 1)}
