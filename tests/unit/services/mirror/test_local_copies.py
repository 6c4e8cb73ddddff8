"""What other services learn of a mirror's copies, and where the source's records began when it was last seen."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, fixed_session, id_text, listed_topic

from logctl.client.deadline import Deadline
from logctl.services.mirror.model import local_copies, source_starts, topic_changes
from logctl.services.mirror.model.control import MirrorControl, MirrorPhase
from logctl.services.mirror.model.copy_settings import CopySettings
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.offset_map import Accuracy, Translation
from logctl.services.mirror.model.progress import CopyPosition, OffsetRun
from logctl.services.mirror.model.run_tree import RunTail, RunTree
from logctl.services.mirror.model.topic_records import StoredTopic, stored_topics, topic_entry
from logctl.services.mirror.server import topic_follower

MIRROR = MirrorDefinition("dr", "old:9092", "old", "a", "b")
SOURCE_ID, COPY_ID, OTHER_ID = (bytes([number]) * 16 for number in (2, 1, 3))
STORED = StoredTopic(COPY_ID, {}, SOURCE_ID)
POSITION = CopyPosition(SOURCE_ID, COPY_ID, 20, 10)


@pytest.fixture
def copies(monkeypatch):
    """Returns the copies of the topic orders. The mirror also has a position in the topic logs."""

    def found(definition=MIRROR, record=STORED, tree=None):
        places = [("orders", 0), ("logs", 0)]
        values = dict.fromkeys(map(local_copies.position_key, places), b"")
        fix_results(
            monkeypatch,
            local_copies,
            mirror_names=["dr"],
            read_control=SimpleNamespace(definition=definition, phase=MirrorPhase(), records={}),
            stored_topics={"orders": record, "logs": STORED},
            NewestValues=SimpleNamespace(topic="", values=values, catch_up=lambda *_: None),
            decode_positions=places,
            decode_position=SimpleNamespace(position=POSITION, tree=tree or RunTree()),
        )
        cluster = fixed_session(listed_topic("orders"), listed_topic("logs")).cluster
        return [dict(entry.topics) for entry in local_copies.local_copies(cluster, ["orders", "absent"], Deadline(60))]

    return found


@pytest.mark.parametrize(
    ("tree", "has_records"),
    [
        pytest.param(RunTree(), False, id="a failback's first position"),
        pytest.param(RunTree(tail=RunTail().extended([OffsetRun(5, 5, 0)])), False, id="an empty run"),
        pytest.param(RunTree(tail=RunTail().extended([OffsetRun(5, 5, 0), OffsetRun(9, 7, 3)])), True, id="a run"),
        pytest.param(RunTree(levels=("chunks",)), True, id="older runs"),
    ],
)
def test_only_the_offset_map_shows_that_records_were_copied(copies, tree, has_records):
    assert copies(tree=tree) == [{"orders": local_copies.TopicCopy(id_text(2), {0: 10}, has_records)}]


def test_a_mirror_without_a_definition_or_with_a_replaced_copy_is_left_out(copies):
    assert copies(definition=None) == copies(record=STORED._replace(target_id=OTHER_ID)) == []


def test_a_copy_may_have_no_source_id(copies):
    assert copies(record=STORED._replace(source_id=None))[0]["orders"].source_id is None


@pytest.mark.parametrize(
    ("position", "translation", "starts"),
    [
        (POSITION, Translation(4, Accuracy.EXACT), {("orders", 0): 4}),
        (POSITION, Translation(4, Accuracy.BEFORE_MAP), {}),
        (POSITION, None, {}),
        (POSITION._replace(source_topic_id=OTHER_ID), Translation(4, Accuracy.EXACT), {}),
        (None, None, {}),
    ],
)
def test_the_sources_last_start_counts_only_if_the_map_of_the_same_topics_has_it(
    monkeypatch, position, translation, starts
):
    translator = SimpleNamespace(refresh=lambda _: None, position=lambda _: position, translate=lambda *_: translation)
    fix_results(monkeypatch, source_starts, OffsetTranslator=translator)
    assert source_starts.last_seen_starts(None, MIRROR, {"orders": STORED._replace(source_firsts=(7,))}, None) == starts


@pytest.mark.parametrize(
    ("name", "reported", "firsts"),
    [
        ("orders", [0, 7], (0, 7)),
        ("orders", [0, 0], ()),
        ("orders", [None, 7], None),
        ("app-repartition", [3, 7], None),
    ],
)
def test_the_sources_starts_are_noted_only_if_all_partitions_have_answered(monkeypatch, name, reported, firsts):
    fix_results(monkeypatch, topic_follower, edges=SimpleNamespace(first=SimpleNamespace(of=lambda _: reported)))
    plan = SimpleNamespace(topics={name: SimpleNamespace(partitions=2, source_firsts=None)})
    topic_follower.TopicFollower._read_source_firsts(SimpleNamespace(_source=None), plan, Deadline(60))
    assert plan.topics[name].source_firsts == firsts


@pytest.mark.parametrize(
    ("read", "earlier_id", "firsts"),
    [((9,), SOURCE_ID, (9,)), (None, SOURCE_ID, (7,)), (None, OTHER_ID, ()), (None, None, ())],
)
def test_the_stored_starts_outlast_a_silent_source_but_not_its_topic(read, earlier_id, firsts):
    planned = SimpleNamespace(
        recreated=None,
        has_other_records=False,
        memory=CopySettings(),
        settings=SimpleNamespace(changes={}, held_back={}),
        source_firsts=read,
        source_id=SOURCE_ID,
        target_id=COPY_ID,
    )
    before = earlier_id and STORED._replace(source_id=earlier_id, source_firsts=(7,))
    key, value = topic_entry("orders", topic_changes._record(planned, before))
    assert stored_topics(MirrorControl("dr", {key: value}))["orders"].source_firsts == firsts
