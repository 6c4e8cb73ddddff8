"""Which checkouts are older than the files that were applied last."""

from pathlib import Path
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.journal.applied import Applied, Claim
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


@pytest.mark.parametrize(
    ("base", "base_s", "is_clone"), [(APPLIED, 100, True), (BASE, 99, True), (BASE, 101, False), ("", 0, False)]
)
def test_a_fork_counts_as_a_clone_until_it_has_a_newer_commit(monkeypatch, base, base_s, is_clone):
    answers = {"base_commit": base, "commit_time_s": base_s, "is_ancestor": False, "git_output": APPLIED}
    fix_results(monkeypatch, commits, _predecessors=[(Path(), FORKED)], **answers)
    locations = SimpleNamespace(folder_name=lambda _: OWN, with_trees=dict)
    found = commits.with_forks_as_clones(locations, None, {FORKED.record: Applied("", {"id": APPLIED, "time": "100"})})
    assert found == ({"ours": "theirs"} if is_clone else locations)


def test_a_fork_that_was_applied_itself_no_longer_follows_its_origin(monkeypatch):
    answers = {"base_commit": BASE, "commit_time_s": 101, "is_ancestor": False, "git_output": BASE}
    fix_results(monkeypatch, commits, _predecessors=[(Path(), FORKED)], repository_name="ours", **answers)
    entries = {name.record: Applied("", {"id": id_, "time": "1"}) for name, id_ in ((OWN, BASE), (FORKED, APPLIED))}
    locations = SimpleNamespace(repository_folders=[Path()], folder_name=lambda _: OWN)
    assert commits.read_commits(locations, None, entries).missing == ""
    fix_results(monkeypatch, commits, base_commit="")
    assert commits.read_commits(locations, None, entries) == commits.Commits()


@pytest.mark.parametrize("time", ["soon", "9" * 20])
def test_a_commit_record_with_a_forged_time_is_ignored(time):
    assert commits._recorded(OWN, {OWN.record: Applied("", {"id": APPLIED, "time": time})}) == {}


def test_a_commit_record_keeps_the_oldest_commit_the_latest_ones_and_its_first_name(monkeypatch):
    ids, values = [f"{number:040}" for number in range(20)], {"repository": "first"}
    for number, commit in enumerate(ids):
        root = "c" * 40 if number else BASE
        fix_results(monkeypatch, commits, git_output=root, commit_time_s=1, repository_name="second")
        values = commits._record_values(Path(), commit, values)
    assert (values["earlier"].split(), values["repository"]) == ([BASE, *ids[-16:-1]], "first")


@pytest.mark.parametrize(
    ("claim", "count", "is_predecessor"),
    [
        (Claim("shop", tree="git:a", path="old/a.yaml"), 2, True),
        (Claim("shop", tree="git:a", path="old/a.yaml"), 1, False),
        (Claim("shop", tree="git:a", path="new/a.yaml"), 4, False),
        (Claim("mail", tree="git:a", path="old/a.yaml"), 4, False),
        (Claim("shop", tree="machine:a", path="old/a.yaml"), 4, False),
    ],
)
def test_a_predecessor_applied_half_of_the_resources_for_the_same_owner(claim, count, is_predecessor):
    items = [SimpleNamespace(kind="topics", wanted=n, owner="shop", entry=SimpleNamespace(file="")) for n in range(4)]
    entries = {f"topic/{number}": Applied("").with_claims([claim]) for number in range(count)}
    locations = SimpleNamespace(
        repository_folders=[Path()],
        claim=lambda owner, _: Claim(owner, tree="git:a", path="new/a.yaml"),
        folder_name=lambda _: FolderName("git:a", "new", ""),
    )
    found = [name for _, name in commits._predecessors(locations, SimpleNamespace(items=items), entries)]
    assert found == [FolderName("git:a", "old", "")] * is_predecessor
