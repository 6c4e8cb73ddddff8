"""An apply gives all files of an owner, and removes only what that owner's record has and those files lack."""

import os
import shutil

import pytest
from support.fakes.state_site import StateSite, refusals, write
from support.repository_story import CHECKOUTS, Repository, git, play

from logctl.admin.journal.applied import applied_from
from logctl.admin.state.checkouts import repository_name

pytestmark = pytest.mark.smoke

SHORT, LONG = ({"retention.ms": value} for value in ("90", "365"))


@pytest.mark.parametrize("seed", range(int(os.environ.get("LOGCTL_STORY_SEEDS", 6))))
def test_no_apply_removes_what_another_owner_or_a_newer_commit_declares(tmp_path, seed):
    assert play(tmp_path, seed, 25)


@pytest.fixture
def site():
    return StateSite()


@pytest.fixture
def apply(site):
    """Return a function that applies files with --prune, and returns the kinds of its refusal."""
    return lambda *paths, **options: refusals(site.apply(*paths, **{"prunes": True, **options}))


@pytest.fixture
def repository(tmp_path, apply):
    """Return a repository whose first commit was applied."""
    made = Repository(tmp_path / "shop/infra")
    made.first = made.commit(topics={"a": SHORT, "b": {}}, readers=["web"])
    assert not apply(made.checkout() / "kafka")
    return made


def test_a_second_owners_file_at_the_same_path_removes_nothing_and_takes_nothing_unasked(site, apply, tmp_path):
    assert not apply(write(path := tmp_path / "rendered.yaml", "shop", ["orders", "events"]))
    assert apply(write(path, "mail", ["letters", "events"])) == {"declared-twice"}
    assert not apply(path, take_over=["topic/events"])
    assert apply(write(path, "shop", ["orders", "events"])) == {"declared-twice"}
    assert not apply(write(path, "shop", ["orders"]))
    assert not apply(write(path, "shop", ["orders"], scope={"topics": ["*"]}), deletes=True, on_drift="revert")
    assert (site.deleted, len(site.topics)) == ([], 3)


def test_only_all_files_of_an_owner_prune(site, apply, tmp_path):
    first, second = (write(tmp_path / f"kafka/{name}.yaml", "shop", [name]) for name in "ab")
    for path in (first, second, first):
        assert not apply(path, prunes=False)
    assert apply(first) == {"other-home"}
    write(first, "shop", ["a"], scope={"topics": ["*"]})
    assert not apply(first, prunes=False, deletes=True, on_drift="revert")
    assert not apply(tmp_path / "kafka")
    assert apply(write(first, "shop", {"a": LONG}), prunes=False) == {"other-home"}
    assert site.deleted == []
    assert not apply(first, take_over=["shop"])
    assert site.deleted == ["b"]


def test_other_parameters_are_another_home(site, apply, tmp_path):
    path = write(tmp_path / "a.yaml", "shop", ["${env}"], parameters={"env": {"type": "text", "description": "Stage."}})
    assert not apply(path, parameters={"env": "dev"})
    assert apply(path, parameters={"env": "prod"}) == {"other-home"}


def test_delete_reaches_no_kind_of_which_the_files_do_not_speak(site, apply, tmp_path):
    site.readers.add("web")
    (path := tmp_path / "a.yaml").write_text("{owner: shop, scope: {acls: ['*']}}")
    assert (apply(path, deletes=True, on_drift="revert"), site.readers) == (set(), {"web"})
    path.write_text("{owner: shop, scope: {acls: ['*']}, acls: []}")
    assert (apply(path, deletes=True, on_drift="revert"), site.readers) == (set(), set())


def test_two_teams_name_the_owners_of_their_strimzi_files(site, apply, tmp_path):
    for name in ("shop", "mail"):
        resource = f"{{apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, metadata: {{name: {name}}}}}"
        (path := tmp_path / f"{name}.yaml").write_text(resource)
        assert not apply(path, owner=name)
    assert (site.deleted, {entry.owner for entry in site.entries.values()}) == ([], {"", "shop", "mail"})


@pytest.mark.parametrize("kind", CHECKOUTS)
def test_each_kind_of_checkout_applies_a_newer_commit_and_refuses_an_older_one(site, apply, repository, kind):
    repository.commit(topics={"a": LONG, "c": {}})
    assert not apply(repository.checkout(kind) / "kafka", take_over=["shop"] * (kind == "detached"))
    old = repository.checkout(kind, repository.first) / "kafka"
    for options in ({}, {"on_drift": "revert"}, {"take_over": ["shop"]}, {"hotfix": True, "prunes": False}):
        assert apply(old, **options) == {"old-files-applied"}
    assert (site.topics, site.readers) == ({"a": LONG, "c": {}}, set())


def test_a_commit_without_changes_counts_as_applied(apply, repository):
    dropping = repository.commit(topics={"a": SHORT}, readers=["web"])
    repository.commit(topics={"a": SHORT, "b": {}}, readers=["web"])
    assert not apply(repository.checkout() / "kafka")
    assert apply(repository.checkout("shallow", dropping) / "kafka") == {"old-files-applied"}


def test_a_checkout_of_another_user_is_read_without_running_its_programs(site, apply, repository, monkeypatch):
    monkeypatch.setenv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "")
    repository.commit(topics={"a": SHORT})
    new, old = (repository.checkout("shallow", commit) for commit in (None, repository.first))
    git(new, f"config core.fsmonitor touch${{IFS}}{new}/ran")
    monkeypatch.setenv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1")
    assert (apply(new / "kafka"), site.deleted, (new / "ran").exists()) == (set(), ["b"], False)
    assert apply(old / "kafka") == {"old-files-applied"}


def test_without_git_only_topics_are_created(site, apply, repository, monkeypatch):
    path = repository.checkout() / "kafka"
    monkeypatch.setenv("PATH", "")
    write(path / "state.yaml", "shop", {"a": SHORT, "b": {}, "c": {}}, ["web"])
    assert (apply(path), "c" in site.topics) == (set(), True)
    write(path / "state.yaml", "shop", {"a": SHORT}, ["web"])
    assert apply(path) == {"files-unverified"}


@pytest.mark.parametrize("how", ["edited", "added", "deleted", "unpushed", "branch", "copy", "fork"])
def test_files_that_are_not_merged_need_a_hotfix_which_the_job_keeps(site, apply, repository, tmp_path, how):
    clone, topics = repository.checkout(), {"a": LONG, "b": {}, "c": {}}
    if how in ("unpushed", "branch"):
        repository.commit(topics=topics, readers=["web"], clone=clone)
        git(clone, "push origin HEAD:refs/heads/fix" if how == "branch" else "status")
    elif how == "added":
        write(clone / "kafka/more.yaml", "shop", ["c"])
    else:
        write(clone / ("kafka/new.yaml" if how == "deleted" else "kafka/state.yaml"), "shop", topics, ["web"])
    if how == "deleted":
        write(clone / "other.txt", "unread")
        (clone / "kafka/state.yaml").unlink()
    elif how == "copy":
        shutil.rmtree(clone / ".git")
    elif how == "fork":
        git(clone, "remote set-url origin https://example.com/other/shop/infra")
    assert apply(clone / "kafka") == {"other-home" if how in ("copy", "fork") else "unmerged-files"}
    assert not apply(clone / "kafka", hotfix=True, prunes=False)
    hotfixed = {name: dict(settings) for name, settings in site.topics.items()}
    assert apply(job := repository.checkout() / "kafka", on_drift=None) == (
        {"hotfix-reverted"} if how != "added" else set()
    )
    assert (apply(job), site.topics, "c" in site.topics) == (set(), hotfixed, True)


def test_a_review_gets_the_plan_of_the_later_job_and_an_unshared_cluster_takes_a_working_copy(site, apply, repository):
    path = write(repository.checkout() / "kafka/state.yaml", "shop", {"a": SHORT}, ["web"]).parent
    review = site.plan(path, prunes=True, is_preview=True)
    assert (refusals(review), [step.action for step in review.steps]) == (set(), ["topic.delete"])
    assert (apply(path, is_shared=False), site.deleted) == (set(), ["b"])


def test_a_first_apply_from_a_working_copy_hands_over_to_the_job(site, apply, tmp_path):
    (repository := Repository(tmp_path / "infra")).commit(file="README.json")
    assert not apply(write(repository.checkout() / "kafka/state.yaml", "shop", ["a", "b"]).parent)
    repository.commit(topics=["a"])
    assert apply(repository.checkout("shallow") / "kafka") == {"unmerged-files"}
    for topics in (["a", "b"], ["a"]):
        repository.commit(topics=topics)
        assert not apply(repository.checkout("shallow") / "kafka")
    assert site.deleted == ["b"]


def test_rendered_files_are_current_while_the_checkout_is_clean(apply, repository):
    clone = repository.checkout()
    assert not apply(write(clone / "out.yaml", "mail", ["x"]))
    assert not apply(write(clone / "out.yaml", "mail", ["y"]))
    (clone / "kafka/state.yaml").write_text("edited")
    assert apply(write(clone / "out.yaml", "mail", ["z"])) == {"unmerged-files"}


def test_a_repository_is_named_by_its_whole_address_without_the_login():
    same = [
        ["git@example.com:a/b", "https://user:secret@example.com/a/b", "ssh://git@ssh.example.com:443/a/b"],
        ["https://acme@dev.azure.com/acme/shop/_git/deploy", "git@ssh.dev.azure.com:v3/acme/shop/deploy"],
        ["https://dev.azure.com/acme/payments/_git/deploy"],
        ["https://example.com/x/a/b"],
    ]
    names = [{repository_name(address) for address in addresses} for addresses in same]
    assert (names[0], [*map(len, names)], len(set().union(*names))) == ({"example.com/a/b"}, [1] * 4, 4)


def test_a_record_without_a_home_prunes_after_one_take_over_and_keeps_its_hotfixes(site, apply, tmp_path):
    site.topics = {"a": dict(LONG), "b": {}, "c": {}}
    for name, marks in (("a", {"retention.ms": "90"}), ("b", {}), ("c", {"exists": None})):
        values = {"exists": "true", **site.topics[name]}
        stored = {"name": f"topic/{name}", "values": values, "declared": [*values], "owner": "shop", "unmerged": marks}
        site.entries[stored["name"]] = applied_from(stored)
    path = write(tmp_path / "a.yaml", "shop", {"a": SHORT})
    assert [apply(path, prunes=False), apply(path), apply(path, take_over=["shop"])] == [set(), {"other-home"}, set()]
    assert site.topics == {"a": LONG, "c": {}}


def test_jobs_that_shared_an_owner_without_a_home_go_on_and_separate_with_one_command_each(site, apply, tmp_path):
    site.topics = {"a": {}, "b": {}}
    for name in ("topic/a", "topic/b"):
        stored = {"name": name, "values": {"exists": "true"}, "declared": ["exists"], "owner": "shop"}
        site.entries[name] = applied_from(stored)
    first, second = (write(tmp_path / f"{name}.yaml", "shop", {name: LONG}) for name in "ab")
    assert [apply(first, prunes=False), apply(second, prunes=False), apply(second)] == [set(), set(), {"other-home"}]
    assert not apply(write(second, "mail", {"b": LONG}), take_over=["*/*"])
    assert not apply(first, take_over=["shop"])
    assert (site.topics, site.entries["topic/b"].owner) == ({"a": LONG, "b": LONG}, "mail")
