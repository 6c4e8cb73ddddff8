"""The exit code of a dry run with --exit-code and --fail-on-drift."""

from types import SimpleNamespace

import pytest

from logctl.admin.changes.drift import Difference
from logctl.admin.changes.operation import Plan, StateFiles, Step
from logctl.admin.changes.snapshot import Resource
from logctl.cli.shell import change
from logctl.cli.shell.change_flags import ChangeFlags
from logctl.cli.shell.exits import Exit

STEP = Step("thing.do", "do it", {})
DRIFT = Difference(Resource("topic", "t"), "retention.ms", "1000", "2000")
PLANS = {
    "nothing": ((), ()),
    "edit": ((STEP,), ()),
    "kept drift": ((), (DRIFT._replace(is_kept=True),)),
    "reverted drift": ((STEP,), (DRIFT,)),
}


@pytest.mark.parametrize(
    ("flags", "reported"),
    [
        ({}, set()),
        ({"exit_code": True}, {"edit", "reverted drift"}),
        ({"fails_on_drift": True}, {"kept drift", "reverted drift"}),
        ({"exit_code": True, "fails_on_drift": True}, {"edit", "kept drift", "reverted drift"}),
    ],
)
def test_exit_code_reports_steps_and_fail_on_drift_reports_drift(flags, reported):
    codes = {}
    for name, (steps, drift) in PLANS.items():
        plan = Plan("apply the files", steps=steps, state_files=StateFiles(drift=drift))
        run = SimpleNamespace(plan=plan, session=None, validate=lambda: None, check_dry_run=lambda allowed: None)
        codes[name] = change.carry_out(run, ChangeFlags(dry_run=True, **flags))
    assert codes == {name: Exit.CHANGES if name in reported else Exit.DONE for name in PLANS}
