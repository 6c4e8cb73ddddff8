"""A revocation for one topic warns if it stops the same client on its other topics."""

import pytest

from logctl.admin.acls.access_changes import AclTransition
from logctl.admin.acls.access_settings import AuthorizerSettings
from logctl.admin.acls.rules import Rule
from logctl.admin.acls.stranded import stranded_topics


def rules(text):
    named = (word.split(":") for word in text.split())
    return [Rule("User:a", "*", kind, name, "literal", operation, "allow") for kind, name, operation in named]


@pytest.mark.parametrize(
    ("kept", "removed", "stranded"),
    [
        ("topic:orders:read", "topic:pay:read group:g:read", ["topic orders"]),
        ("topic:orders:all", "topic:pay:write transactional-id:t:write", ["topic orders"]),
        ("topic:orders:read group:other:read", "topic:pay:read group:g:read", []),
        ("topic:orders:write", "topic:pay:read group:g:read", []),
        ("topic:orders:read", "group:g:read", []),
    ],
)
def test_other_topics_are_named_if_their_last_group_or_id_goes(kept, removed, stranded):
    transition = AclTransition(rules(f"{kept} {removed}"), (), rules(removed), AuthorizerSettings())
    assert [name for found in stranded_topics(transition) for name in found.fields["resources"]] == stranded


def test_a_group_that_everyone_may_read_strands_nobody():
    everyone = [rule._replace(principal="User:*") for rule in rules("group:shared:read")]
    removed = rules("topic:pay:read group:g:read")
    transition = AclTransition([*rules("topic:orders:read"), *removed, *everyone], (), removed, AuthorizerSettings())
    assert list(stranded_topics(transition)) == []
