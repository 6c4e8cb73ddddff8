"""The note on the right to read the offsets topic."""

from contextlib import nullcontext

import pytest

from logctl.admin.groups.lag_figures import PartitionLag
from logctl.admin.health.causes import backlogs
from logctl.admin.health.causes.evidence import Backlog
from logctl.admin.lag.verdict import LagVerdict
from logctl.common.errors import AccessDenied

READ, DESCRIBE, UNREPORTED = 1 << 3, 1 << 8, -(1 << 31)


@pytest.mark.parametrize(
    ("rights", "progress", "is_named"),
    [(DESCRIBE, "overdue", True), (DESCRIBE, None, False), (READ, "overdue", False), (UNREPORTED, "overdue", False)],
)
def test_the_missing_right_is_named_beside_a_suspected_stall(monkeypatch, rights, progress, is_named):
    monkeypatch.setattr(backlogs, "topic_operations", lambda *_: {"__consumer_offsets": rights})
    judged = PartitionLag("t", 0, 1, -1, "", 0, 9, 9, None), LagVerdict(None, "", progress=progress)
    with pytest.raises(AccessDenied, match="read topic __consumer_offsets") if is_named else nullcontext():
        backlogs.require_past(None, [Backlog("g", 1, (judged,))], None)
