"""What the stages of a query's joins have in common."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple, Protocol

from logctl.services.sql.model.continuous.keyed_state import KeyedState


def either_side(column: str, sides: Iterable[str]) -> str:
    """Return the SQL for a column that is equal in all inputs, of which an outer join may lack some."""
    values = (f'{side}."{column}"' for side in sides)
    return f"coalesce({', '.join(values)})"


class JoinOperand(NamedTuple):
    """The rows on one side of a join: those of an input, or the result of the earlier joins.

    `row_types`: the type of each input's struct, by side. `order_type`: of `_order`."""

    row_types: Mapping[str, str]
    order_type: str

    @property
    def columns(self) -> str:
        return ", ".join(self.row_types)

    @property
    def nulls(self) -> str:
        """The columns of a missing row."""
        return ", ".join(f"NULL::{row_type} AS {side}" for side, row_type in self.row_types.items())

    @property
    def suffix(self) -> str:
        """For the names of the tables of the join that has this right operand. Empty for the first join."""
        return self.columns.removeprefix("r")


class JoinTime(NamedTuple):
    """The watermark after a step. `is_quiet`: all partitions are idle, so no record of that time is on its way."""

    watermark_ms: int
    has_risen: bool
    is_quiet: bool


class JoinStage(Protocol):
    """`order_type`: of the joined rows' `_order`."""

    states: list[KeyedState]
    order_type: str

    def step(self, left: str | None, right: str | None, time: JoinTime) -> str | None:
        """Return a table or subquery with the joined rows, if there can be any. `left`, `right`: the new rows."""
