"""A resumed position names the records that only one cluster has, so that a later mirror does not pass over them."""

from __future__ import annotations

import json

import pytest

from logctl.services.mirror.model.control_json import stop_from_json, stop_to_json
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.progress import CopyPosition, UnmatchedRecords
from logctl.services.mirror.server import source_stops, target_stops
from logctl.services.mirror.server.copier_partition import CopiedPartition

PLACE = ("t", 0)
AT = CopyPosition(b"s" * 16, b"t" * 16, 50, 30, source_only=UnmatchedRecords(7, 8, 1))
PART = CopiedPartition(PLACE, MirroredTopic("t", "t", *AT[:2], 1, 1000), AT, None)


@pytest.mark.parametrize(
    ("stop", "source_only", "target_only"),
    [
        (source_stops.records_expired(PLACE, AT, 60), (7, 60, 11), (0, 0, 0)),
        (source_stops.recreated(PLACE, AT, b"n" * 16, "copy"), (0, 0, 0), (0, 30, 30)),
        (source_stops.truncated(PLACE, AT, 45, is_exact=True), (7, 8, 1), (0, 30, 5)),
        (source_stops.replaced(PLACE, AT, 45), (0, 45, 46), (0, 30, 30)),
        (target_stops.foreign_records(PART, 31, 34), (7, 8, 1), (31, 34, 3)),
        (target_stops.target_truncated(PART, 26), (0, 50, 5), (0, 0, 0)),
    ],
    ids=["expired", "source recreated", "source truncated", "source restored", "foreign", "target truncated"],
)
def test_a_resumed_position_names_the_records_of_one_side(stop, source_only, target_only):
    resumed = stop_from_json(json.loads(json.dumps(stop_to_json(stop)))).resumed
    assert resumed == stop.resumed
    assert (resumed.source_only, resumed.target_only) == (source_only, target_only)
