"""The marks that an apply from outside the default branch leaves, and the records that an apply stores."""

from pathlib import Path
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.journal.applied import Applied
from logctl.admin.state import unmerged
from logctl.admin.state.commits import Commits
from logctl.admin.state.new_record import new_record
from logctl.admin.state.three_way import LastApplied
from logctl.admin.state.unmerged import Checkout
from logctl.admin.team.field_values import SET

DEFAULT, EDITED = Checkout("ann"), Checkout("ann", ("commit", "content"), is_edited=True)
COMMIT = Applied("commit/folder")
OLD, NEW, OTHER = "a" * 40, "b" * 40, "c" * 40


def entry(marks=(), by="", **values):
    return Applied("topic/t", values, declared=sorted(values), unmerged=dict(marks), unmerged_by=by)


@pytest.mark.parametrize(
    ("checkout", "old", "declared", "drift", "marks", "author"),
    [
        (DEFAULT, entry(a="1"), {"a": "2"}, [], {}, ""),
        (EDITED, entry(a="1", b="1"), {"a": "2", "b": "1"}, [], {"a": "1"}, "ann"),
        (EDITED, entry(), {"a": "2"}, [], {"a": None}, "ann"),
        (EDITED, entry({"a": "1"}, "ann", a="2"), {"a": "3"}, [], {"a": "1"}, "ann"),
        (EDITED, entry({"a": "1"}, "ann", a="2"), {"a": "1"}, [], {}, ""),
        (EDITED, entry({"a": "1"}, "bob", a="2"), {"a": "2", "b": "5"}, ["a"], {"a": "1", "b": None}, "bob"),
        (DEFAULT, entry({"a": "1"}, "bob", a="2"), {"a": "2"}, [], {}, ""),
        (DEFAULT, entry({"a": "1", "b": "1"}, "bob", a="2"), {"a": "2"}, ["a"], {"a": "1"}, "bob"),
        (DEFAULT, entry({"a": "1"}, "bob", a="2"), {"a": "2"}, ["exists"], {"a": "1"}, "bob"),
    ],
)
def test_a_mark_keeps_the_merged_value_until_agreement_or_a_revert(checkout, old, declared, drift, marks, author):
    new = checkout.marked(old, old._replace(values=declared, declared=sorted(declared)), drift)
    assert (new.unmerged, new.unmerged_by) == (marks, author)


def stored(checkout, old, *, removes=False, left=(), existing=(), unseen=(), missing=""):
    """Return the names that an apply writes and forgets, where the record of topic t is `old`."""
    last = LastApplied({old.name: old, COMMIT.name: COMMIT}, checkout=checkout, commits=Commits((COMMIT,), missing))
    owners = SimpleNamespace(left_behind=lambda: left, with_claims=lambda *_: [old], declared_names=())
    part = SimpleNamespace(removed=[("topics", "t", None)] * removes, still_recorded=existing, of_others=())
    entries, forgotten = new_record(last, owners, [], [part], set(unseen), deletes=False)
    return [one.name for one in entries], forgotten


@pytest.mark.parametrize(
    ("checkout", "old", "case", "written", "forgotten"),
    [
        (DEFAULT, entry(), {}, [], []),
        (DEFAULT, entry(), {"removes": True}, [COMMIT.name], ["topic/t"]),
        (EDITED, entry(), {"removes": True}, ["topic/t"], []),
        (EDITED, entry(), {"removes": True, "missing": NEW}, ["topic/t", COMMIT.name], []),
        (EDITED, entry({"exists": None}), {"removes": True}, [], ["topic/t"]),
        (DEFAULT, entry(), {"left": ["topic/t"], "existing": ["topic/t"]}, [], []),
        (DEFAULT, entry(), {"left": ["topic/t"], "unseen": ["topic/t"]}, [], []),
        (DEFAULT, entry({"exists": SET}), {"left": ["topic/t"]}, [COMMIT.name], ["topic/t"]),
        (EDITED, entry({"exists": SET}), {"left": ["topic/t"]}, [], []),
        (EDITED, entry({"exists": SET}, a="1"), {"left": ["topic/t"]}, [], ["topic/t"]),
        (EDITED, entry(), {"left": ["topic/t"]}, [], ["topic/t"]),
    ],
)
def test_a_record_is_forgotten_only_when_its_removal_is_certain_and_merged(checkout, old, case, written, forgotten):
    assert stored(checkout, old, **case) == (written, forgotten)


@pytest.mark.parametrize(
    ("branches", "contains_master", "expected"),
    [
        ({"HEAD": OTHER, "main": NEW, "master": OLD}, True, OTHER),
        ({"HEAD": OLD, "main": NEW, "master": OLD}, True, NEW),
        ({"HEAD": OLD, "main": NEW, "master": OLD}, False, OLD),
        ({"main": NEW, "master": OLD}, False, NEW),
        ({"master": OLD}, False, OLD),
        ({}, False, ""),
    ],
)
def test_the_default_branch_follows_a_rename_of_master(monkeypatch, branches, contains_master, expected):
    listing = "\n".join(f"refs/remotes/origin/{name} {commit}" for name, commit in branches.items())
    monkeypatch.setattr(unmerged, "git_output", lambda *_: listing)
    monkeypatch.setattr(unmerged, "is_ancestor", lambda _, *commits: contains_master and commits == (OLD, NEW))
    assert unmerged._default_branch_commit(Path()) == expected


@pytest.mark.parametrize(
    ("base", "tip", "is_whole", "expected"),
    [
        ({"a.yaml": "own"}, {"a.yaml": "own"}, True, ()),
        ({"a.yaml": "1"}, {"a.yaml": "1"}, True, (NEW, "own")),
        ({"a.yaml": "own"}, {"a.yaml": "later"}, True, ()),
        ({"a.yaml": "1"}, {"a.yaml": "own"}, True, ()),
        ({}, {}, False, (NEW, "own")),
        ({"a.yaml": "own", "b.yml": "1"}, {"a.yaml": "own", "b.yml": "1"}, True, (NEW,)),
        ({"a.yaml": "own", "b.yml": "1"}, {"a.yaml": "own", "b.yml": "1"}, False, ()),
        ({"a.yaml": "own", "README": "1"}, {"a.yaml": "own", "README": "1"}, True, ()),
    ],
)
def test_files_differ_unless_they_are_merged_or_only_behind(monkeypatch, base, tip, is_whole, expected):
    def git(_, command, *words):
        tree = {OLD: base, NEW: tip}[words[-1]] if command == "ls-tree" else {}
        listing = "".join(f"100644 blob {content}\t{name}\0" for name, content in tree.items())
        return {"hash-object": "own\n", "merge-base": OLD, "ls-tree": listing}[command]

    monkeypatch.setattr(unmerged, "git_output", git)
    locations = SimpleNamespace(folders={Path(): ["a.yaml"]}, reads_whole=lambda _: is_whole)
    assert unmerged._differing_versions(Path(), NEW, locations) == expected


@pytest.mark.parametrize(
    ("versions", "is_merged"),
    [((OLD, NEW), True), ((OLD, OTHER), False), ((OLD, NEW, OTHER), False), ((OLD,), False), (("--all", NEW), False)],
)
def test_a_mark_is_merged_when_the_default_branch_has_gained_all_its_contents(monkeypatch, versions, is_merged):
    monkeypatch.setattr(unmerged, "git_output", lambda *_: f":100644 100644 {OTHER} {NEW} M\ta.yaml\n")
    assert unmerged._was_merged({Path(): NEW}, versions) is is_merged


@pytest.mark.parametrize(
    ("edits", "branch", "is_pushed", "expected"),
    [("a.yaml", "fix", True, True), ("", "main", False, True), ("", "main", True, False), ("", "fix", False, False)],
)
def test_edits_and_unpushed_commits_of_the_default_branch_are_own(monkeypatch, edits, branch, is_pushed, expected):
    answers = {"diff": edits, "symbolic-ref": branch, "merge-base": "" if is_pushed else None}
    monkeypatch.setattr(unmerged, "git_output", lambda _, command, *words: answers[command])
    assert unmerged._has_own_changes(Path(), NEW) is expected


def test_files_that_change_no_field_leave_the_mark_and_its_author():
    old = entry({"a": "1"}, "bob", a="2")
    assert EDITED.marked(old, old, []) == old


def test_a_removal_that_has_not_finished_is_still_left_behind():
    removal = EDITED.removal_record(entry(a="1"))
    assert not unmerged.is_unmerged_removal(removal)
    assert unmerged.is_unmerged_removal(removal._replace(unconfirmed={}))


@pytest.mark.parametrize(
    ("default", "shared", "branch", "compared_with", "base"),
    [
        (NEW, OLD, None, NEW, OLD),
        (NEW, None, "fix", NEW, OTHER),
        (NEW, None, None, "", OTHER),
        ("", OLD, "fix", "", OTHER),
    ],
)
def test_only_an_unrelated_detached_head_is_not_compared(monkeypatch, default, shared, branch, compared_with, base):
    answers = {"merge-base": shared, "symbolic-ref": branch, "rev-parse": f"{OTHER}\n"}
    monkeypatch.setattr(unmerged, "git_output", lambda _, command, *words: answers[command])
    monkeypatch.setattr(unmerged, "_default_branch_commit", lambda _: default)
    assert (unmerged._default_commit(Path()), unmerged.base_commit(Path())) == (compared_with, base)


@pytest.mark.parametrize(("output", "seconds"), [("1700000000\n", 1_700_000_000), (None, 0)])
def test_a_commit_that_the_repository_lacks_is_older_than_all_others(monkeypatch, output, seconds):
    monkeypatch.setattr(unmerged, "git_output", lambda *_: output)
    assert unmerged.commit_time_s(Path(), NEW) == seconds


@pytest.mark.parametrize(
    ("folders", "differs", "is_edited"),
    [
        (["merged"], False, False),
        (["unknown"], False, False),
        (["branch", "merged"], True, False),
        (["merged", "edited"], True, True),
    ],
)
def test_a_checkout_differs_if_one_of_its_folders_does(monkeypatch, folders, differs, is_edited):
    monkeypatch.setattr(unmerged, "git_output", lambda *_: None)
    monkeypatch.setattr(unmerged, "_default_commit", lambda folder: NEW * (folder != "unknown"))
    monkeypatch.setattr(unmerged, "_differing_versions", lambda folder, *_: (NEW,) * (folder != "merged"))
    monkeypatch.setattr(unmerged, "_has_own_changes", lambda folder, _: folder == "edited")
    found = unmerged.read_checkout(SimpleNamespace(repository_folders=folders))
    assert (found.differs, found.is_edited) == (differs, is_edited)


@pytest.mark.parametrize("failing", ["hash-object", "ls-tree"])
def test_files_are_not_known_to_differ_if_git_fails(monkeypatch, failing):
    monkeypatch.setattr(unmerged, "git_output", lambda _, command, *words: None if command == failing else "own")
    locations = SimpleNamespace(folders={Path(): ["a.yaml"]}, reads_whole=lambda _: True)
    assert unmerged._differing_versions(Path(), NEW, locations) == ()


def test_files_outside_their_repository_count_as_an_edited_working_copy():
    found = unmerged.read_checkout(SimpleNamespace(repository_folders=[]), is_outside=True)
    assert (found.differs, found.is_edited) == (True, True)


@pytest.mark.parametrize("branch", ["", "secret-fix"])
def test_a_branch_is_recorded_as_a_digest_and_edits_count_only_in_the_files(monkeypatch, branch):
    fix_results(monkeypatch, unmerged, git_output=branch, _default_commit=NEW, _differing_versions=())
    found = unmerged.read_checkout(SimpleNamespace(repository_folders=[Path()]))
    assert (bool(found.branch), "secret" in found.branch, found.is_edited) == (bool(branch), False, False)


@pytest.mark.parametrize("details", ["120000 blob target", "160000 commit other"])
def test_links_and_submodules_are_not_compared(monkeypatch, details):
    name = "a.yaml" if "blob" in details else "module.yaml"
    fix_results(monkeypatch, unmerged, git_output=f"100644 blob own\ta.yaml\0{details}\t{name}\0")
    assert unmerged._differences(Path(), {"a.yaml": "own"}, NEW, is_whole=True) == []


@pytest.mark.parametrize(("count", "is_merged"), [(8, True), (9, False)])
def test_the_largest_mark_is_merged_in_one_of_the_folders_among_other_changes(monkeypatch, count, is_merged):
    log = f":100644 100644 {OLD} {OTHER} M\tb.yaml\n:100644 100644 {OTHER} {NEW} M\ta.yaml\n"
    monkeypatch.setattr(unmerged, "git_output", lambda folder, *_: log * (folder == Path("a")))
    assert unmerged._was_merged({Path("a"): NEW, Path("b"): NEW}, (OLD, *[NEW] * count)) is is_merged


def test_a_mark_is_not_merged_while_the_default_branch_has_no_change(monkeypatch):
    fix_results(monkeypatch, unmerged, git_output="")
    assert not unmerged._was_merged({Path(): NEW}, (OLD, NEW))
