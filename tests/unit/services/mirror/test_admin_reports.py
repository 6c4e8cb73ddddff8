"""The report on a group when the source is lost, and arguments that are refused without a cluster."""

from __future__ import annotations

import pytest
from support.command_runner import run_command

from logctl.services.mirror.admin.groups import group_loss
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.group_rules import GroupTranslation
from logctl.services.mirror.model.instance_status import InstanceStatus, PartitionStatus, status_records
from logctl.services.mirror.model.offset_map import Accuracy, Translation
from logctl.services.mirror.model.progress import CopyPosition

ORDERS = ("orders", 0)
COPIED = CopyPosition(bytes(16), bytes(16), source_offset=100, target_offset=40)


@pytest.mark.parametrize(
    ("source_offset", "translated", "source_end", "expected", "words"),
    [
        (90, 30, 100, (10, 0, 0), "the group may consume up to 10 records again; no record is known to be lost"),
        (90, 30, 120, (10, 20, 20), "up to 20 records will be lost in the failover, 20 of them unconsumed"),
        (
            105,
            40,
            120,
            (0, 20, 15),
            "after the failover the group consumes no record twice; up to 20 records will be lost in the "
            "failover, 15 of them unconsumed",
        ),
        (130, 40, 120, (0, 30, 0), "up to 30 records will be lost in the failover, 0 of them unconsumed"),
        (90, 30, None, (10, None, None), "the number of lost records is unknown"),
    ],
)
def test_the_loss_of_a_group(
    source_offset: int, translated: int, source_end: int | None, expected: tuple[int, ...], words: str
) -> None:
    partitions = {ORDERS: PartitionStatus(source_end, None if source_end is None else 1)}
    control = MirrorControl("old", status_records(InstanceStatus("one", 1, partitions=partitions)))
    translation = Translation(translated, Accuracy.EXACT)
    found = GroupTranslation("billing", ORDERS, ORDERS, source_offset, translation=translation, position=COPIED)
    loss = group_loss([found], control)
    assert (loss.read_again, loss.not_copied, loss.never_read) == expected
    assert words in loss.sentence()


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (("status", "-b", "127.0.0.1:1"), "--to and -b both name the mirror's target cluster"),
        (("status", "--from", "old", "--source-lost"), "--from cannot be combined with --source-lost"),
        (("failover", "--source-lost", "--quiet-period", "5s"), "--quiet-period cannot be combined with --source-lost"),
        (("failover", "--quiet-period", "soon"), "'soon' is not a duration"),
        (("translate", "orders:0"), "'orders:0' does not name a partition and an offset"),
        (("translate", f"orders:0={2**63}"), "does not name a partition and an offset"),
        (("resume", "orders:x"), "'orders:x' has an invalid partition number"),
        (("delete", "a/b"), "'a/b' is not a valid mirror name"),
    ],
)
def test_wrong_arguments_are_refused_before_a_connection(words: tuple[str, ...], message: str) -> None:
    done = run_command("mirror", *words, "--to", "127.0.0.1:1")
    assert done.code == 2
    assert message in done.err
