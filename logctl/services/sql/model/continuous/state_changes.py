"""The changes of a query's state, for its changelog: which tables there are, and which rows have come and gone."""

from __future__ import annotations

from typing import Final, Protocol

import numpy as np
from numpy.typing import NDArray

ROW_ID: Final = "_row_id"


class StateTable(Protocol):
    columns: str
    estimated_rows: int
    last_row_id: int

    def count(self) -> int: ...

    def restore(self, rows: str) -> None: ...


class StateChanges:
    """Each row of the state has an id, and never changes: an update removes the row and adds another. Ids rise across
    all tables, so the rows that were added since any moment are those from that moment's `next_row_id` on.

    `removed_ids`: None while no changelog needs them."""

    def __init__(self) -> None:
        self.tables: dict[str, StateTable] = {}
        self.next_row_id = 0
        self.removed_ids: list[NDArray[np.int64]] | None = None
