"""`record consume --newest` gives the newest records of all partitions, and reads little more."""

import json
import random

import pytest
from confluent_kafka import Producer

BASE_MS = 4_000_000_000_000


@pytest.fixture
def write(logctl, name, bootstrap):
    """Return a function that writes a record for each age, whose value has that number, to three partitions."""
    logctl("topic", "create", name, "--partitions", "3", "--config", f"message.timestamp.after.max.ms={BASE_MS}")

    def write_times(times, chance):
        producer = Producer({"bootstrap.servers": bootstrap, "batch.num.messages": 20})
        for time in times:
            value = json.dumps({"n": time, "rest": time % 7})
            producer.produce(name, value, partition=chance.choice([0, 0, 0, 1, 2]), timestamp=BASE_MS + time)
        assert producer.flush(30) == 0

    return write_times


@pytest.mark.parametrize("seed", range(3))
def test_the_newest_matches_are_exact_for_timestamps_in_any_order(logctl, name, write, seed):
    chance = random.Random(seed)
    times = sorted(range(400), key=lambda time: time + chance.gauss(0, [0, 30, 1000][seed]))
    write(times, chance)
    for count, rests in ((1, range(7)), (25, range(7)), (10, [3]), (500, [3]), (0, [3])):
        search = " or ".join(f"$.rest={rest}" for rest in rests)
        printed = logctl("record", "consume", name, "--newest", str(count), "--search", search).out.splitlines()
        matching = [time for time in range(400) if time % 7 in rests]
        assert [json.loads(line)["n"] for line in printed] == matching[max(0, len(matching) - count) :]


def test_records_in_order_are_not_read_from_the_beginning(logctl, name, write):
    write(range(3000), random.Random(0))
    counted = json.loads(logctl("record", "consume", name, "--newest", "5", "--count", "-o", "json").out)
    assert counted["count"] == 5
    assert counted["scanned"] < 30


def test_the_range_limits_the_records_that_count(logctl, name, write):
    write(range(100), random.Random(0))
    printed = logctl("record", "consume", name, "--newest", "2", "--to", f"@{BASE_MS + 50}").out.splitlines()
    assert [json.loads(line)["n"] for line in printed] == [48, 49]


@pytest.mark.parametrize("other", ["--follow", "--group=g", "--share-group=g", "-n3", "--idle=1s"])
def test_options_that_need_the_order_of_the_log_are_refused(logctl, other):
    refused = logctl("record", "consume", "any", "--newest", "1", other)
    assert (refused.code, "--newest" in refused.err) == (2, True)
