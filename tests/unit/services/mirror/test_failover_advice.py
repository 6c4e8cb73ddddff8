"""The commands that a failover prints for SQL queries and for kept records."""

from logctl.services.mirror.admin import copy_effects, kept_records
from logctl.services.mirror.model.progress import UnmatchedRecords


def test_the_group_of_a_query_gets_advice_that_a_query_can_follow():
    advice = kept_records._passed_warning("logctl-sql-Q1", "sessions", {0: UnmatchedRecords(3, 4, 1)}, "moves").advice
    assert ("application" in advice, "sql query restart Q1" in advice) == (False, True)


def test_kept_records_are_saved_before_a_trim_and_written_again():
    kept = {0: UnmatchedRecords(3, 4, 1)}
    advice = copy_effects._trim_consequence("lines", {0: range(7)}, kept, is_size_limited=False).advice
    assert advice.index("consume lines --offsets 0:3-4") < advice.index("topic trim") < advice.index("produce lines")
