"""What the shell shows after the operator has quit the dashboard during a job."""

from unittest.mock import Mock

import pytest

from logctl.tui.control.job_list import JobList
from logctl.tui.control.jobs import JobState


@pytest.mark.parametrize(
    ("fields", "command"),
    [
        ({}, "`logctl audit resume p1`"),
        ({"checklist": Mock()}, "`logctl playbook history`"),
        ({"confirmed_s": None}, None),
        ({"state": JobState.DONE}, None),
    ],
    ids=["change", "playbook", "unconfirmed", "ended meanwhile"],
)
def test_only_an_interrupted_change_gets_the_command_that_continues_it(fields, command):
    running = {"title": "a job", "state": JobState.STOPPED, "confirmed_s": 1.0, "plan_id": "p1", "checklist": None}
    jobs, job = JobList(Mock()), Mock(error=None, **running | fields)
    jobs.interrupt([job])
    job.cancel.assert_called_once_with()
    assert [command in sentence for sentence in jobs.interruptions()] == ([True] if command else [])
