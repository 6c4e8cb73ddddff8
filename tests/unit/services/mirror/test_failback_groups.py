"""Where a group continues after a failback, and which kept records it passes or repeats there."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, fixed_session

from logctl.admin.changes.operation import Plan, Step
from logctl.client.admin.offsets import OffsetAndMetadata
from logctl.client.positions import Range
from logctl.services.mirror.admin import kept_records
from logctl.services.mirror.admin.verify.groups import missing_after_failover
from logctl.services.mirror.model import group_records
from logctl.services.mirror.model.control_json import stop_to_json
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_records import GroupRecord
from logctl.services.mirror.model.group_rules import GroupTranslation, next_record
from logctl.services.mirror.model.group_translator import GroupTranslator
from logctl.services.mirror.model.offset_map import Accuracy, Translation
from logctl.services.mirror.model.opposite_map import OppositeMap
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause, UnmatchedRecords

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
        pytest.param(moving(None, 25), {}, {"kept-records-passed": 10}, id="no offset on the target"),
        pytest.param(moving(12, 25), {"stored": False}, {"kept-records-passed": 8}, id="no record of the mirror"),
        pytest.param(moving(12, 25, partition=("logs", 0)), {}, {}, id="a partition without kept records"),
        pytest.param(moving(12, 25, translation=None), {}, {}, id="no translation"),
        pytest.param(moving(25, 25), {"written": (25,), "seen": 16}, {"kept-records-passed": 4}, id="last seen there"),
        pytest.param(moving(25, 25), {"written": (25,), "seen": None}, {"kept-records-passed": 10}, id="never seen"),
        pytest.param(moving(20, 25), {"failures": ["other"]}, {"unknown": None}, id="an unread group"),
    ],
)
def test_a_failover_counts_the_kept_records_that_a_group_passes_or_repeats(monkeypatch, group, site, expected):
    fix_site(monkeypatch, group, site)
    found = kept_records.failover_consequences(Plan(""), fixed_session())
    assert {entry.kind: entry.fields.get("records") for entry in found} == expected


def fix_site(monkeypatch, group, site):
    """The target alone has the offsets 10 to 19. `seen`: the group's last offset in the reversed mirror's record."""
    site = {"written": (), "first": 0, "sampled": ["record"], "copied": ["orders"], "failures": []} | site
    own = {("app", PLACE): GroupRecord(50, written=site["written"])} if site.get("stored", True) else {}
    position = CopyPosition(b"", b"", 60, site.get("end", 30), target_only=UnmatchedRecords(10, 20, 10))
    monkeypatch.setattr(kept_records, "group_records", lambda control: control)
    fix_results(
        monkeypatch,
        kept_records,
        failovers_in=[("source" if "seen" in site else None, BACK, site["copied"])],
        read_positions={PLACE: position},
        read_stored={PLACE: SimpleNamespace(position=position, gaps=site.get("gaps", ()))},
        read_mirror=("back", BACK, own),
        read_control={("app", PLACE): GroupRecord(site.get("seen"))},
        plan_groups=SimpleNamespace(translations=[group], failures=site["failures"]),
        read_bounds=({PLACE: Range(site["first"], 30)}, {}),
        glance=({PLACE: SimpleNamespace(records=site["sampled"])}, {}),
    )


RESUMED = CopyPosition(b"s" * 16, b"t" * 16, 60, 20, target_only=UnmatchedRecords(10, 20, 10))


@pytest.mark.parametrize(
    ("cause", "resumed", "end", "records"),
    [
        pytest.param(StopCause.FOREIGN_RECORDS, RESUMED, 10, [10], id="all are new"),
        pytest.param(StopCause.FOREIGN_RECORDS, RESUMED, 16, [4], id="some were kept earlier"),
        pytest.param(StopCause.FOREIGN_RECORDS, None, 10, [], id="not resumable"),
        pytest.param(StopCause.RECORDS_EXPIRED, RESUMED, 10, [], id="another cause"),
    ],
)
def test_resume_names_a_group_that_may_pass_the_records_which_it_keeps(monkeypatch, cause, resumed, end, records):
    fix_site(monkeypatch, moving(5, 3, own_commit=5), {"end": end})
    arguments = {"mirror": "back", "stops": [[*PLACE, stop_to_json(PartitionStop(cause, "", "", resumed))]]}
    plan = Plan("", steps=(Step("topic.alter", "", {}), Step("mirror.resume", "", arguments)))
    found = list(kept_records.resume_consequences(plan, fixed_session()))
    assert [entry.fields["records"] for entry in found] == records
    assert all(entry.advice.startswith("replay nothing unless") for entry in found)


@pytest.mark.parametrize(("second", "has_copies"), [(10, False), (9, True)])
def test_a_replay_is_warned_of_copied_records_among_the_kept_ones(second, has_copies):
    spans = {0: UnmatchedRecords(10, 20, 10), 1: UnmatchedRecords(10, 20, second)}
    assert ("copied records" in kept_records._passed_warning("app", "orders", spans, "").advice) == has_copies


@pytest.mark.parametrize(
    ("accuracy", "position", "expected"),
    [
        (Accuracy.AHEAD, RESUMED, Accuracy.EXACT),
        (Accuracy.AHEAD, None, Accuracy.AHEAD),
        (Accuracy.BEFORE_MAP, RESUMED, Accuracy.BEFORE_MAP),
    ],
)
def test_an_offset_behind_the_opposite_map_is_exact_once_the_failback_has_a_position(
    translator, accuracy, position, expected
):
    translator._inverted = lambda _: Translation(9, accuracy)
    assert translator._failback_translation(group_at(15), position).accuracy is expected


def test_a_partition_that_the_first_mirror_never_copied_has_no_own_commit_and_no_translation(translator):
    translator._opposite.translator.position = lambda _: None
    assert translator._own_commit(group_at(11), None) is translator._failback_translation(group_at(11), None) is None
    assert not translator._opposite.is_rewound("app", PLACE, 0)


@pytest.mark.parametrize("records", [{}, {("app", PLACE): GroupRecord(None)}])
def test_a_group_without_an_offset_at_the_failover_is_not_rewound(translator, records):
    translator._opposite.records = records
    assert not translator._opposite.is_rewound("app", PLACE, 0)


def test_only_a_failback_has_an_own_commit(translator):
    assert translator._own_commit(group_at(11), GroupRecord(50)) == 11
    translator._definition = BACK._replace(reverses=None)
    assert translator._own_commit(group_at(11), None) is None


def test_a_groups_type_is_stored():
    assert group_records._record(group_records._array(GroupRecord(5, kind="streams"))).kind == "streams"
