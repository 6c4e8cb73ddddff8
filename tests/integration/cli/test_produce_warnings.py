"""logctl record produce refuses input that would be loaded in the wrong way, and damaged dumps."""

from __future__ import annotations

import json
import socket
from zlib import crc32

import pytest
from support.clusters.registry import running_registry

from logctl.admin.records.loading.foreign_dumps import from_kcat
from logctl.cli.shell.exits import Exit

FRAMED = {"value": "000000000702", "value_encoding": "hex"}
ID_HEADER = {"key": "__value_schema_id", "value": "0000000007", "value_encoding": "hex"}


@pytest.mark.parametrize(
    ("newest", "is_refused"),
    [
        (FRAMED, True),
        ({"value": "x", "headers": [ID_HEADER]}, True),
        ({"value": "1700000000000", "value_encoding": "long"}, False),
    ],
)
def test_plain_values_behind_a_value_with_a_schema_id(logctl, topic, newest, is_refused):
    for _ in range(2):
        assert "--encode" not in logctl("record", "produce", topic, "--json", stdin=json.dumps(newest)).err
    done = logctl("record", "produce", topic, stdin="a\nb\n")
    assert (done.code, done.err.count("give --encode")) == (5 * is_refused, is_refused)


def test_plain_values_for_an_empty_topic_with_a_subject(logctl, topic):
    with running_registry("NONE") as registry:
        registry.register(f"{topic}-value", {"type": "int"})
        done = logctl("record", "produce", topic, "--value", "7", env={"LOGCTL_REGISTRY_URL": registry.url})
    assert done.code == 5
    assert f"has the subject {topic}-value" in done.err


def test_a_registry_that_does_not_answer_is_not_mentioned(logctl, topic):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        done = logctl("record", "produce", topic, "--value", "7", env={"LOGCTL_REGISTRY_URL": url})
    assert (done.code, len(done.err.splitlines())) == (0, 1)


def test_a_dump_of_kcat_with_replaced_bytes_is_refused(logctl, topic):
    def line(payload):
        return json.dumps({"topic": "t", "offset": 0, "key": None, "payload": payload}) + "\n"

    damaged = line("\0\0\0\0\1\ufffd\2")
    done = logctl("record", "produce", topic, "--json", stdin=damaged + line("after"))
    assert done.code == 2
    assert all(words in done.err for words in ("line 1", "U+FFFD", "0 records", "-o json"))
    done = logctl("record", "produce", topic, "--json", stdin=line("before") + damaged + line("after"))
    assert done.code == Exit.PARTIAL
    assert all(words in done.err for words in ("line 2", "wrote 1 record before it", "-o json"))
    assert logctl("record", "consume", topic).out == "before\n"
    for intact in ("caf\ufffd\n", "\0\1", "\0\ufffd\udc80"):
        assert from_kcat({"payload": intact}, 1)


def _export(form, rows):
    """Return an export of rows of partition, timestamp, key and value."""
    names = "partition", "timestamp", "key", "value"
    if form == "json":
        return "".join(json.dumps(dict(zip(names, row, strict=True))) + "\n" for row in rows)
    return "".join(",".join(map(str, row)) + "\n" for row in [(*names, "exact"), *((*row, "") for row in rows)])


_OLD_MS = 1_600_000_000_000


@pytest.mark.parametrize("form", ["json", "csv"])
def test_as_new_places_keys_by_the_hash_of_the_lines(logctl, topic, form):
    name, keys = f"{topic}-wide", [f"key-{number}" for number in range(40)]
    assert logctl("topic", "create", name, "--partitions", "5").code == 0
    load = "record", "produce", name, f"--{form}", "--as-new"
    done = logctl(*load, stdin=_export(form, [(crc32(key.encode()) % 3, _OLD_MS, key, "v") for key in keys]))
    assert (done.code, "warning" in done.err) == (0, False)
    items = list(map(json.loads, logctl("record", "consume", name, "-o", "json").out.splitlines()))
    assert {item["key"]: item["partition"] for item in items} == {key: crc32(key.encode()) % 5 for key in keys}
    assert all(item["timestamp"] > _OLD_MS for item in items)


def test_as_new_warns_if_no_keys_show_a_hash(logctl, topic):
    assert logctl("topic", "create", f"{topic}-wide", "--partitions", "5").code == 0
    done = logctl("record", "produce", f"{topic}-wide", "--json", "--as-new", stdin=_export("json", [(1, 5, "k", "v")]))
    assert (done.code, done.err.count("neither the source's keys")) == (0, 1)


@pytest.mark.parametrize(("document", "hint"), [({"value": 1}, "jq -c . FILE"), ([{"value": 1}], "jq -c '.[]' FILE")])
def test_the_hint_for_indented_json(logctl, topic, document, hint):
    assert hint in logctl("record", "produce", topic, "--json", stdin=json.dumps(document, indent=2)).err


def _record_schema(field):
    return {"type": "record", "name": field.title(), "fields": [{"name": field, "type": "string"}]}


@pytest.mark.parametrize("form", ["json", "csv"])
def test_an_export_with_the_ids_of_another_registry(logctl, topic, form):
    with running_registry("NONE") as source, running_registry("NONE") as target:
        source.register(f"{topic}-value", _record_schema("holder"))
        target.register("cars-value", _record_schema("plate"))
        target.register(f"{topic}-value", _record_schema("holder"))
        old, new = ({"LOGCTL_REGISTRY_URL": registry.url} for registry in (source, target))
        logctl("record", "produce", topic, "--encode", stdin='{"holder": "Anna"}\n' * 2, env=old)
        raw, decoded = (
            logctl("record", "consume", topic, "-o", form, *more, env=old).out for more in ([], ["--decode"])
        )
        load = "record", "produce", topic, f"--{form}", "--as-new"
        assert "schema id" not in logctl(*load, stdin=raw, env=old).err
        done = logctl(*load, stdin=raw, env=new)
        assert (done.code, done.err.count("--allow foreign-schema-ids"), "--decode" in done.err) == (
            5,
            1,
            True,
        )
        assert "--encode" in logctl(*load, stdin=decoded, env=new).err
        done = logctl(*load, stdin=decoded.replace("holder", "plate"), env=new)
        assert (done.code, "give --encode" in done.err) == (5, True)
        done = logctl(*load, "--encode", stdin=decoded, env=new)
        assert (done.code, "schema id" in done.err) == (0, False)
        last = logctl("record", "consume", topic, "--decode", "-o", "json", env=new).out.splitlines()[-1]
        assert (json.loads(last)["value"], json.loads(last)["value_schema_id"]) == ({"holder": "Anna"}, 2)


@pytest.mark.parametrize("export", ["-o json", "-o json --decode", "-o csv"])
def test_an_id_whose_other_schema_fits_the_bytes_is_refused(logctl, topic, export):
    with running_registry("NONE") as source, running_registry("NONE") as target:
        for registry, names in ((source, ("In", "Out")), (target, ("Out", "In"))):
            for name in names:
                registry.register(f"{topic}-value", _record_schema("customer") | {"name": name})
        old, new = (("--registry", registry.url) for registry in (source, target))
        logctl("record", "produce", topic, "--encode", *old, stdin='{"customer": "Anna"}')
        lines = logctl("record", "consume", topic, *export.split(), *old).out
        load = "record", "produce", topic, f"--{export.split()[1]}", "--as-new"
        assert [logctl(*load, *registry, stdin=lines).code for registry in (new, old)] == [5, 0]


def test_which_schema_ids_of_a_load_are_reported(logctl, topic):
    with running_registry("NONE") as registry:
        registry.register("cars-value", _record_schema("plate"))
        registry.register(f"{topic}-value", _record_schema("holder"))
        for line, expected in [
            (FRAMED, "has no schema with the id 7"),
            ({"value": "x", "headers": [ID_HEADER]}, "has no schema with the id 7"),
            ({"key": "\0\0\0\0\7x", "value": None}, "--encode-key"),
            ({"value": "\0\0\0\0\2\x7e"}, "does not decode"),
            ({"value": "\0\0\0\0\1\4Al"}, "no version of subject"),
            ({"topic": "cars", "value": "\0\0\0\0\1\2A"}, ""),
            ({"key": "1700000000000", "key_encoding": "long", "value": None}, ""),
        ]:
            env = {"LOGCTL_REGISTRY_URL": registry.url}
            done = logctl("record", "produce", topic, "--json", stdin=json.dumps(line), env=env)
            assert (done.code, expected in done.err) == (5 if expected else 0, True), line


def test_schema_ids_that_cannot_be_checked(logctl, topic):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        for env in ({}, {"LOGCTL_REGISTRY_URL": f"http://127.0.0.1:{closed.getsockname()[1]}"}):
            done = logctl("record", "produce", topic, "--json", stdin=f"{json.dumps(FRAMED)}\n" * 2, env=env)
            assert (done.code, done.err.count("were not checked")) == (0, 1)


def test_zero_bytes_in_a_csv_export(logctl, topic):
    record = {"key": "\0\1", "value": "a\0", "headers": [{"key": "attempts", "value": "\0\0\0\3"}]}
    logctl("record", "produce", topic, "--json", stdin=json.dumps(record))
    export = logctl("record", "consume", topic, "-o", "csv").out
    assert "\0" not in export
    for text in (export, "key,value,headers,exact\n\0\1,a\0,attempts=\0\0\0\3,\n"):
        assert logctl("record", "produce", topic, "--csv", "--as-new", stdin=text).code == 0
    loaded = map(json.loads, logctl("record", "consume", topic, "-o", "json").out.splitlines())
    assert [{name: item[name] for name in record} for item in loaded] == [record] * 3


@pytest.mark.parametrize("decode", [(), ("--decode",)])
def test_a_search_says_that_an_earlier_schema_lacks_the_field(logctl, topic, decode):
    schema = _record_schema("holder")
    with running_registry("NONE") as registry:
        env = {"LOGCTL_REGISTRY_URL": registry.url}
        for added in ([], [{"name": "tier", "type": "string", "default": "basic"}]):
            registry.register(f"{topic}-value", schema | {"fields": schema["fields"] + added})
            logctl("record", "produce", topic, "--encode", stdin='{"holder": "Anna"}\n', env=env)
        for search, is_noted in (("$.tier = basic", True), ("$.holder = Anna", False)):
            done = logctl("record", "consume", topic, "--search", search, *decode, env=env)
            assert ("some records lack $." in done.err) == is_noted


def test_a_misfit_names_the_option_that_chooses_the_message_or_the_types_of_cells(logctl, topic, tmp_path):
    path = tmp_path / "parcel.proto"
    path.write_text('syntax = "proto3"; message Address { string zip = 1; } message Parcel { bool paid = 1; }')
    with running_registry("NONE") as registry:
        env = {"LOGCTL_REGISTRY_URL": registry.url}
        assert logctl("schema", "register", f"{topic}-value", str(path), "-y", env=env).code == 0
        load = "record", "produce", topic, "--encode"
        assert "--message chooses another: Parcel" in logctl(*load, stdin='{"paid": true}', env=env).err
        done = logctl(*load, "--message", "Parcel", "--csv", stdin="paid\ntrue\n", env=env)
        assert "give --json-column NAME" in done.err


def test_keys_with_the_ids_of_another_registry_lie_where_their_new_hash_belongs(logctl, topic):
    def load(target, registry, *options, stdin):
        return logctl("record", "produce", target, *options, stdin=stdin, env={"LOGCTL_REGISTRY_URL": registry.url})

    def places(name):
        lines = logctl("record", "consume", name, "-o", "json").out.splitlines()
        return {(line["key"], line["partition"]) for line in map(json.loads, lines)}

    old, new = f"{topic}-old", f"{topic}-new"
    members = "".join(f'"m{number}"=x\n' for number in range(40))
    by_application = "--encode-key", "-K", "=", "--partitioner", "crc32"
    with running_registry("NONE") as source, running_registry("NONE") as target:
        target.register("cars-value", _record_schema("plate"))
        for name, registry in ((old, source), (new, target)):
            assert logctl("topic", "create", name, "--partitions", "3").code == 0
            registry.register(f"{name}-key", {"type": "string"})
        assert load(old, source, *by_application, stdin=members).code == 0
        export = logctl("record", "consume", old, "--decode-key", "-o", "json", "--registry", source.url).out
        assert "another schema id has another hash" in load(new, target, "--json", "--encode-key", stdin=export).err
        assert load(new, target, *by_application, stdin=members).code == 0
    assert len(places(new)) == 40
