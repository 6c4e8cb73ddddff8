"""What a preview says of the records that compaction removes, and of a trigger's temporary values."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import commands_in, fix_results, fixed_session

from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import Resource
from logctl.admin.compaction.cleaner_settings import TEMPORARY
from logctl.admin.effects import compaction
from logctl.client.positions import Range

TOPIC, PLACE = Resource("topic", "t"), ("t", 0)
NAME, VALUE = next(iter(TEMPORARY.items()))
EDIT = Step("config.change", "", {}, about=(TOPIC,))


@pytest.mark.parametrize(
    ("step", "replaced", "own", "commands"),
    [
        (EDIT, VALUE, None, [f"config unset --topic t {NAME}"]),
        (EDIT, VALUE, "7", [f"config set --topic t {NAME}=7"]),
        (EDIT, "7", None, []),
        (EDIT._replace(action="topic.delete"), VALUE, None, []),
    ],
)
def test_an_edit_of_a_temporary_value_gets_the_way_back_to_the_earlier_value(
    monkeypatch, step, replaced, own, commands
):
    fix_results(monkeypatch, compaction, open_triggers={"t": SimpleNamespace(before={NAME: own}, pid=None)})
    plan = Plan("", (Change(TOPIC, {"configs": {NAME: replaced}}, {}),), (step,))
    found = compaction.temporary_value_consequences(plan, fixed_session())
    assert [command for entry in found for command in commands_in(entry.advice)] == commands


@pytest.mark.parametrize(
    ("keyed", "keyless", "stable_end", "kinds"),
    [
        (9, 0, 10, ["compaction-removes"]),
        (0, 0, 10, ["compaction-removes"]),
        (0, 9, 10, ["keyless-records-compacted"]),
        (9, 0, 1, ["compaction-removes", "compaction-waits"]),
        (9, 0, 0, ["compaction-waits"]),
        (None, 0, 10, ["unknown"]),
    ],
)
def test_removals_are_estimated_unless_no_record_can_be_removed(monkeypatch, keyed, keyless, stable_end, kinds):
    sample = None if keyed is None else SimpleNamespace(records=keyed, keyless=keyless, superseded=0)
    fix_results(monkeypatch, compaction, sample_keys=sample)
    monkeypatch.setattr(
        compaction, "ranges", lambda _, __, stable, ___: {PLACE: Range(0, stable_end if stable else 10)}
    )
    assert [entry.kind for entry in compaction._removable(fixed_session(), [PLACE], {}, is_trigger=True)] == kinds
