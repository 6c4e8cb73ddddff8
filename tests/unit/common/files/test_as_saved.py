"""Every kind of file means the same however it was saved: by an editor of Windows, a spreadsheet or a shell."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from logctl.admin.changes.plan_files import read_plan
from logctl.admin.groups.reset_files import read_positions
from logctl.admin.partitions.elections import read_places
from logctl.admin.state.files import load_state, read_acls
from logctl.admin.topics.delete_records import read_cuts
from logctl.common.errors import UsageError
from logctl.common.files.text import read_document_text, read_text
from logctl.engine.config.config_file import read_config
from logctl.schemas.codecs.schema_files import codecs_of_file

SAVED: dict[str, Callable[[str], bytes]] = {
    "as it is": str.encode,
    "byte order mark": lambda text: text.encode("utf-8-sig"),
    "CRLF": lambda text: text.replace("\n", "\r\n").encode(),
    "notepad": lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
    "PowerShell": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "UTF-16 without a mark": lambda text: text.encode("utf-16-le"),
    "blank lines at the end": lambda text: f"{text}\n\n".encode(),
    "no end of the last line": lambda text: text.removesuffix("\n").encode(),
}


class Kind(NamedTuple):
    name: str
    text: str
    read: Callable[[str], Any]
    value: Any


def settings(path: str) -> dict[str, str]:
    return {entry.name: entry.text for entry in read_config(path)}


NODE = {"node.id": "1", "broker.rack": "räck", "log.dirs": "/data/a,/data/b"}
KINDS = (
    Kind("node.properties", "# Über\nnode.id=1\nbroker.rack = räck \nlog.dirs=/data/a,\\\n  /data/b\n", settings, NODE),
    Kind("server.conf", "# a: b\n\nnode.id=1\nbroker.rack=räck\nlog.dirs=/data/a,/data/b\n", settings, NODE),
    Kind("node.yaml", "node.id: 1\nbroker.rack: räck\nlog:\n  dirs: [/data/a, /data/b]\n", settings, NODE),
    Kind("node.conf", "node.id: 1\nbroker.rack: räck\nlog.dirs: /data/a,/data/b\n", settings, NODE),
    Kind(
        "offsets.csv", "pay,0,0\npay,2,1500\n",
        lambda path: read_positions(read_text(path), path, ["g"]), {"g": {("pay", 0): 0, ("pay", 2): 1500}},
    ),
    Kind(
        "trim.json", '{"partitions": [{"topic": "pay", "partition": 2, "offset": 100}], "version": 1}\n',
        lambda path: read_cuts(read_document_text(path), path), {("pay", 2): 100},
    ),
    Kind(
        "elect.json", '{\n\t"partitions": [{"topic": "pay", "partition": "2"}]\n}\n',
        lambda path: read_places(read_document_text(path), path), {"pay": (2,)},
    ),
    Kind(
        "plan.json", '{"logctl_plan": 1, "title": "größer"}\n',
        lambda path: read_plan(read_document_text(path), path).title, "größer",
    ),
    Kind(
        "plan.txt", "logctl_plan: 1\ntitle: größer\n",
        lambda path: read_plan(read_document_text(path), path).title, "größer",
    ),
    Kind(
        "state.yaml", 'owner: Müller\ntopics:\n- name: pay\n  partitions: "3"\n  configs: {retention.ms: "60000"}\n',
        lambda path: [(item.owner, *item.wanted[:4]) for item in load_state([path]).items],
        [("Müller", "pay", 3, None, {"retention.ms": "60000"})],
    ),
    Kind(
        "state.json", '{\n\t"owner": "\\ud83d\\ude00",\n\t"topics": [{"name": "pay"}]\n}\n',
        lambda path: [(item.owner, item.wanted.name) for item in load_state([path]).items], [("😀", "pay")],
    ),
    Kind(
        "acls.yaml",
        "acls:\n- {principal: 'User:jörg', operation: read, resource_type: topic, resource_name: pay}\n",
        lambda path: [(rule.principal, rule.operation) for rule in read_acls(path)], [("User:jörg", "read")],
    ),
)  # fmt: skip
ONLY_UTF_8 = ("node.properties", "server.conf", "offsets.csv")


@pytest.mark.parametrize("saved", SAVED)
@pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.name)
def test_a_file_means_the_same_however_it_was_saved(kind: Kind, saved: str, tmp_path: Path) -> None:
    path = tmp_path / kind.name
    path.write_bytes(SAVED[saved](kind.text))
    if saved in ("PowerShell", "UTF-16 without a mark") and kind.name in ONLY_UTF_8:
        with pytest.raises(UsageError, match=r"line 1: .*(UTF-16|not UTF-8)"):
            kind.read(str(path))
    else:
        assert kind.read(str(path)) == kind.value


@pytest.mark.parametrize(
    "text",
    [
        "pay;0;0\npay;2;1500\n",
        "pay\t0\t0\npay\t2\t1500\n",
        "sep=;\npay;0;0\npay;2;1500\n",
        "topic,partition,offset\npay,0,0\npay,2,1500\n",
        "Partition;Topic;Leader;Offset\n0;pay;1;0\n2;pay;1;1500\n",
        "pay,0,0,,\npay,2,1500,,\n,,,,\n",
        '"pay","0","0"\n"pay","2","1500"\n',
        "pay,0,0.0\npay,2,1500.0\n",
        "'=g,pay,0,0\n'=g,pay,2,1500\nother,pay,2,9\n",
        "group,topic,partition,committed,start,end,lag\n'=g,pay,0,0,0,9,9\n'=g,pay,2,1500,0,1500,0\n",
    ],
)
def test_offsets_come_back_from_a_spreadsheet(text: str) -> None:
    assert read_positions(text, "f", ["=g"]) == {"=g": {("pay", 0): 0, ("pay", 2): 1500}}


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("pay,0,1.5E+11\n", r"f, line 1: the offset '1\.5E\+11' is not a number"),
        ("pay;0;1.500\n", r"f, line 1: the offset '1\.500' is not a number"),
        ("topic,partition,lag\npay,0,1\n", "f, line 1: the offsets file has no column `offset`"),
        ("Offsets of billing\n\npay,0,1\n", "f, line 1: the row must be topic,partition,offset, but has 1 field"),
    ],
)
def test_offsets_that_may_mean_another_number_are_refused(text: str, complaint: str) -> None:
    with pytest.raises(UsageError, match=complaint):
        read_positions(text, "f", ["g"])


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        (
            "owner: a\ntopics:\xa0\n- name: b\n",
            r"s\.yaml:3: the text is not YAML: .*the line contains a no-break space",
        ),
        ("owner: a\nscope:\n\ttopics: []\n", r"s\.yaml:3: the text is not YAML: .*indented with a tab"),
        ("```yaml\nowner: a\n```\n", r"s\.yaml:1: the text is not YAML: .*Markdown"),
        ("", r"no topics, ACLs or other resources are declared in .*s\.yaml"),
    ],
)
def test_what_cannot_be_seen_in_a_file_is_named(text: str, complaint: str, tmp_path: Path) -> None:
    (tmp_path / "s.yaml").write_text(text)
    with pytest.raises(UsageError, match=complaint):
        load_state([str(tmp_path / "s.yaml")])


@pytest.mark.parametrize("saved", ["notepad", "PowerShell"])
def test_an_avro_schema_is_not_taken_for_a_descriptor_set(tmp_path, saved):
    (path := tmp_path / "name.avsc").write_bytes(SAVED[saved]('{"type": "string"}\n'))
    assert codecs_of_file(str(path)).schema.text == '"string"'
