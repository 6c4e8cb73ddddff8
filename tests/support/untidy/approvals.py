"""Lets a test act as the operator while a playbook waits for an approval."""

from contextlib import contextmanager
from unittest.mock import patch


@contextmanager
def at_approval(act, answer=True):
    """Call `act` at each approval of the commands in the block, and then answer. At least one approval must come."""
    questions = []

    def approve(question):
        questions.append(question)
        act()
        return answer

    with patch("logctl.cli.shell.playbook_run.approver", return_value=approve):
        yield
    assert questions
