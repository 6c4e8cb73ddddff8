"""What `record consume`, `produce` and `copy` must say when a result is not what the user expects."""

import itertools
import json
import os
import re
import shlex
import subprocess
from unittest.mock import Mock

import pytest
from confluent_kafka import Producer
from kafka.partitioner import murmur2
from support.clusters.scram_node import scram_node
from support.command_runner import run_command
from support.shared.record_copies import Stored, read, write

from logctl.admin.contexts.session import open_session
from logctl.admin.contexts.target import mirror_side
from logctl.admin.records.browse import TopicScan, at_position
from logctl.admin.records.decoding import PayloadDecoder
from logctl.admin.records.text import template
from logctl.client.consuming import open_transactions, span_reader
from logctl.client.positions import END
from logctl.tui.records.record_rows import headers_cell
from logctl.wire.records import Record

NUMBERS = itertools.count()
OFFSET = "kafka_dlt-original-offset"


class Site:
    def __init__(self, address):
        self.address = address

    def __call__(self, line, code=0):
        done = run_command(*shlex.split(line), env={**os.environ, "LOGCTL_BOOTSTRAP_SERVER": self.address})
        assert done.code == code, done.out + done.err
        return done

    def topic(self, records=(), partitions=1):
        self(f"topic create {(name := f'topic-{next(NUMBERS)}')} --partitions {partitions}")
        write(self.address, name, records)
        return name


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with scram_node(tmp_path_factory.mktemp("node"), {}) as running:
        yield running


@pytest.fixture(params=["plain"])
def site(request, node, tmp_path, monkeypatch):
    for kind in ("config", "state", "cache"):
        monkeypatch.setenv(f"XDG_{kind.upper()}_HOME", str(tmp_path / kind))
    if request.param == "prefiltered":
        monkeypatch.setattr(span_reader, "_PLAIN_RECORDS", 0)
        monkeypatch.setattr(span_reader, "_FEWEST_PREFILTERED", 0)
    return Site(node.address)


both_searches = pytest.mark.parametrize("site", ["plain", "prefiltered"], indirect=True)


def transactions(site, *outcomes):
    """Return a topic with a transaction for each outcome, and the producer, whose last transaction is open."""
    topic = site.topic()
    producer = Producer({"bootstrap.servers": site.address, "transactional.id": topic})
    producer.list_topics(topic, 60)
    producer.init_transactions(60)
    for outcome in (*outcomes, "open"):
        producer.begin_transaction()
        producer.produce(topic, outcome.encode())
        assert producer.flush(60) == 0
        if outcome != "open":
            getattr(producer, f"{outcome}_transaction")(60)
    return topic, producer


@both_searches
def test_no_read_shows_an_aborted_or_open_record_unless_it_is_asked_to(site):
    topic, _producer = transactions(site, "commit", "abort")
    for words in ("", "--grep o", "--newest 5", "-n 2", "--offsets 0:0-5", "--to 3", f"--group {topic}"):
        assert site(f"record consume {topic} {words}").out == "commit\n", words
    assert site(f"record consume {topic} -c").out == "1\n"
    assert site(f"record consume {topic} --isolation read_uncommitted").out.split() == ["commit", "abort", "open"]
    with open_session(mirror_side(site.address), 30, Mock()) as session:
        *_, page = at_position(TopicScan(session.cluster, topic, session.deadline), END)
    assert ([one.record.value for one in page.records], len(page.notices)) == ([b"commit"], 1)


def test_a_read_or_copy_is_incomplete_while_an_open_transaction_hides_committed_records(site, monkeypatch):
    monkeypatch.setattr(open_transactions, "_WAIT_S", 0.01)
    topic, producer = transactions(site, "commit")
    write(site.address, topic, [Stored(0, None, b"later")])
    assert site(f"record consume {topic}", 4).out == "commit\n"
    assert json.loads(site(f"record consume {topic} -c -o json", 4).out)["complete"] is False
    assert site(f"record consume {topic} -n 1").out == "commit\n"
    assert "--allow records-held-back" in site(f"record copy {topic} {site.topic()} -y", 5).err
    producer.abort_transaction(60)
    assert site(f"record consume {topic} -n 2 --follow").out.split() == ["commit", "later"]


def letter(origin, key, partition):
    headers = [("kafka_dlt-original-topic", origin.encode()), ("kafka_dlt-original-partition", partition.to_bytes(4))]
    return Stored(0, key, b"again", headers)


def test_a_redrive_warns_after_the_origin_got_more_partitions(site):
    hashes = {key: murmur2(key) & 0x7FFFFFFF for key in (b"key-%d" % number for number in range(20))}
    origin = site.topic([Stored(hashed % 3, key, b"old") for key, hashed in hashes.items()], 3)
    moved = next(key for key, hashed in hashes.items() if hashed % 3 != hashed % 6)
    line = f"record copy {site.topic([letter(origin, moved, hashes[moved] % 3)])} --to-origin"
    assert "misplaced" not in site(f"{line} --dry-run -o json").out
    site(f"topic alter {origin} --partitions 6 -y")
    preview = site(f"{line} --dry-run -o json").out
    assert "keys-maybe-misplaced" in preview
    site(f"{line} {re.search('give (--partitioner [a-z0-9]+)', preview)[1]} -y")
    assert [one.partition for one in read(site.address, origin) if one.value == b"again"] == [hashes[moved] % 6]


@both_searches
def test_filters_see_the_numbers_of_binary_headers(site):
    records = [Stored(0, None, b"%c" % (97 + n), [(OFFSET, n.to_bytes(8)), ("id", n.to_bytes(4))]) for n in (2, 11, 12)]
    topic = site.topic([Stored(0, None, b"none"), *records])
    for words in (f"-H {OFFSET}=11", *(f"--search '{text}'" for text in (f"header:{OFFSET}=11", "11", "re:^11$"))):
        done = site(f"record consume {topic} {words}")
        assert (done.out, "binary" in done.err) == ("l\n", False), words
    assert site(f"record consume {topic} --search 'header:{OFFSET}>2'").out == "l\nm\n"
    assert "some id headers are binary" in site(f"record consume {topic} -H id=11").err
    assert f"{OFFSET}=" + "\0" * 7 + "\v" in site(f"record consume {topic} --print headers").out
    site(f"record copy {topic} {(target := site.topic())} -H {OFFSET}=11 -y")
    assert [record.headers for record in read(site.address, target)] == [records[1].headers]


def test_views_show_the_numbers_of_binary_headers():
    record = Record(offset=0, timestamp=0, key=None, value=None, headers=((OFFSET, (11).to_bytes(8)),))
    assert template("%h", is_terminal=True)("t", 0, [record]).decode() == f"{OFFSET}=11"
    assert headers_cell(record, PayloadDecoder()) == f"{OFFSET}=11"


def test_an_empty_range_of_times_is_reported(site):
    topic = site.topic([Stored(0, None, b"1")])
    for command in (f"record consume {topic}", f"record copy {topic} {site.topic()} -y"):
        assert "--to 2026-02-01" in site(f"{command} --from 2026-01-31 --to 2026-01-31").err
        assert "its start is after its end" in site(f"{command} --from 1h --to 2h").err
        assert "is empty" not in site(f"{command} --from 2026-01-31 --to 2026-02-01").err


@pytest.mark.parametrize("form", ["csv", "json"])
def test_a_load_of_several_topics_warns_once(site, tmp_path, form):
    topics, export = [site.topic([Stored(0, None, b"1")] * 2) for _ in range(3)], tmp_path / "export"
    export.write_text(site(f"record consume {' '.join(topics)} -o {form}").out)
    warned = site(line := f"record produce {site.topic()} --{form} {export}").err
    assert warned.count("several topics") == 1
    if form == "json":
        export.write_bytes(subprocess.check_output([*shlex.split(re.search("`(grep.*) FILE`", warned)[1]), export]))
        assert len(export.read_text().splitlines()) == 2
        assert "several topics" not in site(f"{line} --as-new").err


def test_hints_name_the_registry_property_and_the_missing_origin(site):
    assert "-X schema.registry.url=" in site(f"context add one -b {site.address} --registry http://r", 2).err
    refusal = site(line := f"record copy {site.topic([letter('gone', b'k', 0)])} --to-origin -y", 1).err
    assert "Connect" not in refusal
    site(re.search("`logctl (topic create.*?)`", refusal)[1])
    site(line)
