"""Where a failback starts in a partition whose first records were deleted."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import commands_in, fix_results, fixed_session, listed_topic

from logctl.client.positions import Range
from logctl.services.mirror.admin import translate
from logctl.services.mirror.model import failback
from logctl.services.mirror.model.control import MirrorPhase
from logctl.services.mirror.model.copy_intent import CopyIntent
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.offset_map import Accuracy, Translation
from logctl.services.mirror.model.positions import StoredPosition
from logctl.services.mirror.model.progress import CopyPosition, UnmatchedRecords
from logctl.services.mirror.model.run_tree import RunTree

FIRST = CopyPosition(b"s" * 16, b"t" * 16, 50, 30, timestamp_ms=1000)


def failback_start(monkeypatch, start, intent, **fields):
    """Return the first position behind a mirror that has ended at the offset 30 of its target."""
    topic = listed_topic("orders")
    end = StoredPosition(FIRST._replace(source_topic_id=topic.topic_id, **fields), RunTree(), intent=intent)
    fix_results(
        monkeypatch,
        failback,
        read_control=SimpleNamespace(phase=MirrorPhase(5)),
        read_stored={("orders", 0): end},
        edges=SimpleNamespace(first=SimpleNamespace(of=lambda _: [start])),
    )
    cluster, definition = fixed_session(topic).cluster, MirrorDefinition("back", "", "", "b", "a", reverses="out")
    [first] = failback.first_positions(cluster, cluster, definition, None).values()
    return first


@pytest.mark.parametrize(
    ("start", "intent", "timestamp_ms", "source_offset"),
    [
        pytest.param(None, None, 0, 30, id="unknown start"),
        pytest.param(31, None, 0, 31, id="the marker of 0.8.0"),
        pytest.param(32, None, 0, 30, id="a record behind that marker"),
        pytest.param(31, None, -1, 30, id="no copy, so no marker"),
        pytest.param(31, CopyIntent(7, 0, 30, 30), 0, 30, id="a record behind the last copy"),
        pytest.param(33, CopyIntent(7, 0, 30, 33), 0, 33, id="offsets that had no records"),
    ],
)
def test_a_failback_passes_over_deleted_markers_but_not_over_deleted_records(
    monkeypatch, start, intent, timestamp_ms, source_offset
):
    """A position before the partition's start makes the copier stop and report the loss."""
    first = failback_start(monkeypatch, start, intent, timestamp_ms=timestamp_ms)
    assert (first.source_offset, first.target_offset) == (source_offset, 50)


@pytest.mark.parametrize(("start", "gaps", "records"), [(9, [], 3), (10, [], 0), (10, [Range(20, 22)], 5)])
def test_records_that_only_the_source_had_count_until_all_are_deleted(monkeypatch, start, gaps, records):
    intent = CopyIntent(7, 0, 30, 30, gaps=gaps)
    first = failback_start(monkeypatch, start, intent, target_only=UnmatchedRecords(7, 10, 3))
    assert first.source_only.records == records


@pytest.mark.parametrize(
    ("offset", "accuracy", "is_advised"),
    [(49, Accuracy.EXACT, True), (50, Accuracy.EXACT, False), (3, Accuracy.BEFORE_MAP, False), (3, None, False)],
)
def test_an_earlier_mirror_is_advised_for_a_translation_only_if_it_has_copied_the_record(
    monkeypatch, offset, accuracy, is_advised
):
    found = accuracy and Translation(1, accuracy)
    translator = SimpleNamespace(refresh=lambda _: None, translate=lambda *_: found, position=lambda _: FIRST)
    fix_results(monkeypatch, translate, earlier_mirrors={"orders": ["old"]}, OffsetTranslator=translator)
    advice = translate._earlier_advice(fixed_session(), SimpleNamespace(control=None), ("orders", 0), offset)
    assert commands_in(advice) == [f"mirror translate orders:0={offset} --mirror old"] * is_advised
