"""The kinds of DuckDB's errors that only their text tells apart."""

from __future__ import annotations

import re
from enum import Enum

import duckdb


class DuckDbFault(Enum):
    """The value is the class of the error, and a pattern for its text."""

    UNKNOWN_COLUMN = (
        duckdb.BinderException,
        r"Referenced (column|table) .* (was )?not found|Could not find key|does not have a column|"
        r"does not exist on (left|right) side|in EXCLUDE list not found|No matching columns|"
        r"(?s:Macro \"?(?P<hidden>\w+)\"?\(\) does not support.*no_such_column)",
    )
    UNKNOWN_FUNCTION = Exception, r"Function with name (?P<name>\w+) does not exist"
    NO_OVERLOAD = duckdb.BinderException, r"""name and argument types '"?(?P<name>[^("]+)"""
    MISPLACED_OPERAND = duckdb.BinderException, r"(?i)\btry\b|lambda|UNNEST not supported"
    OUT_OF_MEMORY = Exception, "Out of Memory Error"
    OUT_OF_MEMORY_IN_COMMIT = duckdb.TransactionException, "failed to pin block"
    FILE_UNAVAILABLE = Exception, "No space left|quota exceeded|Permission denied|Too many open files|set lock"

    def found_in(self, error: Exception) -> re.Match[str] | None:
        """Return the match in the error's text, or None if the error is of another kind."""
        error_class, pattern = self.value
        return re.search(pattern, str(error)) if isinstance(error, error_class) else None
