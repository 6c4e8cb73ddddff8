"""Which checkouts are older than the files that were applied last."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from logctl.admin.journal.applied import Applied
from logctl.admin.state import commits
from logctl.admin.state.locations import FolderName

BASE, APPLIED = "a" * 40, "b" * 40
OWN, MOVED, FORKED = FolderName("ours", "new", ""), FolderName("ours", "old", ""), FolderName("theirs", "old", "")


def missing_commit(monkeypatch, base_s, *, record=OWN, commit=APPLIED, ancestors=(), is_shallow=False, shares=True):
    """Return the commit that a checkout lacks. The `commit` has the time 100, and was applied from `record`."""
    answers = {"rev-parse": "true" if is_shallow else "false", "rev-list": BASE * shares}
    monkeypatch.setattr(commits, "git_output", lambda _, command, *words: answers[command])
    monkeypatch.setattr(commits, "base_commit", lambda _: BASE)
    monkeypatch.setattr(commits, "commit_time_s", lambda *_: base_s)
    monkeypatch.setattr(commits, "is_ancestor", lambda _, *pair: pair in ancestors)
    monkeypatch.setattr(commits, "repository_name", lambda _: "ours")
    monkeypatch.setattr(commits, "_predecessors", lambda *_: [(Path(), record)] * (record != OWN))
    locations = SimpleNamespace(repository_folders=[Path()], folder_name=lambda _: OWN)
    found = commits.read_commits(locations, None, {record.record: Applied("", {"id": commit, "time": "100"})})
    assert [(one.name, one.values["id"]) for one in found.records] == [(OWN.record, BASE)]
    return found.missing


@pytest.mark.parametrize(
    ("base_s", "case", "is_outdated"),
    [
        (99, {}, True),
        (99, {"is_shallow": True}, True),
        (100, {}, True),
        (100, {"is_shallow": True}, False),
        (101, {}, False),
        (101, {"ancestors": [(BASE, APPLIED)]}, True),
        (99, {"ancestors": [(APPLIED, "HEAD")]}, False),
        (99, {"commit": BASE}, False),
        (99, {"commit": "--malformed"}, False),
        (99, {"record": MOVED}, True),
        (101, {"record": MOVED}, False),
        (101, {"record": FORKED}, True),
        (101, {"record": FORKED, "shares": False}, False),
        (101, {"record": FORKED, "is_shallow": True}, False),
        (101, {"record": FORKED, "ancestors": [(APPLIED, "HEAD")]}, False),
    ],
)
def test_a_checkout_is_outdated_if_it_lacks_a_later_applied_commit(monkeypatch, base_s, case, is_outdated):
    assert missing_commit(monkeypatch, base_s, **case) == APPLIED * is_outdated
