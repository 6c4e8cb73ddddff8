"""Which applies take the values from an unmerged apply for drift."""

import pytest

from logctl.admin.journal.applied import Applied
from logctl.admin.state.unmerged import Checkout

MARKS, VERSIONS = {"retention.ms": "1000"}, ("commit", "content")
ENTRY = Applied("topic/t", unmerged=MARKS, unmerged_by="ann", unmerged_versions=[*VERSIONS], unmerged_branch="fix")
FILES = {
    "default": Checkout(),
    "edited": Checkout(versions=("commit", "other content"), is_edited=True),
    "committed": Checkout(versions=("commit", "other content")),
}
BRANCHES = {"same": ("fix", "fix"), "other": ("fix", "main"), "unknown now": ("fix", ""), "unknown then": ("", "fix")}


@pytest.mark.parametrize(
    ("operator", "branch", "files", "binds"),
    [
        ("ann", "same", "default", False),
        ("ann", "same", "edited", False),
        ("ann", "same", "committed", False),
        ("ann", "other", "default", True),
        ("ann", "other", "edited", True),
        ("ann", "other", "committed", True),
        ("ann", "unknown now", "edited", False),
        ("ann", "unknown then", "edited", False),
        ("bob", "same", "default", True),
        ("bob", "same", "edited", True),
        ("bob", "same", "committed", False),
        ("bob", "other", "default", True),
        ("bob", "other", "edited", True),
        ("bob", "other", "committed", True),
        ("bob", "unknown now", "default", True),
        ("bob", "unknown now", "edited", True),
        ("bob", "unknown now", "committed", False),
        ("bob", "unknown then", "edited", True),
        ("bob", "unknown then", "committed", False),
    ],
)
def test_until_the_merge_a_mark_binds_each_apply_that_does_not_continue_its_work(operator, branch, files, binds):
    then, now = BRANCHES[branch]
    entry, checkout = ENTRY._replace(unmerged_branch=then), FILES[files]._replace(operator=operator, branch=now)
    assert checkout.binding_marks(entry) == (MARKS if binds else {})
    assert checkout._replace(was_merged=lambda versions: versions == VERSIONS).binding_marks(entry) == {}


@pytest.mark.parametrize("entry", [None, Applied("topic/t")])
def test_a_resource_without_marks_binds_nobody(entry):
    assert Checkout("bob", branch="main").binding_marks(entry) == {}
