"""The functions of continuous queries, from the tables that statements are compiled and translated by."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from typing import Final

from logctl.services.sql.model.continuous.plan import TABLE_AGGREGATES
from logctl.services.sql.model.flink.known_parts import TRANSLATED_VALUES
from logctl.services.sql.model.flink.ksql_expressions import TRANSLATED_FUNCTIONS
from logctl.services.sql.model.ksql.aggregate_functions import AGGREGATE_FORMS
from logctl.services.sql.model.ksql.array_functions import ARRAY_FUNCTIONS
from logctl.services.sql.model.ksql.bytes_functions import BYTES_FUNCTIONS
from logctl.services.sql.model.ksql.functions import FUNCTIONS
from logctl.services.sql.model.ksql.json_functions import JSON_FUNCTIONS
from logctl.services.sql.model.ksql.signatures import FunctionForm
from logctl.services.sql.model.ksql.text_functions import TEXT_FUNCTIONS
from logctl.services.sql.model.ksql.time_functions import TIME_FUNCTIONS
from logctl.services.sql.model.ksql.type_rules import ksql_type_name

_DERIVED_TYPES: Final = {"{first}": "the argument's type", "{element}": "an element", "{element}[]": "`ARRAY`"}
_AGGREGATE_RESULTS: Final = {"{value}": "the argument's type", "{value}[]": "`ARRAY`", "{sum}": "a number"}


def functions() -> str:
    subjects = {
        "Arrays and maps": ARRAY_FUNCTIONS.keys(),
        "Strings": TEXT_FUNCTIONS.keys(),
        "Bytes": BYTES_FUNCTIONS.keys(),
        "JSON": JSON_FUNCTIONS.keys(),
        "Dates and times": TIME_FUNCTIONS.keys(),
    }
    subjects = {"Numbers and nulls": FUNCTIONS.keys() - set().union(*subjects.values()), **subjects}
    return "\n".join([_aggregates(), *(_table(subject, names) for subject, names in subjects.items())])


def _aggregates() -> str:
    """A function has a row for each kind of result."""
    rows: dict[str, list[str]] = defaultdict(list)
    for name, forms in sorted(AGGREGATE_FORMS.items()):
        results = {form: _AGGREGATE_RESULTS.get(form.result) or f"`{ksql_type_name(form.result)}`" for form in forms}
        results |= {form: "`ARRAY<STRUCT<sort_col, col0, ...>>`" for form in forms if "..." in form.parameters}
        for result in dict.fromkeys(results.values()):
            alike = [form.parameters.split() for form in forms if results[form] == result]
            arguments = " or ".join(f"`({', '.join(parameters)})`" for parameters in alike)
            on_flink = "no"
            if name in TRANSLATED_VALUES["AggregateCall.function"][1] and "N" not in alike[0]:
                on_flink = "ignoring nulls" if "IGNORE_NULLS" in arguments else "yes"
            arguments += " or `(*)`" if name == "COUNT" else ""
            over_tables = "yes" if name in TABLE_AGGREGATES else "no"
            rows[f"{arguments} | {result} | {over_tables} | {on_flink}"].append(f"`{name}`")
    lines = [f"| {', '.join(names)} | {cells} |\n" for cells, names in rows.items()]
    return "| Aggregates | Arguments | Result | Over tables | On Flink |\n" + "| --- " * 5 + "|\n" + "".join(lines)


def _table(subject: str, names: Iterable[str]) -> str:
    """Functions that differ only by name share a row."""
    rows: dict[str, list[str]] = defaultdict(list)
    for name in sorted(names):
        arguments = " or ".join(f"`({', '.join(form.parameters.split())})`" for form in FUNCTIONS[name])
        results = " or ".join(dict.fromkeys(map(_result, FUNCTIONS[name])))
        on_flink = "yes" if name in TRANSLATED_FUNCTIONS else "no"
        rows[f"{arguments.replace('SAME', 'ANY')} | {results} | {on_flink}"].append(f"`{name}`")
    lines = [f"| {', '.join(alike)} | {cells} |\n" for cells, alike in rows.items()]
    return f"| {subject} | Arguments | Result | On Flink |\n| --- | --- | --- | --- |\n" + "".join(lines)


def _result(form: FunctionForm) -> str:
    if form.parameters.startswith("NUMBER") and form.result != "INTEGER":
        return "a number"
    if not isinstance(form.result, str):
        return "`MAP`"
    return _DERIVED_TYPES.get(form.result) or f"`{ksql_type_name(form.result.format(element='ANY'))}`"
