"""What a warning about drift states, and which edit or command it advises."""

import pytest
from support.fakes.fixed_results import commands_in

from logctl.admin.changes.drift import Author, Difference
from logctl.admin.changes.snapshot import Resource
from logctl.admin.state.drift_text import drift_sentence, kept_warning, unused_reverts, version_advice

TOPIC, USER, CONNECTOR = Resource("topic", "t"), Resource("user", "u"), Resource("connector", "c")
SETTING, ANN = Difference(TOPIC, "x", "2", "1", where="f:1"), Author("plan-7", "ann", "9")
PARTITIONS, DROPPED = SETTING._replace(field="partitions", present="1", declared="2"), SETTING._replace(where="")


@pytest.mark.parametrize(
    ("drift", "stated", "unstated"),
    [
        (SETTING._replace(author=ANN), "x=2 x=1 ann plan-7", "again backup"),
        (SETTING._replace(declared=None), "x=2", "None"),
        (PARTITIONS._replace(is_restored=True), "backup", "again"),
        (Difference(TOPIC, "exists", None, "true"), "deleted", "exists"),
        (Difference(USER, "SCRAM-SHA-256", None, "true"), "SCRAM-SHA-256 deleted", "true"),
        (Difference(USER, "iterations", "4096", "8192"), "4096 8192", "password"),
        (Difference(USER, "password", None, "true"), "set", "deleted"),
        (Difference(CONNECTOR, "password", "a", "b"), "password=a", "set"),
        (Difference(Resource("subject", "s"), "latest_version", "3", "2"), "schema", "latest_version"),
        (Difference(Resource("subject", "s"), "compatibility", "NONE", "FULL"), "compatibility=NONE", "version"),
    ],
)
def test_drift_is_stated_as_what_has_happened(drift, stated, unstated):
    sentence = drift_sentence(drift)
    assert [word for word in f"{stated} {unstated}".split() if word in sentence] == stated.split()


@pytest.mark.parametrize(
    ("drift", "stated", "unstated"),
    [
        (SETTING, ["`x: 2` in `configs`", "--revert-drift topic/t"], ["not removed", "not applied", "rules"]),
        (SETTING._replace(is_edited=True), ["not applied"], []),
        (SETTING._replace(author=ANN), [], ["rules"]),
        (SETTING._replace(author=ANN._replace(broken_rules=("min-isr",))), ["min-isr", "state lint"], []),
        (SETTING._replace(resource=CONNECTOR, author=ANN._replace(broken_rules=("r1",))), ["r1"], ["state lint"]),
        (PARTITIONS, ["`partitions: 1` in the entry"], []),
        (PARTITIONS._replace(is_restored=True), ["--revert-drift"], ["adopt"]),
        (DROPPED, ["not removed", "--revert-drift"], ["adopt"]),
        (DROPPED._replace(field="exists"), ["adopt"], ["not removed"]),
        (DROPPED._replace(resource=CONNECTOR), ["adopt"], ["not removed"]),
        (Difference(USER, "password", None, "true", where="f:1"), ["--revert-drift user/u"], ["adopt"]),
        (Difference(CONNECTOR, "partitions", "2", "1", where="f:1"), ["--revert-drift"], []),
        (Difference(TOPIC, "partitions", "2", None), ["--revert-drift"], []),
    ],
)
def test_kept_drift_says_what_stays_undone_and_how_to_go_on(drift, stated, unstated):
    sentence = kept_warning(drift).sentence
    assert [words for words in (*stated, *unstated) if words in sentence] == stated


def test_the_command_of_a_drift_check_is_complete_and_names_what_else_it_reverts():
    advice = kept_warning(SETTING._replace(apply_command="logctl state apply f"), others=["segment.ms"]).advice
    assert (commands_in(advice), "segment.ms" in advice) == (["state apply f --revert-drift topic/t"], True)


@pytest.mark.parametrize(("latest", "has_others"), [(3, False), (4, True)])
def test_further_versions_are_to_be_deleted_only_if_some_lie_in_between(latest, has_others):
    assert ("other versions" in version_advice("s", latest, 2, "f:1")) is has_others


def test_a_revert_of_drift_that_cannot_be_reverted_is_reported_as_unused():
    assert len(list(unused_reverts([SETTING._replace(resource=CONNECTOR, is_added=True)], ["connector/c"]))) == 1
