"""Which application owns a topic, and which topics a reset deletes."""

from __future__ import annotations

import pytest

from logctl.admin.groups.streams_applications import StreamsApplication
from logctl.admin.groups.streams_ownership import GroupEvidence, Ownership, TopicOwner, possible_ids, role_of
from logctl.admin.streams.reset import choose_topics
from logctl.common.errors import AccessDenied, OperationFailed

BY_STREAMS = {"message.timestamp.type": "CreateTime"}


def owner(topic: str, groups: dict[str, list[str]], denied: tuple[str, ...] = ()) -> TopicOwner | None:
    """`groups`: the topics that each group reads."""
    evidence = {name: GroupEvidence(frozenset(reads)) for name, reads in groups.items()}
    return Ownership(evidence, denied).owner(topic, BY_STREAMS)


@pytest.mark.parametrize(
    ("topic", "role", "ids"),
    [
        ("orders-counts-changelog", "changelog", ["orders"]),
        ("orders-v2-counts-repartition", "repartition", ["orders-v2", "orders"]),
        ("orders-v2-KSTREAM-JOINTHIS-0000000004-store-changelog", "changelog", ["orders-v2"]),
        ("orders-paid-outer-this-join-store-changelog", "changelog", ["orders"]),
        ("orders-region-subscription-response-topic", "subscription", ["orders"]),
        ("orders-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-0000000006-topic", "subscription", ["orders"]),
        ("orders-changelog", None, []),
        ("orders-counts-changelog-copy", None, []),
        ("orders-output", None, []),
    ],
)
def test_a_name_gives_the_role_and_the_possible_applications(topic, role, ids):
    assert (role_of(topic), possible_ids(topic)) == (role, ids)


def test_the_longest_id_with_a_group_owns_a_topic():
    assert owner("orders-v2-counts-changelog", {"orders-v2": []}) == TopicOwner("orders-v2")
    found = owner("orders-v2-counts-changelog", {"orders": [], "orders-v2": []})
    assert found == TopicOwner("orders-v2", "the topic name could also belong to application orders")


def test_the_reader_of_a_repartition_topic_owns_the_changelog_of_that_name():
    groups = {"orders": ["orders-v2-counts-repartition"], "orders-v2": []}
    assert owner("orders-v2-counts-changelog", groups) == TopicOwner("orders")


def test_an_application_whose_group_may_have_expired_is_a_doubt():
    assert "orders-v2 that has no group" in owner("orders-v2-counts-changelog", {"orders": []}).doubt


def test_a_group_that_may_not_be_described_is_a_doubt():
    assert owner("orders-v2-counts-changelog", {"orders": []}, denied=("orders-v2",)).denied


def test_a_generated_name_never_belongs_to_a_shorter_id():
    assert owner("orders-v2-KSTREAM-AGGREGATE-STATE-STORE-0000000003-changelog", {"orders": []}) is None


def test_the_table_of_an_input_topic_with_hyphens_is_no_doubt():
    assert owner("orders-eu-users-STATE-STORE-0000000000-changelog", {"orders": ["eu-users"]}) == TopicOwner("orders")


def test_a_changelog_that_the_application_reads_is_an_input_topic():
    assert owner("orders-db-changelog", {"orders": ["orders-db-changelog"]}) is None


def test_a_topic_that_streams_did_not_create_is_a_doubt():
    ownership = Ownership({"orders": GroupEvidence()})
    assert "not created by Kafka Streams" in ownership.owner("orders-audit-changelog", {}).doubt
    assert ownership.owner("orders-audit-changelog", None).denied


def test_the_topology_of_a_streams_group_overrules_the_name():
    topic = "orders-v2-counts-changelog"
    ownership = Ownership({"orders": GroupEvidence(declared=frozenset([topic])), "orders-v2": GroupEvidence()})
    assert ownership.owner(topic, {}) == TopicOwner("orders")


CERTAIN, DOUBTED, FOREIGN = "orders-a-changelog", "orders-b-c-changelog", "orders-v2-a-changelog"


def application(denied: bool = False) -> StreamsApplication:
    internal = {CERTAIN: TopicOwner("orders"), DOUBTED: TopicOwner("orders", "a doubt", denied)}
    return StreamsApplication("orders", None, ("orders-in",), internal, {FOREIGN: TopicOwner("orders-v2")})


@pytest.mark.parametrize(
    ("selected", "kept", "user_topics", "deleted"),
    [
        (["orders-*"], [], [], [CERTAIN, DOUBTED]),
        ([DOUBTED], [], [], [DOUBTED]),
        ([], [DOUBTED], [], [CERTAIN]),
        (["*"], ["orders-a-*"], [], [DOUBTED]),
        ([], [], [DOUBTED], [CERTAIN]),
    ],
)
def test_a_doubt_is_decided_by_the_operator(selected, kept, user_topics, deleted):
    assert choose_topics(application(), selected, kept, user_topics)[0] == deleted


@pytest.mark.parametrize(("denied", "error"), [(False, OperationFailed), (True, AccessDenied)])
def test_an_undecided_doubt_stops_the_reset(denied, error):
    with pytest.raises(error, match=DOUBTED):
        choose_topics(application(denied), [], [], [])


@pytest.mark.parametrize(
    ("selected", "kept", "message"),
    [
        ([FOREIGN], [], "belongs to application orders-v2"),
        (["orders-in"], [], "no such internal topic"),
        (["orders-*"], ["orders-b-c-changlog"], "--keep-topic orders-b-c-changlog"),
    ],
)
def test_a_selection_of_other_topics_is_refused(selected, kept, message):
    with pytest.raises(OperationFailed, match=message):
        choose_topics(application(), selected, kept, [])
