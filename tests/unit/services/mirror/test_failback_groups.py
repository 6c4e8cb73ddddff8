"""Where a group continues after a failback, and which kept records it passes or repeats there."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, fixed_session

from logctl.admin.changes.operation import Plan
from logctl.client.admin.offsets import OffsetAndMetadata
from logctl.client.positions import Range
from logctl.services.mirror.admin import kept_records
from logctl.services.mirror.admin.verify.groups import missing_after_failover
from logctl.services.mirror.model import group_records
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_records import GroupRecord
from logctl.services.mirror.model.group_rules import GroupTranslation, next_record
from logctl.services.mirror.model.group_translator import GroupTranslator
from logctl.services.mirror.model.offset_map import Accuracy, Translation
from logctl.services.mirror.model.opposite_map import OppositeMap
from logctl.services.mirror.model.progress import CopyPosition, UnmatchedRecords

PLACE = ("orders", 0)
BACK = MirrorDefinition("back", "b:9092", "b", "b", "a", reverses="out")


def group_at(offset, name="app", **fields):
    target = None if offset is None else OffsetAndMetadata(offset, "")
    return GroupTranslation(name, PLACE, PLACE, 50, target=target, **fields)


@pytest.fixture
def translator():
    """The lost cluster has 20 records. The first mirror had copied 10, and had last seen the group at offset 8."""
    opposite = OppositeMap(None, None, "out")
    opposite.translator = SimpleNamespace(position=lambda _: CopyPosition(b"", b"", 10, 10))
    opposite.records, opposite.is_source_lost = {("app", PLACE): GroupRecord(8)}, True
    found = GroupTranslator(None, BACK)
    found._opposite, found._held = opposite, {PLACE: Range(0, 20)}
    found._map = SimpleNamespace(first_target_offset=lambda _: None)
    return found


@pytest.mark.parametrize(
    ("group", "stored", "own_commit"),
    [
        pytest.param(group_at(11), None, 11, id="behind an uncopied record"),
        pytest.param(group_at(20), None, 20, id="at the end"),
        pytest.param(group_at(10), None, None, id="behind copied records only"),
        pytest.param(group_at(21), None, None, id="beyond the end"),
        pytest.param(group_at(11, "unknown"), None, None, id="of a group that the first mirror never saw"),
        pytest.param(group_at(30), GroupRecord(50, written=(30,), own_commit=11), 11, id="replaced by the mirror"),
        pytest.param(group_at(None), GroupRecord(50, written=(30,), own_commit=11), None, id="deleted"),
    ],
)
def test_a_commit_behind_uncopied_records_is_remembered(translator, group, stored, own_commit):
    assert translator._own_commit(group, stored) == own_commit


@pytest.mark.parametrize(("inverted", "own_commit", "offset"), [(8, 15, 15), (7, 15, 7), (9, None, 9), (17, 15, 17)])
def test_a_group_returns_before_its_own_commit_only_if_it_was_rewound(translator, inverted, own_commit, offset):
    translator._inverted = lambda _: Translation(inverted, Accuracy.EXACT)
    assert translator._failback_translation(group_at(15, own_commit=own_commit), None).offset == offset


@pytest.mark.parametrize(("own_commit", "fields"), [(None, 7), (0, 11), (15, 11)])
def test_the_own_commit_is_stored_only_where_there_is_one(own_commit, fields):
    record = next_record(group_at(15, own_commit=own_commit, translation=Translation(15, Accuracy.EXACT)), None)
    array = group_records._array(record)
    assert (group_records._record(array).own_commit, len(array)) == (own_commit, fields)


@pytest.mark.parametrize(("name", "is_missing"), [("app", True), ("logctl-sql-Q1", False)])
def test_only_a_services_group_may_vanish_after_the_failover(name, is_missing):
    assert (missing_after_failover(group_at(None, name), True, GroupRecord(50)) is not None) == is_missing


def moving(present, to, **fields):
    return group_at(present, translation=Translation(to, Accuracy.EXACT), is_mirrors=True)._replace(**fields)


@pytest.mark.parametrize(
    ("group", "site", "expected"),
    [
        pytest.param(moving(12, 25), {}, {"kept-records-passed": 8}, id="passes the unread part"),
        pytest.param(moving(20, 25), {}, {}, id="has read them all"),
        pytest.param(moving(5, 10), {}, {}, id="continues before them"),
        pytest.param(moving(5, 11), {}, {"kept-records-passed": 10}, id="continues within them"),
        pytest.param(moving(25, 25), {"written": (25,)}, {"kept-records-passed": 10}, id="the mirror's commit"),
        pytest.param(moving(25, 25, own_commit=17), {"written": (25,)}, {"kept-records-passed": 3}, id="own commit"),
        pytest.param(moving(15, 9, own_commit=15), {}, {"kept-records-repeated": 6}, id="rewound"),
        pytest.param(moving(12, 25), {"first": 18}, {"kept-records-passed": 2}, id="partly expired"),
        pytest.param(moving(12, 25), {"sampled": []}, {}, id="only aborted records"),
        pytest.param(moving(12, 25, is_mirrors=False), {}, {}, id="the mirror does not move it"),
        pytest.param(moving(12, 25), {"copied": []}, {}, id="the topic is no longer mirrored"),
        pytest.param(moving(20, 25), {"failures": ["other"]}, {"unknown": None}, id="an unread group"),
    ],
)
def test_a_failover_counts_the_kept_records_that_a_group_passes_or_repeats(monkeypatch, group, site, expected):
    site = {"written": (), "first": 0, "sampled": ["record"], "copied": ["orders"], "failures": []} | site
    fix_results(
        monkeypatch,
        kept_records,
        failovers_in=[(None, BACK, site["copied"])],
        read_positions={PLACE: CopyPosition(b"", b"", 60, 30, target_only=UnmatchedRecords(10, 20, 10))},
        read_mirror=("back", BACK, None),
        plan_groups=SimpleNamespace(translations=[group], failures=site["failures"]),
        group_records={("app", PLACE): GroupRecord(50, written=site["written"])},
        read_bounds=({PLACE: Range(site["first"], 30)}, {}),
        glance=({PLACE: SimpleNamespace(records=site["sampled"])}, {}),
    )
    found = kept_records.failover_consequences(Plan(""), fixed_session())
    assert {entry.kind: entry.fields.get("records") for entry in found} == expected
