"""A restart of Apache Kafka gives a deleted topic's last settings to a new topic of that name."""

from confluent_kafka.admin import AdminClient, NewTopic
from support.change_laws.operator import Operator
from support.clients.librdkafka import SILENCE
from support.fixtures.cli import run
from support.ports import free_ports_in_a_row
from support.shared.cli_up_apache import data, up

__all__ = ["data"]


def test_a_saved_deletion_leaves_nothing_that_stops_the_writes_to_a_later_topic(data, tmp_path):
    port = free_ports_in_a_row(1)
    options = ("--engine", "apache", "--port", str(port), "--heap", "256m", "--timeout", "120s", "--detach")
    assert up(data, *options).code == 0
    (tmp_path / "store").mkdir()
    operator = Operator(tmp_path / "home", f"127.0.0.1:{port}", LOGCTL_BACKUP_STORE=str(tmp_path / "store"))
    for line in ("topic create foreign", "topic delete foreign -y"):
        assert operator.run(line).code == 0
    admin = AdminClient({"bootstrap.servers": operator.bootstrap, "logger": SILENCE})
    admin.create_topics([NewTopic("foreign", 1)])["foreign"].result(60)

    assert run("down", "--data", str(data)).code == 0
    assert up(data, *options).code == 0
    assert operator.run("record produce foreign --value " + "x" * 100).code == 0
    assert operator.run("topic describe foreign -o json").json["topics"][0]["configs"] == {}
