"""The levels of the loggers of real nodes."""

from confluent_kafka import Producer
from support.clusters.data_folder import data_folder

from logctl.engine.config.authorizer_settings import STANDARD


def send(producer, topic, requests):
    for _ in range(requests):
        producer.produce(topic, b"x")
        assert producer.flush(30) == 0


def test_each_node_changes_its_own_level_and_then_logs_the_requests_of_fast_paths_too(tmp_path):
    with data_folder(tmp_path / "nodes") as folder:
        folder.up("--nodes", 2, "-c", f"authorizer.class.name={STANDARD}", "-c", "allow.everyone.if.no.acl.found=true")
        for node_id, logger, line in (
            (1, "kafka.request.logger", "traffic     Produce, version"),
            (2, "kafka.authorizer.logger", "may WRITE TOPIC 't2' (Produce)"),
        ):
            topic = f"t{node_id}"
            folder.admin("topic", "create", topic, "--replica-assignment", node_id)
            producer = Producer({"bootstrap.servers": f"127.0.0.1:{folder.port}"})
            send(producer, topic, 2)
            folder.admin("config", "set", "--broker-logger", node_id, f"{logger}=DEBUG")
            send(producer, topic, 4)
            folder.admin("config", "unset", "--broker-logger", node_id, logger)
            send(producer, topic, 1)
            assert (folder.log(node_id).count(line), folder.log(3 - node_id).count(line)) == (4, 0)
