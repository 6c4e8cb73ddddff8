"""When a mirror's copies stop a query."""

from __future__ import annotations

import pytest

from logctl.services.mirror.model.control import MirrorPhase
from logctl.services.mirror.model.local_copies import LocalCopies, TopicCopy
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, QueryDefinition
from logctl.services.sql.model.mirrored import competing_mirror, definitions_mirror, origin_mirror, uncounted_inputs

SALES, BILLED = (SqlRelation(name, "STREAM", name, (), "KAFKA", "JSON") for name in ("sales", "billed"))
QUERY = QueryDefinition("Q", "", (SALES,), BILLED, {}, {}, created_ms=100)
COPIED, UNWRITTEN = TopicCopy("id", {0: 10}, True), TopicCopy("id", {0: 10}, False)
BOTH = {"sales": COPIED, "billed": COPIED}


@pytest.mark.parametrize(
    ("topics", "failed_over_ms", "offset", "is_stopped"),
    [
        pytest.param(BOTH, 200, 9, True, id="unread input has results"),
        pytest.param({"sales": COPIED, "billed": UNWRITTEN}, None, 10, True, id="results may still come"),
        pytest.param({"sales": COPIED, "billed": UNWRITTEN}, 200, 9, False, id="no result was copied"),
        pytest.param({"sales": COPIED}, None, 0, False, id="only the input is mirrored"),
        pytest.param({"billed": COPIED}, None, 0, False, id="only the results are mirrored"),
        pytest.param({"sales": UNWRITTEN, "billed": COPIED}, 200, 9, False, id="no input was copied"),
        pytest.param(BOTH | {"sales": TopicCopy("id", {0: 10, 1: 1}, True)}, 200, 10, True, id="one unread partition"),
        pytest.param(BOTH, 200, 10, False, id="the copied input was read earlier"),
        pytest.param(BOTH, 50, 0, False, id="restarted after the failover"),
    ],
)
def test_a_query_stops_only_where_results_would_double(
    topics: dict[str, TopicCopy], failed_over_ms: int | None, offset: int, is_stopped: bool
) -> None:
    mirror = LocalCopies("back", MirrorPhase(failed_over_ms), topics)
    assert (competing_mirror(QUERY, {("sales", 0): offset}, [mirror]) is not None) == is_stopped


def test_a_query_waits_until_the_failover_has_moved_its_group() -> None:
    mirror = LocalCopies("back", MirrorPhase(200), {"sales": COPIED, "billed": UNWRITTEN}, is_switching=True)
    found = competing_mirror(QUERY, {("sales", 0): 9}, [mirror])
    assert found is not None
    assert not found.phase.is_failed_over


def test_a_mirror_that_has_copied_no_definition_holds_no_query_up() -> None:
    assert definitions_mirror([LocalCopies("dr", MirrorPhase(), {DEFINITIONS_TOPIC: UNWRITTEN})]) is None


def test_unknown_topic_ids_show_no_origin() -> None:
    assert (
        origin_mirror(QUERY, "sales", [LocalCopies("dr", MirrorPhase(), {"sales": TopicCopy(None, {}, True)})]) is None
    )


def test_only_a_table_misses_the_kept_records_of_its_mirrored_inputs() -> None:
    mirror = LocalCopies("dr", MirrorPhase(200), {"sales": COPIED._replace(kept_records=3)})
    table = QUERY._replace(inputs=(SALES, BILLED), sink=BILLED._replace(kind="TABLE"))
    assert (uncounted_inputs(QUERY, mirror), uncounted_inputs(table, mirror)) == ([], ["sales"])
