"""A step that cannot be planned yet is confirmed with the most that its arguments can cost."""

import pytest

from logctl.admin.changes.risk import Risk
from logctl.admin.playbooks.model import ChangeStep, PlaybookStep
from logctl.admin.playbooks.planning import worst


@pytest.mark.parametrize(
    ("command", "arguments", "risk"),
    [
        ("topic alter", {"config": {"retention.ms": "1h"}}, Risk.DESTRUCTIVE),
        ("topic alter", {"delete_config": ["retention.ms"]}, Risk.DESTRUCTIVE),
        ("topic alter", {"replication_factor": 3}, Risk.DISRUPTIVE),
        ("node restart", {"settings": {"log.retention.hours": "1"}}, Risk.DESTRUCTIVE),
        ("node restart", {"rolling": True}, Risk.DISRUPTIVE),
        ("node install", {}, Risk.DESTRUCTIVE),
        ("partition elect", {"unclean": True}, Risk.DESTRUCTIVE),
        ("partition elect", {"preferred": True}, Risk.SAFE),
    ],
)
def test_the_highest_risk_of_a_step(command, arguments, risk):
    assert worst([PlaybookStep(command, ChangeStep(*command.split(), arguments))]) is risk
