"""What a mirror's stored state says about its stops, its instances, its copies and its predecessors."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import Raised, fix_results, fixed_session, listed_topic

from logctl.admin.changes.operation import Plan, Step
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import Range
from logctl.common.errors import AccessDenied, Unreachable
from logctl.local.services import LocalService
from logctl.services.mirror.admin import erased_keys, partition_progress, resume, translate
from logctl.services.mirror.model import local_copies, other_mirrors
from logctl.services.mirror.model.control import COMPLETE_KEY, MirrorPhase
from logctl.services.mirror.model.definition import MirrorDefinition, MirroredTopic
from logctl.services.mirror.model.names import control_topic
from logctl.services.mirror.model.offset_map import Accuracy, Translation
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause, UnmatchedRecords
from logctl.services.mirror.server import copier, registry_watch
from logctl.services.mirror.server.copier_partition import CopiedPartition, StopOrigin
from logctl.services.mirror.server.leader_tasks import LeaderTask
from logctl.services.mirror.server.membership import instance_id

MIRROR = MirrorDefinition("dr", "old:9092", "old", "a", "b")
PLACE, ORDERS = ("orders", 0), listed_topic("orders")
RESUMED = CopyPosition(b"s", b"t", 10, 12, target_only=UnmatchedRecords(10, 12, 2))
LATER = RESUMED._replace(target_offset=15, target_only=UnmatchedRecords(10, 15, 5))
FOREIGN, EXPIRED = StopCause.FOREIGN_RECORDS, StopCause.RECORDS_EXPIRED


def stop(cause, resumed):
    return PartitionStop(cause, "", "", resumed)


@pytest.mark.parametrize(
    ("present", "accepted", "is_covered"),
    [
        (stop(FOREIGN, LATER), stop(FOREIGN, RESUMED), True),
        (stop(FOREIGN, LATER._replace(source_offset=11)), stop(FOREIGN, RESUMED), False),
        (stop(EXPIRED, RESUMED), stop(EXPIRED, RESUMED), True),
        (stop(EXPIRED, LATER), stop(EXPIRED, RESUMED), False),
        (stop(EXPIRED, RESUMED), stop(FOREIGN, RESUMED), False),
        (stop(FOREIGN, RESUMED), None, False),
    ],
)
def test_an_acceptance_covers_more_foreign_records_but_no_other_loss(present, accepted, is_covered):
    assert present.is_covered_by(accepted) == is_covered


@pytest.mark.parametrize(("resumed", "count"), [(LATER, 1), (RESUMED, 0), (None, 0)])
def test_resume_warns_only_if_it_keeps_further_records(resumed, count):
    assert len(resume._cost_of_keeping({PLACE: stop(FOREIGN, resumed)}, {PLACE: RESUMED})) == count


@pytest.mark.parametrize(("state", "count"), [("died", 1), ("running", 2)])
def test_an_instance_that_has_died_here_does_not_count_as_running(monkeypatch, tmp_path, state, count):
    fix_results(
        monkeypatch, partition_progress, all_services=[LocalService("m", "mirror", state)], service_folder=tmp_path
    )
    instances = {name: SimpleNamespace(instance=name, is_running=bool) for name in (instance_id(tmp_path), "remote")}
    assert len(partition_progress.running_statuses(SimpleNamespace(instances=instances))) == count


def control(failed_over_ms=None, *, target_id=ORDERS.topic_id, records=(), definition=MIRROR):
    topics = {"orders": SimpleNamespace(source_id=bytes(range(16)), target_id=target_id)}
    return SimpleNamespace(definition=definition, phase=MirrorPhase(failed_over_ms), records=records, topics=topics)


@pytest.fixture
def copies_of(monkeypatch):
    def read(state):
        fix_results(monkeypatch, local_copies, read_control=state, decode_positions=[])
        fix_results(monkeypatch, local_copies, NewestValues=SimpleNamespace(catch_up=lambda *_: None))
        monkeypatch.setattr(local_copies, "stored_topics", lambda found: found.topics)
        cluster = fixed_session(ORDERS, listed_topic(control_topic("dr"))).cluster
        return local_copies.local_copies(cluster, ["orders"], Deadline(60))

    return read


@pytest.mark.parametrize(
    ("age_minutes", "records", "is_unfinished"),
    [(None, (), True), (14, (), True), (16, (), False), (1, [COMPLETE_KEY], False)],
)
def test_a_failover_is_under_way_until_it_is_complete_or_abandoned(copies_of, age_minutes, records, is_unfinished):
    [found] = copies_of(control(age_minutes and now_ms() - age_minutes * 60_000, records=records))
    assert (list(found.topics), found.is_unfinished) == (["orders"], is_unfinished)


@pytest.mark.parametrize(
    "state",
    [
        control(target_id=b"earlier"),
        control(definition=MIRROR._replace(excluded_topics=("orders",))),
        Raised(AccessDenied("no")),
    ],
)
def test_a_topic_that_was_created_again_or_excluded_is_no_copy(copies_of, state):
    assert copies_of(state) == []


@pytest.mark.parametrize(("failed_over_ms", "names"), [(None, ["third", "second", "first"]), (25, ["second", "first"])])
def test_earlier_mirrors_of_the_same_copy_are_listed_newest_first(monkeypatch, failed_over_ms, names):
    others = {"first": control(10), "third": control(30), "second": control(20), "running": control()}
    others["of a deleted copy"] = control(15, target_id=b"earlier")
    fix_results(
        monkeypatch, other_mirrors, _other_mirrors=[(MIRROR._replace(name=name), one) for name, one in others.items()]
    )
    monkeypatch.setattr(other_mirrors, "stored_topics", lambda found: found.topics)
    assert other_mirrors.earlier_mirrors(None, control(failed_over_ms), None) == {"orders": names}


@pytest.mark.parametrize(
    ("reverses", "generation", "has_dropped", "offset"),
    [("out", 0, False, None), (None, 0, False, 40), ("out", 1, False, 40), ("out", 0, True, 40)],
)
def test_a_failback_gives_no_offset_that_would_skip_the_wanted_record(
    monkeypatch, reverses, generation, has_dropped, offset
):
    fix_results(monkeypatch, translate, earlier_mirrors={})
    translator = SimpleNamespace(
        translate=lambda *_: Translation(40, Accuracy.BEFORE_MAP),
        generation=lambda _: generation,
        has_dropped_runs=lambda _: has_dropped,
    )
    mirror = SimpleNamespace(name="dr", definition=MIRROR._replace(reverses=reverses), control=None)
    found = translate._translated(fixed_session(), mirror, translator, {}, PLACE, 3)
    assert (found["target_offset"], found["is_exact"]) == (offset, False)


@pytest.mark.parametrize(
    ("title", "topic", "failed_over_ms", "kinds"),
    [
        ("erasure", "orders", 5, ["mirror-source-remains"]),
        ("erasure", "other", None, []),
        ("tombstones", "orders", None, ["mirror-stopped"]),
        ("tombstones", "orders", 5, []),
    ],
)
def test_an_erasure_in_a_copy_names_the_mirror(monkeypatch, title, topic, failed_over_ms, kinds):
    fix_results(monkeypatch, erased_keys, read_control=control(failed_over_ms), stored_topics=["orders"])
    plan, session = (
        Plan(title, steps=(Step("", "", {"topic": topic}),)),
        fixed_session(listed_topic(control_topic("dr"))),
    )
    assert [entry.kind for entry in erased_keys.sources_of_erased_key(plan, session)] == kinds


@pytest.mark.parametrize(
    ("topic", "later", "changes"),
    [
        ("_schemas", {("_schemas", 0): Range(0, 2)}, [True, False]),
        ("_schemas", {("_schemas", 0): Range(0, 1)}, [False, False]),
        ("_schemas", Raised(Unreachable("away")), [False, False]),
        ("connect-configs", {}, [False, False]),
    ],
)
def test_a_new_schema_makes_one_round_urgent(monkeypatch, topic, later, changes):
    watch = registry_watch.RegistryWatch(fixed_session(listed_topic(topic)).cluster)
    fix_results(monkeypatch, registry_watch, ranges={(topic, 0): Range(0, 1)})
    watch.watch()
    fix_results(monkeypatch, registry_watch, ranges=later or {(topic, 0): Range(0, 2)})
    assert [watch.has_changed(), watch.has_changed()] == changes


def test_an_urgent_round_does_not_wait_for_the_interval():
    urgent, state = [False], SimpleNamespace(definition=None, acceptances={}, decisions={})
    task = LeaderTask(
        "topics", None, 60, SimpleNamespace(control=state, read=lambda _: state), is_urgent=lambda: urgent[0]
    )
    task.run_round(Deadline(60))
    assert not task._is_due()
    urgent[0] = True
    assert task._is_due()


def copier_with(monkeypatch, position, checked):
    """Return a copier and its partition. `checked`: the stop that a check of the target finds now."""
    part = CopiedPartition(PLACE, MirroredTopic("orders", "orders", b"s", b"t", 1, 1000), position, None)
    fix_results(monkeypatch, copier, check_targets=({part: checked}, None, {}))
    fix_results(monkeypatch, copier.Copier, _release=None)
    found = object.__new__(copier.Copier)
    vars(found).update(
        _target=None, _write_problems={}, _changed=set(), _unchecked=set(), _limits=copier.CopierLimits()
    )
    part.identity, found._reader = (7, 0), SimpleNamespace(assign=lambda _: None)
    return found, part


@pytest.mark.parametrize(
    ("checked", "resumed"), [(stop(FOREIGN, LATER), LATER), (stop(StopCause.TARGET_TRUNCATED, LATER), None)]
)
def test_the_copier_resumes_behind_the_foreign_records_that_came_since_the_acceptance(monkeypatch, checked, resumed):
    found, part = copier_with(monkeypatch, CopyPosition(b"s", b"t", 10, 10), checked)
    part.set_stop(stop(FOREIGN, RESUMED), StopOrigin.CHECK)
    found._resume(part, part.stop)
    assert (part.resumed, part in found._changed) == (resumed, resumed is not None)


@pytest.mark.parametrize(("stored_id", "is_stored_again"), [(b"t", False), (b"deleted", True)])
def test_the_position_of_a_new_target_topic_is_stored_without_a_batch(monkeypatch, stored_id, is_stored_again):
    found, part = copier_with(monkeypatch, CopyPosition(b"s", b"t", 0, 0), None)
    found._log = SimpleNamespace(position=lambda _: CopyPosition(b"s", stored_id, 0, 0), intent=lambda _: None)
    found._run_check([part])
    assert (part in found._changed) == is_stored_again


def test_a_copy_has_records_if_any_of_its_partitions_has(monkeypatch):
    def stored(kept):
        return SimpleNamespace(position=SimpleNamespace(target_offset=kept, target_only=SimpleNamespace(records=kept)))

    partitions = {("orders", 0): stored(0), ("orders", 1): stored(4)}
    values = SimpleNamespace(catch_up=lambda *_: None, topic="", values=partitions)
    fix_results(monkeypatch, local_copies, read_control=control(), stored_topics=control().topics)
    fix_results(monkeypatch, local_copies, NewestValues=values, decode_positions=partitions)
    monkeypatch.setattr(local_copies, "position_key", lambda partition: partition)
    monkeypatch.setattr(local_copies, "decode_position", lambda *given: given[-1])
    monkeypatch.setattr(local_copies, "_has_records", lambda entry: bool(entry.position.target_offset))
    cluster = fixed_session(ORDERS, listed_topic(control_topic("dr"))).cluster
    [found] = local_copies.local_copies(cluster, ["orders"], Deadline(60))
    assert found.topics["orders"][1:] == ({0: 0, 1: 4}, True, 4)
