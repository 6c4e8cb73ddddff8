"""The records of the control topic."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from logctl.client.deadline import Deadline
from logctl.common.errors import OperationFailed
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.control_json import encode
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.instance_status import InstanceStatus, MirrorProblem, PartitionStatus, status_records
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause
from logctl.services.mirror.server.leader_tasks import LeaderTask

STOP = PartitionStop(StopCause.RECORDS_EXPIRED, "p" * 400, "a" * 400, CopyPosition(bytes(16), b"\xff" * 16, 7, 3))


def test_the_status_of_many_stopped_partitions_fits_into_records():
    partitions = {("t" * 249, number): PartitionStatus(number, 50_000, 7, STOP) for number in range(2_000)}
    status = InstanceStatus("one", 60_000, problems=(MirrorProblem("topics", "p", "a"),), partitions=partitions)
    records = status_records(status)
    assert max(map(len, records.values())) < 500_000
    assert MirrorControl("m", records).instances == {"one": status}


def test_an_idle_instance_changes_one_record_and_keeps_the_time_of_an_old_end():
    def records_at(time_ms):
        statuses = [PartitionStatus(5, time_ms), PartitionStatus(9, 1), PartitionStatus()]
        partitions = {("t", number): status for number, status in enumerate(statuses)}
        return status_records(InstanceStatus("one", time_ms, partitions=partitions))

    before, after = records_at(50_000), records_at(52_000)
    assert [key for key in after if after[key] != before[key]] == ["instance/one"]
    assert [one.seen_ms for one in MirrorControl("m", after).partitions.values()] == [52_000, 1, None]


@pytest.mark.parametrize("value", [b"", b"[]", b"\xff", b'{"version":1}', b'{"version":2}'])
def test_an_unreadable_definition_is_refused_by_name(value):
    with pytest.raises(OperationFailed, match="cannot read the stored 'definition' record of mirror m"):
        _ = MirrorControl("m", {"definition": value}).definition


def test_a_round_that_the_end_of_the_instance_interrupts_leaves_no_problem():
    lifetime = Deadline(60)
    control = MirrorControl("old", {"definition": encode(MirrorDefinition("old", "a", "id", "a", "b")._asdict())})

    def interrupted(definition, deadline):
        lifetime.cancel()
        return [MirrorProblem("groups", "ListOffsets was cancelled", "")]

    task = LeaderTask("groups", interrupted, 1, SimpleNamespace(control=control, read=lambda deadline: control))
    task.run_round(lifetime)
    assert not task.problems
