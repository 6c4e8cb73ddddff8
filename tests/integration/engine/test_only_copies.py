"""What librdkafka gets from a node that knows of damage, of a lost folder, of a replaced store or of a deleted user."""

import shutil
from contextlib import closing

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition
from support.clients.backups import commit, read_topic
from support.clients.librdkafka import SILENCE
from support.clusters.mirrors import NODE_SETTINGS, MirrorSide
from support.clusters.node import running_node
from support.clusters.scram_node import scram_node
from support.clusters.tier import fill_tiered, numbered, read_values, tier_settings, wait_until_remote, write_values
from support.waiting import wait_until

pytestmark = pytest.mark.smoke


def test_a_consumer_stops_before_known_damage(tmp_path):
    with running_node(tmp_path, NODE_SETTINGS | {"log.scrub.interval.ms": "100"}) as node:
        MirrorSide(node.address).create("payments")
        for value in (b"amount=1", b"amount=100", b"amount=3"):
            write_values(node.address, "payments", [value])
        with next(node.log_dir.glob("payments-0/*.log")).open("r+b") as segment:
            segment.seek(segment.read().index(b"amount=100"))
            segment.write(b"amount=900")
        wait_until(lambda: "payments-0 is damaged" in node.diary, "the scrub")
        with pytest.raises(KafkaException) as raised:
            read_values(node.address, "payments")
        assert raised.value.args[0].code() == KafkaError.INVALID_MSG
        commit(node.address, "past", "payments", 2)
        assert [value for _, value, *_ in read_topic(node.address, "payments", "past")[0]] == [b"amount=3"]


def test_a_group_gets_all_new_records_after_the_loss_of_the_only_folder(tmp_path):
    with running_node(tmp_path, NODE_SETTINGS) as node:
        MirrorSide(node.address).create("orders")
        write_values(node.address, "orders", numbered(20))
        commit(node.address, "billing", "orders", 20)
        node.stop()
        shutil.rmtree(node.log_dir / "orders-0")
        node.start()
        write_values(node.address, "orders", new := numbered(30, 20))
        assert [value for _, value, *_ in read_topic(node.address, "orders", "billing")[0]] == new
        assert read_values(node.address, "orders") == new


def test_an_empty_folder_in_place_of_the_store_gets_no_segment(tmp_path):
    store = tmp_path / "store"
    with running_node(tmp_path / "data", NODE_SETTINGS | tier_settings(store)) as node:
        values = fill_tiered(node.address, "events", 40)
        node.stop()  # so that no upload is under way
        store.rename(tmp_path / "volume")
        store.mkdir()
        node.start()
        write_values(node.address, "events", later := numbered(40, 40))
        wait_until(lambda: "nothing is uploaded or deleted there" in node.diary, "the refused upload")
        store.rmdir()  # fails unless the folder is empty
        (tmp_path / "volume").rename(store)
        wait_until_remote(node.address, "events", 60)
        assert read_values(node.address, "events") == values + later


def test_a_deleted_user_gets_no_further_record(tmp_path):
    with scram_node(tmp_path, NODE_SETTINGS) as node:
        MirrorSide(node.address).create("orders")
        assert node.logctl("user", "create", "ann", "--password", "env:WORD", WORD="secret").code == 0
        errors, login = [], {"sasl.mechanism": "SCRAM-SHA-512", "sasl.username": "ann", "sasl.password": "secret"}
        login |= {"bootstrap.servers": node.login_address, "security.protocol": "SASL_PLAINTEXT", "logger": SILENCE}
        with closing(
            Consumer({**login, "group.id": "g", "error_cb": lambda error: errors.append(error.code())})
        ) as ann:
            write_values(node.address, "orders", [b"before"])
            ann.assign([TopicPartition("orders", 0, 0)])
            assert ann.poll(60).value() == b"before"
            assert node.logctl("user", "delete", "ann", "-y").code == 0
            write_values(node.address, "orders", [b"after"])
            received = []
            wait_until(
                lambda: received.extend(ann.consume(1, 0)) or received or KafkaError._AUTHENTICATION in errors, "an end"
            )
            assert received == []
