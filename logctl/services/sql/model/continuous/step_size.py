"""Chooses how many records a step takes. Lists, hopping windows and joins may make many rows of one record."""

from __future__ import annotations

import math
from typing import Final

from logctl.services.sql.model.continuous.step_tables import StepTooLarge

_FIRST_RECORDS: Final = 20_000
_STEP_RESULTS: Final = 100_000
"""The results are held outside of the database's memory limit."""
_FEW_RECORDS: Final = 1000
"""Many results reduce a step only this far: closing windows gives results whatever the step's size."""
_TARGET_LOAD: Final = 0.7
_MAX_GROWTH: Final = 4
_CEILING_GROWTH: Final = 1.02


class StepSize:
    def __init__(self) -> None:
        self.records = _FIRST_RECORDS
        self._ceiling = math.inf
        """Set when memory has run out, and then raised slowly."""

    def shrink(self, records: int, error: Exception) -> None:
        """Reduce the size after a step of several records was too large, or ran out of memory."""
        if isinstance(error, StepTooLarge):
            self.records = max(1, int(records * _TARGET_LOAD / error.load))
        else:
            self.records, self._ceiling = max(1, records // 4), records / 2

    def adapt(self, records: int, results: int, load: float) -> None:
        """Follow a step that has succeeded. The load of lists grows with the square of the records."""
        if not records:
            return
        by_load = records * math.sqrt(_TARGET_LOAD / load) if load else math.inf
        by_results = max(records * _STEP_RESULTS / results, _FEW_RECORDS) if results else math.inf
        self._ceiling *= _CEILING_GROWTH
        fitting = max(1, round(min(by_load, by_results, records * _MAX_GROWTH, self._ceiling)))
        self.records = fitting if fitting < records else max(fitting, self.records)
