"""The refusals, risks and warnings of topic changes, at their boundaries and with several topics that differ."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes.assessed import judged, warnings_of
from support.fakes.fixed_results import fix_results, setting
from unit.admin.topics.test_topic_plans import snapshot, topic
from unit.admin.topics.test_trim_plans import snapshot as logs

from logctl.admin.changes.operation import Risk
from logctl.admin.changes.snapshot import Partition, SnapshotRequest, merged
from logctl.admin.configs.changes import Append, ChangeSettings, Subtract
from logctl.admin.configs.losses import bytes_awaiting_writes, deleted_bytes
from logctl.admin.effects import elections, topics
from logctl.admin.partitions.elections import Elect, ElectionType
from logctl.admin.topics import changes, min_isr, recreation, repeated_creation, tier_metadata
from logctl.admin.topics.alter import AlterTopic
from logctl.admin.topics.changes import CombinedOperation, CreateTopic, DeleteTopics
from logctl.admin.topics.delete_records import Trim, cut_of
from logctl.admin.topics.growth import AddPartitions
from logctl.admin.topics.trim_policy import CompactedTopic
from logctl.client.admin.configs import ALL_BROKERS, Entity, Layer
from logctl.client.admin.topics import TopicCreation
from logctl.client.deadline import Deadline
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed, StalePlan, Unreachable, UsageError

SAFE, DISRUPTIVE, DESTRUCTIVE = Risk
A, B, BROKER = Entity("topic", "a"), Entity("topic", "b"), Entity("broker", "1")
MS, BYTES, POLICY, TIERED = "retention.ms", "retention.bytes", "cleanup.policy", "remote.storage.enable"
MIN_ISR, RATE = "min.insync.replicas", "follower.replication.throttled.rate"


@pytest.mark.parametrize(
    ("entity", "before", "edits", "risk", "undo_risk"),
    [
        (A, {MS: "100"}, {MS: "99"}, DESTRUCTIVE, SAFE),
        (A, {MS: "100"}, {MS: "101"}, SAFE, DESTRUCTIVE),
        (A, {MS: "-1"}, {BYTES: "0"}, DESTRUCTIVE, SAFE),
        (A, {MS: "100", BYTES: "100"}, {MS: "101", BYTES: "99"}, DESTRUCTIVE, DESTRUCTIVE),
        (A, {MS: "100"}, {"segment.ms": "1"}, SAFE, SAFE),
        (A, {POLICY: "compact,delete"}, {MS: "1"}, DESTRUCTIVE, SAFE),
        (A, {POLICY: "compact,delete"}, {POLICY: Subtract(("delete",))}, SAFE, DESTRUCTIVE),
        (A, {POLICY: "delete"}, {POLICY: Append(("compact",))}, DESTRUCTIVE, SAFE),
        (A, {POLICY: "compact"}, {POLICY: None}, DESTRUCTIVE, DESTRUCTIVE),
        (A, {POLICY: "compact", MS: "-1", BYTES: "9"}, {POLICY: "compact, delete"}, DESTRUCTIVE, SAFE),
        (A, {TIERED: "true"}, {TIERED: "false"}, DESTRUCTIVE, SAFE),
        (A, {TIERED: " TRUE"}, {TIERED: None}, DESTRUCTIVE, SAFE),
        (A, {TIERED: "true"}, {"segment.ms": "1"}, SAFE, SAFE),
        (A, {}, {TIERED: "true"}, SAFE, DESTRUCTIVE),
        (ALL_BROKERS, {}, {f"log.{BYTES}": "9"}, DESTRUCTIVE, SAFE),
        (BROKER, {}, {f"log.{POLICY}": "compact,delete"}, DESTRUCTIVE, SAFE),
        (BROKER, {"log.retention.hours": "1"}, {f"log.{MS}": "3599999"}, DESTRUCTIVE, SAFE),
        (BROKER, {"log.retention.hours": "1"}, {f"log.{MS}": "3600000"}, SAFE, SAFE),
        (BROKER, {"log.retention.hours": "-1"}, {f"log.{MS}": "9999999999"}, DESTRUCTIVE, SAFE),
        (BROKER, {"log.retention.hours": "1", "log.retention.minutes": "1"}, {f"log.{MS}": "60000"}, SAFE, SAFE),
        (BROKER, {RATE: "1023"}, {RATE: "1024"}, SAFE, DISRUPTIVE),
        (BROKER, {}, {RATE: "0"}, DISRUPTIVE, SAFE),
        (BROKER, {}, {"log.cleaner.io.max.bytes.per.second": "1.5"}, DISRUPTIVE, SAFE),
        (BROKER, {}, {RATE: "1", f"log.{MS}": "1"}, DESTRUCTIVE, SAFE),
    ],
)
def test_a_setting_and_its_undo_each_have_their_risk(entity, before, edits, risk, undo_risk):
    unset = {f"log.{MS}": None} if entity == BROKER else {}
    seen = snapshot(settings={entity: [setting(*item) for item in (unset | before).items()]})
    [step] = judged(ChangeSettings(entity, edits), seen).steps
    assert (step.risk, step.undo.risk) == (risk, undo_risk)
    assert step.undo.arguments["changes"] == {name: before.get(name) for name in edits}


@pytest.mark.parametrize(("own", "risk"), [("3600000", SAFE), ("3600001", DESTRUCTIVE)])
def test_an_unset_retention_falls_to_the_nearest_layer_in_its_unit(own, risk):
    layers = Layer(MS, own, "topic"), Layer("log.retention.hours", "1", "broker"), Layer(MS, "-1", "default")
    seen = snapshot(settings={A: [setting(MS, own)._replace(layers=layers)]})
    assert judged(ChangeSettings(A, {MS: None}), seen).risk is risk


@pytest.mark.parametrize(("first", "second"), [(A, B), (B, A)])
def test_a_change_of_several_topics_has_the_highest_risk(first, second):
    seen = snapshot(settings={A: [setting(MS, "1")], B: [setting(MS, "9")]})
    plan = judged(ChangeSettings(first, {MS: "5"}, (second,)), seen)
    [step], [warning] = plan.steps, warnings_of(plan)
    assert (step.risk, step.undo.risk, step.about) == (DESTRUCTIVE, DESTRUCTIVE, (first, second))
    assert "topic b" in warning


def test_one_hidden_value_leaves_the_whole_step_without_undo():
    seen = snapshot(settings={A: [setting("x", "1")], B: [setting("x", "1")._replace(sensitive=True, value=None)]})
    assert ChangeSettings(A, {"x": "2", "y": "2"}, (B,)).plan(seen).steps[0].undo is None


@pytest.mark.parametrize(("size", "deleted", "awaiting"), [(10, 0, 0), (11, 11, 11), (50, 50, 50), (51, 41, 0)])
def test_a_size_limit_deletes_a_single_segment_whole(size, deleted, awaiting):
    assert (deleted_bytes(size, 10, 50), bytes_awaiting_writes(size, 10, 50)) == (deleted, awaiting)


@pytest.mark.parametrize(
    ("configs", "warnings"),
    [
        ({MS: "3599999"}, 1),
        ({BYTES: "1023", MS: "-1"}, 1),
        ({MS: "3600000", BYTES: "1024"}, 0),
        ({MS: "0", POLICY: "compact,delete"}, 1),
        ({MS: "0", POLICY: "compact"}, 0),
        ({TIERED: "true", "local.retention.bytes": "9", "segment.bytes": "10"}, 1),
        ({TIERED: "true", "local.retention.bytes": "10", "segment.bytes": "10"}, 0),
        ({TIERED: "false", "local.retention.bytes": "9", "segment.bytes": "10"}, 0),
    ],
)
def test_a_new_topic_with_a_suspect_limit_has_a_warning(configs, warnings):
    both = CombinedOperation("create", (CreateTopic("a"), CreateTopic("b", configs=configs)))
    assert len(warnings_of(judged(both, snapshot()))) == warnings


def test_an_accepted_existing_topic_has_a_warning_for_each_difference():
    plan = judged(CreateTopic("a", 2, 3, {MS: "1", BYTES: "2"}, if_not_exists=True), snapshot(topic("a", 1, {MS: "1"})))
    assert (plan.steps, len(warnings_of(plan))) == ((), 3)


@pytest.mark.parametrize(
    "operation",
    [
        CreateTopic("a", 0),
        CreateTopic("a", 1, 0),
        CreateTopic("a", 1, assignment=((1,),)),
        CreateTopic("a", None, 1, assignment=((1,),)),
        CombinedOperation("create", (CreateTopic("a"), CreateTopic("b c"))),
        AlterTopic("a", settings={MS: "1"}, start_groups="all"),
        ChangeSettings(A, {POLICY: Subtract(())}),
        Elect(ElectionType.UNCLEAN, {}),
    ],
)
def test_wrong_arguments_are_refused(operation):
    with pytest.raises(UsageError):
        operation.check()


@pytest.mark.parametrize(
    "operation",
    [
        CreateTopic("b"),
        AddPartitions("b", 2),
        DeleteTopics(("a", "b"), if_exists=True),
        ChangeSettings(A, {MS: "1"}, (B,)),
        Elect(ElectionType.UNCLEAN, {"a": None, "b": None}),
    ],
)
def test_an_unreadable_topic_does_not_count_as_absent(operation):
    with pytest.raises(AccessDenied):
        operation.plan(snapshot(topic("a"))._replace(failures={"b": AccessDenied("denied")}))


def test_combined_operations_read_what_any_of_them_needs():
    assert merged([SnapshotRequest(("a",)), SnapshotRequest(None, True, True)]) == SnapshotRequest(None, True, True)


@pytest.mark.parametrize("name", ["__consumer_offsets", "__transaction_state", "__share_group_state"])
def test_a_topic_of_coordinators_cannot_grow_on_logctl_nodes(name):
    with pytest.raises(OperationFailed, match="coordinators"):
        AddPartitions(name, 2).plan(snapshot(topic(name))._replace(fixes_coordinator_topics=True))


@pytest.mark.parametrize(("given", "groups"), [(None, "all"), ("none", "none")])
def test_an_alteration_keeps_all_warnings_and_starts_groups_in_new_partitions_only(given, groups):
    seen = snapshot(topic("a", 2)._replace(leaving={1: (2,)}), settings={A: [setting(MS, "9")]})
    plan = judged(AlterTopic("a", 3, ((1,),), {MS: "1"}, given), seen)
    assert plan.steps[0].arguments == {"name": "a", "total": 3, "assignment": [[1]], "first": 2, "start_groups": groups}
    assert ([step.risk for step in plan.steps], len(warnings_of(plan))) == ([DISRUPTIVE, DESTRUCTIVE], 2)


@pytest.mark.parametrize("operation", [DeleteTopics(("a",)), DeleteTopics((), regex="a|__a")])
def test_a_deletion_takes_whole_names_and_records_the_topic_id(operation):
    plan = judged(operation, snapshot(*map(topic, ["a", "ab", "ba", "A", "__a"])))
    [step], [change] = plan.steps, plan.changes
    assert (step.risk, step.arguments) == (DESTRUCTIVE, {"name": "a", "id": change.before["id"]})


def test_one_absent_topic_refuses_the_whole_deletion():
    with pytest.raises(OperationFailed, match="b does not exist"):
        DeleteTopics(("a", "b")).plan(snapshot(topic("a")))


def test_a_deletion_spares_a_new_topic_of_the_same_name():
    session = Mock(cluster=SimpleNamespace(topic_ids={"a": topic("new").topic_id}))
    with pytest.raises(StalePlan):
        changes.delete(session, {"name": "a", "id": topic("a").id_text}, False)


def test_a_deleted_topic_that_exists_again_is_reported(monkeypatch):
    plan = DeleteTopics(("a", "b")).plan(snapshot(topic("a"), topic("b")))
    fix_results(monkeypatch, recreation, observe_topics=snapshot(topic("a"), topic("new")._replace(name="b")))
    [event] = recreation.check_deleted_topics(plan, Mock())
    assert event.consequence.fields == {"topic": "b"}


@pytest.mark.parametrize("dry", [False, True])
@pytest.mark.parametrize("state", ["copying", "finished", "deleting"])
def test_remote_metadata_with_any_segment_cannot_be_deleted(monkeypatch, state, dry):
    segments = SimpleNamespace(**{"copying": [], "finished": [], "deleting": [], state: ["segment"]})
    fix_results(monkeypatch, tier_metadata, MetadataFollower=Mock(catalogue={0: segments}))
    [error] = changes.delete(Mock(), {"name": "__remote_log_metadata"}, dry).values()
    assert "still lists 1 remote segment" in error.message


@pytest.mark.parametrize(
    ("found", "outcome"),
    [
        (topic("a", 1, {MS: "1"}), type(None)),
        (topic("a", 2, {MS: "1"}), OperationFailed),
        (topic("a", 1, {MS: "1"}, replicas=2), OperationFailed),
        (topic("a", 1, {MS: "2"}), OperationFailed),
        (topic("a", 1, {MS: "1", BYTES: "1"}), OperationFailed),
        (topic("a", 1, None), DeadlineExceeded),
    ],
)
def test_a_repeated_creation_claims_only_an_identical_topic(monkeypatch, found, outcome):
    fix_results(monkeypatch, repeated_creation, observe_topics=snapshot(found))
    creation = TopicCreation("a", 1, 1, {MS: "1"})
    [error] = repeated_creation.settle_creation(None, creation, OperationFailed("exists"), Deadline(9)).values()
    assert type(error) is outcome


def test_a_trim_changes_only_the_policies_that_it_needs_or_has_left_open():
    compacted = {name: CompactedTopic(name, {MS: name}, name == "d") for name in "bcd"}
    cuts = {("a", 0): 6, ("b", 0): 6, ("c", 0): 5, ("d", 0): 5}
    plain, trim, *restores = judged(Trim(cuts, compacted), logs(**{f"{name}_0": (5, 9, 1) for name in "abcd"})).steps
    assert plain.arguments == {"cuts": [["a", 0, 6]]}
    assert (trim.risk, trim.arguments) == (DESTRUCTIVE, {"cuts": [["b", 0, 6]], "own_settings": {MS: "b"}})
    assert [step.arguments["own"] for step in restores] == [{MS: "b"}, {MS: "d"}]


def test_emptying_many_partitions_keeps_the_warning():
    plan = judged(Trim({("a", n): 9 for n in range(6)}), logs(**{f"a_{n}": (5, 9, 1) for n in range(6)}))
    assert warnings_of(plan) == ("every record of 6 partitions will be deleted",)


def test_no_offset_is_taken_for_the_end_of_the_log():
    assert cut_of(0, None) == cut_of(1, None)._replace(value=0)
    with pytest.raises(UsageError):
        cut_of(-1, None)


def leaderless(*partitions):
    return snapshot(topic("a")._replace(partitions=partitions))._replace(brokers={1: None})


def test_a_replica_on_a_failed_disk_is_no_candidate():
    with pytest.raises(OperationFailed, match="no replica"):
        Elect(ElectionType.UNCLEAN).plan(leaderless(Partition(0, None, 0, (1, 2), (2,), (1,))))


@pytest.mark.parametrize(("isr", "elr", "stopped"), [((2,), None, [2]), ((), (3,), [3]), ((), (), [2, 3])])
def test_an_unclean_election_names_the_brokers_with_all_records(monkeypatch, isr, elr, stopped):
    seen = leaderless(Partition(0, None, 0, (1, 2, 3), isr, (), elr), Partition(1, None, 0, (1, 4), (4,), ()))
    fix_results(monkeypatch, elections, topics_of=(seen.topics, {}))
    session = Mock(cluster=Mock(refresh=lambda *_: seen, offers=lambda _: False))
    [row] = elections.unclean_election_consequences(Elect(ElectionType.UNCLEAN, {"a": (0,)}).plan(seen), session)
    assert (row.severity.name, row.fields) == ("WARNING", {"partitions": ["a:0"], "stopped_brokers": stopped})


def test_an_unknown_min_isr_is_never_the_default(monkeypatch):
    missing = {Entity("topic", "c"): AccessDenied("denied"), Entity("topic", "d"): OperationFailed("deleted")}
    described = Mock(answers={A: [setting(MIN_ISR, None, "2")], B: [setting(MIN_ISR)]}, missing=missing)
    fix_results(monkeypatch, min_isr, describe_each=described)
    assert min_isr.min_isr_for_checks(None, "abcd", None) == {"a": 2, "b": -1, "c": -1}
    for error in (Unreachable, DeadlineExceeded):
        missing[B] = error("silent")
        with pytest.raises(error):
            min_isr.min_isr_for_checks(None, "abcd", None)


def changed(name, default=None, factor=1, **pairs):
    """Return the assessed plan that changes one setting: each topic has its old and its new value."""
    settings = {Entity("topic", key): [setting(name, old, default)] for key, (old, _) in pairs.items()}
    seen = snapshot(*(topic(key, replicas=factor) for key in pairs), settings=settings)
    edits = (ChangeSettings(Entity("topic", key), {name: new}) for key, (_, new) in pairs.items())
    return judged(CombinedOperation("change", tuple(edits)), seen)


def test_a_planned_min_isr_is_the_new_value():
    assert min_isr.planned_min_isr(changed(MIN_ISR, a=("1", "2"), b=("3", None)).changes) == {"a": 2}


@pytest.mark.parametrize(
    ("factor", "minimum", "severity", "text"),
    [
        (1, "1", "NOTE", "offline"),
        (3, "2", "NOTE", "1 broker may fail"),
        (2, "2", "WARNING", "blocks writes"),
        (2, None, "WARNING", "blocks writes"),
        (2, "3", "WARNING", "refuses all writes"),
    ],
)
def test_a_min_isr_without_a_spare_replica_is_a_warning(monkeypatch, factor, minimum, severity, text):
    defaults = snapshot(settings={BROKER: [setting(MIN_ISR, "2")]})
    fix_results(monkeypatch, topics, description_of=Mock(topic_setting=lambda _: Mock(obstacle="")))
    creation = judged(CreateTopic("a", 1, factor, {MIN_ISR: minimum} if minimum else {}), defaults)
    for plan in (creation, changed(MIN_ISR, "2", factor, a=("9", minimum))):
        [row] = topics.write_tolerance_consequences(plan, Mock(cluster=Mock(brokers=[1, 2, 3])))
        assert (row.severity.name, text in row.message) == (severity, True)


@pytest.mark.parametrize("name", ["max.message.bytes", "segment.bytes"])
@pytest.mark.parametrize("limit", ["10", None])
@pytest.mark.parametrize(
    ("largest", "kind"), [({"a": 10}, "batches-fit"), ({"a": 11}, "batches-refused"), ({}, "unknown")]
)
def test_a_lower_batch_limit_is_compared_with_recent_batches(monkeypatch, name, limit, largest, kind):
    monkeypatch.setattr("logctl.admin.topics.recent_batches.largest_batches", lambda *_: largest)
    assert [row.kind for row in topics.batch_limit_consequences(changed(name, "10", a=("20", limit)), Mock())] == [kind]
