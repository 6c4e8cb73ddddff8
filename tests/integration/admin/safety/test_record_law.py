"""Reads, loads and copies harm no application: the law of their steps, the groups of others, and the Python API."""

import json
import struct
import unicodedata
from contextlib import closing

import pytest
from confluent_kafka import Consumer
from support.change_laws.record_steps import STEPS, check_record_steps, contents
from support.clients.librdkafka import SILENCE
from support.shared.record_copies import Stored, numbered, read, write
from support.waiting import wait_until

from logctl import api

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]


def test_a_repeated_load_or_copy_brings_the_committed_records_once_or_is_refused(logctl):
    assert 0 < sum(check_record_steps(logctl, f"{logctl.topic}-{seed}", seed) for seed in (1, 2)) < 2 * len(STEPS)


@pytest.fixture
def kafka(logctl, monkeypatch):
    for name, value in logctl.environment.items():
        if name.startswith("XDG_"):
            monkeypatch.setenv(name, value)
    with api.connect(logctl.bootstrap) as connection:
        yield connection


def test_no_read_joins_the_group_of_a_running_application(logctl, kafka):
    settings = {"group.id": logctl.topic, "enable.auto.commit": False, "group.protocol": "consumer", "logger": SILENCE}
    write(logctl.bootstrap, logctl.topic, numbered(4, 2))
    with closing(Consumer({"bootstrap.servers": logctl.bootstrap, **settings})) as application:
        application.subscribe([logctl.topic])
        wait_until(lambda: not application.poll(0.02) and len(application.assignment()) == 2, "an assignment")
        assert "--allow group-in-use" in logctl("record consume @ --group @", 5).err
        with pytest.raises(api.Declined):
            kafka.record.consume(logctl.topic, group=logctl.topic)
        assert (logctl.offsets(), len(application.assignment())) == ({}, 2)
    assert len(logctl("record consume @ --group @").out.split()) == 4


def test_an_iterator_commits_the_records_that_were_processed_and_no_more(logctl, kafka):
    write(logctl.bootstrap, logctl.topic, numbered(6))
    with kafka.record.consume(logctl.topic, group=logctl.topic) as records:
        with pytest.raises(api.UsageError):
            kafka.record.produce(logctl.topic, records)
        assert [next(records).value, next(records).value] == [b"0", b"1"]
    assert logctl.offsets()[0] == 2
    with pytest.raises(ZeroDivisionError), kafka.record.consume(logctl.topic, group=logctl.topic) as records:
        _ = [1 / (int(record.value) - 4) for record in records]
    assert [record.offset for record in kafka.record.consume(logctl.topic, group=logctl.topic)] == [4, 5]


@pytest.mark.parametrize("passed", [list, iter])
def test_the_api_loads_what_it_has_read_with_the_checks_of_the_commands(logctl, kafka, passed):
    source, target = logctl.topic, f"{logctl.topic}-out"
    write(logctl.bootstrap, source, [Stored(0, b"k", None, [("h", None)]), Stored(1, struct.pack(">q", 7), b"\xff")])
    records = list(kafka.record.consume(source))
    with pytest.raises(api.Declined):
        kafka.record.produce(target, passed(records))
    logctl("topic create @-out --partitions 2")
    assert kafka.record.produce(target, passed(records)).count == 2
    with pytest.raises(api.Declined):
        kafka.record.produce(target, passed(records))
    assert contents(logctl.bootstrap, target) == contents(logctl.bootstrap, source)
    assert [one.key for one in kafka.record.consume(target, partition=1, key_format="long", key="7")] == [b"7"]


@pytest.mark.parametrize(("key", "code"), [(b"\x01", 0), (b"\xcd\x00\x01", 2)])
def test_a_decoded_export_keeps_the_stored_key_or_its_load_is_refused(logctl, key, code):
    """Both keys are the number 1, which an encoder writes in one byte."""
    write(logctl.bootstrap, logctl.topic, [Stored(0, key, b"v")])
    logctl("topic create @-out --partitions 2")
    export = logctl("record consume @ --key-format msgpack -o json").data
    assert logctl.run(f"record produce {logctl.topic}-out --json", stdin=export).code == code
    assert [one.key for one in read(logctl.bootstrap, f"{logctl.topic}-out")] == [key] * (not code)


def test_a_search_finds_a_float_as_it_was_typed_and_decomposed_accents(logctl, tmp_path):
    fields = [{"name": "price", "type": "float"}, {"name": "name", "type": "string"}]
    (schema := tmp_path / "s.avsc").write_text(json.dumps({"type": "record", "name": "R", "fields": fields}))
    value = json.dumps({"price": 19.99, "name": unicodedata.normalize("NFD", "Zoë")}, ensure_ascii=False)
    logctl(f"record produce @ --schema-file {schema} --value '{value}'")
    for search in ("$.price = 19.99", "$.name = Zoë", "Zoë"):
        assert logctl(f"record consume @ --schema-file {schema} --search '{search}' -c").out == "1\n", search
