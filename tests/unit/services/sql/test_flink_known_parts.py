"""No part of a plan or relation reaches Flink without a translation."""

from __future__ import annotations

from typing import NamedTuple, get_args

import pytest

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous import plan
from logctl.services.sql.model.flink.connection import FlinkConnection
from logctl.services.sql.model.flink.known_parts import (
    REFUSED_FIELDS,
    TRANSLATED_FIELDS,
    TRANSLATED_VALUES,
    refuse_unknown_parts,
)
from logctl.services.sql.model.flink.queries import select_program

STREAM = plan.SqlRelation("S", "STREAM", "s", (plan.SqlColumn("N", "INTEGER"),))


def test_each_field_of_a_plan_is_either_translated_or_refused() -> None:
    """Add a new field to TRANSLATED_FIELDS or REFUSED_FIELDS in flink/known_parts.py."""
    classes = {name: value for name, value in vars(plan).items() if hasattr(value, "_fields")}
    fields = {f"{name}.{field}" for name in classes.keys() - REFUSED_FIELDS.keys() for field in classes[name]._fields}
    translated = [f"{name}.{field}" for name, names in TRANSLATED_FIELDS.items() for field in names]
    assert sorted([*translated, *(REFUSED_FIELDS.keys() - classes.keys())]) == sorted(fields)


def test_each_aggregate_without_a_translation_is_refused_by_name() -> None:
    translated = set(TRANSLATED_VALUES["AggregateCall.function"][1])
    assert translated <= set(get_args(plan.AggregateFunction))
    for name in {*get_args(plan.AggregateFunction), "NEWER"} - translated:
        query = plan.QueryPlan(STREAM, STREAM, (), aggregates=(plan.AggregateCall(name, None, "BIGINT"),))
        with pytest.raises(UsageError, match=f"the aggregate {name} is not supported"):
            select_program(query, {}, FlinkConnection("broker:9092"))


def test_an_unknown_field_is_refused_unless_it_has_its_default() -> None:
    class SqlColumn(NamedTuple):
        name: str
        is_newer: bool = False

    refuse_unknown_parts(STREAM._replace(columns=(SqlColumn("N"),)))
    with pytest.raises(UsageError, match="is_newer"):
        refuse_unknown_parts(STREAM._replace(columns=(SqlColumn("N", is_newer=True),)))
