"""What a reason for an exception from the site's rules can override, and what it cannot."""

import pytest

from logctl.admin.changes.guard import Facts, GuardVerdict, RulesCheck, rule
from logctl.admin.changes.operation import Plan, Risk, Step
from logctl.common.errors import UsageError

OVERRIDDEN = RulesCheck(("orders is protected",), override="incident")


@pytest.mark.parametrize(
    ("facts", "verdict"),
    [
        (Facts(yes=True, rules=OVERRIDDEN), GuardVerdict.GO),
        (Facts(interactive=True, rules=OVERRIDDEN), GuardVerdict.ASK),
        (Facts(yes=True, read_only=True, rules=OVERRIDDEN), GuardVerdict.REFUSE),
        (Facts(yes=True, rules=OVERRIDDEN._replace(override=None)), GuardVerdict.REFUSE),
        (Facts(yes=True, rules=OVERRIDDEN._replace(fault=UsageError("unreadable"))), GuardVerdict.REFUSE),
    ],
)
def test_a_reason_overrides_only_readable_rules(facts, verdict):
    plan = Plan("delete orders", steps=(Step("topic.delete", "delete orders", {}, Risk.DESTRUCTIVE),))
    assert rule(plan, facts).verdict is verdict
