"""The state of each aggregate function: columns that rows are added to, and for tables also subtracted from.

Any number of states merge into one, in any order, so neither the size of the steps nor the merging of sessions changes
a result. For that, a value whose position matters is stored with its row's `_order`.

Merges use list functions only. A subquery over a list, or a slice of a list inside a lambda, can copy the whole list
for each of its elements.

COLLECT_LIST, COLLECT_SET, HISTOGRAM, and ATTR over a table drop no value, so a step reads all values of a changed
group.

When a table's row changes, COLLECT_LIST loses that row's own element, where ksqlDB removes the last equal element.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final, NamedTuple

from logctl.services.sql.model.continuous.plan import AggregateCall, AggregateFunction
from logctl.services.sql.model.ksql.type_rules import is_nested, struct_fields

# 10^12 values of this many digits fit into DECIMAL(38).
_MAX_SUMMED_DIGITS: Final = 26
# As a fixed-point number, a double below _FIXED_POINT has this many bits on either side of the point.
_FIXED_POINT: Final = f"{float(1 << 80)!r}::DOUBLE"
_ENTRIES: Final = "flatten(list({0}){1})"
_MOMENTS: Final = {
    "n": "_p.n",
    "sx": "_p.sx + _p.n * {dx}",
    "sy": "_p.sy + _p.n * {dy}",
    "sxx": "_p.sxx + 2 * {dx} * _p.sx + _p.n * {dx} * {dx}",
    "syy": "_p.syy + 2 * {dy} * _p.sy + _p.n * {dy} * {dy}",
    "sxy": "_p.sxy + {dx} * _p.sy + {dy} * _p.sx + _p.n * {dx} * {dy}",
}
"""The count, and the sums of the values' distances from a center (x, y) and of the products of these distances. Each
with the share of a part `_p`, whose center is `dx` and `dy` away from the common center."""


class StateColumn(NamedTuple):
    """`of_row`: the contribution of one row. `merge`: combines the contributions at `{0}`, and skips nulls; each of its
    aggregate calls ends with `{1}`, the place of an OVER clause. `merge_all`: replaces `merge` for all of a group's
    contributions so far."""

    name: str
    type: str
    of_row: str
    merge: str = "sum({0}){1}"
    merge_all: str | None = None
    is_double_sum: bool = False

    @property
    def contribution(self) -> str:
        return f"CAST({self.of_row} AS {self.type}) AS {self.name}"

    @property
    def merges_lists(self) -> bool:
        return "list({0})" in self.merge

    def merged(self, over: str = "", *, is_complete: bool = True) -> str:
        merge = self.merge_all if is_complete and self.merge_all else self.merge
        return f"CAST({merge.format(self.name, over)} AS {self.type}) AS {self.name}"


class Accumulator(NamedTuple):
    """`result`: an expression over the columns. It may fail, as when a sum does not fit into its type."""

    columns: list[StateColumn]
    result: str


class _Argument(NamedTuple):
    """`name`: of the column. `is_given`: the condition for a row that the aggregate does not skip."""

    name: str
    type: str
    order_type: str
    retracts: bool
    is_given: str


def accumulator(call: AggregateCall, value: str, order_type: str, *, retracts: bool) -> Accumulator:
    """`value` names the column of the argument, and starts the names of the state's columns. Rows also have `_sign`,
    and `_order` if the call `is_ordered`. `_sign` is -1 for a row that is retracted, and otherwise 1. COUNT_DISTINCT
    has its accumulators in `distinct_values`."""
    if call.argument is None:
        return Accumulator([], "_rows")
    keeps_nulls = call.keeps_nulls or call.function in ("COLLECT_LIST", "COLLECT_SET", "HISTOGRAM", "ATTR")
    is_given = "true" if keeps_nulls else f"{value} IS NOT NULL"
    return _ACCUMULATORS[call.function](call, _Argument(value, call.argument.type, order_type, retracts, is_given))


def _let(name: str, value: str, expression: str) -> str:
    """Return `expression`, in which `name` stands for `value`."""
    return f"list_transform([{value}], lambda {name}: {expression})[1]"


# -- numbers -----------------------------------------------------------------------------------------------------------


def _count(call: AggregateCall, value: _Argument) -> Accumulator:
    count = StateColumn(f"{value.name}_count", "BIGINT", f"CASE WHEN {value.is_given} THEN _sign ELSE 0 END")
    return Accumulator([count], count.name)


def _total(call: AggregateCall, value: _Argument) -> Accumulator:
    count, total = _count(call, value), _sum(value.name, value.type, value.retracts)
    result = f"CAST({total.result} AS DOUBLE) / {count.result}" if call.function == "AVG" else total.result
    otherwise = "" if call.is_null_without_values else " ELSE 0"
    return Accumulator([*count.columns, *total.columns], f"CASE WHEN {count.result} > 0 THEN {result}{otherwise} END")


def _sum(value: str, value_type: str, retracts: bool) -> Accumulator:
    """No sum overflows in the state: an error inside an aggregate would fail the whole step."""
    name = f"{value}_sum"
    if value_type == "DOUBLE":
        column = StateColumn(name, "DOUBLE", value, is_double_sum=True)
        return _reversible_sum(value) if retracts else Accumulator([column], name)
    sum_type, result = "HUGEINT", name
    if decimal := re.fullmatch(r"DECIMAL\((\d+), ?(\d+)\)", value_type):
        sum_type = f"DECIMAL(38,{decimal[2]})"
        if int(decimal[1]) > _MAX_SUMMED_DIGITS:
            value = f"replace({value}::VARCHAR, '.', '')"
            sum_type, result = "BIGNUM", f"({name}::VARCHAR::DECIMAL(38,0) * '1e-{decimal[2]}'::{sum_type})"
    widened = f"CAST({value} AS {sum_type})"
    of_row = f"CASE WHEN _sign > 0 THEN {widened} ELSE -{widened} END" if retracts else widened
    return Accumulator([StateColumn(name, sum_type, of_row)], result)


def _reversible_sum(value: str) -> Accumulator:
    """Subtracting a double from a sum leaves its rounding error behind, or NaN after an infinity. So values are summed
    as fixed-point numbers. Values that do not fit have a sum of their own, and infinities are counted (NaN as both)."""
    scaled = f"(({value} - trunc({value})) * {_FIXED_POINT})"
    fits = f"(CASE WHEN abs({value}) < {_FIXED_POINT} THEN {scaled} = trunc({scaled}) ELSE false END)"
    is_other = f"isfinite({value}) AND NOT {fits}"
    parts = {
        "whole": ("HUGEINT", fits, f"trunc({value})::HUGEINT * _sign"),
        "fraction": ("HUGEINT", fits, f"{scaled}::HUGEINT * _sign"),
        "other": ("DOUBLE", is_other, f"{value} * _sign"),
        "others": ("BIGINT", is_other, "_sign"),
        "above": ("BIGINT", f"isnan({value}) OR {value} = 'inf'::DOUBLE", "_sign"),
        "below": ("BIGINT", f"isnan({value}) OR {value} = '-inf'::DOUBLE", "_sign"),
    }
    columns = {
        part: StateColumn(f"{value}_{part}", part_type, f"CASE WHEN {condition} THEN {amount} ELSE 0 END")
        for part, (part_type, condition, amount) in parts.items()
    }
    # The rounding errors of the other values end when the last of these values is retracted.
    emptied = f"CASE WHEN sum({value}_others){{1}} = 0 THEN 0 ELSE sum({{0}}){{1}} END"
    columns["other"] = columns["other"]._replace(merge_all=emptied)
    return Accumulator(
        list(columns.values()),
        f"""CASE WHEN {value}_above > 0 AND {value}_below > 0 THEN 'nan'::DOUBLE
            WHEN {value}_above > 0 THEN 'inf'::DOUBLE WHEN {value}_below > 0 THEN '-inf'::DOUBLE
            ELSE {value}_whole::DOUBLE + {value}_fraction::DOUBLE / {_FIXED_POINT} + {value}_other END""",
    )


def _moments(call: AggregateCall, value: _Argument) -> Accumulator:
    """The center is one of the values: sums of plain squares would lose the spread of large, close values."""
    x, y = (f"{value.name}.x", f"{value.name}.y") if call.function == "CORRELATION" else (value.name, value.name)
    name = f"{value.name}_moments"
    fields = {"x": x, "y": y} | dict.fromkeys(_MOMENTS, "0") | {"n": "_sign"}
    of_row = ", ".join(f"{field} := {sql}::DOUBLE" for field, sql in fields.items())
    sums = ", ".join(
        f"{field} := list_sum(list_transform(_m.parts, lambda _p: {share}))" for field, share in _MOMENTS.items()
    ).format(dx="(_p.x - _m.x)", dy="(_p.y - _m.y)")
    center = ", ".join(f"{axis} := arg_max(({{0}}).{axis}, abs(({{0}}).n)){{1}}" for axis in "xy")
    parts = f"struct_pack(parts := list({{0}}){{1}}, {center})"
    merge = _let("_m", parts, f"struct_pack(x := _m.x, y := _m.y, {sums})")
    column = StateColumn(
        name,
        f"STRUCT({', '.join(f'{field} DOUBLE' for field in fields)})",
        f"CASE WHEN {x} IS NOT NULL AND {y} IS NOT NULL THEN struct_pack({of_row}) END",
        merge,
        # Rounding errors end when the last value is retracted.
        f"CASE WHEN sum({{0}}.n){{1}} > 0 THEN {merge} END",
    )
    xx, yy, xy = (f"({name}.n * {name}.s{a}{b} - {name}.s{a} * {name}.s{b})" for a, b in ("xx", "yy", "xy"))
    if call.function == "CORRELATION":
        is_defined = f"{name}.n > 1 AND {xx} > 0 AND {yy} > 0"
        return Accumulator([column], f"CASE WHEN {is_defined} THEN {xy} / sqrt({xx} * {yy}) ELSE 'nan'::DOUBLE END")
    variance = f"CASE WHEN {name}.n > 1 THEN greatest({xx}, 0) / ({name}.n * ({name}.n - 1)) ELSE 0 END"
    return Accumulator([column], variance if call.function == "STDDEV_SAMP" else f"sqrt({variance})")


# -- chosen values -----------------------------------------------------------------------------------------------------


def _sort_key(sql: str, type_: str) -> str:
    """Return an expression that sorts as the value does in Java: bytes are signed, and strings are UTF-16."""
    if type_ == "BLOB":
        return f"list_transform(regexp_extract_all(hex({sql}), '..'), lambda _h: xor(('0x' || _h)::UTINYINT, 128))"
    if type_ == "VARCHAR":
        return f"regexp_replace({sql}, '[' || chr(57344) || '-' || chr(65535) || ']', chr(1114111) || '\\0', 'g')"
    return sql


def _extreme(call: AggregateCall, value: _Argument) -> Accumulator:
    key = "{0}" if call.has_binary_order else _sort_key("{0}", value.type)
    merge = call.function + "({0})" if key == "{0}" else f"arg_{call.function.lower()}({{0}}, {key})"
    extreme = StateColumn(f"{value.name}_extreme", value.type, value.name, merge + "{1}")
    return Accumulator([extreme], extreme.name)


def _by_offset(call: AggregateCall, value: _Argument) -> Accumulator:
    is_earliest = call.function == "EARLIEST_BY_OFFSET"
    if call.limit is not None:
        kept = f"[:{call.limit}]" if is_earliest else f"[-{call.limit}:]"
        return _ordered_values(value, f"list_sort({_ENTRIES}){kept}")
    chosen = StateColumn(
        f"{value.name}_chosen",
        f"STRUCT(o {value.order_type}, v {value.type})",
        f"CASE WHEN {value.is_given} THEN {{'o': _order, 'v': {value.name}}} END",
        ("arg_min" if is_earliest else "arg_max") + "({0}, ({0}).o){1}",
    )
    return Accumulator([chosen], f"{chosen.name}.v")


# -- arrays and maps ---------------------------------------------------------------------------------------------------


def _entries(value: _Argument, fields: dict[str, tuple[str, str]], merge: str) -> StateColumn:
    """Return a list of structs, to which a row gives one. `fields`: the type of each field, and its value for a row."""
    entry_type = ", ".join(f"{field} {type_}" for field, (type_, _) in fields.items())
    entry = ", ".join(f"{field} := {sql}" for field, (_, sql) in fields.items())
    of_row = f"CASE WHEN {value.is_given} THEN [struct_pack({entry})] END"
    return StateColumn(f"{value.name}_entries", f"STRUCT({entry_type})[]", of_row, f"coalesce({merge}, [])")


def _values_of(column: StateColumn) -> Accumulator:
    return Accumulator([column], f"list_transform({column.name}, lambda _e: _e.v)")


def _ordered_values(value: _Argument, merge: str) -> Accumulator:
    return _values_of(_entries(value, {"o": (value.order_type, "_order"), "v": (value.type, value.name)}, merge))


def _starts_run(*fields: str) -> str:
    """Return whether the element `_i` of the sorted list `_s` differs from the element before it in these fields."""
    return " OR ".join(["_i = 1", *(f"_s[_i].{field} IS DISTINCT FROM _s[_i - 1].{field}" for field in fields)])


def _first_of_each_value(entries: str) -> str:
    """`entries`: structs that are sorted by their value `v`."""
    return _let("_s", entries, f"list_filter(_s, lambda _e, _i: {_starts_run('v')})")


def _counted(value: _Argument, fields: dict[str, tuple[str, str]]) -> StateColumn:
    """Return the distinct entries in their order, each with the number `n` of its rows."""
    starts = f"list_filter(range(1, len(_s) + 1), lambda _i: {_starts_run(*fields)})"
    runs = _let("_b", starts, "list_zip(_b, list_append(_b[2:], len(_s) + 1), true)")
    total = "list_sum(list_transform(range(_r[1], _r[2]), lambda _i: _s[_i].n))"
    summed = f"list_transform({runs}, lambda _r: struct_update(_s[_r[1]], n := {total}))"
    merge = _let("_s", f"list_sort({_ENTRIES})", f"list_filter({summed}, lambda _e: _e.n <> 0)")
    return _entries(value, {**fields, "n": ("BIGINT", "_sign")}, merge)


def _collect_list(call: AggregateCall, value: _Argument) -> Accumulator:
    if not value.retracts:
        return _ordered_values(value, f"list_sort({_ENTRIES})")
    # Rows of a join can share their order.
    column = _counted(value, {"o": (value.order_type, "_order"), "v": (value.type, value.name)})
    repeated = "list_transform(range(_e.n), lambda _i: _e.v)"
    return Accumulator([column], f"flatten(list_transform({column.name}, lambda _e: {repeated}))")


def _collect_set(call: AggregateCall, value: _Argument) -> Accumulator:
    by_value = f"list_sort(list_transform({_ENTRIES}, lambda _e: struct_pack(v := _e.v, o := _e.o)))"
    firsts = f"list_transform({_first_of_each_value(by_value)}, lambda _e: struct_pack(o := _e.o, v := _e.v))"
    return _ordered_values(value, f"list_sort({firsts})")


def _top(call: AggregateCall, value: _Argument) -> Accumulator:
    """Of equal values, the earlier row comes first."""
    field = ".sort_col" if is_nested(value.type) else ""
    key = _sort_key(f"_e.v{field}", struct_fields(value.type)["sort_col"] if field else value.type)
    is_distinct = call.function == "TOPKDISTINCT"
    entries = _first_of_each_value(f"list_sort({_ENTRIES})") if is_distinct else f"list_sort({_ENTRIES})"
    ranked = f"list_sort(list_transform({entries}, lambda _e, _i: struct_pack(k := {key}, i := -_i, e := _e)), 'DESC')"
    merge = f"list_transform({ranked}[:{call.limit}], lambda _r: _r.e)"
    if is_distinct:
        return _values_of(_entries(value, {"v": (value.type, value.name)}, merge))
    return _ordered_values(value._replace(is_given=f"{value.name}{field} IS NOT NULL"), merge)


def _histogram(call: AggregateCall, value: _Argument) -> Accumulator:
    """A map has no null key, so nulls are counted under the key that ksqlDB writes for them in JSON."""
    column = _counted(value, {"v": ("VARCHAR", f"coalesce({value.name}, 'null')")})
    return Accumulator([column], f"map_from_entries({column.name})")


def _attribute(call: AggregateCall, value: _Argument) -> Accumulator:
    """The value that all rows share, or null. Over a stream, a second value decides that for good."""
    fields, two_values = {"v": (value.type, value.name)}, _first_of_each_value(f"list_sort({_ENTRIES})") + "[:2]"
    column = _counted(value, fields) if value.retracts else _entries(value, fields, two_values)
    return Accumulator([column], f"CASE WHEN len({column.name}) = 1 THEN {column.name}[1].v END")


_ACCUMULATORS: Final[dict[AggregateFunction, Callable[[AggregateCall, _Argument], Accumulator]]] = {
    "COUNT": _count,
    "SUM": _total,
    "SUM_LIST": _total,
    "AVG": _total,
    "STDDEV_SAMP": _moments,
    "STDDEV_SAMPLE": _moments,
    "CORRELATION": _moments,
    "MIN": _extreme,
    "MAX": _extreme,
    "TOPK": _top,
    "TOPKDISTINCT": _top,
    "EARLIEST_BY_OFFSET": _by_offset,
    "LATEST_BY_OFFSET": _by_offset,
    "COLLECT_LIST": _collect_list,
    "COLLECT_SET": _collect_set,
    "HISTOGRAM": _histogram,
    "ATTR": _attribute,
}
