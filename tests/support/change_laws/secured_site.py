"""Three nodes with logins, ACLs, a shared journal and published rules. librdkafka prepares the cases.

Clients use no TLS, so that a proxy can distinguish their requests.
"""

import re
import time
from contextlib import ExitStack, closing, contextmanager
from itertools import count
from secrets import token_hex

from confluent_kafka import ConsumerGroupTopicPartitions, Producer, TopicPartition, admin
from support.change_laws.operator import Operator
from support.change_laws.reader import StateReader
from support.clients.librdkafka import SILENCE
from support.clients.tools import shared_tools
from support.clusters.apache import new_apache_node
from support.clusters.engine_matrix import HEAP, QUICK
from support.clusters.local_cluster import several_up
from support.ports import free_port
from support.waiting import wait_until

from logctl.admin.changes.consequence_classes import kind_rows
from logctl.common.identifiers import new_cluster_id
from logctl.security.sasl.jaas import SCRAM_MODULE

HOUR_MS, DAY_MS = 3_600_000, 86_400_000
ADMIN, OWNER, OPERATOR = "admin", "owner", "operator"
"""The owner has all rights on the prefix `shop.`. The operator also has all rights on the cluster resource."""
OUTSIDER = "outsider"
"""Has the operator's rights, but does not see the team's topics."""
PREFIX_RIGHTS = ("all topic shop.*", "all group shop.*", "all transactional_id shop.*")
CLUSTER_RIGHTS = "all broker kafka-cluster"
RULES = """
protected:
  - {topics: ['shop[.]kept-*', 'payments[.]*'], users: ['kept-*'], against: deletion, message: Keep the data.}
  - {topics: ['shop[.]frozen-*'], users: ['frozen-*'], message: Change nothing.}
topics:
  - when: topic.name.startsWith('shop.ruled-')
    require: topic.replication_factor >= 2 && topic.partitions <= 2
    message: Keep two replicas of at most two partitions.
  - when: topic.name.startsWith('shop.ruled-') && topic.cleanup_policy != 'compact'
    require: topic.retention_ms <= to_ms('30d')
    message: Keep records for at most 30 days.
"""
ALLOWED = [
    row.kind
    for row in kind_rows().values()
    if row.category.refuses and (row.kind == "unchecked" or row.subject.startswith(("Topics", "Access")))
]
"""The harms that random changes of settings, ACLs and quotas can do."""
ALLOW = f"--allow {','.join(ALLOWED)}"
_SETTINGS = QUICK | {
    "auto.create.topics.enable": "false",
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
    "transaction.max.timeout.ms": str(DAY_MS),
    "min.insync.replicas": "1",
    "log.retention.check.interval.ms": str(DAY_MS),
    "replica.fetch.wait.max.ms": "100",
    "replica.fetch.backoff.ms": "20",
    "broker.heartbeat.interval.ms": "500",
    "broker.session.timeout.ms": "60000",  # a busy machine must not fence a broker
}
_APACHE_SETTINGS = {
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512,SCRAM-SHA-256",
    "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": f"{SCRAM_MODULE} required;",
    "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config": f"{SCRAM_MODULE} required;",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": f"User:{ADMIN};User:ANONYMOUS",
    "controller.quorum.fetch.timeout.ms": "20000",
    "log.initial.task.delay.ms": str(DAY_MS),
}


@contextmanager
def secured_site(engine, folder):
    """Yield a new site on logctl's nodes or on Apache Kafka."""
    data = folder / "data"
    data.mkdir()
    nodes = _apache_nodes if engine == "apache" else _logctl_nodes
    with nodes(data) as (bootstrap, password), closing(SecuredSite(bootstrap, password, folder)) as site:
        site.found_team()
        yield site


@contextmanager
def _logctl_nodes(data):
    protocols = "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SSL,INTERNAL:SSL"
    settings = _SETTINGS | {"log.flush.policy": "os", "listener.security.protocol.map": protocols}
    with several_up(data, settings, 3, "--secure") as bootstrap:
        yield bootstrap, re.search('password="(.*?)"', (data / "tls" / "admin.properties").read_text())[1]


@contextmanager
def _apache_nodes(data):
    """Start three nodes whose listeners between nodes need no login, and create the administrator through those."""
    nodes = [new_apache_node(data / str(node_id), heap=HEAP) for node_id in (1, 2, 3)]
    voters = ",".join(f"{node_id}@{node.host}:{node.controller_port}" for node_id, node in enumerate(nodes, 1))
    addresses, cluster_id = [f"{node.host}:{free_port()}" for node in nodes], new_cluster_id()
    with ExitStack() as cleanup:
        for node_id, (node, address) in enumerate(zip(nodes, addresses, strict=True), 1):
            listeners = f"PLAINTEXT://{node.address},SASL_PLAINTEXT://{address}"
            node.node_id, node.voters, node.brokers = node_id, voters, 3
            node.settings |= _SETTINGS | _APACHE_SETTINGS | {"advertised.listeners": listeners}
            node.settings["listeners"] = f"{listeners},CONTROLLER://{node.host}:{node.controller_port}"
            node.write_files()
            options = "format", "-t", cluster_id, "-c", str(node.paths.properties)
            done = shared_tools().run("kafka.tools.StorageTool", *options)
            assert done.code == 0, done.stdout + done.stderr
            node.launch()
            cleanup.callback(node.kill)
        wait_until(lambda: all(node.answers() for node in nodes), "three brokers", 150)
        internal, password = ",".join(node.address for node in nodes), token_hex(16)
        line = f"user create {ADMIN} --password env:LOGIN --mechanism SCRAM-SHA-512 --iterations 4096 -y"
        result = Operator(data / "home", internal, LOGIN=password).run(line)
        assert result.code == 0, result.err
        with closing(StateReader(internal)) as reader:
            _settle(reader)
        yield ",".join(addresses), password


def _settle(reader):
    """Pass the barrier twice, because a broker shows a setting before the ACLs and users of the same metadata batch."""
    reader.await_brokers()
    reader.await_brokers()


class SecuredSite:
    """All users have the administrator's password. Call `settle` between a change and a reading."""

    def __init__(self, bootstrap, password, folder):
        self.bootstrap, self.folder, self._password = bootstrap, folder, password
        self.numbers = count(1)
        self.client_settings = {"bootstrap.servers": bootstrap, "logger": SILENCE, **self.login(ADMIN)}
        self._admin = admin.AdminClient(self.client_settings)
        self._producer = Producer(self.client_settings | {"message.max.bytes": 4_000_000, "retry.backoff.ms": 10})
        self._reader = StateReader(bootstrap)
        self._reader.log_in(ADMIN, password)

    def close(self):
        self._producer.close()
        self._reader.close()
        del self._admin

    def login(self, user):
        """Return the user's client properties."""
        return {
            "security.protocol": "SASL_PLAINTEXT",
            "sasl.mechanism": "SCRAM-SHA-512",
            "sasl.username": user,
            "sasl.password": self._password,
        }

    def run(self, line, user=ADMIN, home="setup"):
        """Run a command with the user's login and the journal of `home`, and return the result."""
        return self.operator(home).run(f"{line} {self.login_options(user)}")

    def operator(self, home):
        return Operator(self.folder / home, self.bootstrap, LOGIN=self._password, LOGCTL_JSON_FAILURES="1")

    def login_options(self, user):
        properties = self.login(user) | {"sasl.password": "env:LOGIN"}
        return " ".join(f"-X {name}={value}" for name, value in properties.items())

    def apply(self, line, home="setup"):
        """Make a change as the administrator, whatever the rules say, and return the plan's id."""
        operator = self.operator(home)
        result = operator.run(f"{line} -y --override-rules set-up {ALLOW} {self.login_options(ADMIN)}")
        assert result.code == 0, f"{line}: {result.err}"
        self.settle()
        return operator.plan_id

    def found_team(self):
        self.add_user(OWNER, *PREFIX_RIGHTS)
        self.add_user(OPERATOR, *PREFIX_RIGHTS, CLUSTER_RIGHTS)
        self.add_user(OUTSIDER, *PREFIX_RIGHTS, CLUSTER_RIGHTS)
        (self.folder / "rules.yaml").write_text(RULES)
        self.apply(f"acl preset team --principal User:{OWNER} --principal User:{OPERATOR}")
        self.apply(f"audit share --rules {self.folder / 'rules.yaml'}")

    def settle(self):
        """Wait until every broker has applied all changes so far."""
        _settle(self._reader)

    def configure(self, topic, settings):
        entries = [
            admin.ConfigEntry(name, str(value), incremental_operation=admin.AlterConfigOpType.SET)
            for name, value in settings.items()
        ]
        if entries:
            resource = admin.ConfigResource("topic", topic, incremental_configs=entries)
            _await(self._admin.incremental_alter_configs([resource]))

    def create_topic(self, name, settings, replicas=(1, 2)):
        """Create a topic of one partition, and wait until every broker has the topic."""
        texts = {setting: str(value) for setting, value in settings.items()}
        _await(self._admin.create_topics([admin.NewTopic(name, 1, replica_assignment=[list(replicas)], config=texts)]))
        self.settle()

    def delete_topic(self, name):
        _await(self._admin.delete_topics([name]))

    def write(self, topic, keys, age_ms=0, size_bytes=300):
        """Write a record for each letter of `keys`, where `-` is no key."""
        errors, at_ms = [], int(time.time() * 1000) - age_ms
        for key in keys:
            self._producer.produce(
                topic,
                bytes(size_bytes),
                key.strip("-") or None,
                0,
                lambda error, _: errors.append(error),
                timestamp=at_ms,
            )
        self._producer.list_topics(topic, 60)
        self._producer.flush(60)
        assert errors == [None] * len(keys)

    def commit(self, group, topic, offset):
        offsets = ConsumerGroupTopicPartitions(group, [TopicPartition(topic, 0, offset)])
        [result] = _await(self._admin.alter_consumer_group_offsets([offsets]))
        assert result.topic_partitions[0].error is None

    def add_user(self, name, *rights, mechanism=admin.ScramMechanism.SCRAM_SHA_512):
        credential = admin.ScramCredentialInfo(mechanism, 4096)
        password = admin.UserScramCredentialUpsertion(name, credential, self._password.encode())
        _await(self._admin.alter_user_scram_credentials([password]))
        self.add_acls(name, *rights)

    def add_acls(self, user, *rights, permission="allow"):
        """Add ACLs such as `read topic orders`, or `read topic shop.*` for a prefix."""
        acls = []
        for operation, kind, name in map(str.split, rights):
            prefix = name[:-1] if name.endswith("*") else ""
            pattern = "prefixed" if prefix else "literal"
            acls.append(admin.AclBinding(kind, prefix or name, pattern, f"User:{user}", "*", operation, permission))
        if acls:
            _await(self._admin.create_acls(acls))

    def delete_acls(self, user):
        _await(
            self._admin.delete_acls([admin.AclBindingFilter("any", None, "any", f"User:{user}", None, "any", "any")])
        )


def _await(futures):
    return [future.result(120) for future in futures.values()]
