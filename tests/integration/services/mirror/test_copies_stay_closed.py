"""A copy refuses what its original refused, and a failover leaves no writer behind. librdkafka judges, as user ann."""

import itertools
from contextlib import ExitStack, closing

import pytest
from confluent_kafka import Consumer, KafkaError, Producer
from support.allowances import ANY_ACL
from support.clients.backups import read_topic
from support.clients.librdkafka import SILENCE
from support.clusters.mirrors import NODE_SETTINGS, PATIENCE_S, ClusterPair, MirrorSide
from support.clusters.node import running_node
from support.clusters.scram_node import scram_node
from support.waiting import wait_until

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("closed copies")]

OPEN_WITHOUT_ACLS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "super.users": "User:ANONYMOUS",
}
ANN = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": "ann"}
FORBIDDEN = KafkaError.TOPIC_AUTHORIZATION_FAILED
_numbers = itertools.count(10)


class SideWithLogins(MirrorSide):
    def __init__(self, node):
        super().__init__(node.address)
        self.ann = {"bootstrap.servers": node.login_address, **ANN, "sasl.password": "secret", "logger": SILENCE}
        created = node.logctl("user", "create", "ann", "--password", "env:WORD", WORD="secret")
        assert created.code == 0, created.err

    def acl(self, line):
        self.logctl("acl", *line.split(), "--yes", ANY_ACL)

    def write_error(self, topic):
        """Return the error code of a write by ann, or None."""
        errors = []
        with closing(Producer({**self.ann, "topic.metadata.refresh.fast.interval.ms": 20})) as producer:
            producer.produce(topic, b"late", partition=0, on_delivery=lambda error, _: errors.append(error))
            assert not producer.flush(PATIENCE_S)
        return errors[0] and errors[0].code()


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    with ExitStack() as stack:
        nodes = (scram_node(tmp_path_factory.mktemp("node"), NODE_SETTINGS | OPEN_WITHOUT_ACLS) for _ in range(2))
        yield ClusterPair(*(SideWithLogins(stack.enter_context(node)) for node in nodes))


@pytest.fixture
def name(pair):
    """Return the name of a mirror, and of its topic with three records."""
    pair.source.create(name := f"t{next(_numbers)}")
    pair.source.fill(name, 3)
    return name


def mirror(pair, name, *options, code=0):
    return pair.run_once("--mirror", name, "--topic", name, *options, code=code)


def fail_over(pair, name, *options, code=0):
    return pair.target.logctl("mirror", "failover", name, "--quiet-period", "1ms", "-y", *options, code=code)


def by_restore(pair, name, folder, code=0):
    store = "--store", str(folder), "--topic", name
    pair.source.logctl("backup", "create", *store)
    return pair.target.logctl("backup", "restore", *store, "-y", code=code)


def by_failover(pair, name, folder, code=0):
    mirror(pair, name)
    return fail_over(pair, name, code=code)


@pytest.mark.parametrize("copy", [by_restore, by_failover])
@pytest.mark.parametrize("restriction", ["--deny-principal User:ann", "--principal User:bob"])
def test_a_write_that_the_original_forbade_is_refused(pair, name, tmp_path, copy, restriction):
    pair.source.acl(f"grant {restriction} --operation write --topic {name}")
    assert pair.source.write_error(name) == FORBIDDEN
    copy(pair, name, tmp_path)
    assert pair.target.write_error(name) == FORBIDDEN
    pair.assert_equal(name)


@pytest.mark.parametrize("copy", [by_restore, by_failover])
def test_a_pattern_of_the_target_that_opens_the_copy_is_a_harm(pair, name, tmp_path, copy):
    pair.source.acl(f"grant --principal User:bob --operation write --topic {name}")
    pair.target.acl("grant --principal User:bob --operation alter --cluster")  # or everyone could change ACLs
    pair.target.acl(f"grant --principal User:ann --operation write --topic {name} --pattern prefixed")
    assert "--allow copy-more-open" in copy(pair, name, tmp_path, code=5).err


def test_a_target_without_an_authorizer_gets_restricted_topics_only_on_request(pair, name, tmp_path, tmp_path_factory):
    pair.source.acl(f"grant --principal User:bob --operation read --topic {name}")
    with running_node(tmp_path / "open", NODE_SETTINGS) as node:
        to_open = ClusterPair(pair.source, MirrorSide(node.address))
        by_restore(to_open, name, tmp_path_factory.mktemp("store"), code=5)
        mirror(to_open, name, code=5)
        assert name not in to_open.target.topics()
        mirror(to_open, name, "--no-acls")
        to_open.assert_equal(name)


def test_the_source_takes_no_record_from_the_failover_until_the_failback(pair, name):
    mirror(pair, name)
    fail_over(pair, name)
    assert (pair.source.write_error(name), pair.target.write_error(name)) == (KafkaError.MSG_SIZE_TOO_LARGE, None)
    mirror(pair.back, name)
    fail_over(pair.back, name)
    assert (pair.source.write_error(name), pair.target.write_error(name)) == (None, KafkaError.MSG_SIZE_TOO_LARGE)
    values = [value for _, value, *_ in read_topic(pair.source.address, name)[0]]
    assert values == [b"v0", b"v1", b"v2", b"late", b"late"]


@pytest.mark.parametrize("option", ["--leave-open", "--source-lost"])
def test_a_drill_closes_nothing(pair, name, option):
    mirror(pair, name)
    pair.target.logctl("mirror", "failover", name, option, "-y")
    assert pair.source.write_error(name) is None


def test_a_group_with_members_on_the_source_refuses_the_failover(pair, name):
    pair.source.logctl("group", "reset", name, "--topic", name, "--to-earliest", "-y")
    with closing(Consumer({**pair.source.ann, "group.id": name})) as consumer:
        consumer.subscribe([name])
        wait_until(lambda: consumer.poll(0) and consumer.assignment(), "the consumer has its partition")
        mirror(pair, name)
        assert f"group {name} has members" in fail_over(pair, name, code=1).err
    assert pair.source.write_error(name) is None
