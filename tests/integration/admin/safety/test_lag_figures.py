"""Lag ends at the last stable offset, and covers the selected topics."""

import pytest
from confluent_kafka import Producer
from support.clients.librdkafka import SILENCE
from support.waiting import wait_until

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]


def test_lag_is_the_sum_over_the_selected_topics(logctl, new_operator):
    other = new_operator()
    logctl.write("abc")
    other.write("ab")
    logctl(f"group reset @ --topic @ --topic {other.topic} --to-earliest -y")
    for option, lag in ("", 5), ("--topic @", 3):
        assert [group["total_lag"] for group in logctl(f"group lag @ {option} -o json").json["groups"]] == [lag]


def test_records_of_an_open_transaction_are_no_lag_yet(logctl):
    logctl.write("abc")
    logctl("group reset @ --topic @:0 --to-offset 1 -y")
    producer = Producer({"bootstrap.servers": logctl.bootstrap, "transactional.id": logctl.topic, "logger": SILENCE})
    producer.init_transactions(30)
    producer.begin_transaction()
    try:
        producer.produce(logctl.topic, b"x", partition=0)
        producer.list_topics(logctl.topic, 30)
        assert not producer.flush(30)
        assert [group["total_lag"] for group in logctl("group lag @ -o json").json["groups"]] == [2]
        assert logctl.consequences("group delete @")["offsets-lost"]["fields"]["unread"] == 2
    finally:
        producer.abort_transaction(30)
        producer.close()


def test_a_trim_counts_no_marker_as_unread(logctl):
    assert logctl.run(f"record produce {logctl.topic} --partition 0 --transactional-id once", stdin=b"a\nb\n").code == 0
    wait_until(lambda: logctl("record offsets @:0 -o json").json["partitions"][0]["latest"] == 3, "the marker")
    logctl("group reset @ --topic @:0 --to-offset 2 -y")
    assert logctl.consequences("topic trim @:0 --to-latest")["records-deleted"]["fields"]["unread"] == {}
