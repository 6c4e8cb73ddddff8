"""The rules that differ between versions of a query's definition.

A stored query is planned again from its text at each start, and must fit its state and its earlier results. So a query
keeps the meaning of the version that defined it.
"""

from __future__ import annotations

from enum import Enum
from typing import Final

FIRST_VERSION: Final = 1
CURRENT_VERSION: Final = 2
"""Of streams and tables."""
QUERY_VERSION: Final = 3


class FormerRule(Enum):
    """A rule of an earlier version. The value says what the query does, and what a new definition would do."""

    RECORD_TIMESTAMPS = (
        "The property TIMESTAMP sets ROWTIME only for later queries. "
        "A new definition would also set the timestamps of the result's records."
    )

    NULL_SUM = "SUM and AVG of no values are null; in a new query they are 0."
    EMPTY_GROUP_DELETED = "A group that loses its last row is deleted; a new query keeps it, with a count of 0."
    NULL_COMPARISONS = "A comparison, BETWEEN or IN with null is null; in a new query it is false."
    NULL_CONCATENATION = "|| and + with a null string are null; in a new query || skips the null, and + writes 'null'."
    DOUBLE_TEXT = "A DOUBLE as a string is 10000000000.0; in a new query it is 1.0E10."
    JSON_NULL = "EXTRACTJSONFIELD gives null for a JSON null; in a new query it gives the string 'null'."
    ROUNDED_INT = "ROUND and TRUNC of an INT give an INT; in a new query they give a BIGINT."
    FRACTION_PRECISION = "A literal such as 0.5 is a DECIMAL(1, 1); in a new query it is a DECIMAL(2, 1)."
    FIELD_NAMES = "An unnamed struct->field has the field's name; a new query numbers a name that is taken, as in A_1."
    JOIN_AS_OF = (
        "A record meets a table's row only as of its ROWTIME, as in an ASOF JOIN; in a new query it meets the "
        "current row, and in a backlog the row as of its partition's time, or else the row's first version."
    )
    JOIN_GRACE = (
        "A join of streams drops a record that is later than its range and grace period, and an outer join's default "
        "grace is 0; a new query keeps records longer, and its outer join drops no record."
    )
    JOIN_NULL_KEY = "A result without a row of the key column's input has a null key; a new query gives the join's key."
    JOIN_ROWKEY = "ROWKEY is the join's key although an input has such a column; a new query numbers the key: ROWKEY_1."
    PARTITIONED_STAR = (
        "With PARTITION BY, * has the former key first; in a new query that key follows the values, and a join adds "
        "the ROWTIME, ROWPARTITION and ROWOFFSET of each input."
    )
    KEY_OF_NULLS = "A record without a key gets a key whose columns are null; in a new query it has no key."
    FEWER_QUOTES = 'DELIMITED writes a row as -1,10000000.0; a new query writes ksqlDB\'s "-1",1.0E7.'
    BARE_ROWVAL = "The only value column, ROWVAL, is written bare; a new query needs WRAP_SINGLE_VALUE=false for that."
    KEY_SPELLING = (
        "A JSON key has 10000000000.0 and 0.00000001, and emoji as they are; a new query writes ksqlDB's 1.0E10, 1E-8 "
        "and escapes, which can select another partition."
    )
    SCHEMA_TIMES = "A new schema has times in microseconds or as text; a new query registers Connect's milliseconds."
    LENIENT_TIMES = "A text such as 2024-3-1 fits the pattern yyyy-MM-dd; a new query parses as strictly as Java."
    RE2_CLASSES = "[ and && in a character class have RE2's meaning; a new query refuses them."

    FUNCTIONS = "For some values, a new query gives other results from"

    MERGED_UPDATES = (
        "While no other query reads the result, a step writes only the last update of each key; a new query writes "
        "every update."
    )
    SHARED_TIME = "Windows close for all partitions at once; in a new query each partition closes its own windows."
    LATER_KEYS = "After a stop, a record can meet a table's row that was added later; in a new query it meets no row."


_RULES_OF_VERSION_2: Final = (FormerRule.MERGED_UPDATES, FormerRule.SHARED_TIME, FormerRule.LATER_KEYS)


class QueryRules:
    """The rules for planning one statement. `kept`: the former rules that have affected the plan.
    `random_calls`: a number for each call of RANDOM or UUID, by its position in the statement."""

    def __init__(self, version: int = QUERY_VERSION) -> None:
        self._version = version
        self.is_first_version = version == FIRST_VERSION
        self.kept: set[FormerRule] = set()
        self.random_calls: dict[object, int] = {}
        self._functions: set[str] = set()

    def keeps(self, rule: FormerRule, function: str = "") -> bool:
        """Return whether the former rule applies. Call this only where the rule affects the statement. `function`: the
        function, cast or operator, for the rule FUNCTIONS."""
        is_kept = self._version < QUERY_VERSION if rule in _RULES_OF_VERSION_2 else self.is_first_version
        if is_kept:
            self.kept.add(rule)
            self._functions.add(function)
        return is_kept

    def sentences(self) -> list[str]:
        """Return the descriptions of the kept rules."""
        functions = f" {', '.join(sorted(self._functions - {''}))}."
        return [rule.value + functions * (rule is FormerRule.FUNCTIONS) for rule in FormerRule if rule in self.kept]
