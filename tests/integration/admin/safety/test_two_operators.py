"""Two operators change one value at the same time."""

import pytest

from logctl.admin.changes import other_values
from logctl.admin.configs.changes import change_settings
from logctl.admin.quotas.quotas import change_quota

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]


@pytest.mark.parametrize(
    ("action", "argument", "command", "other"),
    [
        (change_settings, "changes", "config set --topic @ segment.ms=7000000", {"segment.ms": "8000000"}),
        (change_quota, "limits", "quota set --client @ producer_byte_rate=7000000", {"producer_byte_rate": 8000000}),
    ],
    ids=["a setting", "a quota"],
)
def test_the_overwritten_operator_learns_the_other_value(logctl, monkeypatch, action, argument, command, other):
    def send_both(session, arguments, dry):
        outcomes = send(session, arguments, dry)
        send(session, {**arguments, argument: other}, dry)
        return outcomes

    send = action.function
    monkeypatch.setattr(action, "function", send_both)
    monkeypatch.setattr(other_values, "LASTING_S", 0.0)
    failure = logctl(f"{command} -y -o json", code=1).json["failure"]
    assert "8000000" in failure["message"]
    assert "audit resume" not in failure["hint"]
