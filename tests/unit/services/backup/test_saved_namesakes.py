"""Which points are named for a topic that was deleted or declared again, and for an erased key."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import commands_in, fix_results, fixed_session, id_text, listed_topic

from logctl.admin.changes.operation import Plan, Step
from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.client.consuming.span_reader import Portion
from logctl.client.positions import Range
from logctl.services.backup.admin import deletions, erased_keys, lost_namesakes, saved_namesakes, successors
from logctl.services.backup.model.store import StoredPoints
from logctl.wire.records import Record


def store_of(*topics, damaged=(), cluster_id="here"):
    """Point pN has the topic orders with the id N, one record with the timestamp N, and the Nth settings."""
    points, saved = [], {}
    for number, configs in enumerate(topics, 1):
        point_id, partition = f"p{number}", {"end_offset": 1, "extents": [{"records": 1, "timestamp": number}]}
        saved[point_id] = {"topics": {"orders": {"id": id_text(number), "configs": configs, "partitions": [partition]}}}
        points.append(
            {
                "id": point_id,
                "cluster_id": cluster_id,
                "topics": {"orders": id_text(number)},
                "deletion": "",
                "unfinished": [],
            }
        )
    return SimpleNamespace(url="s3://b", points=lambda: StoredPoints(points, dict.fromkeys(damaged)), index=saved.get)


def record_at(timestamp):
    return Record(0, timestamp, b"k", b"v", ())


@pytest.fixture
def session(monkeypatch):
    def saved_batches(_, extents):
        time_ms = extents[0]["timestamp"]
        return [SimpleNamespace(header=SimpleNamespace(max_timestamp=time_ms), records=lambda: [record_at(time_ms)])]

    monkeypatch.setattr(successors, "saved_batches", saved_batches)
    session = fixed_session()
    session.connection_settings = ConnectionSettings((), named_store="s3://b")
    return session


@pytest.mark.parametrize(
    ("existing_id", "first_ms", "declared", "points"),
    [
        pytest.param(None, None, {}, ["p2", "p1"], id="the newest first"),
        pytest.param(None, None, {"retention.ms": "5"}, ["p1", "p2"], id="the one with the declared values first"),
        pytest.param(2, 2, {}, ["p1"], id="the existing topic is not lost"),
        pytest.param(3, 9, {}, ["p2", "p1"], id="created again by a producer"),
        pytest.param(3, 2, {}, [], id="restored"),
        pytest.param(3, 1, {}, [], id="an earlier topic was restored on top"),
        pytest.param(3, 2, {"retention.ms": "5"}, ["p1", "p2"], id="only a later namesake was restored"),
    ],
)
def test_a_deleted_namesake_is_offered_until_it_was_restored(
    monkeypatch, session, existing_id, first_ms, declared, points
):
    fix_results(monkeypatch, lost_namesakes, _first_records=[record_at(first_ms)])
    store, existing = store_of({"retention.ms": "5"}, {}), existing_id and listed_topic("orders", existing_id)
    lost = lost_namesakes.missing_namesakes(session, store, store.points().points, "orders", existing, declared)
    assert [topic.point_id for topic in lost] == points


@pytest.mark.parametrize(
    ("action", "cluster_id", "points"),
    [("topic.create", "here", ["p2"]), ("topic.create", "other", []), ("topic.alter", "here", [])],
)
def test_creating_a_topic_warns_of_this_clusters_saved_namesake(monkeypatch, session, action, cluster_id, points):
    fix_results(monkeypatch, saved_namesakes, open_backups=store_of({}, {}, cluster_id=cluster_id))
    found = saved_namesakes.saved_namesakes(Plan("", steps=(Step(action, "", {"name": "orders"}),)), session)
    assert [entry.fields["point"] for entry in found] == points


@pytest.mark.parametrize(
    ("topic_id", "own_store", "command"),
    [
        (id_text(1), "s3://b", "backup restore --store s3://b --topic orders --point p2"),
        (id_text(9), "s3://b", "backup restore --topic orders"),
        (id_text(1), None, "backup restore --topic orders"),
    ],
)
def test_a_deletion_without_a_point_is_offered_the_last_point_of_the_same_topic(
    monkeypatch, topic_id, own_store, command
):
    store = store_of({}, {}, {})
    store.points().points[1]["topics"]["orders"] = id_text(1)
    fix_results(monkeypatch, deletions, open_backups=store)
    monkeypatch.setattr(successors, "undo_source", lambda _, __, point, ___: {"base": point["id"]})
    step = Step("topic.delete", "", {"name": "orders", "id": topic_id})
    assert commands_in(deletions.saved_hint([step], ClusterTarget(), own_store)) == [command]


@pytest.mark.parametrize(
    ("topic", "damaged", "points"),
    [("orders", ["p0"], [["p1", "p2", "p0"]]), ("other", ["p0"], [["p0"]]), ("other", [], [])],
)
def test_an_erasure_names_each_point_that_may_hold_the_key(monkeypatch, session, topic, damaged, points):
    fix_results(monkeypatch, erased_keys, open_backups=store_of({}, {}, damaged=damaged))
    found = erased_keys.backups_of_erased_key(Plan("", steps=(Step("", "", {"topic": topic}),)), session)
    assert [entry.fields["points"] for entry in found] == points


def test_an_erasure_without_a_backup_store_names_no_points(session):
    session.connection_settings = ConnectionSettings(())
    assert list(erased_keys.backups_of_erased_key(Plan("", steps=(Step("", "", {"topic": "orders"}),)), session)) == []


def test_the_first_record_of_a_partition_is_found_behind_portions_without_records(monkeypatch, session):
    portions = [Mock(Portion, partition=("orders", 0), times=times) for times in ([], [3, 4], [5])]
    reader = Mock(records=lambda portion: [([], None), (list(map(record_at, portion.times)), None)])
    reader.events = lambda: (event for event in ("another event", *portions) if not reader.drop.called)
    fix_results(monkeypatch, lost_namesakes, SpanReader=reader, ranges={("orders", 0): Range(0, 9)})
    session.timeout_s = 1
    assert lost_namesakes._first_records(session, listed_topic("orders")) == [record_at(3)]
