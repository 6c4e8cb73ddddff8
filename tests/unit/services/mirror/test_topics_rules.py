"""Which topics, settings and ACLs follow the source, without a cluster."""

from __future__ import annotations

import random
from itertools import product
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.acls.rules import Rule, entry_of
from logctl.client.admin.configs import TopicSettings
from logctl.services.mirror.model import acl_safeguards
from logctl.services.mirror.model.acl_rules import TranslatedAcls, translate_acls
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.selection import is_selected
from logctl.services.mirror.model.topic_settings import harm_to_copies, plan_settings, tombstone_retention_ms
from logctl.wire.access_control import AccessControlEntry, AclOperation, AclPermission, AclResource, PatternType

ALL = MirrorDefinition("a", "a", "id", "a", "b")
UNLIMITED = str(2**63 - 1)
TYPE, AFTER = "message.timestamp.type", "message.timestamp.after.max.ms"


@pytest.mark.parametrize("topic", ["__consumer_offsets", "__transaction_state", "__mirror.c.positions"])
def test_an_internal_topic_is_never_copied(topic: str) -> None:
    assert not is_selected(ALL._replace(topics=(topic,)), topic)


def test_a_name_with_the_targets_alias_as_a_prefix_is_a_loop() -> None:
    names = ["b.orders", "c.b.orders", "orders.b", "b", "ab.orders", "c.orders", "orders-internal"]
    assert [name for name in names if not is_selected(ALL._replace(has_prefix=True), name)] == names[:2]
    assert all(is_selected(ALL, name) for name in names)


def test_effective_settings_follow_except_those_of_brokers_and_unknown_ones() -> None:
    values = {"retention.ms": "-1", "cleanup.policy": "delete,compact", "min.insync.replicas": "2", "odd": "1"}
    target = TopicSettings({"retention.ms": "1000", "cleanup.policy": "compact, delete", "min.insync.replicas": "1"})
    plan = plan_settings(TopicSettings(values, {"min.insync.replicas", "odd"}), target, is_new=False)
    assert plan.changes == {"retention.ms": "-1"}
    assert plan.left_out.keys() == {"min.insync.replicas", "odd"}


def test_timestamp_settings_are_held_back_also_from_a_source_with_the_older_limit() -> None:
    source = TopicSettings({TYPE: "LogAppendTime", "message.timestamp.difference.max.ms": "5"})
    plan = plan_settings(source, TopicSettings({TYPE: "LogAppendTime", AFTER: "3600000"}), is_new=True)
    assert plan == ({TYPE: "CreateTime", AFTER: UNLIMITED}, {TYPE: "LogAppendTime", AFTER: "5"}, {})


@pytest.mark.parametrize(
    ("present", "is_new", "is_set"), [("2000", False, False), ("500", False, True), ("2000", True, True)]
)
def test_a_raised_size_limit_stays(present: str, is_new: bool, is_set: bool) -> None:
    source, target = (TopicSettings({"max.message.bytes": value}) for value in ("1000", present))
    assert bool(plan_settings(source, target, is_new=is_new).changes) == is_set


@pytest.mark.parametrize(
    ("change", "is_harmful"),
    [
        ({"retention.ms": "99"}, True),
        ({"retention.ms": "-1"}, False),
        ({"retention.bytes": "1000"}, True),
        ({"cleanup.policy": "compact,delete"}, True),
        ({"cleanup.policy": "", "retention.ms": "1"}, False),
        ({TYPE: "LogAppendTime"}, True),
    ],
)
def test_a_target_that_removes_or_restamps_more_than_the_source_is_harmful(change: dict, is_harmful: bool) -> None:
    source = {"cleanup.policy": "delete", "retention.ms": "100", "retention.bytes": "-1"}
    assert (harm_to_copies(source, source | change) is not None) == is_harmful


def test_only_a_compacted_source_loses_tombstones() -> None:
    found = [tombstone_retention_ms({"cleanup.policy": p, "delete.retention.ms": "7"}) for p in ("compact", "delete")]
    assert found == [7, None]


def acl(name: str, operation: str = "READ", permission: str = "ALLOW", principal: str = "User:u") -> AccessControlEntry:
    """A name that ends with + is a prefix."""
    pattern = PatternType.PREFIXED if name.endswith("+") else PatternType.LITERAL
    return AccessControlEntry(
        AclResource.TOPIC, name.rstrip("+"), pattern, principal, "*", AclOperation[operation], AclPermission[permission]
    )


def test_rights_to_change_a_topic_wait_for_the_failover() -> None:
    frozen = acl("t", "WRITE", "DENY", "User:*")
    found = translate_acls(ALL, [acl("t", "ALL"), acl("t", "WRITE"), acl("t", "WRITE", "DENY"), frozen], ["t"], [])
    assert found.now == {acl("t"), acl("t", "DESCRIBE_CONFIGS"), acl("t", "WRITE", "DENY")}
    assert found.held_back == {acl("t", "ALL"), acl("t", "WRITE"), frozen}


def test_a_pattern_stays_only_if_the_mirror_selects_all_its_names() -> None:
    some = ALL._replace(topics=("eu-*",), has_prefix=True)
    found = translate_acls(some, [acl("*"), acl("eu-x+"), acl("us")], ["eu-1"], [])
    assert found.now == {acl("a.eu-1"), acl("a.eu-x+")}
    assert translate_acls(ALL._replace(has_prefix=True), [acl("*")], [], []).now == {acl("a.+")}


def may_read(acls: set[AccessControlEntry], topic: str) -> bool:
    permissions = {
        one.permission_type
        for one in acls
        if one.resource_name in ("*", topic)
        or (one.pattern_type == PatternType.PREFIXED and topic.startswith(one.resource_name))
    }
    return permissions == {AclPermission.ALLOW}


def test_the_target_never_allows_more_than_the_source_and_as_much_on_mirrored_topics() -> None:
    names = ["".join(letters) for length in (1, 2, 3) for letters in product("x_", repeat=length)]
    patterns, scopes = ["*", "?x", *names, *(f"{n}*" for n in names)], ["*", *names, *(f"{n}+" for n in names)]
    for seed in range(600):
        chance = random.Random(seed)
        definition = ALL._replace(
            topics=tuple(chance.sample(patterns[:2] * 5 + patterns, 2)),
            excluded_topics=tuple(chance.sample(patterns, chance.randrange(2))),
            has_prefix=chance.random() < 0.5,
        )
        source = {acl(chance.choice(scopes), "READ", chance.choice(["ALLOW", "DENY"])) for _ in range(6)}
        mirrored = [name for name in chance.sample(names, 7) if is_selected(definition, name)]
        own = [definition.target_topic(name) for name in chance.sample(names, 2) if name not in mirrored]
        target = translate_acls(definition, source, mirrored, [], own).now
        assert not any(may_read(target, name) for name in own if acl(name.removeprefix("a.")) not in source), seed
        for name in names:
            before, after = may_read(source, name), may_read(target, definition.target_topic(name))
            assert after == before if name in mirrored else after <= before, (seed, name)


@pytest.mark.parametrize("takes_ranges", [False, True])
def test_a_deny_for_an_address_range_is_never_dropped(monkeypatch, takes_ranges):
    fix_results(monkeypatch, acl_safeguards, range_support=SimpleNamespace(accepted=takes_ranges))
    allow, deny = (
        entry_of(Rule("User:ann", "10.0.0.0/8", "topic", "orders", "literal", "read", permission))
        for permission in ("allow", "deny")
    )
    copied, problems = acl_safeguards.for_target(None, TranslatedAcls({allow, deny}, set(), 0, {}), None)
    assert (copied.now, len(problems)) == (({allow, deny}, 0) if takes_ranges else ({deny._replace(host="*")}, 1))
