"""What follows when an operator accepts the stop of a partition with `mirror resume`."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, fixed_session

from logctl.common.errors import OperationFailed
from logctl.services.mirror.admin import resume
from logctl.services.mirror.model.control_json import stop_to_json
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause, UnmatchedRecords
from logctl.services.mirror.server import single_pass

PLACE = ("orders", 0)


def stop_at(cause, source_offset=10, target_offset=20, **fields):
    return PartitionStop(cause, "", "", CopyPosition(b"s" * 16, b"t" * 16, source_offset, target_offset, **fields))


EXPIRED, FOREIGN = stop_at(StopCause.RECORDS_EXPIRED), stop_at(StopCause.FOREIGN_RECORDS)
MORE_FOREIGN = stop_at(StopCause.FOREIGN_RECORDS, 10, 25, target_only=UnmatchedRecords(20, 25, 5))


@pytest.mark.parametrize(
    ("accepted", "present", "fails"),
    [
        pytest.param(EXPIRED, None, False, id="resumed"),
        pytest.param(EXPIRED, stop_at(StopCause.RECORDS_EXPIRED, updated_ms=5), False, id="the same loss"),
        pytest.param(EXPIRED, stop_at(StopCause.RECORDS_EXPIRED, 15), True, id="a greater loss"),
        pytest.param(FOREIGN, MORE_FOREIGN, False, id="more foreign records"),
        pytest.param(FOREIGN, FOREIGN._replace(resumed=None), True, id="no way to continue"),
        pytest.param(FOREIGN._replace(resumed=None), FOREIGN, True, id="nothing was accepted"),
    ],
)
def test_resume_fails_only_if_the_partition_has_another_stop(monkeypatch, accepted, present, fails):
    reader = SimpleNamespace(read=lambda _: SimpleNamespace(stop_of=lambda _: present))
    writer = SimpleNamespace(write_acceptances=lambda *_: None)
    fix_results(monkeypatch, resume, ControlWriter=writer, ControlReader=reader, running_statuses=[])
    outcomes = resume.accept_stops(
        fixed_session(), {"mirror": "dr", "stops": [[*PLACE, stop_to_json(accepted)]]}, False
    )
    assert any(isinstance(outcome, OperationFailed) for outcome in outcomes.values()) == fails


@pytest.mark.parametrize(
    ("stop", "accepted", "is_waited_for"),
    [(EXPIRED, EXPIRED, True), (EXPIRED, None, False), (EXPIRED._replace(resumed=None),) * 2 + (False,)],
)
def test_a_single_pass_waits_for_a_stopped_partition_only_if_it_will_resume(stop, accepted, is_waited_for):
    shared = SimpleNamespace(
        published=SimpleNamespace(copied=lambda: {PLACE: None}, stopped=dict),
        control=SimpleNamespace(acceptances={PLACE: accepted}),
    )
    own = SimpleNamespace(partitions={PLACE: single_pass.CopiedProgress(stop=stop)})
    assignment = SimpleNamespace(members=["one"], owns=lambda _: True)
    progress = single_pass.SinglePass.progress(
        SimpleNamespace(_shared=shared, _ends={PLACE: None}), assignment, own, None
    )
    assert progress[::2] == ((1, {}) if is_waited_for else (0, {PLACE: stop}))


@pytest.mark.parametrize(("cause", "count"), [(StopCause.TARGET_RECREATED, 1), (StopCause.RECORDS_EXPIRED, 0)])
def test_only_a_new_copy_needs_its_tiering_again(monkeypatch, cause, count):
    fix_results(monkeypatch, resume, _new_settings=[])
    plan = resume._stops_plan(SimpleNamespace(name="dr", control=None), {PLACE: stop_at(cause)}, {})
    assert sum(entry.kind == "copies-not-tiered" for entry in plan.consequences) == count
