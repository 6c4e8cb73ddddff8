"""What files have applied is theirs until they drop it or let go, under any name and from any checkout."""

import json
import shutil
from pathlib import Path

import pytest
from support.fakes.state_site import StateSite, planned, write
from support.harm import is_refusing
from unit.admin.state.test_state_plans import seen

from logctl.admin.journal.applied import Applied, Claim, applied_from
from logctl.admin.state.drift_text import kept_warning
from logctl.admin.state.files import load_state
from logctl.admin.state.kind_plan import empty_kind_plan, removed_names
from logctl.admin.state.locations import FileLocations, folder_of
from logctl.admin.state.owners import Ownership, Rivals
from logctl.admin.users.users import LOGIN_SETTINGS
from logctl.common.errors import UsageError

RETENTION = "retention.ms"
A, B, KAFKA = Path("kafka/a.yaml"), Path("kafka/b.yaml"), Path("kafka")


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return StateSite()


@pytest.fixture
def checkout(tmp_path, monkeypatch):
    """Changes to a new folder, which is a clone of `url` if that is given."""

    def enter(name, url=None):
        (folder := tmp_path / name).mkdir(exist_ok=True)
        if url:
            (folder / ".git").mkdir(exist_ok=True)
            (folder / ".git/config").write_text(f'[core]\n\tbare = false\n[remote "origin"]\n\turl = {url}\n')
        monkeypatch.chdir(folder)

    return enter


def said(plan):
    return " ".join((*plan.notes, *plan.warnings))


def test_every_plan_names_what_was_left_behind_until_prune_removes_it(site):
    site.apply(write(A, "shop", {"t": {RETENTION: "1"}, "old": None}, ["mail", "web"]))
    write(A, "shop", ["t"], ["web"])
    for options in ({}, {}, {"deletes": True}):
        text = said(site.apply(A, **options))
        assert all(words in text for words in ("User:mail", "topic old", f"{RETENTION}=1", "--prune"))
        assert "already matches" not in text
    site.apply(A, prunes=True)
    assert (site.topics, site.readers) == ({"t": {}}, {"web"})
    assert "already matches" in said(site.apply(A))
    assert not site.plan(A).state_files.applied


def test_prune_leaves_what_no_file_declared(site):
    site.topics = {"t": {"segment.ms": "5"}, "stray": {}}
    site.apply(write(A, "shop", {"t": {RETENTION: "1"}}, scope={"topics": ["*"]}))
    site.apply(write(A, "shop", {"t": {}}, scope={"topics": ["*"]}), prunes=True, on_drift=None)
    assert site.topics == {"t": {"segment.ms": "5"}, "stray": {}}


@pytest.mark.parametrize(("super_user", "is_refused"), [("User:admin", True), ("User:other", False)])
def test_prune_deletes_no_super_user_unasked(site, super_user, is_refused):
    snapshot = seen(logins={"admin": ["SCRAM-SHA-512"]})
    snapshot.states[LOGIN_SETTINGS] = {"super_users": [super_user]}
    first = planned([str(write(A, "shop", users=[{"name": "admin"}]))], snapshot, {})
    entries = {entry["name"]: applied_from(entry) for entry in json.loads(json.dumps(first.state_files.applied))}
    plan = planned([str(write(A, "shop", ["t"]))], snapshot, entries, prunes=True)
    assert "user.delete" in [step.action for step in plan.steps]
    assert is_refusing(plan) == is_refused


@pytest.mark.parametrize("named", [lambda: [KAFKA], lambda: sorted(KAFKA.glob("*")), lambda: [KAFKA.absolute()]])
def test_a_deleted_file_is_pruned_with_its_owner(site, named):
    write(A, "shop", ["a"]), write(B, "mail", ["b"], ["mail"])
    site.apply(KAFKA)
    B.unlink()
    site.apply(*named(), prunes=True)
    assert (site.deleted, site.readers) == (["b"], set())


def test_one_file_of_a_folder_prunes_only_its_own_entries(site):
    write(A, "shop", ["a", "gone"]), write(B, "shop", ["b"])
    site.apply(KAFKA)
    assert "topic b" not in said(site.apply(write(A, "shop", ["a"]), prunes=True))
    assert site.deleted == ["gone"]


def test_a_renamed_owner_and_file_keep_hotfixes_and_prune_later(site):
    site.apply(write(A, "mail", {"t": {RETENTION: "1"}}, ["mail", "web", "first"]))
    site.topics["t"][RETENTION] = "9"
    A.unlink()
    site.apply(write(B, "post", {"t": {RETENTION: "1"}}, ["mail", "web"]), prunes=True)
    site.apply(write(B, "post", {"t": {RETENTION: "1"}}, ["web"]), prunes=True)
    assert (site.topics, site.readers) == ({"t": {RETENTION: "9"}}, {"web"})


@pytest.mark.parametrize("order", [(A, B), (B, A)])
@pytest.mark.parametrize("heir", ["shop", "mail"])
@pytest.mark.parametrize("options", [{"prunes": True}, {"deletes": True}])
def test_a_topic_that_moves_to_another_file_is_never_deleted(site, order, heir, options):
    scope = {"topics": ["a*"]}
    site.apply(write(A, "shop", ["a", "a-moved"], scope=scope))
    write(A, "shop", ["a"], scope=scope), write(B, heir, ["b", "a-moved"])
    for file in order * 2:
        site.apply(file, **options)
    assert site.deleted == []
    site.apply(write(B, heir, ["b"]), prunes=True)
    assert site.deleted == ["a-moved"]


def test_a_topic_that_moves_to_a_subfolder_is_not_pruned(site):
    write(A, "shop", ["a", "moved"])
    site.apply(KAFKA)
    write(A, "shop", ["a"]), write(KAFKA / "sub/b.yaml", "shop", ["moved"])
    assert "sub/b.yaml" in said(site.apply(KAFKA, prunes=True))
    assert site.deleted == []


def test_the_file_for_another_cluster_does_not_hold_a_topic(site):
    write(B, "shop", ["a", "c", "old"])
    site.apply(write(A, "shop", ["a", "c", "old"]))
    site.apply(write(A, "shop", ["a", "c"]), prunes=True)
    assert site.deleted == ["old"]


@pytest.mark.parametrize("url", [None, "https://example.com/{}/infra.git"])
def test_teams_with_equal_paths_and_a_shared_acl_leave_each_other_alone(site, checkout, url):
    for readers in (["shared"], ["shared"], []):
        for team in ("shop", "mail"):
            checkout(team, url and url.format(team))
            write(A, team, [team, f"{team}2"], readers if team == "shop" else ["shared"])
            site.apply(KAFKA, prunes=True)
            assert (site.deleted, site.readers) == ([], {"shared"})


def test_two_repositories_of_one_owner_leave_each_other_alone(site, checkout):
    for team, topics in (("shop", ["shop", "moved"]), ("mail", ["mail", "moved"]), ("shop", ["shop"])):
        checkout(team, f"https://example.com/{team}/infra.git")
        write(A, "strimzi", topics, scope={"topics": [team, "moved"]})
        site.apply(KAFKA, prunes=True, deletes=True)
    assert site.deleted == []


def test_teams_that_render_into_one_file_leave_each_other_alone(site):
    for team in ("shop", "mail") * 2:
        site.apply(write(A, team, [team, f"{team}2"], ["shared"]), prunes=True)
    assert site.deleted == []


@pytest.mark.parametrize(
    ("first", "second", "named"),
    [
        ("git@example.com:Shop/infra.git", "https://job:token@example.com/shop/infra", "kafka/../kafka/"),
        (None, None, "kafka"),
    ],
)
def test_a_new_checkout_prunes(site, checkout, first, second, named):
    checkout("job1", first)
    write(A, "shop", ["a", "old"]), write(B, "mail", ["b"])
    site.apply(KAFKA)
    checkout("job2", second)
    write(A, "shop", ["a"])
    site.apply(Path(named).absolute() if first else named, prunes=True)
    assert sorted(site.deleted) == ["b", "old"]


def test_the_rest_of_a_replaced_file_is_named_and_pruned_only_on_request(site):
    site.apply(write(A, "shop", ["a", "c"], ["mail"]))
    write(B, "shop", ["a", "c"])
    for _ in range(2):
        text = said(site.apply(B, prunes=True))
        assert ("User:mail" in text, "--take-over" in text, "already matches" in text) == (True, True, False)
    site.apply(B, take_over=[str(A)])
    site.apply(B, prunes=True)
    assert site.readers == set()


def test_the_rest_of_a_moved_folder_is_named(site):
    write(A, "shop", ["a", "old"])
    site.apply(KAFKA)
    write(A, "shop", ["a"])
    shutil.move(KAFKA, "infra")
    assert "topic old" in said(site.apply("infra", prunes=True))
    assert site.deleted == []
    site.apply("infra", prunes=True, take_over=["shop"])
    assert site.deleted == ["old"]


def test_an_empty_or_another_folder_prunes_nothing(site):
    write(A, "shop", ["a"]), write(B, "shop", ["b"])
    site.apply(KAFKA)
    site.apply(write(Path("other/a.yaml"), "shop").parent, prunes=True)
    B.write_text("# nothing\n")
    Path("empty").mkdir()
    for folder, options in ((KAFKA, {}), ("empty", {}), ("kafak", {}), ("other", {"take_over": ["shpo"]})):
        with pytest.raises(UsageError):
            site.apply(folder, prunes=True, **options)
    assert site.deleted == []


def test_other_parameters_are_other_files(site):
    A.parent.mkdir()
    A.write_text("owner: shop\nparameters: {env: {type: text, description: x}}\ntopics: [{name: '${env}.t'}]")
    for env in ("dev", "prod") * 2:
        assert not site.apply(A, prunes=True, parameters={"env": env}).warnings
    assert site.deleted == []


@pytest.mark.parametrize("options", [{"prunes": True}, {"deletes": True, "on_drift": None}])
def test_unmanaged_lets_go_of_a_resource(site, options):
    site.apply(write(A, "shop", ["a", "old"], ["mail"]))
    let_go = {"unmanaged": {"topics": ["old"], "acls": ["User:mail"]}, "scope": {"topics": ["*"], "acls": ["*"]}}
    assert "already matches" in said(site.apply(write(A, "shop", ["a"], **let_go), **options))
    site.apply(write(A, "shop", ["a"]), prunes=True)
    assert (site.deleted, site.readers) == ([], {"mail"})


def test_a_topic_that_is_created_again_by_hand_is_not_pruned(site):
    site.apply(write(A, "shop", ["a", "old"]))
    del site.topics["old"]
    site.apply(write(A, "shop", ["a"]))
    site.topics["old"] = {}
    site.apply(A, prunes=True)
    assert site.deleted == []


def test_a_hotfix_of_a_setting_that_no_file_named_is_drift(site):
    site.apply(write(A, "shop", ["t"]))
    site.topics["t"][RETENTION] = "60"
    for choice in ("keep", "refuse", None):
        plan = site.apply(A, on_drift=choice)
        assert ("already matches" in said(plan), plan.steps) == (False, ())
        assert [drift.is_kept for drift in plan.state_files.drift] == [True]
    site.apply(write(A, "shop", {"t": {RETENTION: "10"}}), deletes=True)
    assert site.topics == {"t": {RETENTION: "60"}}


def test_a_setting_that_the_first_apply_found_can_be_edited(site):
    site.topics["t"] = {RETENTION: "60"}
    site.apply(write(A, "shop", ["t"]))
    site.apply(write(A, "shop", {"t": {RETENTION: "10"}}))
    assert site.topics == {"t": {RETENTION: "10"}}


def test_what_no_apply_recorded_is_kept_also_for_a_new_owner(site):
    site.apply(write(A, "shop", ["t"], scope={"topics": ["*"]}))
    site.topics["rescue"] = {}
    site.apply(write(B, "renamed", ["t"], scope={"topics": ["*"]}), deletes=True)
    assert site.deleted == []


def test_a_job_without_any_record_deletes_what_its_files_drop(site):
    site.topics = {"t": {}, "dropped": {}}
    site.apply(write(A, "shop", ["t"], scope={"topics": ["*"]}), deletes=True)
    assert site.deleted == ["dropped"]


def test_one_hotfix_is_reverted_and_the_other_is_kept(site):
    site.apply(write(A, "shop", {name: {RETENTION: "1"} for name in "ab"}))
    site.topics = {name: {RETENTION: "9"} for name in "ab"}
    assert "--revert-drift topic/c matches no drift" in said(site.apply(A, reverts=["topic/a", "topic/c"]))
    site.apply(A)
    assert site.topics == {"a": {RETENTION: "1"}, "b": {RETENTION: "9"}}


def test_the_record_of_release_0_7_0_is_pruned_also_after_a_renaming(site):
    site.apply(write(A, "mail", {"t": {RETENTION: "1"}, "old": None}, ["mail", "web"]))
    site.as_release_0_7_0()
    site.apply(write(A, "mail", ["t"], ["mail", "web"]), prunes=True)
    site.as_release_0_7_0()
    site.apply(write(A, "post", ["t"], ["mail", "web"]))
    site.apply(write(A, "post", ["t"], ["web"]), prunes=True)
    assert (site.topics, site.readers) == ({"t": {}}, {"web"})


def test_the_rest_of_a_file_that_changed_its_owner_and_its_entries_is_named(site):
    site.apply(write(A, "mail", ["old"], ["mail"]))
    text = said(site.apply(write(A, "post", ["new"]), prunes=True))
    assert ("User:mail" in text, "--take-over" in text, site.deleted) == (True, True, [])


@pytest.mark.parametrize("word", ["kafka/b.yaml", "strimzi"])
def test_take_over_spares_the_equally_named_file_of_another_repository(site, checkout, word):
    for team in ("mail", "shop"):
        checkout(team, f"https://example.com/{team}/infra.git")
        site.apply(write(B, "strimzi", [team, f"{team}-old"]))
    site.apply(write(A, "strimzi", ["shop"]), prunes=True, take_over=[word])
    assert site.deleted == ["shop-old"]


def test_take_over_spares_what_other_parameters_applied(site):
    A.parent.mkdir()
    A.write_text("owner: shop\nparameters: {env: {type: text, description: x}}\ntopics: [{name: '${env}.t'}]")
    site.apply(A, parameters={"env": "prod"})
    site.apply(A, parameters={"env": "dev"})
    site.apply(A, prunes=True, parameters={"env": "dev"}, take_over=[str(A)])
    assert site.deleted == []


def test_a_renamed_repository_is_taken_over(site, checkout):
    checkout("old", "https://example.com/shop/old.git")
    site.apply(write(A, "shop", ["a", "old"]))
    checkout("new", "https://example.com/shop/new.git")
    assert f"--take-over {A}" in said(site.apply(write(A, "shop", ["a"])))
    site.apply(A, prunes=True, take_over=[str(A)])
    assert site.deleted == ["old"]


@pytest.mark.parametrize(("still_in_a", "settings"), [(["a"], {}), (["a", "t"], {RETENTION: "1"})])
def test_a_setting_that_is_dropped_on_the_way_to_another_owner_is_pruned(site, still_in_a, settings):
    site.apply(write(A, "shop", {"a": None, "t": {RETENTION: "1"}}))
    write(A, "shop", still_in_a)
    site.apply(write(B, "mail", ["t"]), prunes=True)
    assert site.topics["t"] == settings


def test_entries_as_release_0_7_0_stored_them_are_pruned_and_keep_drift(site):
    values = {"exists": "true", RETENTION: "1000000", "segment.ms": "2000000"}
    claim = {"owner": "shop", "file": "a.yaml", "source": "7b56a5", "other_owners": {}, "unconfirmed": {}}
    for entry in (
        {"name": "topic/t", "values": values, "is_complete": True, "declared": [*values]},
        {"name": "topic/old", "values": {"exists": "true"}, "is_complete": False, "declared": ["exists"]},
    ):
        site.entries[entry["name"]] = applied_from(entry | claim)
    site.topics = {"t": {RETENTION: "9", "segment.ms": "2000000"}, "old": {}}
    site.apply(write(A, "shop", {"t": {RETENTION: "1000000"}}).parent, prunes=True)
    assert site.topics == {"t": {RETENTION: "9"}}


@pytest.mark.parametrize("configs", [None, {}])
def test_the_revert_of_an_added_setting_removes_nothing_else(site, configs):
    site.topics = {"a": {RETENTION: "-1"}, "b": {RETENTION: "-1"}}
    site.apply(write(A, "shop", {"a": configs, "b": {}}))
    site.topics["a"]["segment.ms"] = site.topics["b"]["segment.ms"] = "5"
    advice = [entry.advice for entry in map(kept_warning, site.plan(A).state_files.drift)]
    assert [text.endswith(f"add --revert-drift topic/{name}") for text, name in zip(advice, "ab", strict=True)] == [
        1,
        1,
    ]
    site.apply(A, reverts=["topic/a"])
    assert site.topics == {"a": {RETENTION: "-1"}, "b": {RETENTION: "-1", "segment.ms": "5"}}


@pytest.mark.parametrize(
    ("present", "declared", "expected"),
    [("60", "10", "60"), ("-1", "10", "-1"), ("60", "90", "90"), ("60", "-1", "-1")],
)
def test_a_job_keeps_a_longer_retention_that_no_apply_has_recorded(site, present, declared, expected):
    site.topics["t"] = {RETENTION: present}
    for _ in range(2):
        site.apply(write(A, "shop", {"t": {RETENTION: declared}}), keeps_unrecorded=True)
    assert site.topics == {"t": {RETENTION: expected}}


def ownership(site, path, **fields):
    declared = load_state([str(path)])._replace(**fields)
    return Ownership(declared, site.entries, FileLocations([str(path)], declared.files))


@pytest.mark.parametrize(
    ("text", "is_rival"),
    [("{owner: shop, topics: [{name: t}]}", True), ("{owner: shop, topics: [{name: a}]}", False), ("[", True)],
)
def test_an_owner_stays_a_rival_until_its_file_is_known_to_lack_the_topic(site, text, is_rival):
    site.apply(write(A, "shop", ["a", "t"]))
    A.write_text(text)
    expected = {"topic/t": Rivals(["shop"], False)} if is_rival else {}
    assert ownership(site, write(B, "mail", ["t"])).rivals() == expected


def test_the_owner_of_a_deleted_file_is_no_rival(site):
    site.apply(write(A, "shop", ["a", "b", "t"]))
    A.unlink()
    assert ownership(site, write(B, "mail", ["t"])).rivals() == {}


@pytest.mark.parametrize(("path", "owner"), [(A, "store"), (Path("moved/a.yaml"), "shop")])
def test_an_overruled_owner_stays_overruled_under_another_name_or_path(site, path, owner):
    site.apply(write(A, "shop", ["t"]))
    site.apply(write(B, "mail", ["t"]))
    assert ownership(site, write(path, owner, ["t"])).rivals() == {"topic/t": Rivals(["mail"], True)}


@pytest.mark.parametrize(("reads_users", "count"), [(False, 0), (True, 1)])
def test_the_access_of_strimzi_is_dropped_only_by_a_command_that_reads_users(site, reads_users, count):
    site.apply(write(A, "strimzi", ["t"], ["web"]))
    assert len(ownership(site, write(A, "strimzi", ["t"]), reads_users=reads_users).left_behind()) == count


def test_another_checkout_without_a_common_resource_prunes_nothing(site, checkout):
    for name in ("first", "second"):
        checkout(name)
        site.apply(write(A, "shop", [name]), prunes=True)
    assert site.deleted == []


def test_another_owner_is_taken_over_by_name_also_from_another_repository(site, checkout):
    checkout("mail", "https://example.com/mail/infra.git")
    site.apply(write(B, "mail", ["old"]))
    checkout("shop", "https://example.com/shop/infra.git")
    site.apply(write(A, "shop", ["a"]), prunes=True, take_over=["mail"])
    assert site.deleted == ["old"]


@pytest.mark.parametrize(
    ("team", "is_outside", "is_elsewhere"), [(None, True, False), ("shop", False, False), ("mail", False, True)]
)
def test_only_a_copy_in_no_repository_is_outside(site, checkout, team, is_outside, is_elsewhere):
    checkout("first", "https://example.com/shop/infra.git")
    site.apply(write(A, "shop", ["t"]))
    record = folder_of(site.entries["topic/t"].claims()[0]).record
    site.entries[record] = Applied(record)
    checkout("copy", team and f"https://example.com/{team}/infra.git")
    found = ownership(site, write(Path("copy.yaml"), "shop", ["t"]))
    assert (bool(found.repository_claims), bool(found.claims_of_other_repositories())) == (is_outside, is_elsewhere)


@pytest.mark.parametrize(("others", "said_count"), [([], None), (["x"], "1 other resource")])
def test_the_advice_to_take_over_counts_what_only_that_owner_holds(site, others, said_count):
    site.apply(write(Path("c/c.yaml"), "web", ["shared"]))
    site.apply(write(Path("b/b.yaml"), "mail", ["t", "shared", *others]))
    site.apply(write(A, "shop", ["a", "t"]))
    [warning] = ownership(site, write(A, "shop", ["a"])).doubts()
    assert "--take-over mail" in warning
    assert said_count in warning if said_count else "other resource" not in warning


def test_the_rest_of_a_replaced_file_is_not_in_doubt_while_another_owner_holds_it(site):
    site.apply(write(A, "shop", ["a", "t"]))
    site.apply(write(Path("c/c.yaml"), "mail", ["t"]))
    A.unlink()
    assert list(ownership(site, write(Path("new/a.yaml"), "shop", ["a"])).doubts()) == []


def test_a_topic_that_moves_to_a_sibling_with_half_of_the_same_entries_is_not_pruned(site):
    site.apply(write(A, "shop", ["a", "t"]))
    write(B, "mail", ["a", "b", "t"])
    site.apply(write(A, "shop", ["a"]), prunes=True)
    assert site.deleted == []


@pytest.mark.parametrize(("on_drift_reverts", "deleted"), [(False, []), (True, ["t"])])
def test_delete_removes_the_topic_of_another_owner_only_if_drift_is_reverted(site, on_drift_reverts, deleted):
    site.apply(write(B, "mail", ["t"]))
    path = write(A, "shop", ["a"], scope={"topics": ["*"]})
    declared = load_state([str(path)], deletes=True)
    removals = ownership(site, path).removals(declared.removals._replace(overrules_others=on_drift_reverts))
    assert list(removed_names(empty_kind_plan(), declared._replace(removals=removals), "topics", ["t"])) == deleted


@pytest.mark.parametrize(
    ("claim", "is_other_repository", "has_other_parameters"),
    [
        (Claim("a", parameters="x"), False, False),
        (Claim("a", tree="machine:x"), False, False),
        (Claim("a", tree="git:x", parameters="x"), True, True),
    ],
)
def test_a_claim_is_elsewhere_only_if_its_record_shows_that(checkout, claim, is_other_repository, has_other_parameters):
    checkout("shop", "https://example.com/shop/infra.git")
    files = [str(write(A, "shop")), str(write(Path("../outside.yaml"), "shop"))]
    locations = FileLocations(files, files)
    assert locations.is_in_other_repository(claim) is is_other_repository
    assert locations.has_other_parameters(claim) is has_other_parameters
    assert not FileLocations(files[1:], files[1:]).is_in_other_repository(claim)
