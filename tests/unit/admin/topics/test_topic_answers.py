"""Access by random ACLs, the slices of a sample, and prefixes."""

import random
from collections import Counter

import pytest

from logctl.admin.acls.access_settings import AuthorizerSettings
from logctl.admin.acls.rules import Rule, entry_of
from logctl.admin.catalogue.topic_access import TopicAcls
from logctl.admin.records.key_sample import SampleLimits, plan_slices
from logctl.admin.topics.size_sums import Grouping
from logctl.common.errors import OperationFailed
from logctl.security.acl_index import AclIndex
from logctl.wire.access_control import AclOperation, AclResource
from logctl.wire.addresses import includes

PATTERNS = [
    ("shop.", "prefixed"),
    ("shop.pay", "literal"),
    ("shop.pay", "prefixed"),
    ("*", "literal"),
    ("x", "literal"),
]


def is_listed(entries, principal, host):
    by_principal = {entry["principal"]: entry for entry in entries}
    entry = by_principal.get(principal) or by_principal.get("User:*") or {"hosts": [], "except_hosts": []}
    allowed, denied = (any(on == "*" or includes(on, host) for on in entry[side]) for side in ("hosts", "except_hosts"))
    return allowed and not denied


@pytest.mark.slow
def test_the_lists_give_the_authorizers_decision_for_every_principal_and_host():
    chance = random.Random(0)
    for _ in range(150):
        rules = [
            Rule(
                chance.choice(["User:ann", "User:bob", "User:root", "User:*"]),
                chance.choice(["*", "*", "10.0.0.1", "10.0.0.0/24", "10.0.0.0/8"]),
                "topic",
                *chance.choice(PATTERNS),
                chance.choice(["read", "write", "all", "describe", "alter"]),
                chance.choice(["allow", "allow", "deny"]),
            )
            for _ in range(chance.randrange(10))
        ]
        is_open = chance.random() < 0.5
        index = AclIndex(map(entry_of, rules), allow_without_acl=is_open)
        access = TopicAcls(rules, AuthorizerSettings(frozenset({"User:root"}), is_open)).access("shop.pay")
        for operation in ("read", "write"):
            assert "User:root" not in [entry["principal"] for entry in access[operation]]
            for principal in ("User:ann", "User:bob", "User:eve"):
                for host in ("10.0.0.1", "10.0.0.2", "10.1.0.0", "192.168.0.1"):
                    needed = AclOperation[operation.upper()], AclOperation.DESCRIBE
                    decided = all(
                        index.decide(principal, host, one, AclResource.TOPIC, "shop.pay")[0] for one in needed
                    )
                    assert is_listed(access[operation], principal, host) == decided, (rules, principal, host)


def test_without_an_authorizer_everyone_may_unless_a_vendor_controls_access():
    error = OperationFailed("no authorizer")
    error.kafka_name = "SECURITY_DISABLED"
    assert TopicAcls((), AuthorizerSettings(), error).access("a")["basis"] == "no-authorizer"
    assert TopicAcls((), AuthorizerSettings(doubt="roles decide"), error).access("a")["read"] is None


def test_slices_keep_the_limit_and_stand_for_all_offsets():
    chance = random.Random(0)
    for _ in range(100):
        lengths = [int(10 ** chance.uniform(-1, chance.choice([2, 6]))) for _ in range(chance.choice([1, 6, 300]))]
        ranges = {("t", number): range(50, 50 + length) for number, length in enumerate(lengths)}
        limits = SampleLimits(records=chance.choice([1, 100, 10_000]))
        planned, total, stood_for = plan_slices(ranges, limits), sum(lengths), Counter()
        for place, span, stands_for in planned:
            assert ranges[place].start <= span.offset < span.offset + span.limit <= span.end <= ranges[place].stop
            stood_for[place] += stands_for
        wanted = sum(one.span.limit for one in planned)
        assert wanted == total if total <= limits.records else 0 < wanted <= limits.records
        step = total / min(limits.slices, limits.records)
        assert stood_for.total() == pytest.approx(total, abs=step)
        assert all(stood_for[place] == len(offsets) for place, offsets in ranges.items() if len(offsets) >= step)


@pytest.mark.parametrize(
    ("prefixes", "depth", "topic", "prefix"),
    [
        ((), None, "team-a.orders.v1", "team-a"),
        ((), None, "shop_orders-dlq", "shop"),
        ((), None, "orders", None),
        ((), None, "__consumer_offsets", None),
        ((), 2, "prod.shop.orders", "prod.shop"),
        ((), 2, "shop.orders", "shop"),
        (("sh", "shop."), None, "shop.orders", "shop."),
        (("shop.",), None, "pay.orders", None),
    ],
)
def test_the_prefix_of_a_topic(prefixes, depth, topic, prefix):
    assert Grouping.of("prefix", prefixes, depth).prefix_of(topic) == prefix
