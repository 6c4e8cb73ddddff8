"""The backup before a deletion makes a second pass for the records and commits that came during the first."""

from types import SimpleNamespace

import pytest

from logctl.admin.contexts.session import FrontEnd, Session
from logctl.client.deadline import Deadline
from logctl.client.positions import Range
from logctl.services.backup.admin import create, deletions

PLACE = ("t", 0)
QUIET = {("t", 1): Range(0, 10)}


@pytest.mark.parametrize(
    ("meanwhile", "warnings_count"),
    [
        pytest.param([""], 0, id="quiet"),
        pytest.param(["write", ""], 0, id="a write"),
        pytest.param(["commit", ""], 0, id="a commit"),
        pytest.param(["write", "write"], 0, id="endless writes before a trim"),
        pytest.param(["commit", "commit"], 1, id="endless commits"),
        pytest.param(["write commit", "write commit"], 1, id="both without end"),
    ],
)
def test_what_comes_during_the_first_pass_is_saved_and_what_comes_later_is_warned_of(
    monkeypatch, meanwhile, warnings_count
):
    """`meanwhile` has what the clients do during each expected pass."""
    passes, warnings = [], []

    class PointRun:
        def __init__(self, *_, rereads):
            self.ranges = {PLACE: Range(0, 10), **QUIET}
            self.source = SimpleNamespace(moved_groups=lambda topic: ["g"] if "commit" in passes[-1] else [])

        def events(self):
            passes.append(meanwhile[len(passes)])
            yield from ()
            return {"id": len(passes)}

    def deletion():
        assert passes == meanwhile
        yield "deleted"
        return {}

    monkeypatch.delenv("LOGCTL_BACKUP", raising=False)
    monkeypatch.setattr(create, "PointRun", PointRun)
    monkeypatch.setattr(deletions, "ranges", lambda *_: {PLACE: Range(0, 11 if "write" in passes[-1] else 10), **QUIET})
    session = Session(None, Deadline(30), 30, {}, front_end=FrontEnd(warn=warnings.append))
    assert list(deletions.save_first(session, {"store": {}, "name": "t", "label": "l"}, deletion())) == ["deleted"]
    assert len(warnings) == warnings_count
