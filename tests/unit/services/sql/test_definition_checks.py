"""What a new or changed definition must not break: running queries, existing results and subjects."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import Raised, commands_in, fix_results, fixed_session, listed_topic
from support.fakes.sql_queries import definitions_of, query

from logctl.admin.changes.operation import Plan
from logctl.common.errors import AccessDenied, OperationFailed, StalePlan
from logctl.services.sql.admin.definitions import create, new_queries, schema_checks
from logctl.services.sql.admin.definitions.rules import DefinitionEdit, apply_edit
from logctl.services.sql.model.continuous.plan import SqlColumn, SqlRelation
from logctl.services.sql.model.definitions import QueryDefinition
from logctl.services.sql.model.evolution import serves_input

KEY, AMOUNT, NOTE = SqlColumn("K", "VARCHAR", True), SqlColumn("AMOUNT", "INTEGER"), SqlColumn("NOTE", "VARCHAR")
SHOP = SqlColumn("SHOP", 'STRUCT("CITY" VARCHAR, "ZIP" VARCHAR)')
SALES = SqlRelation("SALES", "STREAM", "sales", (KEY, AMOUNT, NOTE, SHOP))
BILLED = SqlRelation("BILLED", "STREAM", "billed", (KEY, AMOUNT, SqlColumn("CITY", "VARCHAR")))


def reader(relation, columns="K, AMOUNT, SHOP->CITY AS CITY"):
    return QueryDefinition("Q", f"CREATE STREAM BILLED AS SELECT {columns} FROM SALES", (relation,), BILLED, {}, {})


@pytest.mark.parametrize(
    ("columns", "serves"),
    [
        pytest.param((KEY, AMOUNT, SHOP), True, id="an unread column"),
        pytest.param((KEY, AMOUNT, SHOP._replace(type='STRUCT("CITY" VARCHAR)')), True, id="an unread field"),
        pytest.param((KEY, NOTE, SHOP), False, id="a selected column"),
        pytest.param((KEY, AMOUNT, SHOP._replace(type='STRUCT("ZIP" VARCHAR)')), False, id="a selected field"),
        pytest.param((KEY, AMOUNT._replace(type="VARCHAR"), SHOP), False, id="a type"),
    ],
)
def test_an_input_may_lose_only_what_its_query_does_not_read(columns, serves):
    assert serves_input(SALES._replace(columns=columns), SALES, reader(SALES)) == serves


def test_an_input_loses_no_column_under_a_star_or_in_a_format_without_names():
    assert not serves_input(SALES._replace(columns=(KEY, AMOUNT, SHOP)), SALES, reader(SALES, "*"))
    old = SALES._replace(columns=(KEY, NOTE, AMOUNT), value_format="DELIMITED")
    assert not serves_input(old._replace(columns=(KEY, AMOUNT)), old, reader(old, "K, AMOUNT"))


@pytest.mark.parametrize("shape", ["{}[]", "MAP(VARCHAR, {})"])
def test_the_elements_of_an_array_or_a_map_may_lose_an_unread_field(shape):
    old, new = (
        SALES._replace(columns=(KEY, AMOUNT, SHOP._replace(type=shape.format(element))))
        for element in (SHOP.type, 'STRUCT("CITY" VARCHAR)')
    )
    assert serves_input(new, old, reader(old, "K, AMOUNT"))


@pytest.mark.parametrize("columns", [(AMOUNT, SHOP), (KEY, AMOUNT, SHOP._replace(type="VARCHAR"))])
def test_an_input_keeps_its_key_and_the_types_of_its_unread_columns(columns):
    assert not serves_input(SALES._replace(columns=columns), SALES, reader(SALES, "K, AMOUNT"))


def test_a_query_is_refused_if_its_input_was_replaced_after_the_plan():
    definitions = definitions_of()
    definitions.relations.update(SALES=SALES._replace(topic="other"), BILLED=BILLED)
    with pytest.raises(StalePlan):
        apply_edit(definitions, DefinitionEdit(new_queries=(reader(SALES),)))


def test_a_result_loses_no_column_while_its_query_runs():
    def replace(old, columns):
        edit = DefinitionEdit((old._replace(columns=columns),), replaced_relations=(old,))
        apply_edit(definitions_of(reader(SALES)), edit)

    replace(SALES, (KEY, AMOUNT, SHOP))
    with pytest.raises(OperationFailed, match="can only gain columns"):
        replace(BILLED, (KEY, AMOUNT))


@pytest.mark.parametrize(
    ("new", "filled", "earlier", "refuses"),
    [
        pytest.param(query("sales", "out"), "sales out", [], True, id="old input and old results"),
        pytest.param(query("sales", "out"), "sales", [], False, id="no results"),
        pytest.param(query("sales", "out"), "out", [], False, id="no input"),
        pytest.param(query("sales", "out", start_offsets={"sales": (5,)}), "sales out", [], False, id="from the end"),
        pytest.param(query("sales", "OUT"), "sales OUT", [], False, id="a table overwrites its rows"),
        pytest.param(query("sales SHOPS", "out"), "SHOPS out", [], False, id="only a joined table has rows"),
        pytest.param(query("sales more", "out"), "more out", [], True, id="one of two streams"),
        pytest.param(query("mid", "out"), "out", [query("sales", "mid")], False, id="no input in the script"),
        pytest.param(query("mid", "out"), "sales out", [query("sales", "mid")], True, id="input from the same script"),
    ],
)
def test_a_query_that_would_double_results_is_refused(monkeypatch, new, filled, earlier, refuses):
    fix_results(monkeypatch, create, read_definitions=definitions_of(), type_lookup=None, SampleChecks=None)
    fix_results(monkeypatch, create, refuse_author_without_rights=None, grant_plan=Plan(""))
    fix_results(monkeypatch, create.DraftTopics, settings_of={})
    fix_results(monkeypatch, create.Replacements, edit_plans=[])
    fix_results(monkeypatch, new_queries, service_warnings=[])
    monkeypatch.setattr(new_queries, "find_topic", lambda _, name: listed_topic(name))
    monkeypatch.setattr(new_queries, "record_ranges", lambda _, topic: [(0 if topic.name in filled.split() else 5, 5)])
    draft = create._DefinitionDraft(fixed_session())
    draft._queries += earlier
    draft._check_used_topic(new, listed_topic(new.sink.topic))
    assert [entry.kind for entry in draft.plan("").consequences if entry.refuses] == ["sql-results-doubled"] * refuses


@pytest.fixture
def check_subjects(monkeypatch):
    def checked(objections, *, engine="logctl", latest="a type", has_new_topic=False):
        registry = SimpleNamespace(objections=None)
        fix_results(monkeypatch, registry, objections=objections)
        fix_results(monkeypatch, schema_checks, registry_schemas=registry)
        new = reader(SALES)._replace(sink=BILLED._replace(value_format="AVRO"), engine=engine)
        return schema_checks.check_existing_subjects(None, new, lambda _: latest, has_new_topic=has_new_topic)

    return checked


@pytest.mark.parametrize(("is_new", "remedy"), [(True, "schema delete"), (False, "schema compatibility NONE")])
def test_a_subject_that_would_refuse_the_results_refuses_the_query(check_subjects, is_new, remedy):
    with pytest.raises(OperationFailed) as raised:
        check_subjects(["a field is missing"], has_new_topic=is_new)
    assert commands_in(raised.value.hint) == [f"{remedy} billed-value"]


def test_a_subject_that_is_compatible_absent_or_unreadable_refuses_no_query(check_subjects):
    assert check_subjects([]) == check_subjects(["no"], latest=None) == check_subjects(Raised(AccessDenied("no"))) == []
    assert len(check_subjects(["no"], engine="flink")) == 1
