"""Which topics and settings a point takes from its cluster, and which losses make it incomplete."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import Raised, fix_results, fixed_session

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.client.admin.configs import TopicSettings
from logctl.client.consuming.span_reader import PartitionUnreadable
from logctl.common.errors import Cancelled, OperationFailed, Unreachable
from logctl.services.backup.admin import copying, create, source
from logctl.services.backup.model.store import StoredPoints
from logctl.services.sql.model.status import CHANGELOG_PREFIX

CHANGELOG = f"{CHANGELOG_PREFIX}q"
PLAIN = TopicSettings({})


def refusal(kafka_name):
    error = OperationFailed("refused")
    error.kafka_name = kafka_name
    return error


@pytest.fixture
def read(monkeypatch):
    """Reads a cluster with one topic. `replaced`: the topic's values that are replaced for a while."""

    def source_of(name="orders", settings=PLAIN, patterns=(), replaced=()):
        topic = Topic(name, bytes(16), False, (Partition(0, 1, 0, (1,), (1,), ()),))
        fix_results(
            monkeypatch,
            source,
            observe=SimpleNamespace(cluster_id="here", topics={name: topic}, failures={}),
            savable=[name],
            topic_settings={name: settings},
            RestoreLedger=SimpleNamespace(unfinished_among=lambda _: ()),
            MirrorCopies=SimpleNamespace(real_settings=lambda _, described: described),
            read_temporary_settings=SimpleNamespace(of=lambda _: replaced),
            service_topics={},
            closing_of=None,
        )
        return source.BackupSource(fixed_session(), SimpleNamespace(objects=None), patterns)

    return source_of


def losses(reading):
    return list(reading.topics), len(reading.failures), len(reading.warnings)


@pytest.mark.parametrize(
    ("name", "answer", "is_incomplete"),
    [
        ("orders", None, True),
        (CHANGELOG, None, False),
        (CHANGELOG, refusal("UNKNOWN_TOPIC_OR_PARTITION"), False),
        (CHANGELOG, refusal("TOPIC_AUTHORIZATION_FAILED"), True),
    ],
)
def test_a_topic_without_settings_makes_a_point_incomplete_unless_it_is_a_deleted_changelog(
    read, name, answer, is_incomplete
):
    assert losses(read(name, answer)) == ([], is_incomplete, not is_incomplete)


@pytest.mark.parametrize(("error", "is_incomplete"), [(copying._TopicDeleted(""), False), (OperationFailed(""), True)])
def test_an_unreadable_changelog_is_given_up_once_and_is_a_failure_unless_deleted(
    monkeypatch, read, error, is_incomplete
):
    events = [PartitionUnreadable((CHANGELOG, number), 0, error) for number in (0, 1)]
    fix_results(monkeypatch, copying, _reader=SimpleNamespace(events=lambda: events))
    reading = read(CHANGELOG)
    assert list(copying.RecordCopy(None, None, reading, "p1")._objects({})) == []
    assert losses(reading) == ([], is_incomplete, not is_incomplete)


def test_only_the_unfinished_partitions_of_a_deleted_topic_are_given_up():
    places = [("gone", 0), ("gone", 1), ("orders", 0)]
    cursors = {place: SimpleNamespace(partition=place, finished=place[1] == 1) for place in places}
    given_up = []
    reader = SimpleNamespace(_cursors=cursors, _give_up=lambda cursor, _: given_up.append(cursor.partition))
    topics = [SimpleNamespace(name="gone", error_code=3), SimpleNamespace(name="orders", error_code=0)]
    copying._BackupReader._on_metadata(reader, SimpleNamespace(topics=topics))
    assert given_up == [("gone", 0)]


@pytest.mark.parametrize(
    ("own", "is_trim", "saved"),
    [("9", False, {"segment.ms": "9"}), (None, False, {}), ("9", True, {"segment.ms": "1"})],
)
def test_a_point_has_the_value_that_a_temporary_setting_has_replaced(read, own, is_trim, saved):
    replaced = SimpleNamespace(own={"segment.ms": own}, is_trim=is_trim)
    reading = read(settings=TopicSettings({"segment.ms": "1"}, ["segment.ms"]), replaced=[replaced])
    assert reading.topics["orders"]["configs"] == saved


@pytest.mark.parametrize(("patterns", "count"), [((), 1), (["orders"], 0), (["orders", "l*"], 1)])
def test_hidden_topics_are_noted_unless_every_topic_was_named(monkeypatch, read, patterns, count):
    fix_results(monkeypatch, source, denied_topics=["any"], describes_all_groups=True)
    reading = read(patterns=patterns)
    reading.note_hidden()
    assert len(reading.left_out) == count


@pytest.mark.parametrize(
    ("error", "deletions", "is_repeated"),
    [(OperationFailed, 1, True), (OperationFailed, 0, False), (Cancelled, 1, False), (Unreachable, 1, False)],
)
def test_the_ranges_are_read_again_only_if_a_deleted_topic_explains_the_error(
    monkeypatch, read, error, deletions, is_repeated
):
    reading = read()
    mocks = fix_results(monkeypatch, reading, _stable_ranges=Raised(error("")), _drop_deleted=False)
    mocks._stable_ranges.side_effect = [error(""), "ranges"]
    mocks._drop_deleted.side_effect = [False, bool(deletions)]
    if is_repeated:
        assert reading.read_ranges(0) == "ranges"
    else:
        with pytest.raises(error):
            reading.read_ranges(0)


@pytest.mark.parametrize(("clusters", "count"), [([], 0), (["other"], 1), (["other", "here"], 0)])
def test_a_store_with_points_of_other_clusters_alone_gets_a_warning(read, clusters, count):
    points = StoredPoints([{"cluster_id": name, "topics": {}} for name in clusters], {})
    store = SimpleNamespace(url="s3://b", points=lambda: points, damaged_lists=list)
    run = SimpleNamespace(source=read(), _store=store, _session=fixed_session())
    create.PointRun._read_earlier_points(run)
    assert len(run._session.shown) == count
