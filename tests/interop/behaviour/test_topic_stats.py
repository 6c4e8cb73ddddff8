"""The writers, hottest keys, sizes and rates of topics, against what librdkafka has written."""

import json
import random
import time
from collections import Counter, namedtuple
from unittest.mock import Mock

import pytest
from confluent_kafka import Producer
from support.clusters.engine_matrix import APACHE, OURS3, only
from support.waiting import settles

from logctl.admin.health.causes.hot_keys import hot_keys
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster

pytestmark = only(OURS3, APACHE)


def write(cluster, topic, records, **config):
    """Write (key, value) pairs, and return the number of records in each partition."""
    producer, partitions = Producer({"bootstrap.servers": cluster.bootstrap, **config}), Counter()
    for key, value in records:
        producer.produce(topic, value, key, on_delivery=lambda _, sent: partitions.update([sent.partition()]))
    assert producer.flush(60) == 0
    return partitions


def stats(logctl, topic, *options):
    return logctl("topic", "stats", topic, *options, "-o", "json").json["topics"][0]


def test_a_sample_estimates_keys_tombstones_and_sizes_and_masks_the_keys(logctl, cluster, fresh):
    topic, chance = fresh("orders"), random.Random(1)
    logctl("topic", "create", topic, "--partitions", "5")
    users = chance.choices(["hot", "warm", None], [5, 2, 3], k=12_000)
    keys = [f'{{"user":"{user or number}","shop":1}}' for number, user in enumerate(users)]
    records = [(key, None if chance.random() < 0.2 else bytes(100)) for key in keys]
    written = write(cluster, topic, records, **{"compression.type": "lz4", "batch.num.messages": 200})
    item = stats(logctl, topic, "-n", "4000")
    sample = item["sample"]
    assert [(row["partition"], row["records"]) for row in item["partitions"]] == written.most_common()
    assert item["skew"] == pytest.approx(max(written.values()) * 5 / 12_000, abs=0.01)
    assert (sample["whole"], 3000 < sample["records"] <= 4000) == (False, True)
    assert {key["key"]: key["share"] for key in sample["keys"]} == pytest.approx(
        {key: count / 12_000 for key, count in Counter(keys).most_common(2)}, abs=0.04
    )
    assert sample["tombstone_share"] == pytest.approx(0.2, abs=0.04)
    assert sample["sizes"]["median_bytes"] == 100 + len('{"user":"hot","shop":1}')
    masked = logctl("topic", "stats", topic, "-X", "logctl.mask=key:$.user")
    assert '{"user":"***","shop":1}' in masked.out
    assert "warm" not in masked.out + masked.err


def test_keys_are_decoded_by_their_schema_and_health_finds_the_same_key(logctl, cluster, fresh, home):
    topic = fresh("accounts")
    logctl("topic", "create", topic)
    write(cluster, topic, [(b"\x06bob", b"x")] * 2 + [(b"\x06ann", b"x")] * 6)
    (home / "key.avsc").write_text('{"type": "record", "name": "Key", "fields": [{"name": "user", "type": "string"}]}')
    decoding = "--key-schema-file", str(home / "key.avsc")
    assert stats(logctl, topic)["sample"]["keys"][0]["key"] == b"\x06ann".hex()
    keys = stats(logctl, topic, *decoding)["sample"]["keys"]
    assert [(json.loads(key["key"]), key["share"]) for key in keys] == [
        ({"user": "ann"}, 0.75),
        ({"user": "bob"}, 0.25),
    ]
    assert {key["key"] for key in stats(logctl, topic, *decoding, "-X", "logctl.mask=key")["sample"]["keys"]} == {"***"}
    row = namedtuple("Row", "topic partition aged_offset end")(topic, 0, 0, 8)
    with Client(parse_addresses(cluster.bootstrap)) as client:
        (known := Cluster(client)).refresh(Deadline(30), [topic])
        found = hot_keys(known, [Mock(partitions=[(row, Mock(hot_share=0.9))])], Deadline(30))
    assert found == {(topic, 0): (2, 0.75)}


@pytest.mark.parametrize("value", [random.Random(0).randbytes(200_000), bytes(200_000)], ids=["large", "compressed"])
def test_the_bytes_of_a_sample_are_bounded(logctl, cluster, fresh, value):
    topic = fresh("blobs")
    logctl("topic", "create", topic, "--partitions", "12")
    write(cluster, topic, [(str(key), value) for key in range(36)], **{"compression.type": "zstd", "batch.size": 1})
    sample = stats(logctl, topic, "--max-bytes", "500KiB")["sample"]
    assert sample["fetched_bytes"] <= 512_000 + cluster.nodes * 201_000
    assert (1 <= sample["records"] <= 3, sample["whole"]) == (True, False)


def test_only_committed_records_count_and_a_transactional_writer_is_named(logctl, cluster, fresh):
    topic = fresh("payments")
    logctl("topic", "create", topic, "--config", "cleanup.policy=compact")
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": topic, "client.id": "till"})
    producer.init_transactions(60)
    for key, end in ((1, producer.abort_transaction), (2, producer.commit_transaction), (3, lambda _: None)):
        producer.begin_transaction()
        for _ in range(10):
            producer.produce(topic, b"x", key.to_bytes(8))
        producer.flush(30)
        end(30)
    item = stats(logctl, topic, "--key-format", "long")
    [described] = logctl("topic", "describe", topic, "-o", "json").json["topics"]
    producer.abort_transaction(30)
    assert [(key["key"], key["share"], key["records"]) for key in item["sample"]["keys"]] == [("2", 1, 10)]
    assert not item["sample"]["whole"]
    assert [sum(word in note for note in item["notes"]) for word in ("compaction", "open transaction")] == [1, 1]
    assert [entry["transactional_id"] for entry in described["writers"]["producers"]] == [topic]
    if cluster.offers("DescribeClients"):
        assert [client["client_id"] for client in described["writers"]["clients"]] == ["till"]


def test_sizes_and_rates_add_up_by_partition_prefix_and_owner(logctl, cluster, fresh, home):
    team = fresh("team")
    owned, other = f"{team}.orders", f"{team}.clicks"
    (home / "team.yaml").write_text(f"owner: {team}\ntopics: [{{name: {owned}, partitions: 2}}]\n")
    logctl("state", "apply", str(home / "team.yaml"), "-y")
    logctl("topic", "create", other)
    producer, now_ms = Producer({"bootstrap.servers": cluster.bootstrap}), round(time.time() * 1000)
    for minutes in range(5745, 0, -30):  # four days, with two records in the last hour
        producer.produce(owned, bytes(3600), partition=1, timestamp=now_ms - minutes * 60_000)
    assert producer.flush(30) == 0

    def listed(*words):
        document = logctl(*words, "-o", "json").json
        return document.get("partitions") or document["topics"]

    idle, busy = listed("partition", "list", owned)
    assert (idle["size_bytes"], idle["bytes_in_per_s"]) == (0, 0)
    assert (busy["size_bytes"], busy["bytes_in_per_s"]) == pytest.approx((192 * 3600, 2), rel=0.02)
    assert "size_bytes" not in listed("partition", "list", owned, "--no-usage")[0]
    fields = "name", "topics", "partitions", "leader_size_bytes", "bytes_in_per_s"

    def sums(by):
        return [tuple(row[field] for field in fields) for row in listed("topic", "size", f"{team}.*", "--by", by)]

    assert sums("prefix") == [(team, 2, 3, busy["size_bytes"], 2), ("(unassigned)", 0, 0, 0, 0)]
    settles(lambda: sums("owner"), [(team, 1, 2, busy["size_bytes"], 2), ("(unassigned)", 1, 1, 0, 0)])
    told = f"${{topic_growth.filter(t, t.name == '{owned}')[0].written_bytes_per_day}}"
    (home / "growth.yaml").write_text(f"name: growth\ndescription: Growth.\nsteps:\n  - tell: {told}\n")
    per_day = int(logctl("playbook", "run", str(home / "growth.yaml"), "-y").out.split()[-1])
    assert per_day == pytest.approx(48 * 3600, rel=0.03)


@pytest.mark.parametrize(
    "line",
    [
        "topic stats a*",
        "topic stats a -n 0",
        "topic stats a --max-bytes much",
        "topic stats a --since 2999-01-01T00:00Z",
        "topic stats a --key-format long --decode-key",
        "topic size --by owner --prefixes a",
        "topic size --by prefix --by-broker",
        "topic size --prefixes a*",
        "topic size --depth 0",
        "partition list --since 1h --no-usage",
    ],
)
@only(OURS3)
def test_wrong_options_are_usage_errors(logctl, line):
    logctl(*line.split(), code=2)
