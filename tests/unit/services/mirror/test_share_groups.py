"""Where a share group continues, what the mirror stores of it, and what a failover says of it."""

from __future__ import annotations

import pytest

from logctl.client.admin.offsets import OffsetAndMetadata, StartOffset
from logctl.services.mirror.admin.group_handover import share_warnings
from logctl.services.mirror.model.group_rules import GroupTranslation, GroupVerdict, next_record
from logctl.services.mirror.model.offset_map import Accuracy, Translation
from logctl.services.mirror.model.share_groups import SharePosition, share_position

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


def test_an_unchanged_start_offset_is_never_set_again() -> None:
    synced = entry(SharePosition(5, 5, 0))._replace(target=OffsetAndMetadata(2), is_mirrors=True)
    assert not synced.needs_commit(renew=True)
    assert synced._replace(kind="", share=None).needs_commit(renew=True)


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
    assert named in warning
    assert not list(share_warnings([entry(SharePosition(5, 10, 0))], COMMITTED))
