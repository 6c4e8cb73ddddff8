"""Plans and exports on a node that enforces ACLs."""

import pytest
from support.clusters.scram_node import scram_node

from logctl import api

pytestmark = pytest.mark.xdist_group("api-acls")

REVOKE = """
name: revoke
description: Remove a user.
steps:
  - {change: acl revoke, with: {principal: "User:old"}, allow: [opened-to-everyone, access-open]}
  - {change: user delete, with: {user: old}}
"""
FIRST_AND_LAST = ["others-locked-out", "opened-to-everyone"]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with scram_node(tmp_path_factory.mktemp("acls"), {"super.users": "User:admin"}) as running:
        yield running


@pytest.fixture
def kafka(node):
    with api.connect(node.address) as connection:
        yield connection


def test_a_shared_acl_belongs_to_the_plan_that_is_applied_first(kafka):
    producer, repeated = (kafka.acl.preset_producer(principal="User:a", topic="a") for _ in range(2))
    consumer = kafka.acl.preset_consumer(principal="User:a", topic="a", group="a")
    producer.apply(yes=True, allow=FIRST_AND_LAST)
    of_producer = kafka.acl.list()
    assert not repeated.apply(yes=True, allow=FIRST_AND_LAST).changed
    kafka.undo(consumer.apply(yes=True, allow=FIRST_AND_LAST).id).apply(yes=True, allow=FIRST_AND_LAST)
    assert kafka.acl.list() == of_producer
    assert "no ACL" in kafka.acl.revoke(principal="User:misspelled").apply().notes[0]


def test_a_user_does_not_leave_behind_what_an_earlier_step_revokes(kafka, tmp_path):
    kafka.user.create("old", password=api.Secret("oranges")).apply()
    kafka.acl.preset_producer(principal="User:old", topic="old").apply(yes=True, allow=FIRST_AND_LAST)
    (tmp_path / "revoke.yaml").write_text(REVOKE)
    assert "keeps its access" in kafka.user.delete("old").preview()
    assert "keeps its access" not in kafka.playbook.run(tmp_path / "revoke.yaml").preview()


def test_an_export_claims_no_scope_in_which_topics_may_be_hidden(kafka, node):
    kafka.topic.create(["open.a", "secret.a"]).apply()
    kafka.acl.preset_producer(principal="User:b", topic=["secret.", "empty."], pattern="prefixed").apply(
        yes=True, allow=FIRST_AND_LAST
    )
    for pattern, scope in (("*", {}), ("empty.*", {}), ("open.*", {"topics": ["open.*"]})):
        done = node.logctl("state", "export", "--topic", pattern, "-o", "json")
        assert (done.code, done.json["scope"], "may be missing" in done.err) == (0, scope, not scope)
