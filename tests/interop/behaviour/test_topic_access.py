"""Who may read and write a topic, held against what librdkafka can do; and the answers for users with few rights."""

import json
import random
from contextlib import closing
from pathlib import Path

import pytest
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from support.allowances import ANY_ACL
from support.clusters.apache import new_apache_node
from support.clusters.engine_matrix import ONE_NODE, OUR_SETTINGS, OURS
from support.clusters.node import Node
from support.command_runner import hold_to_schema, run_command
from support.ports import free_port
from support.waiting import settles, wait_until

from logctl.admin.acls.rules import Rule

pytestmark = ONE_NODE
NAMED, STRANGER = ("ann", "bob"), "eve"
HERE = "127.0.0.1"


class Site:
    """A broker that is open by default. Clients of `address` are super users, and those of `logins` have names."""

    def __init__(self, address, logins, home):
        self.address, self.logins, self.variables = address, logins, {"HOME": str(home), "PASSWORD": "secret"}

    def login(self, user, password="secret"):
        protocol = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN"}
        return {**protocol, "sasl.username": user, "sasl.password": password}

    def logctl(self, line, user=None, stdin=""):
        words = (*line.split(), "-o", "json", "-b", self.logins if user else self.address)
        words += tuple(f"-X{name}={value}" for name, value in self.login(user, "env:PASSWORD").items() if user)
        done = run_command(*words, stdin=stdin.encode(), env=self.variables)
        assert done.code == 0, done.err
        hold_to_schema(words, done, self.variables)
        return done.json

    def add(self, rules):
        self.logctl(f"acl import - -y {ANY_ACL}", stdin=json.dumps({"acls": [rule._asdict() for rule in rules]}))

    def config(self, user):
        return {"bootstrap.servers": self.logins, "log_level": 0, **self.login(user)}

    def read(self, user, topic):
        polled, config = [], {"group.id": "free", "enable.auto.commit": False, "fetch.wait.max.ms": 10}
        with closing(Consumer(self.config(user) | config)) as client:
            if error := client.list_topics(topic, timeout=30).topics[topic].error:
                return is_accepted(error)
            client.assign([TopicPartition(topic, 0, 0)])
            wait_until(lambda: polled.extend(client.consume(1, 0.02)) or polled, "a record or a refusal")
            return is_accepted(polled[0].error())

    def write(self, user, topic):
        producer, results = Producer(self.config(user) | {"linger.ms": 0}), []
        producer.produce(topic, b"x", b"k", on_delivery=lambda error, _: results.append(error))
        producer.flush(30)
        return is_accepted(results[0])


def is_accepted(error):
    assert error is None or error.code() == KafkaError.TOPIC_AUTHORIZATION_FAILED, error
    return error is None


@pytest.fixture(scope="module")
def site(cluster_name, tmp_path_factory):
    folder, logins = tmp_path_factory.mktemp("topic-access"), f"{HERE}:{free_port()}"
    node = Node(folder / "data", free_port(), {}) if cluster_name == OURS else new_apache_node(folder / "data")
    listeners = f"PLAINTEXT://{node.address},SASL_PLAINTEXT://{logins}"
    users = " ".join(f'user_{user}="secret"' for user in (*NAMED, STRANGER))
    module = "org.apache.kafka.common.security.plain.PlainLoginModule"
    node.settings = {
        **node.settings,
        **OUR_SETTINGS,
        "listeners": listeners + ("" if cluster_name == OURS else f",CONTROLLER://{HERE}:{node.controller_port}"),
        "advertised.listeners": listeners,
        "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": f"{module} required {users};",
    }
    with node:
        yield Site(node.address, logins, folder)


def may(entries, user):
    by_principal = {entry["principal"]: entry for entry in entries}
    entry = by_principal.get(f"User:{user}") or by_principal.get("User:*")
    return bool(entry and {"*", HERE} & {*entry["hosts"]} and HERE not in entry["except_hosts"])


@pytest.mark.parametrize("seed", range(2))
def test_those_who_may_read_and_write_are_those_whom_the_broker_permits(site, seed):
    chance, topics = random.Random(seed), [f"s{seed}.cart", f"s{seed}.pay"]
    site.logctl(f"topic create {' '.join(topics)}")
    assert all(site.write(STRANGER, topic) for topic in topics)
    patterns = [(f"s{seed}.", "prefixed"), (f"s{seed}.c", "prefixed"), (topics[1], "literal")]
    terms = [*[("read", "allow"), ("write", "allow"), ("all", "allow")] * 2, ("read", "deny"), ("describe", "deny")]
    principals, hosts = [f"User:{name}" for name in (*NAMED, "*")], ["*", "*", HERE, "10.0.0.1"]
    site.add({
        Rule(chance.choice(principals), chance.choice(hosts), "topic", *pattern, *chance.choice(terms))
        for pattern in patterns * 3
    })  # fmt: skip
    for item in site.logctl(f"topic describe s{seed}.*")["topics"]:
        cases = [(operation, user) for operation in ("read", "write") for user in (*NAMED, STRANGER)]
        listed = {(operation, user): may(item["access"][operation], user) for operation, user in cases}
        settles(lambda t=item["name"], c=cases: {case: getattr(site, case[0])(case[1], t) for case in c}, listed)


def test_a_user_who_may_only_describe_gets_the_figures_and_is_told_what_is_hidden(site):
    site.logctl("topic create closed.orders --partitions 2")
    assert site.write("ann", "closed.orders")
    [item] = site.logctl("topic describe closed.orders")["topics"]
    assert item["access"]["basis"] == "default"
    assert item["access"]["read"] is None or may(item["access"]["read"], STRANGER)  # Apache Kafka hides the default
    rights = "describe", "describe-configs"
    site.add(Rule("User:bob", "*", "topic", "closed.", "prefixed", right, "allow") for right in rights)
    [item] = site.logctl("topic describe closed.orders", "bob")["topics"]
    assert (item["access"]["read"], item["access"]["write"]) == ([], [])
    assert any("`read`" in text for text in item["writers"]["unseen"])
    stats = site.logctl("topic stats closed.orders", "bob")
    assert [(item["records"], item["skew"], item["sample"]) for item in stats["topics"]] == [(1, 2, None)]
    assert [error["error"] for error in stats["errors"]] == ["TOPIC_AUTHORIZATION_FAILED"]
    assert site.logctl("topic size closed.orders --by prefix", "bob")["topics"][0]["size_bytes"] > 0

    site.add([Rule("User:ann", "*", "cluster", "kafka-cluster", "literal", "describe", "allow")])
    assert site.logctl("topic describe closed.orders", "bob")["topics"][0]["access"]["basis"] == "unknown"
    listed = site.logctl("partition list closed.orders", "bob")
    assert {row["size_bytes"] for row in listed["partitions"]} == {None}
    assert sorted(row["records_in_per_s"] > 0 for row in listed["partitions"]) == [False, True]
    assert any("sizes" in note for note in listed["notes"])
    playbook = Path(site.variables["HOME"], "growth.yaml")
    playbook.write_text("name: g\ndescription: G.\nsteps:\n  - check: topic_growth.exists(t, t.size_bytes == null)\n")
    site.logctl(f"playbook run {playbook} -y", "bob")
