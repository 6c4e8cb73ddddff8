"""Which recorded claims a command renews, inherits or doubts, and what the record says afterwards."""

from pathlib import Path

import pytest
from support.fakes.state_site import StateSite, rule, write

from logctl.admin.journal.applied import Applied, Claim
from logctl.admin.state.files import load_state
from logctl.admin.state.locations import FileLocations, folder_of, repository_name, repository_text
from logctl.admin.state.owners import Ownership
from logctl.admin.state.removals import Removals

A, B, C = Path("a/a.json"), Path("b/b.json"), Path("c/c.json")
SHARED = f"acl/{rule('web')}"


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return StateSite()


def clone(folder, name):
    (git := Path(folder, ".git")).mkdir(parents=True)
    (git / "config").write_text(f'[remote "origin"]\n\turl = https://example.com/{name}/infra.git\n')


def located(*paths):
    return FileLocations([*map(str, paths)], [*map(str, paths)])


def ownership(entries, *paths):
    return Ownership(load_state([*map(str, paths)]), entries, located(*paths))


def record(claim, *names, declared=("exists",), **fields):
    return {name: Applied(name, {}, False, {}, declared, **fields).with_claims([claim]) for name in names}


def owners(site, name):
    return [claim.owner for claim in site.entries[name].claims()]


@pytest.mark.parametrize(("kept", "is_renamed"), [(["a", "b"], True), (["a"], False)])
def test_a_new_owner_continues_a_file_only_with_half_of_its_resources(site, kept, is_renamed):
    site.apply(write(A, "shop", ["a", "b", "c", "d"]))
    assert ("topic/d" in ownership(site.entries, write(A, "mail", kept)).left_behind()) is is_renamed


def test_a_new_owner_of_a_file_does_not_prune_what_the_earlier_owner_left_behind(site):
    site.apply(write(A, "shop", ["old"]))
    site.apply(write(A, "shop"))
    site.apply(write(A, "mail", ["new"]), prunes=True)
    assert site.deleted == []


def test_what_release_0_7_0_applied_from_stdin_is_never_dropped(site):
    entries = record(Claim("shop"), "topic/a", "topic/other")
    found = Ownership(load_state([str(write(A, "shop", ["a"]))]), entries)
    assert (list(found.left_behind()), list(found.doubts())) == ([], [])


def test_release_0_7_0_has_a_group_for_each_owner_of_a_path(site):
    source = located(write(A, "shop", ["a"])).claim("", str(A)).source
    entries = record(Claim("shop", source), "topic/a", "topic/old") | record(Claim("mail", source), "topic/theirs")
    found = ownership(entries, A)
    assert (list(found.left_behind()), list(found.doubts())) == (["topic/old"], [])


def test_an_unread_file_of_an_owner_is_in_doubt_only_once_it_is_gone(site):
    site.apply(write(B, "shop", ["b"]))
    site.apply(write(C, "mail", ["c"]))
    assert list(ownership(site.entries, write(A, "shop", ["a"])).doubts()) == []
    B.unlink(), C.unlink()
    [warning] = ownership(site.entries, A).doubts()
    assert "topic b" in warning


@pytest.mark.parametrize(("source", "topics", "count"), [(None, ["a"], 1), ("", ["a"], 0), ("", [], 1)])
def test_equal_arguments_raise_a_doubt_but_stdin_only_if_it_is_empty(site, source, topics, count):
    write(A, "shop", topics)
    locations = located(A) if source is None else FileLocations()
    entries = record(Claim("shop", locations.claim("", str(A)).source, group="g"), "topic/other")
    assert len(list(Ownership(load_state([str(A)]), entries, locations).doubts())) == count


def test_adopting_a_resource_that_another_file_left_behind_inherits_nothing_of_that_file(site):
    site.apply(write(B, "mail", ["b", "t"]))
    site.apply(write(B, "mail", ["b"]))
    found = ownership(site.entries, write(A, "shop", ["t"]))
    assert (found.rivals(), list(found.doubts())) == ({}, [])


def test_a_resource_that_another_repository_left_behind_is_adopted_without_a_warning(site):
    clone("a", "shop")
    entries = record(Claim("shop", "s", "git:other", "x.json"), "topic/t", declared=())
    assert ownership(entries, write(A, "shop", ["t"])).claims_of_other_repositories() == []


def test_a_dropped_entry_that_another_owner_declares_is_named_once_and_is_no_longer_claimed(site):
    site.apply(write(B, "mail", ["t", "b"]))
    site.apply(write(A, "shop", ["a", "t"]))
    assert list(ownership(site.entries, A).doubts()) == []
    site.apply(write(A, "shop", ["a"]), prunes=True)
    assert (owners(site, "topic/t"), site.deleted) == (["mail"], [])
    assert list(ownership(site.entries, write(A, "shop", ["a", "t"])).doubts()) == []


def test_a_dropped_entry_that_a_repository_declares_is_named_only_by_the_plan_that_drops_it(site):
    clone("b", "mail")
    site.apply(write(B, "mail", ["t"]))
    site.apply(write(A, "shop", ["a", "t"]))
    assert len(site.apply(write(A, "shop", ["a"])).warnings) == 1
    assert site.plan(A).warnings == ()


def test_no_take_over_is_advised_for_an_owner_of_these_files(site):
    site.apply(write(B, "mail", ["t", "b"]))
    site.apply(write(A, "shop", ["a", "t"]))
    [warning] = ownership(site.entries, write(A, "shop", ["a"]), write(C, "mail", ["c"])).doubts()
    assert ("topic t" in warning, "--take-over" in warning) == (True, False)


def test_the_advice_to_take_over_does_not_count_the_resources_of_third_owners(site):
    site.apply(write(C, "web", ["c"]))
    site.apply(write(B, "mail", ["t"]))
    site.apply(write(A, "shop", ["a", "t"]))
    [warning] = ownership(site.entries, write(A, "shop", ["a"])).doubts()
    assert "other resource" not in warning


def test_owners_of_one_acl_are_no_rivals_and_keep_their_order(site):
    site.apply(write(B, "mail", [], ["web"]))
    site.apply(write(A, "shop", [], ["web"]))
    assert ownership(site.entries, A).rivals() == {}
    assert owners(site, SHARED) == ["mail", "shop"]
    assert not site.plan(A).state_files.applied


def test_an_owner_that_takes_over_a_resource_prunes_it_later(site):
    site.apply(write(B, "mail", ["old"]))
    site.apply(write(A, "shop", ["a"]), take_over=["mail"])
    assert owners(site, "topic/old") == ["shop"]
    site.apply(A, prunes=True)
    assert site.deleted == ["old"]


def test_a_taken_over_resource_stays_with_its_owner_if_that_owner_is_in_the_files(site):
    site.apply(write(C, "shop", ["old"]))
    site.apply(write(A, "mail", ["a"]), write(B, "shop", ["b"]), take_over=[str(C)])
    assert owners(site, "topic/old") == ["shop"]


def test_a_resource_of_an_earlier_checkout_is_left_behind_at_the_new_place(site):
    here = located(write(A, "shop", ["a"])).claim("shop", str(A))
    site.entries = record(here._replace(tree="machine:other", group="g"), "topic/a", "topic/old")
    site.topics = {"a": {}, "old": {}}
    site.apply(A)
    assert site.entries["topic/old"].claims() == [here._replace(group="g")]


@pytest.mark.parametrize(
    ("options", "expected"),
    [({}, ["shop", "mail"]), ({"prunes": True}, ["shop", "mail"]), ({"deletes": True}, ["mail"])],
)
def test_only_delete_gives_up_the_claim_of_an_unread_file_on_a_shared_acl(site, options, expected):
    site.apply(write(C, "shop", [], ["web"]))
    site.apply(write(B, "mail", [], ["web"]))
    site.apply(write(A, "shop", ["a"], scope={"acls": ["User:web"]}), **options)
    assert (owners(site, SHARED), site.readers) == (expected, {"web"})


@pytest.mark.parametrize(
    ("owner", "declared", "is_held"), [("mail", ["exists"], True), ("mail", [], False), ("shop", ["exists"], False)]
)
def test_only_the_present_declaration_of_another_owner_holds_a_resource(site, owner, declared, is_held):
    entries = record(Claim(owner, "s", "machine:other", "/x.json"), "topic/t", declared=declared)
    assert bool(ownership(entries, write(A, "shop", ["a"])).removals(Removals()).holder("topic/t")) is is_held


def test_the_file_beside_these_holds_only_a_resource_that_was_applied(site):
    write(A.with_name("other.json"), "mail", ["t"])
    assert ownership({}, write(A, "shop", ["a"])).removals(Removals()).holder("topic/t") == ""


def test_the_mark_of_a_finished_removal_is_nothing_to_prune(site):
    claim = located(write(A, "shop", ["a"])).claim("shop", str(A))
    entries = record(claim, "topic/marked", declared=(), unmerged={"exists": "true"}) | record(claim, "topic/old")
    assert ownership(entries, A).removals(Removals()).left_behind == {"topic/old": "shop"}


def test_the_record_of_a_restore_is_of_no_file(site):
    entries = {name: Applied(name, {"retention.ms": "1"}) for name in ("topic/a", "topic/other")}
    removals = ownership(entries, write(A, "shop", ["a"])).removals(Removals())
    assert (removals.left_behind, removals.earlier_fields) == ({}, {})


@pytest.mark.parametrize(("user", "is_prunable"), [({}, False), ({"mechanisms": ["SCRAM-SHA-256"]}, True)])
def test_a_user_without_declared_mechanisms_loses_none(site, user, is_prunable):
    claim = located(write(A, "shop", users=[{"name": "u", **user}])).claim("shop", str(A))
    removals = ownership(record(claim, "user/u", declared=["SCRAM-SHA-512"]), A).removals(Removals())
    assert removals.was_declared("user/u", "SCRAM-SHA-512") is is_prunable


@pytest.mark.parametrize(
    ("second", "topics", "kinds"),
    [("shop", ["t"], []), ("mail", ["t"], []), ("mail", ["t", "new"], ["other-repository"])],
)
def test_a_plan_with_steps_warns_that_another_repository_applied_last(site, second, topics, kinds):
    clone("a", "shop"), clone("b", second)
    site.apply(write(A, "shop", ["t"]))
    assert [one.kind for one in site.plan(write(B, "shop", topics)).consequences] == kinds


def test_a_copy_outside_the_repository_gets_advice_to_take_over(site):
    clone("a", "shop")
    site.apply(write(A, "shop", ["t"]))
    [claim] = site.entries["topic/t"].claims()
    site.entries[name] = Applied(name := folder_of(claim).record, {"repository": "shop/infra"})
    [found] = site.plan(write(B, "shop", ["t"])).consequences
    assert (found.kind, "--take-over a.json" in found.advice) == ("outside-repository", True)
    assert "shop/infra" in repository_text(claim, site.entries)


@pytest.mark.parametrize(("git_folder", "common"), [("../a/.git", None), ("../a/.git/worktrees/b", "../..")])
def test_a_submodule_or_a_further_work_tree_has_the_name_of_its_repository(site, git_folder, common):
    clone("a", "shop"), Path("b").mkdir()
    Path("b/.git").write_text(f"gitdir: {git_folder}\n")
    if common:
        Path("b", git_folder).mkdir(parents=True)
        Path("b", git_folder, "commondir").write_text(f"{common}\n")
    assert repository_name(Path("b").absolute()) == "shop/infra"


def test_only_a_folder_with_an_origin_is_a_repository_and_is_listed_once(site):
    clone("a", "shop"), Path("b/.git").mkdir(parents=True)
    Path("b/.git/config").write_text("[core]\n")
    locations = located(A, A.with_name("other.json"), B, C)
    assert [folder.name for folder in locations.repository_folders] == ["a"]
    assert Path(locations.claim("shop", str(C)).path).is_absolute()


@pytest.mark.parametrize("file", ["-", "/dev/fd/63"])
def test_stdin_and_a_pipe_have_no_location(file):
    locations = FileLocations([file], [file])
    assert locations.claim("shop", file) == Claim("shop")
    assert locations.may_be_read(Claim("shop"))


def test_a_recorded_path_does_not_lead_out_of_its_tree(site):
    clone("a", "shop")
    claim = located(A).claim("shop", str(A))
    assert located(A).local_file(claim) == A.resolve()
    assert located(A).local_file(claim._replace(path="../b/b.json")) is None


def test_a_renamed_owner_is_no_rival_in_another_checkout_unless_most_of_its_resources_are_missing(site):
    here = located(write(A, "shop", ["t"])).claim("mail", str(A))._replace(tree="machine:other", group="g")
    assert ownership(record(here, "topic/t"), A).rivals() == {}
    assert list(ownership(record(here, "topic/t", "topic/b", "topic/c"), A).rivals()) == ["topic/t"]


def test_an_owner_that_applies_from_stdin_stays_a_rival_of_other_input(site):
    declared = load_state([str(write(A, "shop", ["t"]))])
    assert list(Ownership(declared, record(Claim("mail", group="g"), "topic/t")).rivals()) == ["topic/t"]


def test_an_owner_that_has_left_a_topic_behind_is_no_rival(site):
    entries = record(Claim("mail", "s", "machine:other", "/x.json"), "topic/t", declared=())
    assert ownership(entries, write(A, "shop", ["t"])).rivals() == {}


def test_a_doubt_names_the_other_repository_of_the_file(site):
    clone("a", "shop")
    entries = record(claim := Claim("shop", "s", "git:other", "x.json"), "topic/a", "topic/old")
    entries[name] = Applied(name := folder_of(claim).record, {"repository": "old/infra"})
    [warning] = ownership(entries, write(A, "shop", ["a"])).doubts()
    assert "x.json of repository old/infra" in warning
