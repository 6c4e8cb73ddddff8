"""The cluster of the property test, and the state in which each run starts."""

from pathlib import Path

from support.allowances import NO_LOGINS
from support.change_laws.commands import FILES
from support.clusters.apache import apache_cluster
from support.clusters.engine_matrix import APACHE_SETTINGS, HEAP, OUR_SETTINGS
from support.clusters.local_cluster import several_up

_SETTINGS = {
    "allow.everyone.if.no.acl.found": "false",
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "2",  # so that a node can be drained
    "min.insync.replicas": "1",
    "replica.fetch.wait.max.ms": "100",
    "replica.fetch.backoff.ms": "20",
    "broker.heartbeat.interval.ms": "200",
}
_SETUP = (
    "topic create orders --replica-assignment 1:2,2:3 --config retention.ms=30d",
    "topic create prices --replica-assignment 3:1 --config cleanup.policy=compact",
    "group reset billing --topic orders --topic prices --to-earliest",
    "acl grant --principal User:alice --operation describe --topic orders",
    f"quota set --user alice consumer_byte_rate=5MiB {NO_LOGINS}",
    "user create alice --password env:PASSWORD",
    "reassign move __consumer_offsets:0 --to 1,2 --throttle none --allow fewer-replicas",
    "partition elect --all --preferred",
)
_EMPTY_STATE = 'owner: shop\nscope: {topics: ["*"], acls: ["*"], quotas: ["*"], users: ["*"]}'
_EMPTY_STATE += "\ntopics: []\nacls: []\nquotas: []\nusers: []"
_ENTITY_OPTIONS = {"all": "--broker-defaults", "broker": "--broker {}", "group": "--group {}"}


def three_nodes(engine, folder):
    """Return a context manager for the addresses of a new cluster. Any other client's change would break a law."""
    if engine == "apache":
        return apache_cluster(folder, APACHE_SETTINGS | _SETTINGS, nodes=3, heap=HEAP)
    return several_up(folder, OUR_SETTINGS | _SETTINGS | {"log.flush.policy": "os"}, 3)


def reset(reader, operator):
    """Remove what earlier runs left, create the first state, and write the examples' files to the current folder."""

    def run(line, stdin=b""):
        result = operator.run(line, stdin=stdin)
        assert result.code == 0, f"{line}: {result.err}"
        reader.await_brokers()

    for name, text in {**FILES, "empty.yaml": _EMPTY_STATE}.items():
        Path(name).write_text(text)
    run("state apply empty.yaml --delete --on-drift revert --take-over shop -y")
    run("topic delete __transaction_state --internal --if-exists -y")  # brokers create it for FindCoordinator
    run("group delete billing shipping --if-exists -y")
    for kind, name, field in reader.read():
        setting = field.removeprefix("configs.")
        if kind in _ENTITY_OPTIONS and setting not in (field, "min.insync.replicas"):  # Kafka requires this default
            run(f"config unset {_ENTITY_OPTIONS[kind].format(name)} {setting} -y")
    for line in _SETUP:
        run(f"{line} -y")
    for topic, partition in ("orders", 0), ("orders", 1), ("prices", 0):
        run(f"record produce {topic} --partition {partition} --key-separator :", b"a:1\nb:2\nc:3\nd:4\n")
