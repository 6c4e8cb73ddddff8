"""What an operator applies from a working copy or a branch is drift for the job on the default branch."""

import subprocess

import pytest
from support.fakes.state_site import StateSite, write
from support.harm import is_refusing

from logctl.admin.state.drift_guard import _harm

SHORT, LONG, LONGER = ({"retention.ms": value} for value in ("90", "365", "400"))
MAIN = {"topics": {"a": SHORT}, "readers": ["web", "mail"]}
HOTFIXES = {
    "setting": {**MAIN, "topics": {"a": LONG}},
    "added setting": {**MAIN, "topics": {"a": SHORT | {"segment.ms": "5"}}},
    "removed setting": {**MAIN, "topics": {"a": {}}},
    "creation": {**MAIN, "topics": {"a": SHORT, "b": LONG}},
    "removal": {**MAIN, "readers": ["web"]},
}


class Repository(StateSite):
    def __init__(self, root):
        super().__init__()
        self.root = root
        self.git("init", "-q")
        self.git("remote", "add", "origin", "git@example.invalid:shop/kafka.git")
        self.merge(MAIN)
        self.run("job")

    def git(self, *words):
        identity = ("-c", "user.name=a", "-c", "user.email=a@example.invalid", "-c", "commit.gpgsign=false")
        subprocess.run(["git", "-C", self.root, *identity, *words], check=True, capture_output=True)

    def edit(self, content):
        write(self.root / "kafka/shop.yaml", "shop", **content)

    def merge(self, content):
        self.edit(content)
        self.git("add", ".")
        self.git("commit", "-qm", "change")
        self.git("update-ref", "refs/remotes/origin/main", "HEAD")

    def run(self, operator, content=None, **options):
        if content:
            self.edit(content)
        return self.apply(self.root / "kafka", prunes=True, operator=operator, **options)


@pytest.fixture
def site(tmp_path):
    return Repository(tmp_path)


@pytest.mark.parametrize("hotfix", HOTFIXES.values(), ids=HOTFIXES)
def test_a_hotfix_is_drift_until_the_default_branch_agrees(site, hotfix):
    assert site.run("ada", hotfix).steps
    assert not site.run("ada").steps
    for _ in range(2):
        plan = site.run("job", MAIN)
        assert (plan.steps, len(plan.state_files.drift)) == ((), 1)
    site.merge({**hotfix, "unmanaged": {"topics": ["other"]}})
    plan = site.run("job")
    assert (plan.steps, plan.state_files.drift) == ((), ())
    assert not any(entry.unmerged for entry in site.entries.values())
    site.merge(MAIN)
    assert site.run("job").steps


@pytest.mark.parametrize("hotfix", HOTFIXES.values(), ids=HOTFIXES)
@pytest.mark.parametrize(("operator", "options"), [("ada", {}), ("job", {"on_drift": "revert"})])
def test_the_author_or_a_revert_ends_a_hotfix(site, hotfix, operator, options):
    site.run("ada", hotfix)
    site.run(operator, MAIN, **options)
    assert (site.topics, site.readers) == ({"a": SHORT}, {"web", "mail"})
    assert not any(entry.unmerged for entry in site.entries.values())


@pytest.mark.parametrize("hotfix", HOTFIXES.values(), ids=HOTFIXES)
@pytest.mark.parametrize("operator", ["ada", "bo"])
def test_a_hotfix_is_drift_for_an_apply_from_another_branch(site, hotfix, operator):
    site.git("checkout", "-qb", "hotfix")
    site.edit(hotfix)
    site.git("commit", "-qam", "hotfix")
    site.run("ada")
    before = dict(site.topics), set(site.readers)
    site.git("checkout", "-qb", "feature", "origin/main")
    site.edit({**MAIN, "topics": {"a": SHORT, "new": {}}})
    site.git("commit", "-qam", "feature")
    assert len(site.run(operator).state_files.drift) == 1
    assert (site.topics, site.readers) == (before[0] | {"new": {}}, before[1])


def test_a_hotfix_is_drift_for_a_colleagues_unpushed_commit(site):
    site.git("checkout", "-qB", "main")
    site.run("ada", HOTFIXES["setting"])
    site.edit({**MAIN, "topics": {"a": SHORT, "new": {}}})
    site.git("commit", "-qam", "not pushed")
    site.run("bo")
    assert site.topics == {"a": LONG, "new": {}}


def test_a_topic_that_a_branch_has_only_adopted_is_not_pruned(site):
    site.topics["b"] = dict(LONG)
    site.run("ada", HOTFIXES["creation"])
    assert not site.run("job", MAIN).steps


def test_people_who_apply_from_working_copies_see_only_edits(site):
    site.run("ada", HOTFIXES["setting"])
    assert not site.run("bo", {**MAIN, "topics": {"a": LONGER}}).state_files.drift
    site.merge({**MAIN, "topics": {"a": LONGER}})
    site.merge(HOTFIXES["setting"])
    assert not site.run("ada").state_files.drift
    assert site.topics == {"a": LONG}


def test_a_job_that_is_behind_the_default_branch_marks_nothing(site):
    site.merge(HOTFIXES["setting"])
    site.merge({**MAIN, "topics": {"a": LONGER}})
    site.git("checkout", "-q", "HEAD~")
    assert site.run("job").steps
    assert not any(entry.unmerged for entry in site.entries.values())


def test_a_topic_with_the_name_of_a_pruned_topic_is_not_pruned_again(site):
    site.run("ada", {**MAIN, "topics": {}})
    site.topics["a"] = {}
    assert not site.run("ada").steps


def test_without_git_nothing_is_marked(site, monkeypatch):
    monkeypatch.setenv("PATH", "")
    site.run("ada", HOTFIXES["setting"])
    assert site.run("job", MAIN).steps


@pytest.mark.parametrize(
    ("merged", "is_edited", "on_drift", "is_refused"),
    [
        (SHORT, True, None, True),
        (LONG, True, "revert", False),
        (SHORT, False, "keep", True),
        (SHORT, False, None, False),
    ],
)
def test_an_outdated_checkout_does_not_take_back_merged_changes_unasked(site, merged, is_edited, on_drift, is_refused):
    site.merge({"topics": {"a": merged}, "readers": ["web"]})
    assert not is_refusing(site.run("job"))
    site.git("reset", "-q", "--hard", "HEAD~")
    site.git("update-ref", "refs/remotes/origin/main", "HEAD")
    if is_edited:
        site.edit({**MAIN, "readers": ["web", "mail", "new"]})
    plan = site.plan(site.root / "kafka", operator="ada", on_drift=on_drift)
    assert ("old-files-applied" if is_refused else "outdated-checkout") in [entry.kind for entry in plan.consequences]
    assert is_refusing(plan) == is_refused


@pytest.mark.parametrize("hotfix", HOTFIXES.values(), ids=HOTFIXES)
def test_a_colleagues_working_copy_keeps_a_hotfix_that_it_has_not_edited(site, hotfix):
    site.run("ada", hotfix)
    after_hotfix = dict(site.topics), set(site.readers)
    for _ in range(2):
        assert len(site.run("bo", {**MAIN, "readers": [*MAIN["readers"], "bo"]}).state_files.drift) == 1
    assert (site.topics, site.readers - {"bo"}) == after_hotfix
    assert len(site.run("job", MAIN).state_files.drift) == 2


def test_the_deletion_of_a_colleagues_unmerged_topic_needs_a_decision(site):
    site.run("ada", HOTFIXES["creation"])
    [drift] = site.run("job", MAIN).state_files.drift
    assert _harm(drift, {drift.resource.name}) == "deletes records"
    assert _harm(drift._replace(is_unmerged=False), {drift.resource.name}) == ""
