"""Topics that Karapace and Confluent's registry wrote for our schemas, and what a take-over makes of them."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

import pytest
from support.clusters.registry import avro_record

from logctl.services.registry.model.decisions import Registration, take_over
from logctl.services.registry.model.errors import Code, RegistryError
from logctl.services.registry.model.records import Content, Key, UnusableRecord, decode_references
from logctl.services.registry.model.state import RegistryState
from logctl.services.registry.server.content_check import content_problems
from logctl.services.registry.server.registry import Registry
from logctl.services.registry.server.store import MemoryStore
from logctl.services.registry.server.workers import WorkerThreads

DASHED = '{"type":"record","name":"Order","fields":[{"name":"a-b","type":"int"}%s]}'


class TakenOver:
    def __init__(self, records: Iterable[tuple[str, str | None]]) -> None:
        self.state, self.warnings = RegistryState(), list[str]()
        for key, value in records:
            with suppress(UnusableRecord):
                self.state.apply(key.encode(), None if value is None else value.encode())
        self.registry = Registry(MemoryStore(self.state), WorkerThreads(), WorkerThreads(), self.warnings.append)

    def register(self, subject: str, text: str, schema_type: str = "AVRO") -> int:
        """Returns the version."""
        return asyncio.run(self.registry.register(Registration(subject, Content(schema_type, text)), False)).version

    def problems(self) -> list[tuple[str, str]]:
        return [(problem.name, problem.kind) for problem in content_problems(self.state, lambda line: None)]


def stored(subject: str, schema_id: int, text: str, version: int = 1, **fields: object) -> tuple[str, str]:
    return Key("SCHEMA", subject, version).encode().decode(), json.dumps({"id": schema_id, "schema": text, **fields})


@pytest.mark.parametrize(
    ("program", "problems"),
    [("karapace", [("dash:1", "invalid-as-new")]), ("confluent", [("props", "unsupported-setting")])],
)
def test_a_recorded_topic_is_served_and_clients_find_their_ids(program: str, problems: list[tuple[str, str]]) -> None:
    recorded = json.loads((Path(__file__).parent / f"topic_of_{program}.json").read_text())
    taken = TakenOver(recorded["records"])
    versions = {
        subject: [[version.version, version.id, version.deleted] for version in taken.state.versions(subject, True)]
        for subject in taken.state.subjects
    }
    assert (versions, taken.problems()) == (recorded["versions"], problems)
    for entry in recorded["registered"]:
        body = entry["request"]
        content = Content(body.get("schemaType", "AVRO"), body["schema"], decode_references(body.get("references")))
        version = asyncio.run(taken.registry.find(Registration(entry["subject"], content), False, deleted=True))
        assert (entry["subject"], version and version.id) == (entry["subject"], entry["id"])
        if content.schema_type == "PROTOBUF":
            assert " " not in asyncio.run(taken.registry.in_other_format(version.content))
    assert taken.register("props", avro_record("x", name="P")) == 2
    assert ["compatibilityGroup" in warning for warning in taken.warnings] == [True] * (program == "confluent")


def test_the_live_versions_with_ambiguous_indexes_are_listed() -> None:
    text = 'syntax = "proto3";\n\nmessage M {\n  map<bool, bool> m = 1;\n%s  message N {}\n}\n'
    versions = [("old", 1, text % "", False), ("deleted", 1, text % "", True), ("new", 2, text % "\n", False)]
    taken = TakenOver(stored(*fields, schemaType="PROTOBUF", deleted=deleted) for *fields, deleted in versions)
    [problem] = content_problems(taken.state, lambda line: None)
    assert (problem.name, problem.severity, problem.kind) == ("old:1", "warning", "ambiguous-index")
    assert "M.N" in problem.message
    assert "logctl schema delete old --version 1" in problem.hint
    references = [{"name": "m.proto", "subject": "old", "version": 1}]
    entry = stored("importer", 3, 'import "m.proto"; message I {}', schemaType="PROTOBUF", references=references)
    taken.state.apply(*map(str.encode, entry))
    [problem] = content_problems(taken.state, lambda line: None)
    assert "importer:1" in problem.hint


def test_a_new_version_may_keep_a_fault_but_add_none() -> None:
    taken = TakenOver([stored("s", 1, DASHED % "")])
    assert taken.register("s", DASHED % ',{"name":"c","type":"int","default":0}') == 2
    for subject, text in (("s", DASHED % ',{"name":"c-d","type":"int","default":0}'), ("new", DASHED % "")):
        with pytest.raises(RegistryError) as refusal:
            taken.register(subject, text)
        assert refusal.value.code == Code.INVALID_SCHEMA


def test_versions_that_cannot_be_parsed_are_served_found_and_named_as_not_compared() -> None:
    lost = [{"name": "A", "subject": "absent", "version": 1}]
    records = [
        stored("proto", 1, "message {", schemaType="PROTOBUF"),
        stored("avro", 2, '{"type":"Unknown"}'),
        stored("orphan", 3, '"A"', references=lost),
    ]
    taken = TakenOver(records)
    assert taken.problems() == [("proto:1", "unparsable"), ("avro:1", "unparsable"), ("orphan:1", "missing-reference")]
    assert asyncio.run(taken.registry.in_other_format(taken.state.with_id(1)[0].content)) == "message {"
    assert (taken.register("avro", '{ "type": "Unknown" }'), taken.warnings) == (1, [])
    with pytest.raises(RegistryError, match="SCHEMA_TYPE_CHANGED"):
        taken.register("proto", '"int"')
    assert [taken.register(subject, '"int"') for subject in ("avro", "orphan")] == [2, 2]
    assert ["not compared with version 1" in warning for warning in taken.warnings] == [True, True]


def test_a_client_keeps_the_version_that_has_its_order_of_keys() -> None:
    texts = ('{"type":"string","title":"T"}', '{"title":"T","type":"string"}')
    taken = TakenOver(stored("s", number, text, number, schemaType="JSON") for number, text in enumerate(texts, 1))
    assert [taken.register("s", f" {text}", "JSON") for text in texts] == [1, 2]


def test_an_id_with_two_schemas_is_a_problem_but_two_spellings_are_none() -> None:
    records = [stored("a", 1, '"int"'), stored("b", 1, '"long"'), stored("c", 2, '"null"')]
    taken = TakenOver([*records, stored("d", 2, '{"type": "null"}')])
    assert taken.problems() == [("id 1", "id-conflict")]
    assert list(asyncio.run(taken.registry.id_conflicts())) == [1]


def test_an_id_conflict_includes_a_replaced_version_and_ends_with_the_permanent_deletion() -> None:
    key, value = stored("a", 1, '"long"')
    taken = TakenOver([stored("a", 1, '"int"'), (key, value), (key, value)])
    assert asyncio.run(taken.registry.id_conflicts()) == {1: ["a:1", "a:1"]}
    taken.state.apply(key.encode(), None)
    assert asyncio.run(taken.registry.id_conflicts()) == {}


@pytest.mark.parametrize("is_compacted", [False, True])
def test_the_id_of_a_permanently_deleted_version_is_not_given_again(is_compacted: bool) -> None:
    deleted = stored("b", 2, '"long"')
    taken = TakenOver([stored("a", 1, '"int"'), *([] if is_compacted else [deleted]), (deleted[0], None)])
    for _ in range(2):
        asyncio.run(taken.registry.store.append(taken.state.encode(take_over(taken.state, "BACKWARD"))))
    taken.register("c", '"null"')
    assert (list(taken.state.by_id), taken.state.stored_highest_id) == ([1, 3], 2)


def test_readonly_override_is_a_problem_only_for_a_subject() -> None:
    records = [(Key("MODE", owner).encode().decode(), '{"mode":"READONLY_OVERRIDE"}') for owner in (None, "s")]
    assert TakenOver(records).problems() == [("s", "unsupported-setting")]
