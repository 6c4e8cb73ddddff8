"""`record consume` and `record copy` select the same records, and pass no record that they could not examine."""

from __future__ import annotations

import json
from functools import partial

import pytest
from support.clusters.registry import running_registry
from support.fixtures.cli import lines, make_topic
from support.ports import free_port

from logctl.admin.contexts.service_kinds import LocalServiceDown
from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.admin.records import reading
from logctl.common.errors import UsageError

ORDER = {"type": "record", "name": "R", "fields": [{"name": "country", "type": "string"}]}
GERMAN, SPANISH = '{"country":"DE"}', '{"country":"ES"}'
SEARCH = "--search", "$.country=DE"


@pytest.fixture(scope="module")
def registry():
    with running_registry("NONE") as running:
        yield running


@pytest.fixture
def record(logctl):
    return partial(logctl, "record")


@pytest.fixture
def target(logctl, name):
    make_topic(logctl, f"{name}-out", "--partitions", "1")
    return f"{name}-out"


@pytest.fixture
def avro(record, registry, topic):
    registry.register(f"{topic}-value", ORDER)
    written = record("produce", topic, "--encode", "--registry", registry.url, stdin=lines([GERMAN, SPANISH]))
    assert written.code == 0
    return topic


@pytest.fixture
def damaged(record, topic):
    assert record("produce", topic, stdin=lines([GERMAN, SPANISH, '{"country":', GERMAN])).code == 0
    return topic


def test_a_copy_decodes_for_its_filters_as_consume_does(record, registry, avro, target):
    options = "--decode", "--grep", '"country":"DE"', "--registry", registry.url
    assert record("consume", avro, *options).out == GERMAN + "\n"
    done = record("copy", avro, target, *options, "-y")
    assert (done.code, 'searched for --value-regex "country":"DE"' in done.err) == (0, True), done
    by_rule = "-X", f"logctl.format={target}:value=schema", "--registry", registry.url
    assert record("consume", target, *by_rule).out == GERMAN + "\n"


def test_grep_finds_decoded_values_without_decode(record, registry, avro, target):
    options = "--grep", '"country":"DE', "--registry", registry.url
    assert record("consume", avro, *options, "--format", "%o ")[:2] == (0, "0 ")
    assert record("copy", avro, target, *options, "-y").code == 0
    assert record("consume", target, "--decode", "--registry", registry.url).out == GERMAN + "\n"


def test_decoding_keeps_the_matches_of_a_json_topic(record, registry, avro, target):
    record("produce", target, stdin=lines([GERMAN, SPANISH]))
    done = record("consume", target, avro, *SEARCH, "--decode", "--registry", registry.url)
    assert (done.code, done.out.split(), "examined" in done.err) == (4, [GERMAN, GERMAN], False)
    assert "2 records could not be decoded" in done.err
    assert "--value-format auto" in done.err
    assert (done.err.count("was not decoded"), done.err.count(f"topic {target} has plain text")) == (0, 1)
    by_rule = "-X", f"logctl.format={avro}:value=schema", "--registry", registry.url
    exported = record("consume", target, avro, *SEARCH, *by_rule, "-o", "json")
    values = {line["topic"]: line["value"] for line in map(json.loads, exported.out.splitlines())}
    assert (exported.code, values) == (0, {target: GERMAN, avro: {"country": "DE"}})
    alone = record("consume", target, "--grep", "DE", "--decode", "--registry", registry.url)
    assert (alone.code, alone.err.count("was not decoded"), alone.err.count("has plain text")) == (4, 0, 1)


@pytest.mark.parametrize("strict", [(), ("--decode",)])
def test_the_format_auto_exports_topics_with_and_without_schemas(record, registry, avro, target, strict):
    record("produce", target, stdin=lines([GERMAN, SPANISH]))
    options = *SEARCH, *strict, "--value-format", "auto", "--registry", registry.url, "-o", "json"
    exported = record("consume", target, avro, *options)
    values = {line["topic"]: line["value"] for line in map(json.loads, exported.out.splitlines())}
    assert (exported.code, values) == (0, {target: GERMAN, avro: {"country": "DE"}})
    assert "decoded" not in exported.err


@pytest.mark.parametrize("form", ["avro", "Protobuf"])
def test_a_schema_format_leads_to_its_option(record, topic, form):
    assert "--decode" in record("consume", topic, "--value-format", form).err
    assert "--encode" in record("produce", topic, "--key-format", form).err


def test_a_copy_warns_when_the_group_overrules_its_start(record, damaged, target):
    command = "copy", damaged, target, "--group", damaged, "--from", "beginning", "-y"
    first, second = record(*command), record(*command)
    assert ["logctl group reset" in done.out + done.err for done in (first, second)] == [False, True]


@pytest.mark.parametrize(
    "options",
    [SEARCH, (*SEARCH, "--invert"), ("--grep", "country"), ("--grep", "DE", "-X", "logctl.mask=value:$.card")],
)
def test_no_group_moves_while_the_registry_is_down(record, avro, target, options):
    down = "--registry", f"http://127.0.0.1:{free_port()}", "--timeout", "1s", "--group", avro
    for command in (("copy", avro, target, "-y"), ("consume", avro, "--allow", "records-passed")):
        done = record(*command, *options, *down)
        assert (done.code not in (0, 4), "registry" in done.err) == (True, True), done
    assert record("consume", target, "-c").out == "0\n"
    assert record("consume", avro, "--group", avro, "--format", "%o ").out == "0 1 "


def test_a_local_registry_that_is_down_fails_only_a_search_that_needs_it(record, avro, monkeypatch):
    def find_registry(session):
        raise LocalServiceDown("the schema registry has died")

    monkeypatch.setattr(reading, "find_registry", find_registry)
    assert "error: the schema registry has died" in record("consume", avro, "--search", "Spain").err
    assert record("consume", avro, "--key", "k").code == 0


@pytest.mark.parametrize(("options", "found"), [((), "0 3 "), (("--invert",), "1 ")])
def test_an_unexamined_record_is_neither_a_match_nor_a_miss(record, damaged, options, found):
    done = record("consume", damaged, *SEARCH, *options, "--format", "%o ")
    assert (done.code, done.out) == (4, found)
    assert f"in 4 records of topic {damaged}, from the beginning to the end; searched for" in done.err
    assert f"1 record could not be examined: {damaged}:0 offset 2" in done.err
    assert record("consume", damaged, *SEARCH, *options, "-n", "1").code == 0


def test_a_group_stops_before_an_unexamined_record(record, damaged):
    command = "consume", damaged, *SEARCH, "--group", damaged, "--allow", "records-passed", "--format", "%o "
    for found in ("0 ", ""):
        done = record(*command)
        assert (done.code, done.out, "offset 2" in done.err, "--skip-unreadable" in done.err) == (1, found, True, True)
    assert record(*command, "--skip-unreadable")[:2] == (4, "3 ")
    assert record(*command)[:2] == (0, "")


@pytest.mark.parametrize("option", ["--skip-unreadable", "--allow=records-unreadable"])
def test_a_copy_of_an_unexamined_record_is_refused(record, damaged, target, option):
    command = "copy", damaged, target, *SEARCH, "--group", damaged, "--allow", "records-passed", "-y"
    for limit in ((), ("-n", "5")):
        done = record(*command, *limit)
        assert (done.code, "offset 2" in done.err, "--skip-unreadable" in done.err) == (5, True, True), done
        assert record("consume", target, "-c").out == "0\n"
    done = record(*command, option)
    assert (done.code, "1 record could not be examined" in done.out + done.err) == (4, True), done
    assert record("consume", target).out.split() == [GERMAN, GERMAN]


def test_repeated_keys_add_up(record, topic, target):
    record("produce", topic, "-K", "=", stdin=lines(["a=1", "b=2", "c,d=3"]))
    keys = "--key", "a", "--key", "c,d"
    assert record("copy", topic, target, *keys, "-y").code == 0
    assert record("consume", topic, *keys).out == record("consume", target).out == "1\n3\n"


@pytest.mark.parametrize("form", ["msgpack", "cbor"])
def test_a_format_is_written_searched_copied_and_masked(record, topic, target, form):
    rule, card = ("-X", f"logctl.format={topic}:value={form}"), '{"country":"DE","card":"4111"}'
    assert record("produce", topic, *rule, stdin=lines([card, SPANISH])).code == 0
    assert record("consume", topic, "--value-format", form, *SEARCH).out == card + "\n"
    assert record("copy", topic, target, *rule, *SEARCH, "-y").code == 0
    export = record("consume", target, "--value-format", form, "-o", "json").out
    assert record("produce", target, "--json", "--as-new", stdin=export).code == 0
    assert len(set(record("consume", target, "--value-format", "hex").out.split())) == 1
    masks = *rule, "-X", "logctl.mask=value:$.card"
    assert record("consume", topic, *masks, "-n", "1").out == card.replace("4111", "***") + "\n"
    for other in ("string", "msgpack", "cbor", "long"):
        assert "4111" not in "".join(record("consume", topic, *masks, "--value-format", other)[1:])


def test_a_number_format_does_not_show_a_masked_field(record, topic):
    record("produce", topic, stdin=lines(['{"a":12}']))
    assert record("consume", topic, "-X", "logctl.mask=value:$.a", "--value-format", "long").out == "***\n"


def test_a_rule_names_a_schema_file(record, topic, tmp_path):
    (tmp_path / "order.avsc").write_text(json.dumps(ORDER))
    rule = "-X", f"logctl.format={topic}:value=schema:{tmp_path / 'order.avsc'}"
    assert record("produce", topic, *rule, stdin=lines([GERMAN, SPANISH])).code == 0
    assert record("consume", topic, *rule, *SEARCH).out == GERMAN + "\n"
    assert record("consume", topic, "-o", "raw", *rule).out == "\x04DE\x04ES"


def test_a_rule_names_a_function(record, topic, tmp_path):
    code, masks = tmp_path / "codes.py", tmp_path / "masks.properties"
    code.write_text("def read(data):\n    return {'country': data.decode().split(';')[1]}\n")
    masks.write_text("logctl.mask=value:$.card\n")
    record("produce", topic, stdin=lines(["1;DE", "2;ES", "3"]))
    rule = f"logctl.format={topic}:value=python:{code}:read"
    done = record("consume", topic, "-X", rule, *SEARCH)
    assert (done.code, done.out, "IndexError" in done.err) == (4, GERMAN + "\n", True)
    exported = record("consume", topic, "-X", rule, "-o", "json").out
    assert "decoded for display" in record("produce", topic, "--json", stdin=exported).err
    assert "can only decode" in record("produce", topic, "-X", rule, stdin="x\n").err
    for wrong in (rule + "s", rule.replace(str(code), "codes.py"), rule.replace("codes.py", "gone.py")):
        done = record("consume", topic, "-X", wrong)
        assert (done.code, "cannot be loaded" in done.err) == (2, True)
    done = record("consume", topic, "--command-config", str(masks), "-X", rule)
    assert (done.code, "could show masked fields" in done.err) == (2, True)


def test_the_formats_of_a_plan_cannot_name_a_function(tmp_path):
    code = tmp_path / "codes.py"
    code.write_text(f"open({str(tmp_path / 'ran')!r}, 'w').close()\nread = bytes\n")
    choice = reading.DecodingChoice({"value": f"python:{code}:read"})
    with pytest.raises(UsageError, match="only in your own property"):
        reading.RecordReading(ClusterTarget(), ConnectionSettings(()), choice).decodes("orders")
    assert not (tmp_path / "ran").exists()


def test_key_filters_see_the_decoded_key(record, topic):
    record("produce", topic, "-K", "=", "--key-format", "cbor", stdin=lines(["7=a", "8=b"]))
    assert record("consume", topic, "--key", "8", "--key-format", "cbor").out == "b\n"
    assert record("consume", topic, "--key", "8").out == ""


def test_a_terminal_shows_progress_while_nothing_matches(record, damaged, monkeypatch):
    monkeypatch.setattr("logctl.cli.shell.output.Progress.due", lambda progress: True)
    assert "4 of about 4 records read, 0 match the filters" in record("consume", damaged, "--grep", "absent").err
