"""No kind of clone, fork or copy of the files takes back a merged change or a hotfix in silence."""

import itertools
import os
import subprocess

import pytest
from support.fakes.state_site import StateSite, write
from support.harm import is_refusing

SHORT, LONG, LONGER = ({"retention.ms": value} for value in ("90", "365", "400"))
OLD = {"topics": {"a": SHORT, "b": {}}, "readers": ["web", "mail"]}
NEW = {"topics": {"a": LONG, "b": {}}, "readers": ["web"]}
HOTFIX = {**NEW, "topics": {"a": LONGER, "b": {}}}
CHECKOUTS = {
    "full": ["fetch origin", "checkout {}"],
    "detached": ["fetch --depth 1 origin {}", "checkout FETCH_HEAD"],
    "deeper": ["fetch --depth 20 origin {}", "checkout FETCH_HEAD"],
    "other branch": ["fetch --depth 1 origin {}:refs/remotes/origin/release", "checkout release"],
    "beside main": ["fetch --depth 1 origin {} main:refs/remotes/origin/main", "checkout {}"],
    "work tree": ["fetch origin", "worktree add --detach tree {}"],
}


class Team(StateSite):
    """A repository whose commits are a minute apart. Each apply has a new operator, as a job with a new home has."""

    def __init__(self, root):
        super().__init__()
        self.root, self.origin, self.numbers = root, root / "shop/infra", itertools.count()
        self.origin.mkdir(parents=True)
        self.git(self.origin, "init -b main")
        self.old = self.commit(OLD)

    def git(self, folder, line):
        identity = ("-c", "user.name=a", "-c", "user.email=a@example.invalid", "-c", "commit.gpgsign=false")
        env = {**os.environ, "GIT_COMMITTER_DATE": f"{1_700_000_000 + 60 * next(self.numbers)} +0000"}
        command = ["git", "-C", folder, *identity, *line.split()]
        return subprocess.run(command, check=True, capture_output=True, text=True, env=env).stdout.strip()

    def commit(self, content, folder=None, file="kafka/shop.yaml"):
        folder = folder or self.origin
        write(folder / file, "shop", **content)
        self.git(folder, "add .")
        self.git(folder, "commit --allow-empty -m change")
        return self.git(folder, "rev-parse HEAD")

    def checkout(self, kind="full", commit="main", origin=None):
        (folder := self.root / f"clone{next(self.numbers)}").mkdir()
        for line in ("init -b none", f"remote add origin {(origin or self.origin).as_uri()}", *CHECKOUTS[kind]):
            self.git(folder, line.format(commit))
        return folder / "tree" if kind == "work tree" else folder

    def fork(self):
        self.git(self.root, "clone shop/infra ada/infra")
        return self.root / "ada/infra"

    def run(self, path, **options):
        return self.apply(path, prunes=True, operator=str(next(self.numbers)), **options)

    def job(self, kind="full", folder="kafka"):
        plan = self.run(self.checkout(kind, self.git(self.origin, "rev-parse HEAD")) / folder)
        assert not is_refusing(plan)
        return plan

    def is_refused(self, clone):
        return is_refusing(self.plan(clone / "kafka", prunes=True, operator="ada"))


@pytest.fixture
def team(tmp_path):
    return Team(tmp_path)


def said(plan):
    return " ".join((*plan.notes, *(entry.sentence for entry in plan.consequences)))


@pytest.mark.parametrize("kind", CHECKOUTS)
def test_each_kind_of_checkout_applies_a_newer_commit_and_refuses_an_older_one(team, kind):
    team.job(kind)
    team.commit(NEW)
    assert team.job(kind).steps
    assert team.is_refused(team.checkout(kind, team.old))


def test_a_pushed_branch_from_an_old_commit_is_outdated(team):
    clone = team.checkout()
    team.commit(NEW)
    team.job()
    team.git(clone, "checkout -b fix")
    team.commit({**OLD, "readers": ["web", "mail", "new"]}, clone)
    team.git(clone, "push -u origin fix")
    assert team.is_refused(clone)
    team.run(clone / "kafka", on_drift="revert")
    team.commit(OLD, clone)
    assert not team.is_refused(clone)


def test_a_checkout_from_before_the_move_of_the_folder_is_outdated(team):
    team.job()
    team.git(team.origin, "mv kafka infra")
    team.commit(NEW, file="infra/shop.yaml")
    team.job(folder="infra")
    assert team.is_refused(team.checkout("full", team.old))


@pytest.mark.parametrize("kind", ["detached", "beside main"])
def test_a_shallow_job_keeps_a_hotfix_from_a_working_copy(team, kind):
    commit = team.commit(NEW)
    team.job()
    team.run(write(team.checkout() / "kafka/shop.yaml", "shop", **HOTFIX))
    team.commit({**NEW, "readers": []})
    assert not team.run(team.checkout(kind, commit) / "kafka").steps


def test_a_clone_from_before_the_renaming_of_master_keeps_a_hotfix(team):
    team.git(team.origin, "branch -m master")
    team.git(team.root, "clone shop/infra job")
    team.git(team.origin, "branch -m main")
    team.commit(NEW)
    team.git(team.root / "job", "fetch")
    team.git(team.root / "job", "checkout origin/main")
    team.job()
    team.run(write(team.checkout() / "kafka/shop.yaml", "shop", **HOTFIX))
    assert not team.run(team.root / "job/kafka").steps


def test_a_file_outside_the_repository_is_a_hotfix_until_the_branch_agrees(team):
    team.job()
    for settings in (LONGER, LONG):
        plan = team.run(write(team.root / "copy.yaml", "shop", {"a": settings}))
        assert "outside repository shop/infra" in said(plan)
    for _ in range(2):
        assert (len(team.job().state_files.drift), team.topics["a"]) == (1, LONG)
    team.commit(NEW)
    assert not team.job().state_files.drift
    team.commit(OLD)
    team.job()
    assert team.topics["a"] == SHORT


def test_a_copy_leaves_the_resources_to_the_job_which_names_the_additions(team):
    team.job()
    team.run(write(team.root / "copy.yaml", "shop", OLD["topics"], ["web", "mail", "guest"]))
    team.commit(NEW)
    assert "User:guest" in said(team.job())
    assert team.readers == {"web", "guest"}


def test_a_copy_keeps_the_hotfix_of_a_colleague(team):
    team.job()
    team.run(write(team.root / "ada.yaml", "shop", {"a": LONG}))
    team.run(write(team.root / "bo.yaml", "shop", {"a": SHORT, "b": LONG}))
    assert team.topics == {"a": LONG, "b": LONG}


def test_files_that_have_left_git_are_taken_over(team):
    team.job()
    file = write(team.root / "shop.yaml", "shop", **NEW)
    assert "--take-over kafka/shop.yaml" in said(team.run(file))
    team.run(file, take_over=["kafka/shop.yaml"])
    plan = team.run(write(file, "shop", **OLD))
    assert (team.topics["a"], "outside" in said(plan)) == (SHORT, False)


@pytest.mark.parametrize("kind", ["full", "detached"])
def test_an_outdated_fork_is_an_outdated_clone(team, kind):
    team.job(kind)
    clone = team.checkout(origin=team.fork())
    team.commit(NEW)
    team.job(kind)
    assert team.is_refused(clone)
    team.run(clone / "kafka", on_drift=None)
    team.job(kind)
    assert (team.topics["a"], team.readers) == (LONG, {"web"})


def test_an_outdated_fork_with_a_newer_commit_of_its_own_is_refused(team):
    fork = team.fork()
    team.commit(NEW)
    team.job()
    team.commit(OLD, fork)
    assert team.is_refused(team.checkout(origin=fork))


def test_a_fork_of_unknown_history_and_the_job_name_each_other(team):
    fork = team.fork()
    team.commit(NEW)
    team.job("detached")
    assert "repository shop/infra" in said(team.run(team.checkout(origin=fork) / "kafka"))
    assert "kafka/shop.yaml of repository ada/infra" in said(team.job("detached"))


def test_a_moved_origin_goes_on_and_outdates_the_clones_of_the_old_address(team):
    team.job()
    clone, team.origin = team.checkout(), team.fork()
    team.commit(NEW)
    assert team.job().steps
    assert team.is_refused(clone)


def test_a_repository_that_was_split_off_prunes_nothing_of_the_first(team):
    team.job()
    team.commit({"topics": {"b": {}}}, fork := team.fork())
    team.run(team.checkout(origin=fork) / "kafka")
    assert (team.deleted, team.readers) == ([], {"web", "mail"})
