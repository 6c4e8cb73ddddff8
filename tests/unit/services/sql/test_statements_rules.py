"""The records of definitions, the rules between definitions, and the findings about queries. No cluster."""

from __future__ import annotations

import json
import random
from contextlib import suppress
from graphlib import CycleError, TopologicalSorter

import pytest

from logctl.admin.health.causes.evidence import Unexplained
from logctl.common.errors import OperationFailed, StalePlan
from logctl.services.sql.admin.definitions.new_queries import new_query_id
from logctl.services.sql.admin.definitions.rules import DefinitionEdit, apply_edit, find_cycle
from logctl.services.sql.admin.health import findings_of_queries, query_causes
from logctl.services.sql.admin.queries.drops import drops_text
from logctl.services.sql.admin.queries.reads import service_condition
from logctl.services.sql.model.continuous.plan import SqlColumn, SqlRelation
from logctl.services.sql.model.definitions import QueryDefinition, SqlDefinitions, query_record, relation_record
from logctl.services.sql.model.status import QueryStatus

NOW_MS = 1_000_000


def stream(name: str, topic: str = "") -> SqlRelation:
    return SqlRelation(name, "STREAM", topic or name.lower(), (SqlColumn("K", "VARCHAR", True), SqlColumn("V", "DATE")))


def copy(query_id: str, source: SqlRelation, sink: SqlRelation) -> QueryDefinition:
    text = f"INSERT INTO {sink.name} SELECT * FROM {source.name} -- {query_id}"
    return QueryDefinition(query_id, text, (source,), sink, {source.topic: (3, 0)}, {source.topic: "id"})


def defined(*relations: SqlRelation, queries: tuple[QueryDefinition, ...] = ()) -> SqlDefinitions:
    definitions = SqlDefinitions()
    apply_edit(definitions, DefinitionEdit(relations))
    apply_edit(definitions, DefinitionEdit((), queries))
    return definitions


A, B, C = stream("A"), stream("B"), stream("C")
A_TO_B = copy("Q1", A, B)


def test_records_give_the_definitions_back() -> None:
    odd = stream("a:b\n`é`", "t")._replace(kind="TABLE", timestamp_column="V", window_size_ms=5)
    query = copy("Q", odd, B)._replace(engine="flink", is_paused=True, flink_job_id="j", created_ms=7)
    definitions = SqlDefinitions()
    for record in (relation_record(odd), query_record(query), (None, b"x"), (b"other", b"x")):
        definitions.apply(*record)
    assert (definitions.relations, definitions.queries, definitions.unreadable) == ({odd.name: odd}, {"Q": query}, {})
    assert [query.start_offset("t", partition) for partition in range(3)] == [3, 0, 0]


def test_a_record_of_a_later_version_is_unreadable_until_it_is_replaced() -> None:
    definitions, (key, value) = defined(A), relation_record(A)
    definitions.apply(key, value.replace(b'"version":2', b'"version":3'))
    assert definitions.relations == {}
    with pytest.raises(OperationFailed, match="has format version 3"):
        apply_edit(definitions, DefinitionEdit((A,)))
    definitions.apply(key, None)
    assert definitions.unreadable == {}


def test_a_damaged_record_is_read_or_reported_and_never_raises() -> None:
    generator, (key, value) = random.Random(1), query_record(A_TO_B)
    unreadable = 0
    for _ in range(500):
        document = json.loads(value)
        part = generator.choice([document, document["sink"], document["sink"]["columns"][0], document["start_offsets"]])
        part[generator.choice(list(part))] = generator.choice([None, -1, 1.5, True, "../x", [], [None], {}, {"a": 1}])
        damaged = json.dumps(document).encode()
        definitions = SqlDefinitions()
        definitions.apply(key, damaged[: generator.choice([None, None, generator.randrange(len(damaged))])])
        assert len(definitions.queries) + len(definitions.unreadable) == 1
        unreadable += len(definitions.unreadable)
    assert 300 < unreadable < 500


def test_a_cycle_is_found_by_topics_and_named() -> None:
    also_a = stream("ALSO_A", "a")
    definitions = defined(A, B, C, also_a, queries=(A_TO_B, copy("Q2", B, C)))
    with pytest.raises(OperationFailed, match="own results: topic c -> a -> b -> c"):
        apply_edit(definitions, DefinitionEdit((), (copy("Q3", C, also_a),)))


def test_cycles_are_those_that_a_topological_sort_finds() -> None:
    generator, streams = random.Random(2), [stream(f"S{number}") for number in range(7)]
    for _ in range(40):
        queries: list[QueryDefinition] = []
        for number in range(15):
            new = copy(f"Q{number}", generator.choice(streams), generator.choice(streams))
            new = new._replace(inputs=(*new.inputs, *generator.sample(streams, generator.randrange(2))))
            graph, is_cyclic = TopologicalSorter(), True
            for query in (*queries, new):
                graph.add(query.sink.topic, *query.input_topics)
            with suppress(CycleError):
                graph.prepare()
                is_cyclic = False
            assert bool(find_cycle(queries, new)) == is_cyclic
            queries += [] if is_cyclic else [new]


def test_an_edit_that_is_repeated_writes_nothing() -> None:
    definitions = defined(A)
    creation, removal = DefinitionEdit((B,), (A_TO_B,)), DefinitionEdit((), (), (B,), ("Q1",))
    assert [len(apply_edit(definitions, edit)) for edit in (creation, creation, removal, removal)] == [2, 0, 3, 0]
    with pytest.raises(StalePlan, match="query Q1 has been created and terminated"):
        apply_edit(definitions, creation)


@pytest.mark.parametrize(
    ("edit", "message"),
    [
        (DefinitionEdit((stream("A", "other"),)), "stream A has been created"),
        (DefinitionEdit((B,), (copy("Q2", A, B),)), "stream B has been created"),
        (DefinitionEdit((), (copy("Q2", C, B),)), "stream C has been dropped"),
        (DefinitionEdit((), (copy("Q3", A, B),), (), ("Q2",)), "query Q2 has been terminated"),
        (DefinitionEdit(dropped_relations=(stream("A", "other"),)), "dropped and created again"),
    ],
)
def test_an_edit_that_another_command_has_overtaken_is_stale(edit: DefinitionEdit, message: str) -> None:
    with pytest.raises(StalePlan, match=message):
        apply_edit(defined(A, B, queries=(A_TO_B,)), edit)


def test_a_statement_does_not_run_twice() -> None:
    with pytest.raises(OperationFailed, match="query Q1 runs the same statement"):
        apply_edit(defined(A, B, queries=(A_TO_B,)), DefinitionEdit((), (A_TO_B._replace(id="Q2", engine="flink"),)))


def test_the_topic_of_a_table_has_one_writer() -> None:
    table = stream("T", "b")._replace(kind="TABLE")
    with pytest.raises(OperationFailed, match="query Q1 writes to topic b"):
        apply_edit(defined(A, B, queries=(A_TO_B,)), DefinitionEdit((table,), (copy("Q2", A, table),)))


def test_an_id_is_a_readable_key_whatever_the_name() -> None:
    sink = stream("größe / " * 30, "t")
    definitions = defined(A, sink, queries=(copy(new_query_id(sink, is_insert=False), A, sink),))
    [query_id] = definitions.queries
    assert query_id.startswith("CSAS_GR_SSE_")
    assert len(query_id) <= 52


def status(state: str, age_ms: int = 0, **fields) -> QueryStatus:
    return QueryStatus("Q1", state, "host", NOW_MS - age_ms, **fields)


@pytest.mark.parametrize(
    ("is_paused", "reported", "state"),
    [
        (False, None, "unassigned"),
        (False, status("running"), "running"),
        (False, status("running", 31_000), "unassigned"),
        (False, status("stopped"), "unassigned"),
        (False, status("failed", 31_000), "failed"),
        (False, status("paused"), "starting"),
        (True, None, "paused"),
        (True, status("running"), "pausing"),
        (True, status("paused"), "paused"),
    ],
)
def test_the_state_combines_the_definition_and_the_last_report(is_paused, reported, state) -> None:
    assert service_condition(A_TO_B._replace(is_paused=is_paused), reported, NOW_MS).state == state


def causes(*cases: tuple[QueryDefinition, QueryStatus | None]) -> list[str]:
    conditions = [(query, service_condition(query, reported, NOW_MS)) for query, reported in cases]
    return [cause["title"] for cause in query_causes(Unexplained(findings_of_queries(conditions, NOW_MS)))]


def test_queries_without_a_service_are_one_cause_and_new_queries_are_none() -> None:
    assert causes((A_TO_B, None), (copy("Q2", A, C), status("stopped"))) == ["No SQL service runs"]
    assert causes((A_TO_B._replace(created_ms=NOW_MS - 1000), None), (A_TO_B._replace(is_paused=True), None)) == []


def test_running_queries_without_a_changelog_are_one_cause() -> None:
    unsaved = [(copy(f"Q{number}", A, B), status("running", changelog_problem="no right")) for number in range(3)]
    [title] = causes(*unsaved)
    assert "changelog of 3 " in title


@pytest.mark.parametrize(
    ("counts", "warns"),
    [
        ({"late": 1, "last_drop_ms": NOW_MS - 60_000}, True),
        ({"late": 1, "last_drop_ms": NOW_MS - 600_000}, False),
        ({"read": 100, "unmatched": 100}, False),
        ({"read": 100, "written": 50, "ungrouped": 50}, False),
        ({"read": 100, "written": 1, "ungrouped": 99}, True),
    ],
)
def test_health_warns_only_while_a_query_drops_records(counts, warns) -> None:
    assert causes((A_TO_B, status("running", **counts))) == [f"Query {A_TO_B.id} drops records"] * warns


@pytest.mark.parametrize(("kind", "warns"), [("STREAM", True), ("TABLE", False)])
@pytest.mark.parametrize("fields", [{"merges_updates": True}, {"engine": "flink"}])
def test_health_warns_of_merged_updates_that_reach_a_stream(fields, kind, warns) -> None:
    text = "CREATE TABLE b AS SELECT k, MAX(v) AS v FROM a GROUP BY k HAVING COUNT(*) > 1"
    writer = A_TO_B._replace(statement=text, sink=B._replace(kind="TABLE"), **fields)
    queries = writer, copy("Q2", B._replace(kind=kind), C)
    titles = causes(*((query, status("running")) for query in queries))
    assert ["merges updates" in title for title in titles] == [True] * warns


@pytest.mark.parametrize("ahead_ms", [0, 3_500_000])
def test_a_time_in_the_future_is_named_as_the_cause_of_late_records(ahead_ms) -> None:
    text = drops_text(status("running", late=1, watermark_ms=NOW_MS + ahead_ms))
    assert ("from the future" in text) == bool(ahead_ms)


def test_many_failed_queries_are_one_cause() -> None:
    failed = [(copy(f"Q{number}", A, B), status("failed", problem="lost")) for number in range(11)]
    assert causes(*failed[:2]) == ["Query Q0 has stopped", "Query Q1 has stopped"]
    assert causes(*failed) == ["11 continuous queries have stopped"]
