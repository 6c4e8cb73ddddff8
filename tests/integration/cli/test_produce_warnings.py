"""logctl record produce warns of input that is probably loaded in the wrong way, and still writes the records."""

from __future__ import annotations

import json
import socket

import pytest
from support.clusters.registry import running_registry

from logctl.admin.records.foreign_dumps import damage_warning

FRAMED = {"value": "000000000702", "value_encoding": "hex"}
ID_HEADER = {"key": "__value_schema_id", "value": "0000000007", "value_encoding": "hex"}


@pytest.mark.parametrize(
    ("newest", "warns"),
    [
        (FRAMED, True),
        ({"value": "x", "headers": [ID_HEADER]}, True),
        ({"value": "1700000000000", "value_encoding": "long"}, False),
    ],
)
def test_plain_values_behind_a_value_with_a_schema_id(logctl, topic, newest, warns):
    for _ in range(2):
        assert "--encode" not in logctl("record", "produce", topic, "--json", stdin=json.dumps(newest)).err
    done = logctl("record", "produce", topic, stdin="a\nb\n")
    assert (done.code, done.err.count("give --encode")) == (0, warns)


def test_plain_values_for_an_empty_topic_with_a_subject(logctl, topic):
    with running_registry("NONE") as registry:
        registry.register(f"{topic}-value", {"type": "int"})
        done = logctl("record", "produce", topic, "--value", "7", env={"LOGCTL_REGISTRY_URL": registry.url})
    assert done.code == 0
    assert f"has the subject {topic}-value" in done.err


def test_a_registry_that_does_not_answer_is_not_mentioned(logctl, topic):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        done = logctl("record", "produce", topic, "--value", "7", env={"LOGCTL_REGISTRY_URL": url})
    assert (done.code, len(done.err.splitlines())) == (0, 1)


@pytest.mark.parametrize("form", ["json", "csv"])
def test_an_export_that_is_loaded_as_lines(logctl, topic, form):
    logctl("record", "produce", topic, "--value", "a")
    export = logctl("record", "consume", topic, "-o", form).out
    assert "looks like" not in logctl("record", "produce", topic, f"--{form}", stdin=export).err
    done = logctl("record", "produce", topic, stdin=export)
    assert (done.code, done.err.count(f"give --{form}")) == (0, 1)


def test_a_dump_of_kcat_with_replaced_bytes(logctl, topic):
    line = json.dumps({"topic": "t", "offset": 0, "key": None, "payload": "\0\0\0\0\1\ufffd\2"}) + "\n"
    done = logctl("record", "produce", topic, "--json", stdin=line * 2)
    assert (done.code, done.err.count("U+FFFD")) == (0, 1)
    for intact in ("caf\ufffd\n", "\0\1", "\0\ufffd\udc80"):
        assert not damage_warning({"payload": intact}, 1)


@pytest.mark.parametrize(("document", "hint"), [({"value": 1}, "jq -c . FILE"), ([{"value": 1}], "jq -c '.[]' FILE")])
def test_the_hint_for_indented_json(logctl, topic, document, hint):
    assert hint in logctl("record", "produce", topic, "--json", stdin=json.dumps(document, indent=2)).err
