"""A restart of Apache Kafka gives a deleted topic's seal to a new topic of that name."""

import shlex

from confluent_kafka.admin import AdminClient, NewTopic
from support.change_laws.operator import Operator
from support.clients.librdkafka import SILENCE
from support.fixtures.cli import run
from support.ports import free_ports_in_a_row
from support.shared.cli_up_apache import data, up
from support.waiting import wait_until

__all__ = ["data"]


def test_a_new_topic_is_spared_the_seal_or_gets_its_remedy(data, tmp_path):
    port = free_ports_in_a_row(1)
    options = ("--engine", "apache", "--port", str(port), "--heap", "256m", "--timeout", "120s", "--detach")
    assert up(data, *options).code == 0
    (tmp_path / "store").mkdir()
    operator = Operator(tmp_path / "home", f"127.0.0.1:{port}", LOGCTL_BACKUP_STORE=str(tmp_path / "store"))
    for line in ("topic create own foreign", "topic delete own foreign -y", "topic create own"):
        assert operator.run(line).code == 0
    admin = AdminClient({"bootstrap.servers": operator.bootstrap, "logger": SILENCE})
    admin.create_topics([NewTopic("foreign", 1)])["foreign"].result(60)
    assert operator.run("cluster health closed-topics").code == 0

    assert run("down", "--data", str(data)).code == 0
    assert up(data, *options).code == 0
    write = "record produce {} --value " + "x" * 100
    assert operator.run(write.format("own")).code == 0
    assert operator.run("topic describe own -o json").json["topics"][0]["configs"] == {}
    assert operator.run(write.format("foreign")).code != 0
    [cause] = operator.run("cluster health closed-topics -o json").json["clusters"][0]["causes"]
    assert (cause["title"], cause["severity"]) == ("Topic foreign refuses writes", "critical")
    assert operator.run(shlex.join([*shlex.split(cause["remedies"][0]["command"])[1:], "-y"])).code == 0
    wait_until(lambda: operator.run("cluster health closed-topics").code == 0, "the end of the seal")
    assert operator.run(write.format("foreign")).code == 0
