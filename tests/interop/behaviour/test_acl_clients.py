"""Warnings of remaining access and `acl explain`, held against what librdkafka can do under random ACLs."""

import json
import random
from contextlib import closing

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from support.allowances import ANY_ACL
from support.clusters.engine_matrix import OUR_SETTINGS, OURS, only
from support.clusters.engines import started
from support.command_runner import run_command
from support.shared.remaining_access import advised
from support.waiting import settles, wait_until

from logctl.admin.acls.rules import Rule

ME = "User:ANONYMOUS"
TOPICS = ("s.cart", "s.pay", "s.other")
PATTERNS = {
    ("s.", "prefixed"): TOPICS,
    ("s.c", "prefixed"): TOPICS[:1],
    ("s.pay", "literal"): TOPICS[1:2],
}
REFUSALS = {
    KafkaError.TOPIC_AUTHORIZATION_FAILED,
    KafkaError.GROUP_AUTHORIZATION_FAILED,
    KafkaError.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
}
pytestmark = only(OURS, "apache")


class Site:
    """A broker whose clients are no super users. Every resource has an ACL, so none is open by default."""

    def __init__(self, address, home):
        self.config = {"bootstrap.servers": address, "log_level": 0, "broker.address.family": "v4"}
        self.variables = {"HOME": str(home), "LOGCTL_BOOTSTRAP_SERVER": address}

    def logctl(self, *words, stdin=""):
        done = run_command(
            *words,
            *[ANY_ACL] * ("-y" in words or "--dry-run" in words),
            "-o",
            "json",
            stdin=stdin.encode(),
            env=self.variables,
        )
        assert done.code == 0, done.err
        return done.json

    def add(self, rules):
        self.logctl("acl", "import", "-", "-y", stdin=json.dumps({"acls": [rule._asdict() for rule in rules]}))

    def explained(self, operation, *resource):
        words = "--principal", ME, "--host", "127.0.0.1", "--operation", operation, *resource
        return self.logctl("acl", "explain", *words)["explanations"][0]["allowed"]

    def reads(self, topic, group=None):
        """Return whether a consumer gets a record; with `group`, as a member."""
        config = {"group.id": group or "free", "enable.auto.commit": False, "auto.offset.reset": "earliest"}
        polled = []
        with closing(Consumer({**self.config, **config, "fetch.wait.max.ms": 10})) as client:
            if group:
                client.subscribe([topic])
            elif error := client.list_topics(topic, timeout=30).topics[topic].error:
                return is_accepted(error)
            else:
                client.assign([TopicPartition(topic, 0, 0)])
            wait_until(lambda: polled.extend(client.consume(1, 0.05)) or polled, "a record or a refusal")
            return is_accepted(polled[0].error())

    def writes(self, topic):
        producer, results = Producer({**self.config, "linger.ms": 0}), []
        producer.produce(topic, b"x", on_delivery=lambda error, _: results.append(error))
        producer.flush(30)
        return is_accepted(results[0])

    def begins_transactions(self, name):
        try:
            Producer({**self.config, "transactional.id": name}).init_transactions(60)
        except KafkaException as error:
            return is_accepted(error.args[0])
        return True


def is_accepted(error):
    assert error is None or error.code() in REFUSALS, error
    return error is None


@pytest.fixture(scope="module")
def site(cluster_name, tmp_path_factory):
    folder, engine = tmp_path_factory.mktemp("acl-clients"), "logctl" if cluster_name == OURS else "apache"
    with started(engine, folder / "data", {**OUR_SETTINGS, "super.users": "User:root"}) as node:
        site = Site(node.address, folder)
        for topic in (*TOPICS, "free"):
            site.logctl("topic", "create", topic, "--partitions", "1")
            assert site.writes(topic)
        site.add([Rule("User:root", "*", "topic", "s.", "prefixed", "read", "allow")])
        yield site


def random_rule(chance):
    principal, host = chance.choice([ME, ME, "User:*"]), chance.choice(["*", "*", "127.0.0.1"])
    operation, permission = chance.choice(
        [("read", "allow")] * 3 + [("all", "allow"), ("write", "allow"), ("read", "deny"), ("describe", "deny")]
    )
    return Rule(principal, host, "topic", *chance.choice([*PATTERNS]), operation, permission)


@pytest.mark.parametrize("seed", range(6))
def test_explanations_and_revocations_say_what_a_client_can_do(site, seed):
    chance = random.Random(seed)
    everyone = "--principal", ME, "--principal", "User:*", "--permission", "any"
    site.logctl("acl", "revoke", *everyone, "-y")
    site.add([random_rule(chance) for _ in range(4)])
    for topic in TOPICS:
        settles(lambda topic=topic: site.reads(topic), site.explained("read", "--topic", topic))
        settles(lambda topic=topic: site.writes(topic), site.explained("write", "--topic", topic))
    # Brokers serve a fetch without `describe`, but librdkafka sends none, and so could not show the remaining access.
    site.logctl("acl", "revoke", *everyone[:-1], "deny", "--operation", "describe", "-y")
    revoke = "acl", "revoke", "--principal", ME, "--operation", "read", "--topic", "s.", "--pattern", "prefixed"
    preview = site.logctl(*revoke, "--host", "127.0.0.1", "--dry-run")
    remaining = site.logctl(*revoke, "--host", "127.0.0.1", "-y").get("remaining", [])
    settles(lambda: any(map(site.reads, TOPICS)), bool(remaining))
    previewed = [*preview.get("consequences", []), *preview.get("remaining", [])]
    assert all(entry["message"] in [row["message"] for row in previewed] for entry in remaining)
    for entry in remaining:
        for words in advised(entry["advice"]):
            site.logctl(*words, "-y")
    settles(lambda: any(map(site.reads, TOPICS)), False)


@pytest.mark.parametrize(("kind", "operation"), [("group", "read"), ("transactional-id", "write")])
def test_a_client_finds_no_coordinator_while_describe_is_denied(site, kind, operation):
    def works():
        return site.reads("free", "app") if kind == "group" else site.begins_transactions("app")

    resource = f"--{kind}", "app"
    site.logctl("acl", "grant", "--deny-principal", ME, "--operation", "describe", *resource, "-y")
    [withheld] = site.logctl("acl", "grant", "--principal", ME, "--operation", operation, *resource, "-y")["remaining"]
    settles(works, False)
    assert site.explained(operation, *resource) is False
    site.logctl(*advised(withheld["advice"])[0], "-y")
    settles(works, True)
    assert site.explained(operation, *resource) is True


def test_a_change_that_misses_its_aim_or_reaches_further_leaves_the_access_as_it_is(site):
    def refusal(verb, *words):
        done = run_command("acl", verb, "--operation", "read", *words, "-y", env=site.variables)
        assert done.code == 5, done.err
        return done.err.rpartition("--allow ")[2].strip().split(",")

    site.logctl("acl", "revoke", "--principal", ME, "--principal", "User:*", "--permission", "any", "-y")
    site.add(
        [Rule(ME, "*", "topic", name, pattern, "read", "allow") for name, pattern in PATTERNS]
        + [Rule(ME, "*", "topic", "s.other", "literal", "read", "deny")]
    )
    assert refusal("revoke", "--principal", ME, "--topic", "s.pay") == ["access-kept"]
    assert refusal("revoke", "--principal", ME, "--topic", "s.cart") == ["access-kept"]
    assert refusal("grant", "--principal", ME, "--topic", "s.other") == ["access-withheld"]
    assert "denial-lifted" in refusal("revoke", "--topic", "s.other")
    settles(lambda: [site.reads(topic) for topic in TOPICS], [True, True, False])


def test_a_first_acl_locks_out_no_reader_and_a_last_acl_lets_in_nobody_unasked(site):
    other = "--principal", "User:other", "--operation", "read", "--topic", "free", "-y"
    with closing(Consumer({**site.config, "group.id": "open"})) as reader:
        reader.subscribe(["free"])
        wait_until(lambda: reader.poll(0.05) or reader.assignment(), "an assignment")
        assert run_command("acl", "grant", *other, env=site.variables).code == 5
    assert site.reads("free")
    site.logctl("acl", "grant", *other)
    settles(lambda: site.reads("free"), False)
    assert run_command("acl", "revoke", *other, env=site.variables).code == 5
    assert not site.reads("free")
    site.logctl("acl", "revoke", *other)
    settles(lambda: site.reads("free"), True)
