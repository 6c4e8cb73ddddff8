"""The checks of `cluster review`, on facts in memory with planted faults and with their harmless twins."""

from __future__ import annotations

import random
from itertools import cycle

import pytest
from support.fakes.cluster_views import BROKERS, GIB, HOUR_MS, MIB, NOW_MS, backlog, directory, quorum

from logctl.admin.acls.access_settings import AuthorizerSettings
from logctl.admin.acls.rules import Rule
from logctl.admin.changes.registry import find
from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.health.causes.evidence import Evidence, RetentionRules
from logctl.admin.health.causes.model import LEVELS
from logctl.admin.health.causes.mutes import mutes_for
from logctl.admin.moves.throttles import Throttles
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.admin.quotas.quota_reach import oversized_batches
from logctl.admin.quotas.quotas import Quota, Subject
from logctl.admin.review.checks import CHECKS, judge
from logctl.admin.review.facts import ReviewFacts
from logctl.admin.review.findings import is_problem
from logctl.admin.review.listing import review_lines
from logctl.admin.rules.published import parsed_rules
from logctl.client.admin.configs import Config, TopicSettings
from logctl.common.errors import AccessDenied

MIN_ISR, UNCLEAN = "min.insync.replicas", "unclean.leader.election.enable"
OF_TOPICS = {MIN_ISR: "2", UNCLEAN: "false", "cleanup.policy": "delete", "retention.ms": "604800000"}
OF_BROKERS = {
    "auto.create.topics.enable": "false",
    "default.replication.factor": "3",
    "listeners": "SASL_SSL://:9092",
    "log.retention.bytes": "-1",
    MIN_ISR: "1",
    "message.max.bytes": "1000",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
}


class Site:
    """A sound cluster of four brokers in three racks, which the tests then damage."""

    def __init__(self):
        self.racks = {1: "a", 2: "b", 3: "c", 4: "a"}
        self.topics, self.settings, self.sizes = {}, {}, {}
        self.brokers = {node: dict(OF_BROKERS) for node in self.racks}
        self.acls, self.quotas, self.batch_limits = [], [], []
        self.view, self.evidence, self.facts = {"quorum": quorum(0, 0, 0)}, {}, {}
        self.add("orders")
        self.allow("User:app", "read", "topic", "orders")

    def add(self, name, own=(), *, inherited=(), replicas=(1, 2, 3), sizes=(MIB, MIB, MIB)):
        orders = [replicas[turn:] + replicas[:turn] for turn in range(len(replicas))]
        layout = zip(range(len(sizes)), cycle(orders))
        partitions = tuple(Partition(number, order[0], 0, order, order, ()) for number, order in layout)
        self.topics[name] = Topic(name, b"", name.startswith("__"), partitions)
        self.settings[name] = TopicSettings({**OF_TOPICS, **dict(inherited), **dict(own)}, set(dict(own)))
        self.sizes[name] = dict(enumerate(sizes))

    def allow(self, principal, operation, kind, name="kafka-cluster"):
        self.acls.append(Rule(principal, "*", kind, name, "literal", operation, "allow"))

    def configure(self, name, value, nodes=(1, 2, 3, 4)):
        for node in nodes:
            self.brokers[node][name] = value

    def limit(self, client, rate, largest):
        subject = Subject((("client-id", client),))
        self.quotas.append(Quota(subject, {"consumer_byte_rate": rate}))
        self.batch_limits += oversized_batches(subject, rate, 10, ["orders"], {"orders": largest})

    def require(self, condition, when="true"):
        text = f'topics:\n- require: "{condition}"\n  when: "{when}"\n  message: No.\n'
        self.facts["conditions"] = parsed_rules(text).conditions

    def review(self, *checks):
        brokers = {node: BROKERS[1]._replace(node_id=node, rack=rack) for node, rack in self.racks.items()}
        view = ClusterView("id", 1, brokers, self.topics, **self.view)
        configs = {
            node: {
                name: Config(name, value, "settings file", False, False, False, "", None, ())
                for name, value in own.items()
            }
            for node, own in self.brokers.items()
        }
        facts = ReviewFacts(
            Evidence(view, (), NOW_MS, is_single_run=True, **self.evidence),
            self.settings,
            configs,
            self.sizes,
            acls=self.acls,
            absent_topics={"gone"},
            scram_users={"app", "mirror", "ops", "rogue"},
            quotas=self.quotas,
            batch_limits=self.batch_limits,
        )
        return judge(facts._replace(**self.facts), checks)


def uneven(site):
    site.view["log_dirs"] = {
        node: directory(node, {(f"on-{node}", number): GIB for number in range(9 if node == 1 else 1)})
        for node in site.racks
    }


def unread(site):
    site.evidence["backlogs"] = [backlog("stopped", member=None, age_ms=167 * HOUR_MS)]
    site.evidence["retention"] = {"orders": RetentionRules(retention_ms=168 * HOUR_MS)}


def against_rule(site):
    site.require("topic.retention_ms <= 86400000", "topic.name == 'orders'")


FAULTS = {
    "broad-acls": lambda site: site.allow("User:*", "write", "topic", "orders"),
    "cluster-rights": lambda site: site.allow("User:app", "cluster-action", "cluster"),
    "open-access": lambda site: site.facts.update(authorizer=AuthorizerSettings(allow_without_acl=True)),
    "insecure-listeners": lambda site: site.configure("listeners", "SASL_PLAINTEXT://:9092", [2]),
    "expiring-certificates": lambda site: site.view.update(certificate_days={2: 3.0}),
    "expiring-records": unread,
    "unclean-elections": lambda site: site.add("unclean", {UNCLEAN: "true"}),
    "internal-topics": lambda site: site.add("__consumer_offsets", replicas=(2,), sizes=[0]),
    "single-replicas": lambda site: site.add("single", replicas=(3,), sizes=[MIB]),
    "no-spare-replica": lambda site: site.add("strict", {MIN_ISR: "3"}),
    "low-min-isr": lambda site: site.add("lax", {MIN_ISR: "1"}),
    "site-rules": against_rule,
    "rack-spread": lambda site: site.add("crowded", replicas=(4, 1, 2), sizes=[MIB]),
    "racks": lambda site: site.racks.update({5: None}),
    "quorum-voters": lambda site: site.view.update(quorum=quorum(0)),
    "small-quotas": lambda site: site.limit("slow", 10_000, MIB),
    "unlimited-growth": lambda site: site.add("endless", inherited={"retention.ms": "-1"}),
    "differing-settings": lambda site: site.configure("message.max.bytes", "2000", [3]),
    "topic-defaults": lambda site: site.configure("default.replication.factor", "1"),
    "unmatchable-names": lambda site: site.allow("User:User:app", "describe", "topic", "orders"),
    "forgotten-throttles": lambda site: site.view.update(throttles=Throttles({"orders": ("x",)}, {1: {"x": 9}}, {})),
    "stale-acls": lambda site: site.allow("User:app", "read", "topic", "gone"),
    "uneven-brokers": uneven,
    "many-replicas": lambda site: site.add("wide", sizes=[0] * 4002),
    "skewed-partitions": lambda site: site.add("skewed", sizes=[MIB, GIB, MIB]),
    "idle-topics": lambda site: site.facts.update(idle_topics=["orders"]),
}
LEFT_OUT = (
    lambda site: site.allow("User:*", "describe", "topic", "*"),
    lambda site: site.allow("User:CN=app,O=shop", "read", "topic", "orders"),
    lambda site: site.configure("listeners", "PLAINTEXT://127.0.0.1:9092,SASL_SSL://:9093", [1]),
    lambda site: site.add("widened", sizes=[GIB, GIB, MIB, MIB, MIB, MIB]),
    lambda site: site.add("tiny", sizes=[0, MIB, 0]),
    lambda site: site.add("pair", {MIN_ISR: "1"}, replicas=(2, 3), sizes=[0, 0]),
    lambda site: site.add("table", {"retention.ms": "-1", "cleanup.policy": "compact"}),
    lambda site: site.add("app-counts-repartition", {"retention.ms": "-1"}),
    lambda site: site.add("tier", {"retention.ms": "-1", "remote.storage.enable": "true", "local.retention.ms": "9"}),
)
ONLY_NOTED = (
    lambda site: site.add("metrics", {UNCLEAN: "true", "retention.ms": "3600000"}),
    lambda site: site.add("scratch", replicas=(1,), sizes=[0]),
    lambda site: site.add("archive", {"retention.ms": "-1"}),
    lambda site: (site.allow("User:ops", "all", "cluster"), site.allow("User:ops", "all", "topic", "*")),
    lambda site: site.allow("Group:readers", "read", "topic", "orders"),
    lambda site: site.limit("blocked", 1, MIB),
    lambda site: site.racks.update(dict.fromkeys(site.racks)),
    lambda site: site.configure("auto.create.topics.enable", "true"),
)


def commands(findings):
    return [remedy["command"].removeprefix("logctl ") for found in findings for remedy in found["remedies"]]


def test_exactly_the_planted_faults_are_found_worst_first_on_one_screen():
    assert FAULTS.keys() == CHECKS.keys()
    choices = [random.Random(seed) for seed in range(20)]
    subsets = [[], list(FAULTS), *(choice.sample(list(FAULTS), choice.randrange(1, 20)) for choice in choices)]
    for seed, planted in enumerate(subsets):
        site = Site()
        for plant in (*(FAULTS[kind] for kind in planted), *random.Random(seed).sample(LEFT_OUT, 5)):
            plant(site)
        findings = site.review()
        assert {found["kind"] for found in findings} == set(planted), seed
        ranks = [LEVELS.index(found["severity"]) for found in findings]
        assert ranks == sorted(ranks)
        assert sum(-(-len(line) // 100) for line in review_lines(findings, len(CHECKS), in_full=False)) < 30
        for remedy in (remedy for found in findings for remedy in found["remedies"] if remedy["change"]):
            find(*remedy["change"].split(" ", 1)).operation(remedy["arguments"])


@pytest.mark.parametrize("plant", ONLY_NOTED)
def test_what_may_be_meant_is_only_a_note(plant):
    site = Site()
    plant(site)
    assert {found["severity"] for found in site.review()} == {"info"}


def test_an_inherited_value_is_one_finding_whose_remedy_spares_other_topics():
    site = Site()
    for number in range(300):
        site.add(f"topic-{number}", inherited={MIN_ISR: "1"})
    [found] = site.review("low-min-isr")
    assert (found["subject"], len(found["names"])) == ("broker defaults", 300)
    assert found["remedies"][0]["arguments"] == {"broker_defaults": True, "settings": {MIN_ISR: "2"}}
    site.add("pair", inherited={MIN_ISR: "1"}, replicas=(1, 2))
    [found] = site.review("low-min-isr")
    assert found["remedies"][0]["arguments"] == {"topic": found["names"], "settings": {MIN_ISR: "2"}}
    assert max(map(len, review_lines([found], 1, in_full=False))) <= 110


def test_a_size_limit_never_reaches_remote_records():
    site = Site()
    site.add("endless", inherited={"retention.ms": "-1"}, sizes=[3 * GIB])
    assert commands(site.review("unlimited-growth")) == ["config set log.retention.bytes=7GiB --broker-defaults"]
    site.add("tiered", {"remote.storage.enable": "true"}, inherited={"retention.ms": "-1"})
    assert commands(site.review("unlimited-growth")) == [
        "config set retention.bytes=7GiB --topic endless",
        "config set local.retention.bytes=1GiB --topic tiered",
    ]


@pytest.mark.parametrize(
    ("condition", "expected"),
    [
        ("topic.retention_ms > 0 && topic.retention_ms < 1001", ["config set retention.ms=1000 --topic orders"]),
        ("topic.replication_factor >= 4", ["reassign execute --replication-factor orders=4"]),
        ("topic.cleanup_policy == 'compact'", ["config set cleanup.policy=compact --topic orders"]),
        ("topic.retention_ms <= 3 * 86400000", []),
        ("topic.retention_ms != -1", []),
        ("topic.name.startsWith('shop.')", []),
    ],
)
def test_the_remedy_of_a_rule_is_the_smallest_change_or_none(condition, expected):
    site = Site()
    site.add("orders", {"retention.ms": "-1"})
    site.require(condition)
    [found] = site.review("site-rules")
    assert (found["names"], commands([found])) == (["orders"], expected)


def test_a_mute_ends_when_the_fault_spreads():
    site = Site()
    site.add("strict", {MIN_ISR: "3"})
    site.evidence["mutes"] = {mute.name: mute for mute in mutes_for("no-spare-replica", site.review(), NOW_MS + 1)}
    assert not any(map(is_problem, site.review()))
    site.add("stricter", {MIN_ISR: "3"})
    assert any(map(is_problem, site.review()))


def test_a_gap_is_named_by_the_checks_that_need_the_part():
    site = Site()
    site.facts["gaps"] = {"quotas": AccessDenied("no")}
    assert [(found["kind"], found["unchecked"]) for found in site.review()] == [
        ("small-quotas", True),
        ("unmatchable-names", True),
    ]
