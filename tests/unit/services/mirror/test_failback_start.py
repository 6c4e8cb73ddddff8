"""Where a failback starts in a partition whose first records were deleted."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import commands_in, fix_results, fixed_session, listed_topic

from logctl.services.mirror.admin import translate
from logctl.services.mirror.model import failback
from logctl.services.mirror.model.control import MirrorPhase
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.failback import _after_trim
from logctl.services.mirror.model.offset_map import Accuracy, Translation
from logctl.services.mirror.model.progress import CopyPosition, UnmatchedRecords

FIRST = CopyPosition(b"s" * 16, b"t" * 16, 50, 30, timestamp_ms=1000)


@pytest.mark.parametrize(("start", "source_offset"), [(0, 50), (50, 50), (51, 51), (52, 50), (900, 50)])
def test_a_failback_passes_over_a_deleted_marker_but_not_over_deleted_records(start, source_offset):
    """A position before the partition's start makes the copier stop and report the loss."""
    assert _after_trim(FIRST, start) == FIRST._replace(source_offset=source_offset)


def test_a_partition_without_a_copy_has_no_marker_to_pass_over():
    first = FIRST._replace(timestamp_ms=-1)
    assert _after_trim(first, 51) == first


@pytest.mark.parametrize(("start", "records"), [(9, 3), (10, 0)])
def test_records_that_only_the_source_had_count_until_all_are_deleted(start, records):
    first = FIRST._replace(source_only=UnmatchedRecords(7, 10, 3))
    assert _after_trim(first, start).source_only.records == records


@pytest.mark.parametrize(("start", "source_offset"), [(None, 30), (31, 31)])
def test_a_failback_starts_where_the_first_mirror_ended_unless_that_marker_is_deleted(
    monkeypatch, start, source_offset
):
    topic = listed_topic("orders")
    fix_results(
        monkeypatch,
        failback,
        read_control=SimpleNamespace(phase=MirrorPhase(5)),
        read_positions={("orders", 0): FIRST._replace(source_topic_id=topic.topic_id, timestamp_ms=0)},
        edges=SimpleNamespace(first=SimpleNamespace(of=lambda _: [start])),
    )
    cluster, definition = fixed_session(topic).cluster, MirrorDefinition("back", "", "", "b", "a", reverses="out")
    [first] = failback.first_positions(cluster, cluster, definition, None).values()
    assert (first.source_offset, first.target_offset) == (source_offset, 50)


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
