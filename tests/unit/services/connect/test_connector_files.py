"""Files that define connectors, as people save them."""

from __future__ import annotations

import pytest

from logctl.common.errors import UsageError
from logctl.services.connect.admin.definitions import read_definitions
from logctl.services.connect.admin.operations import ApplyConnectors

CONFIG = {"connector.class": "Sink", "tasks.max": "2", "note": "né", "enabled": "no"}
FORMS = {
    "body.json": '{\n\t"name": "a",\n\t"config": {"connector.class": "Sink", "tasks.max": 2, "note": "né",\n'
    '\t\t"enabled": "no"}, "tasks": [], "type": "sink"\n}\n',
    "flat.json": '[{"name": "a", "connector.class": "Sink", "tasks.max": "2", "note": "n\\u00e9", "enabled": "no"}]',
    "body.yml": "---\nname: a\nconfig:\n  connector.class: Sink\n  tasks.max: 2\n  note: né\n  enabled: no\n",
    "flat.properties": "# a sink\nname: a\nconnector.class Sink  \ntasks.max=\\\n  2\nnote=né\nenabled=no\n",
    "no-suffix": "name=a\nconnector.class = Sink\ntasks.max=2\nnote=né\nenabled=no",
    "strimzi.yaml": "kind: KafkaConnector\nmetadata: {name: a}\n"
    "spec: {class: Sink, tasksMax: 2, config: {note: né, enabled: no}}\n",
}


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("file", FORMS)
def test_every_form_gives_the_same_connector(tmp_path, file, encoding):
    (tmp_path / file).write_text(FORMS[file], encoding, newline="\r\n")
    if encoding == "utf-16" and file in ("flat.properties", "no-suffix"):
        with pytest.raises(UsageError, match="UTF-16"):
            read_definitions([str(tmp_path / file)])
        return
    [found] = read_definitions([str(tmp_path / file)])
    assert (found.name, {**found.config, "name": "a"}) == ("a", {**CONFIG, "name": "a"})


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "defines no connector"),
        ("password=hunter2", "a mapping of names to values was expected"),
        ("name: a\nconfig: password=hunter2", r"a.yaml:2: config: a mapping"),
        ("connector.class: Sink", "has no name"),
        ("name: a\npassword: hunter2", "has no connector.class"),
        ("name: a\nconfig: {name: b, connector.class: Sink}", "its setting `name` differs"),
        ("name: a\npassword: !hunter2", "a.yaml:2: .* YAML tag"),
        ("name: a\npassword:", "a.yaml:2: password: a value is missing"),
        ("name: a\nstate: on\nconfig: {connector.class: Sink}", "must be one of running, paused, stopped"),
        ("name: a\nconnector.class: Sink\ntopics: [a, b]", "a.yaml:3: topics: a setting must have a single value"),
        ("name: a\nconnector.class: Sink\n---\nname: a\nconnector.class: Sink", "defined twice: .*:1, .*:4"),
    ],
)
def test_a_wrong_file_is_refused_without_its_values(tmp_path, text, message):
    (tmp_path / "a.yaml").write_text(text)
    with pytest.raises(UsageError, match=message) as refusal:
        ApplyConnectors(read_definitions([str(tmp_path)])).check()
    assert "hunter2" not in refusal.value.message


def test_a_quoted_name_in_properties_is_refused(tmp_path):
    (tmp_path / "a.properties").write_text('name="a"\nconnector.class=Sink')
    with pytest.raises(UsageError, match="in quotes, which a properties file treats as part of the value"):
        read_definitions([str(tmp_path / "a.properties")])


def test_broken_json_is_not_read_as_yaml(tmp_path):
    (tmp_path / "a.json").write_text('{"name": "a",\n"connector.class": "Sink"\n// "topics": "b"\n}')
    with pytest.raises(UsageError, match=r"a\.json:3: the text is not JSON"):
        read_definitions([str(tmp_path / "a.json")])


def test_a_repeated_json_field_is_named_with_both_lines(tmp_path):
    (tmp_path / "a.json").write_text('{"config": {"_comment": "}"},\n"_comment": "x\\": {",\n\n"_comment" : "y"}')
    with pytest.raises(UsageError, match=r"a\.json:4: the field '_comment' .* line 2"):
        read_definitions([str(tmp_path / "a.json")])


def test_strimzis_version_and_pause_are_carried_out(tmp_path):
    (tmp_path / "a.yaml").write_text("kind: KafkaConnector\nspec: {class: Sink, version: 1.10, pause: true}")
    [definition] = read_definitions([str(tmp_path / "a.yaml")])
    assert (definition.config["connector.plugin.version"], definition.state) == ("1.10", "paused")
