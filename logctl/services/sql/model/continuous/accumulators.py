"""The state of each aggregate function: columns that rows are added to, and for tables also subtracted from."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from logctl.services.sql.model.continuous.plan import AggregateCall

# 10^12 values of this many digits fit into DECIMAL(38).
_MAX_SUMMED_DIGITS: Final = 26
# As a fixed-point number, a double below _FIXED_POINT has this many bits on either side of the point.
_FIXED_POINT: Final = f"{float(1 << 80)!r}::DOUBLE"


class StateColumn(NamedTuple):
    """`of_row`: the contribution of one row. `merge`: an aggregate that combines the contributions at `{0}`.
    `merge_states`: combines a group's state with the contributions of a step, if `merge` does not."""

    name: str
    type: str
    of_row: str
    merge: str = "sum({0})"
    merge_states: str | None = None

    @property
    def over_rows(self) -> str:
        return f"CAST({self.merge.format(self.of_row)} AS {self.type}) AS {self.name}"

    @property
    def over_states(self) -> str:
        return f"CAST({(self.merge_states or self.merge).format(self.name)} AS {self.type}) AS {self.name}"


class Accumulator(NamedTuple):
    """`result`: an expression over the columns. It may fail, as when a sum does not fit into its type."""

    columns: list[StateColumn]
    result: str


def accumulator(call: AggregateCall, value: str, order_type: str, *, retracts: bool) -> Accumulator:
    """`value` names the column of the argument, and starts the names of the state's columns. Rows also have `_order`
    and `_sign`, which is -1 for a row that is retracted. Null arguments are skipped."""
    if call.argument is None:
        return Accumulator([], "_rows")
    value_type = call.argument.type
    count = StateColumn(f"{value}_count", "BIGINT", f"CASE WHEN {value} IS NULL THEN 0 ELSE _sign END")
    if call.function == "COUNT":
        return Accumulator([count], count.name)
    if call.function in ("MIN", "MAX"):
        extreme = StateColumn(f"{value}_extreme", value_type, value, call.function + "({0})")
        return Accumulator([extreme], extreme.name)
    if call.function in ("EARLIEST_BY_OFFSET", "LATEST_BY_OFFSET"):
        chosen = StateColumn(
            f"{value}_chosen",
            f"STRUCT(o {order_type}, v {value_type})",
            f"CASE WHEN {value} IS NOT NULL THEN {{'o': _order, 'v': {value}}} END",
            ("arg_min" if call.function == "EARLIEST_BY_OFFSET" else "arg_max") + "({0}, ({0}).o)",
        )
        return Accumulator([chosen], f"{chosen.name}.v")
    total = _sum(value, value_type, retracts)
    result = total.result if call.function == "SUM" else f"CAST({total.result} AS DOUBLE) / {count.name}"
    return Accumulator([count, *total.columns], f"CASE WHEN {count.name} > 0 THEN {result} END")


def _sum(value: str, value_type: str, retracts: bool) -> Accumulator:
    """No sum overflows in the state: an error inside an aggregate would fail the whole step."""
    name = f"{value}_sum"
    if value_type == "DOUBLE":
        return _reversible_sum(value) if retracts else Accumulator([StateColumn(name, "DOUBLE", value)], name)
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
    emptied = f"CASE WHEN sum({value}_others) = 0 THEN 0 ELSE sum({{0}}) END"
    columns["other"] = columns["other"]._replace(merge_states=emptied)
    return Accumulator(
        list(columns.values()),
        f"""CASE WHEN {value}_above > 0 AND {value}_below > 0 THEN 'nan'::DOUBLE
            WHEN {value}_above > 0 THEN 'inf'::DOUBLE WHEN {value}_below > 0 THEN '-inf'::DOUBLE
            ELSE {value}_whole::DOUBLE + {value}_fraction::DOUBLE / {_FIXED_POINT} + {value}_other END""",
    )
