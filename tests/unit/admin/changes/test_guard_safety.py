"""What a reason for an exception from the site's rules can override, and what it cannot."""

import pytest

from logctl.admin.changes.guard import GuardInputs, GuardVerdict, RulesCheck, decide
from logctl.admin.changes.operation import Plan, Risk, Step
from logctl.common.errors import UsageError

OVERRIDDEN = RulesCheck(("orders is protected",), override="incident")


@pytest.mark.parametrize(
    ("inputs", "verdict"),
    [
        (GuardInputs(yes=True, rules=OVERRIDDEN), GuardVerdict.GO),
        (GuardInputs(interactive=True, rules=OVERRIDDEN), GuardVerdict.ASK),
        (GuardInputs(yes=True, read_only=True, rules=OVERRIDDEN), GuardVerdict.REFUSE),
        (GuardInputs(yes=True, rules=OVERRIDDEN._replace(override=None)), GuardVerdict.REFUSE),
        (GuardInputs(yes=True, rules=OVERRIDDEN._replace(fault=UsageError("unreadable"))), GuardVerdict.REFUSE),
    ],
)
def test_a_reason_overrides_only_readable_rules(inputs, verdict):
    plan = Plan("delete orders", steps=(Step("topic.delete", "delete orders", {}, Risk.DESTRUCTIVE),))
    assert decide(plan, inputs).verdict is verdict
