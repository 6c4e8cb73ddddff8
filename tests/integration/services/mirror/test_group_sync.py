"""Positions, translation and groups on two real clusters. The tests write the positions in place of a copier."""

from contextlib import ExitStack

import pytest
from confluent_kafka import Consumer
from confluent_kafka import TopicPartition as KafkaPartition
from support.allowances import FIRST_ACL
from support.clients.live_groups import dead_member
from support.clusters.mirrors import PATIENCE_S, cluster_pair
from support.ports import free_port

from logctl.client.admin.offsets import OffsetAndMetadata, commit_offsets, fetch_offsets
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline, now_ms
from logctl.client.producing.producer import ProduceOptions
from logctl.client.producing.transactions import TransactionalProducer
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded
from logctl.services.mirror.model import names
from logctl.services.mirror.model.control import ControlWriter, MirrorPhase, create_state_topics
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_records import group_records
from logctl.services.mirror.model.group_sync import GroupActiveOnTarget, commit_groups, plan_groups
from logctl.services.mirror.model.instance_status import InstanceStatus, PartitionStatus, status_records
from logctl.services.mirror.model.mirror_maker_records import checkpoint_record
from logctl.services.mirror.model.offset_map import Accuracy, OffsetTranslator
from logctl.services.mirror.model.positions import PositionLog, PositionUpdate, read_positions
from logctl.services.mirror.model.progress import CopyPosition, OffsetRun, PartitionStop, StopCause
from logctl.services.mirror.server.group_follower import GroupFollower


def patience():
    return Deadline(PATIENCE_S)


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    authorizer = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true",
    }
    with cluster_pair(tmp_path_factory.mktemp("pair"), authorizer) as pair:
        yield pair


class Direction:
    """A mirror of one topic with one partition, and of the groups whose names begin with that of the topic."""

    def __init__(self, stack, pair, topic, aliases=("a", "b"), **fields):
        self.pair, self.topic, self.partition = pair, topic, (topic, 0)
        self.source, self.target = (stack.enter_context(side.cluster()) for side in pair)
        self.name = f"{topic}-{aliases[0]}"
        source_id = self.source.refresh(patience()).cluster_id
        self.definition = MirrorDefinition(
            self.name, "", source_id, *aliases, topics=(topic,), groups=(f"{topic}*",), **fields
        )
        self.copy = self.definition.target_topic(topic)
        create_state_topics(self.target, self.name, patience())
        ControlWriter(self.target, self.name).write_definition(self.definition, patience())
        self.follower = GroupFollower(self.source, self.target, self.definition)
        self.log = PositionLog()
        self.transactions = TransactionalProducer(
            self.target, self.name, ProduceOptions(timeout_s=PATIENCE_S), now_ms, 120_000
        )
        self.transactions.init(patience())

    def write(self, source_offset, target_offset, runs):
        ids = (
            cluster.refresh(patience(), [topic]).topics[0].topic_id
            for cluster, topic in ((self.source, self.topic), (self.target, self.copy))
        )
        update = CopyPosition(*ids, source_offset, target_offset), [OffsetRun(*run) for run in runs]
        topics = names.offsets_topic(self.name), names.positions_topic(self.name)
        chunks, positions = (self.transactions.topic(topic, patience()) for topic in topics)
        self.transactions.begin()
        offsets = []
        for record in self.log.prepare({self.partition: PositionUpdate(*update)}):
            chunks.add(record, 1, 0)
            chunks.flush()
            offsets.append(chunks.tally.offsets[0][1])
        for record in self.log.position_records(offsets):
            positions.add(record, 1, 0)
        self.transactions.flush()

    def store(self, source_offset, target_offset, *runs):
        self.write(source_offset, target_offset, runs)
        self.transactions.commit()
        self.log.committed()
        self.log = PositionLog.load(self.target, self.name, [self.partition], patience())

    def follow(self):
        assert self.follower.run_once(patience()) == []

    def plan(self, *, has_source=True):
        plan = plan_groups(self.source if has_source else None, self.target, self.definition, patience())
        assert plan.failures == {}
        return plan

    def outcomes(self, **options):
        return [(one.verdict.value, one.translation) for one in self.plan(**options).translations]

    def fail_over(self, *, is_source_lost=False):
        ControlWriter(self.target, self.name).write_phase(MirrorPhase(now_ms(), is_source_lost), patience())
        plan = self.plan(has_source=not is_source_lost)
        assert commit_groups(self.target, self.definition, plan, patience()) == {}


def commit(cluster, group, topic, offset, metadata=""):
    failures = {}
    offsets = {group: {(topic, 0): OffsetAndMetadata(offset, metadata)}}
    assert (commit_offsets(cluster, offsets, failures, patience()), failures) == (set(), {})


def committed(cluster, group, topic):
    found = fetch_offsets(cluster, [group], {}, patience())[group].get((topic, 0))
    return None if found is None else found.offset


@pytest.fixture
def stack():
    with ExitStack() as stack:
        yield stack


@pytest.fixture
def mirror_of(pair, stack):
    """Source offsets 0 to 9 and 20 to 29 are at 0 to 19 on the target, whose log ends at 40."""

    def make(topic, **fields):
        mirror = Direction(stack, pair, topic, **fields)
        for side, name in (pair.source, topic), (pair.target, mirror.copy):
            side.create(name)
            side.fill(name, 40)
        mirror.store(30, 20, (0, 0, 10), (20, 10, 10))
        return mirror

    return make


def test_only_committed_positions_count_and_old_offsets_are_found_in_chunks(mirror_of):
    mirror = mirror_of("deep")
    for start in range(0, 700, 70):
        runs = [(30 + 2 * n, 20 + n, 1) for n in range(start, start + 70)]
        mirror.store(runs[-1][0] + 1, runs[-1][1] + 1, *runs)
    mirror.write(9000, 9000, [(2000 + 2 * n, 2000 + n, 1) for n in range(70)])
    with pytest.raises(DeadlineExceeded, match=r"__mirror\.deep-a\.positions"):
        PositionLog.load(mirror.target, mirror.name, [mirror.partition], Deadline(0.3))
    assert read_positions(mirror.target, mirror.name, patience())[mirror.partition].source_offset == 1429
    mirror.transactions.abort()
    translator = OffsetTranslator(mirror.target, mirror.name)
    translator.refresh(patience(), settled=True)
    found = [translator.translate(mirror.partition, offset).offset for offset in (3, 15, 31, 1428, 2000)]
    assert found == [3, 10, 21, 719, 720]
    assert translator.translate_back(mirror.partition, 21) == (32, Accuracy.EXACT)
    assert sum(run.length for run in translator.runs(mirror.partition, 25)) == 705
    assert translator.translate(("deep", 1), 0) is None


def test_a_group_follows_forward_and_back_with_its_metadata_but_without_its_epoch(mirror_of, pair):
    mirror = mirror_of("follow")
    ours, theirs = (Consumer({"bootstrap.servers": side.address, "group.id": "follow"}) for side in pair)
    for offset, expected in (25, 15), (12, 10), (35, 20):
        ours.commit(offsets=[KafkaPartition("follow", 0, offset, f"at {offset}", 0)], asynchronous=False)
        mirror.follow()
        [found] = theirs.committed([KafkaPartition("follow", 0)], PATIENCE_S)
        assert (found.offset, found.metadata, found.leader_epoch) == (expected, f"at {offset}", None)
    ours.close()
    theirs.close()
    assert mirror.outcomes() == [("in_sync", (20, Accuracy.AHEAD))]
    mirror.follow()
    checkpoints = [one[2:4] for one in pair.target.records("a.checkpoints.internal")[0] if b"follow" in one.key]
    metadata = mirror.follower.plan.translations[0].metadata  # this client appends a zero byte
    assert len(checkpoints) == 3
    assert checkpoints[-1] == checkpoint_record("follow", "follow", 0, 35, 20, metadata)[:2]
    assert pair.target.records("heartbeats")
    assert pair.target.records("a.heartbeats")
    assert "heartbeats" not in pair.source.topics()


def test_groups_that_run_or_have_run_on_the_target_are_not_moved(mirror_of, pair):
    mirror = mirror_of("kept")
    groups = "kept-active", "kept-late", "kept-ran", "kept-raced"
    for group in groups:
        commit(mirror.source, group, "kept", 2)
    mirror.follow()
    for group in groups:
        commit(mirror.source, group, "kept", 25)
    dead_member(pair.target.address, "kept-active", "kept")
    commit(mirror.target, "kept-ran", "kept", 5)
    plan = mirror.plan()
    assert [one.verdict.value for one in plan.translations] == ["active_on_target", "move", "move", "foreign_offset"]
    dead_member(pair.target.address, "kept-late", "kept")
    commit(mirror.target, "kept-raced", "kept", 6)
    failures = commit_groups(mirror.target, mirror.definition, plan, patience())
    assert isinstance(failures["group kept-late"], GroupActiveOnTarget)
    assert "offset committed by another client" in failures["group kept-raced"].message
    mirror.follow()
    assert [committed(mirror.target, group, "kept") for group in groups] == [2, 2, 5, 6]


def test_without_the_source_the_last_offsets_are_translated_further(mirror_of):
    mirror = mirror_of("away")
    commit(mirror.source, "away", "away", 35)
    mirror.follow()
    before_ms = now_ms()
    mirror.follow()
    mirror.store(40, 31, (30, 21, 10))
    [stored] = mirror.plan(has_source=False).translations
    assert (stored.source_offset, stored.source_state) == (35, None)
    assert stored.read_ms >= before_ms
    with Client(parse_addresses(f"127.0.0.1:{free_port()}"), "test") as client:
        [problem] = GroupFollower(Cluster(client), mirror.target, mirror.definition).run_once(patience())
    assert "the consumer groups of the source cluster cannot be read" in problem.problem
    assert committed(mirror.target, "away", "away") == 26


def test_nothing_is_moved_after_a_failover_or_by_an_instance_that_does_not_lead(mirror_of):
    mirror = mirror_of("ended")
    commit(mirror.source, "ended", "ended", 3)
    leads = iter([True, True])
    follower = GroupFollower(mirror.source, mirror.target, mirror.definition, lambda: next(leads, False))
    assert follower.run_once(patience()) == []
    assert committed(mirror.target, "ended", "ended") is None
    mirror.fail_over()
    commit(mirror.source, "ended", "ended", 5)
    mirror.follow()
    assert committed(mirror.target, "ended", "ended") == 3


def test_offsets_of_another_topic_with_the_same_name_are_not_translated(mirror_of, pair):
    mirror = mirror_of("again")
    commit(mirror.source, "again", "again", 25)
    mirror.follow()
    pair.source.logctl("topic", "delete", "again", "--yes", "--force")
    pair.source.create("again")
    mirror.store(10, 30, (0, 20, 10))
    assert mirror.outcomes(has_source=False) == [("not_translated", None)]
    commit(mirror.source, "again", "again", 5)
    assert mirror.outcomes() == [("move", (25, Accuracy.EXACT))]
    pair.source.logctl("topic", "delete", "again", "--yes", "--force")
    pair.source.create("again")
    commit(mirror.source, "again", "again", 5)
    assert mirror.outcomes() == [("not_translated", None)]


def test_an_offset_is_kept_within_the_log_of_the_target(mirror_of, pair):
    mirror = mirror_of("trimmed")
    commit(mirror.source, "trimmed", "trimmed", 3)
    pair.target.admin.delete_before("trimmed", 0, 8)
    assert mirror.outcomes() == [("move", (8, Accuracy.BEFORE_MAP))]
    mirror.follow()
    listed = pair.target.logctl("mirror", "groups", mirror.name, "--from", pair.source.address).out
    assert listed.split()[-1] == "inexact"


def test_a_deleted_group_is_forgotten_when_the_target_has_lost_it_too(mirror_of, pair):
    mirror = mirror_of("gone")
    commit(mirror.source, "gone", "gone", 3)
    mirror.follow()
    pair.source.logctl("group", "delete", "gone", "--yes")
    mirror.follow()
    assert mirror.outcomes(has_source=False) == []
    commit(mirror.source, "gone", "gone", 4)
    assert mirror.outcomes() == [("move", (4, Accuracy.EXACT))]
    for side in pair:
        side.logctl("group", "delete", "gone", "--yes")
    mirror.follow()
    assert group_records(pair.target.control(mirror.name)) == {}


def test_unchanged_offsets_are_committed_again_before_they_expire(mirror_of, pair):
    mirror, clock = mirror_of("renew"), [0.0]
    follower = GroupFollower(mirror.source, mirror.target, mirror.definition, clock=lambda: clock[0])
    commit(mirror.source, "renew", "renew", 3)
    commits = []
    for clock[0] in 0.0, 500.0, 700.0:
        assert follower.run_once(patience()) == []
        commits.append(sum(one.key.count(b"renew") == 2 for one in pair.target.records("__consumer_offsets")[0]))
    assert commits == [1, 1, 2]


def test_more_groups_than_one_request_takes(mirror_of):
    mirror = mirror_of("many")
    offsets = {f"many-{number}": {("many", 0): OffsetAndMetadata(20 + number % 10)} for number in range(510)}
    commit_offsets(mirror.source, offsets, {}, patience())
    mirror.follow()
    moved = fetch_offsets(mirror.target, list(offsets), {}, patience())
    assert [moved[group]["many", 0].offset for group in offsets] == [10 + number % 10 for number in range(510)]


@pytest.mark.parametrize("is_source_lost", [False, True])
def test_the_failback_replaces_the_offsets_that_groups_left_behind(mirror_of, pair, stack, is_source_lost):
    topic = f"back{is_source_lost}"
    forward = mirror_of(topic)
    old, new, later = groups = [f"{topic}-{name}" for name in ("1-old", "2-new", "3-later")]
    for group in groups:
        commit(forward.source, group, topic, 22)
    forward.follow()
    forward.fail_over(is_source_lost=is_source_lost)
    commit(forward.source, later, topic, 24)
    for group, offset in (old, 15), (new, 23), (later, 23):
        commit(forward.target, group, topic, offset)
    back = Direction(stack, pair.back, topic, ("b", "a"), reverses=forward.name)
    back.store(26, 35, (21, 30, 5))
    back.follow()
    assert [committed(back.target, group, topic) for group in groups] == [25, 32, 32 if is_source_lost else 24]
    assert back.outcomes(has_source=False)[0] == ("in_sync", (25, Accuracy.EXACT))


def test_a_second_migration_translates_through_the_first_map_or_does_not_move_the_group(mirror_of, pair, stack):
    first = mirror_of("twice")
    commit(first.source, "twice", "twice", 22)
    first.fail_over()
    back = Direction(stack, pair.back, "twice", ("b", "a"), reverses=first.name)
    back.store(26, 35, (21, 30, 5))
    back.fail_over()
    commit(first.source, "twice", "twice", 25)
    second = Direction(stack, pair, "twice", ("c", "b"), reverses=back.name)
    second.store(38, 29, (36, 27, 2))
    second.follow()
    assert second.outcomes() == [("in_sync", (15, Accuracy.EXACT))]
    pair.target.logctl("mirror", "delete", first.name, "--yes")
    assert second.outcomes() == [("in_sync", (15, Accuracy.EXACT))]
    commit(first.source, "twice", "twice", 26)
    second.follow()
    assert second.outcomes() == [("not_translated", None)]
    pair.source.logctl("mirror", "delete", back.name, "--yes")
    assert second.outcomes() == [("not_translated", None)]
    assert committed(second.target, "twice", "twice") == 15


def test_with_prefixes_offsets_on_the_copy_return_to_the_original_without_an_echo(mirror_of, pair, stack):
    forward = mirror_of("both", has_prefix=True)
    back = Direction(stack, pair.back, "both", ("b", "a"), has_prefix=True)
    commit(forward.source, "both", "both", 35)
    forward.follow()
    assert committed(forward.target, "both", "a.both") == 20
    assert back.outcomes() == []
    commit(forward.source, "both", "both", 22)
    forward.follow()
    commit(forward.target, "both", "a.both", 17)
    for mirror in back, forward:
        mirror.follow()
    assert (committed(forward.source, "both", "both"), committed(forward.target, "both", "a.both")) == (27, 17)
    commit(forward.source, "both", "both", 29)
    for mirror in forward, back:
        mirror.follow()
    assert committed(forward.source, "both", "both") == 29


class BothDirections:
    """A group reads a topic on a, or its copy on b. Offsets 20 to 29 on a are 10 to 19 on b."""

    def __init__(self, mirror_of, pair, stack, topic):
        self.forward = forward = mirror_of(topic, aliases=(f"a-{topic}", f"b-{topic}"), has_prefix=True)
        self.back = Direction(stack, pair.back, topic, (f"b-{topic}", f"a-{topic}"), has_prefix=True)
        self.places = {"a": (forward.source, topic, topic), "b": (forward.target, topic, forward.copy)}

    def after(self, **offsets):
        """The offsets on a and b, after these commits and two rounds of each mirror."""
        for side, offset in offsets.items():
            commit(*self.places[side], offset)
        for mirror in (self.back, self.forward) * 2:
            mirror.follow()
        return tuple(committed(*place) for place in self.places.values())

    def reported(self):
        return [problem.problem for mirror in (self.forward, self.back) for problem in mirror.follower.unmoved]


def test_with_prefixes_a_group_moves_back_and_forth_and_keeps_its_resets(mirror_of, pair, stack):
    both = BothDirections(mirror_of, pair, stack, "forth")
    for offset in range(21, 27, 2):
        assert both.after(a=offset) == (offset, offset - 10)
        assert both.after(b=offset - 9) == (offset + 1, offset - 9)
    assert both.after(a=27, b=18) == (28, 18)
    assert both.reported() == []
    assert both.after(a=27) == (27, 18)
    assert both.reported() == [
        "group forth is not moved to the target cluster: "
        "the committed offsets on the target cluster were written by a client other than this mirror"
    ]
    assert both.after(a=29) == (29, 19)
    assert both.after(a=3) == (3, 3)
    assert both.after(a=1, b=5) == (1, 5)


def test_with_prefixes_unrelated_groups_of_one_name_keep_their_offsets(mirror_of, pair, stack):
    assert BothDirections(mirror_of, pair, stack, "twins").after(a=3, b=4) == (3, 4)


def test_the_mirror_recognises_its_offsets_in_a_topic_that_was_left_out_for_a_while(mirror_of):
    mirror = mirror_of("pause")
    commit(mirror.source, "pause", "pause", 2)
    mirror.follow()
    without = mirror.definition._replace(excluded_topics=("pause",))
    assert GroupFollower(mirror.source, mirror.target, without).run_once(patience()) == []
    commit(mirror.source, "pause", "pause", 6)
    mirror.follow()
    assert committed(mirror.target, "pause", "pause") == 6


def test_no_offset_is_committed_before_the_first_record_is_copied(pair, stack):
    mirror = Direction(stack, pair, "first")
    for side in pair:
        side.create("first")
    commit(mirror.source, "first", "first", 0)
    assert mirror.outcomes() == [("move", (0, Accuracy.EXACT))]
    pair.source.fill("first", 3)
    commit(mirror.source, "first", "first", 2)
    assert mirror.outcomes() == [("not_translated", None)]
    mirror.store(0, 0)
    assert mirror.outcomes() == [("not_translated", None)]
    commit(mirror.source, "first", "first", 0)
    stopped = {mirror.partition: PartitionStatus(stop=PartitionStop(StopCause.FOREIGN_RECORDS, "", ""))}
    entries = status_records(InstanceStatus("one", now_ms(), partitions=stopped))
    ControlWriter(mirror.target, mirror.name).write(list(entries.items()), patience())
    assert mirror.outcomes() == [("not_translated", None)]


@pytest.mark.parametrize(("side", "right"), [("source", "Describe"), ("target", "Read")])
def test_denied_groups_are_one_problem_with_the_side_and_the_right(mirror_of, pair, side, right):
    topic = f"denied-{side}"
    mirror = mirror_of(topic)
    for group in f"{topic}-1", f"{topic}-2":
        commit(mirror.source, group, topic, 2)
    mirror.follow()
    for group in f"{topic}-1", f"{topic}-2":
        grant = "acl", "grant", FIRST_ACL, "--principal", "User:other", "--operation", "read", "--group", group, "--yes"
        getattr(pair, side).logctl(*grant)
    [problem] = mirror.follower.run_once(patience())
    assert problem.problem == f"the {side} cluster denies access to groups {topic}-1, {topic}-2"
    assert f"grant {right} on" in problem.advice
    without = mirror.definition._replace(excluded_groups=(f"{topic}-*",))
    assert GroupFollower(mirror.source, mirror.target, without).run_once(patience()) == []
