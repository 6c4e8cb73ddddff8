"""Where a share group continues, what the mirror stores of it, and what a failover says of it."""

from __future__ import annotations

import pytest

from logctl.client.admin.offsets import OffsetAndMetadata, StartOffset
from logctl.client.admin.share_positions import SharePosition, share_position
from logctl.client.admin.share_windows import StoredFront
from logctl.services.mirror.admin.group_handover import share_warnings
from logctl.services.mirror.admin.verify.groups import missing_before_failover
from logctl.services.mirror.model.group_records import GroupRecord
from logctl.services.mirror.model.group_rules import (
    GroupTranslation,
    GroupVerdict,
    in_both_directions,
    next_record,
    unmoved_groups,
)
from logctl.services.mirror.model.offset_map import Accuracy, Translation

COMMITTED = {"jobs": {"share.isolation.level": "read_committed"}}


def entry(share: SharePosition) -> GroupTranslation:
    translation = Translation(2, Accuracy.EXACT)
    return GroupTranslation(
        "jobs", ("t", 0), ("t", 0), share.offset, translation=translation, kind="share", share=share
    )


@pytest.mark.parametrize(
    ("stored", "end", "offset", "finished"),
    [
        (StartOffset(5, 5), 10, 5, 0),
        (StartOffset(5, 2), 10, 5, 3),
        (StartOffset(5, 0), 10, 10, 0),
        (StartOffset(12, 0), 10, 12, 0),
        (StartOffset(5, 9), 10, 5, 0),
        (StartOffset(5, None), 10, 5, None),
        (StartOffset(5, 0), None, 5, None),
        (StartOffset(-1, None), 10, -1, None),
    ],
)
def test_a_group_passes_its_stored_start_only_if_every_record_is_finished(
    stored: StartOffset, end: int | None, offset: int, finished: int | None
) -> None:
    assert share_position(stored, end) == (stored.offset, offset, finished)


def test_only_a_failover_sets_an_unchanged_start_offset_again() -> None:
    synced = entry(SharePosition(5, 5, 0))._replace(target=OffsetAndMetadata(2), is_mirrors=True)
    assert not synced.needs_commit(renew=True)
    assert synced._replace(kind="", share=None).needs_commit(renew=True)
    assert synced.needs_commit(renew=True, is_failover=True)
    assert not synced._replace(target_state="Stable").needs_commit(renew=True, is_failover=True)


def test_acknowledgements_on_the_target_are_not_in_sync() -> None:
    tried = entry(SharePosition(5, 5, 0))._replace(target=OffsetAndMetadata(2), target_finished=40)
    assert (tried.verdict, tried.needs_commit(renew=True, is_failover=True)) == (GroupVerdict.FOREIGN_OFFSET, False)
    [refusal] = unmoved_groups([tried], is_copied=True)
    missing = missing_before_failover(tried, tried)
    assert "acknowledged" in refusal.problem
    assert missing is not None
    assert "40 records" in missing.problem
    assert tried._replace(is_mirrors=True).verdict is GroupVerdict.MOVE  # as the group left them before a failback


def test_mirrors_in_both_directions_keep_the_acknowledgements_on_the_target() -> None:
    used = entry(SharePosition(5, 5, 0))._replace(target=OffsetAndMetadata(2), target_finished=3)
    assert in_both_directions(used, GroupRecord(5, written=(2,), carried=5), GroupRecord(2)) is None
    echo = in_both_directions(used, GroupRecord(5), GroupRecord(2, written=(5,), carried=2))
    assert echo is not None
    assert echo.verdict is GroupVerdict.IN_SYNC


def test_a_failover_names_what_a_share_group_without_start_offsets_meets_on_the_target() -> None:
    unstarted = entry(SharePosition(-1, -1, None))._replace(target=OffsetAndMetadata(7))
    [warning] = share_warnings([unstarted], COMMITTED)
    assert "only on the target" in warning.message


def test_a_group_that_the_target_cannot_hold_is_stored_but_not_moved() -> None:
    left = entry(SharePosition(5, 10, 0))._replace(obstacle="no share groups")
    assert (left.verdict, left.needs_commit(renew=True)) == (GroupVerdict.LEFT_BEHIND, False)
    record = next_record(left, None)
    assert (record.source_offset, record.written, record.has_carried(5)) == (10, (), False)
    assert next_record(left._replace(obstacle=""), record).has_carried(5)


@pytest.mark.parametrize(
    ("share", "named"),
    [
        (SharePosition(5, 5, 3), "up to 3 records"),
        (SharePosition(5, 5, None), "unknown number"),
        (SharePosition(-1, -1, None), "share.auto.offset.reset=latest"),
    ],
)
def test_a_failover_names_where_a_share_group_does_not_continue_exactly(share: SharePosition, named: str) -> None:
    [warning] = share_warnings([entry(share)], COMMITTED)
    assert named in warning.message
    assert not list(share_warnings([entry(SharePosition(5, 10, 0))], COMMITTED))


@pytest.mark.parametrize(("front", "expected"), [(StoredFront(5, 7, True), (7, 1)), (StoredFront(2, 7, True), (5, 3))])
def test_a_group_continues_at_the_first_unfinished_record_of_the_same_state(
    front: StoredFront, expected: tuple[int, int]
) -> None:
    assert share_position(StartOffset(5, 2), 10, front)[1:] == expected
