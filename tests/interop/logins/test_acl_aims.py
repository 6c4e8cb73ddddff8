"""Other clients judge the advice of a revocation, and the ACL preset for Kafka Streams."""

import shlex
from contextlib import closing

import pytest
from confluent_kafka import Consumer
from interop.logins.conftest import PASSWORD, SECURITY
from support.clients.shop import Shop, ShopJvm
from support.waiting import settles

pytestmark = pytest.mark.xdist_group("logins")


def test_the_advice_of_an_empty_revocation_ends_the_access(broker):
    def logctl(line):
        return broker.logctl({}, *shlex.split(line), "-y", "-o", "json")

    config = broker.credentials.of_client("PLAIN") | {"sasl.username": "eve", "group.id": "eve", "log_level": 0}
    revoke = "acl revoke --principal User:eve --topic of-others"
    logctl("acl grant --principal User:eve --operation read --topic of- --pattern prefixed")
    with closing(Consumer({**config, "bootstrap.servers": broker.address("SASL_PLAINTEXT")})) as eve:
        settles(lambda: sorted(eve.list_topics(timeout=30).topics), ["of-ann", "of-others"])
        result = logctl(f"{revoke} --allow access-kept")
        assert "nothing to do" not in result.err
        [kept] = result.json["remaining"]
        logctl(kept["advice"].partition(": logctl ")[2])
        settles(lambda: sorted(eve.list_topics(timeout=30).topics), ["of-ann"])
    assert "remaining" not in logctl(revoke).json
    logctl("acl revoke --principal User:eve --permission any")


@pytest.mark.parametrize("protocol", ["classic", "streams"])
def test_a_streams_application_runs_exactly_once_with_the_preset(broker, protocol, tmp_path):
    shop, application = Shop(broker.address("PLAINTEXT"), f"{protocol}."), f"app.{protocol}"
    preset = ["acl", "preset", "streams", application, "--principal", "User:cat", "--exactly-once", "-y"]
    preset += [f"--input-topic={protocol}.{name}" for name in ("orders", "payments", "customers")]
    preset += [f"--output-topic={protocol}.{name}" for name in ("totals", "windows", "paid", "regions")]
    broker.logctl({}, *preset)
    config = {
        "bootstrap.servers": broker.address("SASL_PLAINTEXT"),
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "PLAIN",
        "sasl.jaas.config": f'{SECURITY}.plain.PlainLoginModule required username="cat" password="{PASSWORD}";',
        "group.protocol": protocol,
        "repartition.purge.interval.ms": "100",
    }
    shop.order(50)
    with ShopJvm(tmp_path) as jvm:
        for instance in ("first", "restored"):
            jvm.start(instance, shop, application, config)
            shop.order(20)
            shop.check_output(lambda name=instance: jvm.threads(name))
            jvm.leave(instance)
    assert "authoriz" not in (tmp_path / "jvm.log").read_text().lower()
    broker.logctl({}, *preset, "--remove")
